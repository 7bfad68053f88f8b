#include "broker/archive/catalog/log_change.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/storage/tiered/archived_range.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"

namespace dohle::archive {
namespace {

// Removes the text up to and including `separator` from `text`, and returns it without the separator.
std::string_view TakeUntil(std::string_view& text, char separator) {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

bool IsSetAside(const ArchivedLog& log, Offset base_offset, uint64_t nonce) {
  auto chunk = std::ranges::lower_bound(log.set_aside, base_offset, {}, &Chunk::base_offset);
  for (; chunk != log.set_aside.end() && chunk->base_offset == base_offset; ++chunk) {
    if (chunk->nonce == nonce) return true;
  }
  return false;
}

void TruncateLog(ArchivedLog& log, Offset end, bool set_aside) {
  for (const Chunk& chunk : log.chunks) {
    if (set_aside && chunk.end_offset > end && !IsSetAside(log, chunk.base_offset, chunk.nonce))
      log.set_aside.insert(
          std::ranges::upper_bound(log.set_aside, chunk.base_offset, {}, &Chunk::base_offset), chunk);
  }
  if (end <= log.start_offset) {
    log.start_offset = end;
    log.chunks.clear();
  }
  std::erase_if(log.chunks, [&](const Chunk& chunk) { return chunk.base_offset >= end; });
  DOHLE_CHECK(log.end_offset() <= end || !log.chunks.empty());
  if (log.end_offset() > end) log.chunks.back().end_offset = end;
  DOHLE_CHECK(log.start_offset <= log.end_offset() && log.end_offset() <= end);
}

// Replaces the unusable chunk that has `nonce` with `chunk`, which a replica has uploaded again. Replicas
// roll their segments at different offsets, so the new chunk may cover only the last part of the old one. In
// that case the old chunk is shortened, keeps its key, and stays in the log for the earlier records.
Status ReplaceChunk(ArchivedLog& log, uint64_t nonce, const Chunk& chunk) {
  const auto old = std::ranges::lower_bound(log.chunks, chunk.end_offset, {}, &Chunk::end_offset);
  if (old == log.chunks.end() || old->nonce != nonce || old->end_offset != chunk.end_offset ||
      chunk.base_offset < old->base_offset)
    return MakeStatus(StatusCode::kAborted, "The chunk has changed since its replacement was planned.");
  if (chunk.base_offset <= std::max(old->base_offset, log.start_offset)) {
    *old = chunk;
  } else {
    old->end_offset = chunk.base_offset;
    log.chunks.insert(old + 1, chunk);
  }
  return OkStatus();
}

bool IsConsistent(const ArchivedLog& log) {
  Offset end = log.chunks.empty() ? log.start_offset : log.chunks.front().base_offset;
  if (end < Offset(0) || end > log.start_offset) return false;
  for (const Chunk& chunk : log.chunks) {
    if (chunk.base_offset != end || chunk.end_offset <= std::max(end, log.start_offset)) return false;
    end = chunk.end_offset;
  }
  const auto disordered = [](const storage::EpochStart& a, const storage::EpochStart& b) {
    return a.epoch >= b.epoch || a.start_offset >= b.start_offset;
  };
  return end <= log.highest_end_offset && std::ranges::is_sorted(log.set_aside, {}, &Chunk::base_offset) &&
         std::ranges::adjacent_find(log.epochs, disordered) == log.epochs.end();
}

}  // namespace

std::optional<ChunkName> ParseChunkKey(std::string_view key) {
  std::string_view rest = key;
  TakeUntil(rest, '/');
  const auto topic = Uuid::Parse(TakeUntil(rest, '/'));
  const auto index = ParseNumber<int32_t>(TakeUntil(rest, '/'));
  const auto offset = ParseNumber<int64_t>(TakeUntil(rest, '-'));
  const auto sequence = ParseNumber<int64_t>(TakeUntil(rest, '-'));
  const auto nonce = ParseNumber<uint64_t>(rest, 16);
  if (!topic || !index || !offset || !sequence || !nonce) return std::nullopt;
  const ChunkName name{{*topic, PartitionIndex(*index)}, Offset(*offset), *sequence, *nonce};
  const Chunk chunk{.base_offset = name.base_offset, .sequence = name.sequence, .nonce = name.nonce};
  return ChunkKey(name.partition, chunk) == key ? std::optional(name) : std::nullopt;
}

bool RefersTo(const Catalog& catalog, const ChunkName& name) {
  const auto log = catalog.Find(name.partition);
  if (log == nullptr) return false;
  if (IsSetAside(*log, name.base_offset, name.nonce)) return true;
  const Chunk* chunk = log->Find(std::max(name.base_offset, log->start_offset));
  return chunk != nullptr && chunk->base_offset == name.base_offset && chunk->sequence == name.sequence &&
         chunk->nonce == name.nonce;
}

Status ApplyChange(Catalog& catalog, const LogChange& change) {
  const auto before = catalog.Find(change.partition);
  // Only SetLog() puts a log into a catalog.
  DOHLE_CHECK(before == nullptr || IsConsistent(*before));
  ArchivedLog log = before == nullptr ? ArchivedLog() : *before;
  if (change.replaces) {
    if (!change.append) return InvalidArgumentError("The replacement of a chunk has no object.");
    const Offset end = log.end_offset();
    DOHLE_RETURN_IF_ERROR(ReplaceChunk(log, *change.replaces, *change.append));
    DOHLE_CHECK(log.end_offset() == end);
    log.sequence = catalog.sequence;
    return SetLog(catalog, change.partition, std::move(log));
  }
  if (log.sequence != change.expected_sequence)
    return MakeStatus(StatusCode::kAborted, "The archived log has changed since the leader read it.");
  if (change.truncate_to) TruncateLog(log, *change.truncate_to, change.set_aside);
  if (change.advance_start_to) {
    log.start_offset = std::max(log.start_offset, *change.advance_start_to);
    std::erase_if(log.chunks, [&](const Chunk& chunk) { return chunk.end_offset <= log.start_offset; });
  }
  DOHLE_CHECK(log.chunks.empty() || log.chunks.front().end_offset > log.start_offset);
  log.epochs = storage::EpochsBetween(log.epochs, log.start_offset, log.end_offset());
  if (change.append) {
    const Chunk& chunk = *change.append;
    if (log.chunks.empty()) log.start_offset = chunk.base_offset;
    if (chunk.base_offset != log.end_offset())
      return MakeStatus(StatusCode::kAborted, "The chunk does not begin at the end of the archived log.");
    log.chunks.reserve(log.chunks.size() +
                       1);  // The log is immutable afterwards, so spare capacity is wasted.
    log.chunks.push_back(chunk);
    for (const auto& entry : storage::EpochsBetween(change.epochs, chunk.base_offset, chunk.end_offset)) {
      if (log.epochs.empty() || log.epochs.back().epoch != entry.epoch) log.epochs.push_back(entry);
    }
  }
  const std::set<uint64_t> released(change.release.begin(), change.release.end());
  std::erase_if(log.set_aside, [&](const Chunk& chunk) { return released.contains(chunk.nonce); });
  log.sequence = catalog.sequence;
  log.highest_end_offset = std::max(log.highest_end_offset, log.end_offset());
  return SetLog(catalog, change.partition, std::move(log));
}

Status SetLog(Catalog& catalog, const PartitionId& partition, ArchivedLog log) {
  if (!IsConsistent(log))
    return InvalidArgumentError("The offsets or leader epochs of the archived log are out of order.");
  log.size_bytes = 0;
  for (const Chunk& chunk : log.chunks) log.size_bytes += chunk.record_bytes;
  if (!catalog.topics.Contains(partition.topic_id)) catalog.topics.Set(partition.topic_id, {});
  catalog.topics.FindMutable(partition.topic_id)
      ->Set(partition.index, std::make_shared<const ArchivedLog>(std::move(log)));
  return OkStatus();
}

}  // namespace dohle::archive
