#include "broker/archive/catalog/backup_change.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/archive/catalog/stored_objects.h"
#include "lib/base/check.h"
#include "lib/base/parse_number.h"

namespace dohle::archive {
namespace {

// Checks that the extents in `verified`, followed by those in `extents`, cover the offsets of `log` without a
// gap. The extents in `verified` are already known to be consecutive.
Status CheckBackup(const BackupLog& log, std::span<const Extent> verified, std::span<const Extent> extents) {
  const Offset from = std::max(log.start_offset, log.chunks_end);
  bool valid = std::min(log.start_offset, log.chunks_end) >= Offset(0) && from <= log.end_offset;
  Offset end = from;
  if (!verified.empty() || !extents.empty()) {
    const Extent& first = verified.empty() ? extents.front() : verified.front();
    valid &= first.base_offset >= Offset(0) && first.base_offset <= from && from < first.end_offset;
    end = verified.empty() ? first.base_offset : verified.back().end_offset;
  }
  for (const Extent& extent : extents) {
    valid &= extent.base_offset == end && extent.end_offset > end;
    end = extent.end_offset;
  }
  if (valid && end == log.end_offset) return OkStatus();
  return InvalidArgumentError("The extents of the backup do not match its offsets.");
}

// Merges the existing extents `older` with the new extents of `change`, and returns them in offset order. The
// result omits the old extents that a new one overlaps, and all extents outside the offsets of `change`.
std::vector<Extent> MergeExtents(std::span<const Extent> older, const BackupChange& change) {
  std::vector<Extent> merged;
  auto next = older.begin();
  for (const Extent& extent : change.extents) {
    for (; next != older.end() && next->base_offset < extent.end_offset; ++next) {
      if (next->end_offset <= extent.base_offset) merged.push_back(*next);
    }
    merged.push_back(extent);
  }
  merged.insert(merged.end(), next, older.end());
  std::erase_if(merged, [&](const Extent& extent) {
    return std::max({extent.base_offset, change.start_offset, change.chunks_end}) >=
           std::min(extent.end_offset, change.end_offset);
  });
  return merged;
}

// Returns the entry of `catalog` that holds the partition's backup, and adds a null entry if there is none.
// No copy of the catalog shares the entry, so the caller may assign to it.
std::shared_ptr<const BackupLog>& BackupSlot(Catalog& catalog, const PartitionId& partition) {
  if (!catalog.backups.Contains(partition.topic_id)) catalog.backups.Set(partition.topic_id, {});
  Catalog::BackupPartitions& partitions = *catalog.backups.FindMutable(partition.topic_id);
  if (!partitions.Contains(partition.index)) partitions.Set(partition.index, nullptr);
  return *partitions.FindMutable(partition.index);
}

}  // namespace

std::string PackKey(const PackId& pack) {
  return fmt::format("{}{:020}-{:016x}", kPackPrefix, pack.sequence, pack.nonce);
}

std::optional<PackId> ParsePackKey(std::string_view key) {
  const size_t dash = key.find('-');
  if (!key.starts_with(kPackPrefix) || dash == std::string_view::npos) return std::nullopt;
  const PackId pack{ParseNumber<int64_t>(key.substr(0, dash).substr(kPackPrefix.size())).value_or(0),
                    ParseNumber<uint64_t>(key.substr(dash + 1), 16).value_or(0)};
  return PackKey(pack) == key ? std::optional(pack) : std::nullopt;
}

std::set<PackId> PacksOf(const Catalog& catalog) {
  std::set<PackId> packs;
  ForEachRangeInUse(catalog, [&](const PackRange& range) { packs.insert(range.pack); });
  return packs;
}

// A restore replays hundreds of appends for each partition. To keep that fast, this function validates only
// the extents from the first changed one on.
Status ApplyBackupChange(Catalog& catalog, const BackupChange& change, OwnBackups* own) {
  std::shared_ptr<const BackupLog> before = catalog.FindBackup(change.partition);
  if (before == nullptr) before = std::make_shared<BackupLog>();
  if (before->sequence != change.expected_sequence)
    return MakeStatus(StatusCode::kAborted, "The backup has changed since the leader read it.");
  const std::span<const Extent> older = before->extents;
  const auto count_below = [&](Offset offset) -> size_t {
    return std::ranges::upper_bound(older, offset, {}, &Extent::end_offset) - older.begin();
  };
  Offset changed_from = change.end_offset;
  if (!change.extents.empty()) changed_from = std::min(changed_from, change.extents.front().base_offset);
  const size_t expired = count_below(std::max(change.start_offset, change.chunks_end));
  const auto kept = older.subspan(expired, std::max(count_below(changed_from), expired) - expired);
  const std::vector<Extent> tail = MergeExtents(older.subspan(expired + kept.size()), change);
  BackupLog log{catalog.sequence, change.start_offset, change.chunks_end, change.end_offset};
  DOHLE_RETURN_IF_ERROR(CheckBackup(log, kept, tail));
  log.epochs = change.epochs.value_or(before->epochs);

  std::shared_ptr<BackupLog> unowned;
  std::shared_ptr<BackupLog>& result = own == nullptr ? unowned : (*own)[change.partition];
  if (expired == 0 && result == before) {
    log.extents = std::move(result->extents);
    DOHLE_CHECK(kept.size() <= log.extents.size());
    log.extents.resize(kept.size());
  } else {
    log.extents.reserve(kept.size() + tail.size());
    log.extents.assign(kept.begin(), kept.end());
  }
  log.extents.insert(log.extents.end(), tail.begin(), tail.end());
  DOHLE_CHECK(log.extents.empty() || log.extents.back().end_offset == log.end_offset);
  result = std::make_shared<BackupLog>(std::move(log));
  BackupSlot(catalog, change.partition) = result;
  return OkStatus();
}

Status SetBackup(Catalog& catalog, const PartitionId& partition, BackupLog log) {
  DOHLE_RETURN_IF_ERROR(CheckBackup(log, {}, log.extents));
  log.extents.shrink_to_fit();
  BackupSlot(catalog, partition) = std::make_shared<BackupLog>(std::move(log));
  return OkStatus();
}

bool NeedsChunk(const BackupLog& log, const Chunk& chunk) {
  return std::max(chunk.base_offset, log.start_offset) < std::min(chunk.end_offset, log.chunks_end);
}

bool ChunksCover(const Catalog& catalog, const PartitionId& partition, const BackupLog& log) {
  if (log.chunks_end <= log.start_offset) return true;
  const auto archived = catalog.Find(partition);
  if (archived == nullptr || archived->start_offset > log.start_offset) return false;
  return std::ranges::binary_search(archived->chunks, log.chunks_end, {}, &Chunk::end_offset);
}

}  // namespace dohle::archive
