#include "broker/storage/producers/producer_snapshot_files.h"

#include <algorithm>
#include <atomic>

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/files/damage.h"
#include "broker/storage/producers/producer_snapshot_format.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// This many unsynced snapshots force a log to flush.
constexpr size_t kMaxUnsyncedPerLog = 16;
// When all logs together have this many unsynced snapshots, a log flushes after a single one.
constexpr size_t kMaxUnsyncedPerProcess = 256;
std::atomic<size_t> g_unsynced_snapshots{0};

}  // namespace

bool ProducerSnapshotFiles::holds_too_many_files() const {
  return unsynced_.size() >= kMaxUnsyncedPerLog ||
         (!unsynced_.empty() && g_unsynced_snapshots >= kMaxUnsyncedPerProcess);
}

std::vector<std::shared_ptr<env::File>> ProducerSnapshotFiles::TakeUnsynced() {
  DOHLE_CHECK(g_unsynced_snapshots >= unsynced_.size());
  g_unsynced_snapshots -= unsynced_.size();
  return std::exchange(unsynced_, {});
}

Status ProducerSnapshotFiles::Take(const ProducerStates& states) {
  const Offset offset = states.end_offset();
  if (latest().value_or(Offset(0)) >= offset) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, EncodeProducerSnapshot(states));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file,
                         ReplaceFileUnsynced(directory_.file_system(), PathOf(offset), bytes));
  unsynced_.push_back(std::move(file));
  ++g_unsynced_snapshots;
  offsets_.push_back(offset);
  digest_ = {offset, Crc32c(bytes)};
  bytes_since_ = 0;
  return OkStatus();
}

Status ProducerSnapshotFiles::Store(Offset offset, std::string_view bytes) {
  if (bytes.empty()) return OkStatus();
  if (ReadBytes(offset).value_or("") != bytes)
    DOHLE_RETURN_IF_ERROR(directory_.file_system().WriteFileAtomically(PathOf(offset), bytes));
  const auto place = std::ranges::lower_bound(offsets_, offset);
  if (place == offsets_.end() || *place != offset) offsets_.insert(place, offset);
  if (digest_.offset == offset) digest_.crc = Crc32c(bytes);
  return OkStatus();
}

StatusOr<std::string> ProducerSnapshotFiles::ReadBytes(Offset offset) const {
  // The size grows with the number of producers. The default limit of 64 MiB is too small for 1.5 million.
  return directory_.file_system().ReadFileToString(PathOf(offset), UINT64_MAX);
}

Status ProducerSnapshotFiles::RemoveIf(absl::FunctionRef<bool(Offset)> condition) {
  for (const Offset offset : offsets_) {
    if (condition(offset)) DOHLE_RETURN_IF_ERROR(directory_.file_system().Remove(PathOf(offset)));
  }
  std::erase_if(offsets_, condition);
  return OkStatus();
}

StatusOr<SnapshotDigest> ProducerSnapshotFiles::Read(Offset offset, ProducerStates& states) const {
  states.Clear();
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, ReadBytes(offset));
  const auto insert = [&states](ProducerId id, const ProducerEntry& entry) { states.Insert(id, entry); };
  DOHLE_RETURN_IF_ERROR(DecodeProducerSnapshot(bytes, insert));
  const SnapshotDigest digest{offset, Crc32c(bytes)};
  if (offset == digest_.offset && digest.crc != digest_.crc)
    return DataLossError("the producer snapshot is not the one that the broker has written");
  states.set_end_offset(offset);
  return digest;
}

Status ProducerSnapshotFiles::ReadLatest(Offset start, Offset end, ProducerStates& states) const {
  for (auto offset = offsets_.rbegin(); offset != offsets_.rend() && *offset >= start; ++offset) {
    if (*offset > end) continue;
    if (Status read = Read(*offset, states).status(); !IndicatesDamage(read)) return read;
  }
  states.Clear();
  states.set_end_offset(start);
  return OkStatus();
}

Status ProducerSnapshotFiles::LoadLatest(Offset start, Offset end, ProducerStates& states) {
  DOHLE_CHECK(start <= end && std::ranges::is_sorted(offsets_));
  DOHLE_RETURN_IF_ERROR(RemoveIf([&](Offset offset) { return offset > end || offset <= start; }));
  while (!offsets_.empty()) {
    const std::string path = PathOf(offsets_.back());
    const StatusOr<SnapshotDigest> loaded = Read(offsets_.back(), states);
    if (loaded.ok()) digest_ = *loaded;
    if (!IndicatesDamage(loaded.status())) return loaded.status();
    log::Warning("storage", "Cannot load {}: {}. Using the previous producer snapshot.", path,
                 Message(loaded.status()));
    DOHLE_RETURN_IF_ERROR(directory_.file_system().Remove(path));
    offsets_.pop_back();
  }
  states.Clear();
  states.set_end_offset(start);
  return OkStatus();
}

bool ProducerSnapshotFiles::HasStrays(const SegmentList& segments) const {
  return std::ranges::any_of(
      offsets_, [&, last = latest()](Offset offset) { return offset != last && !segments.HasBase(offset); });
}

Status ProducerSnapshotFiles::RemoveStrays(const SegmentList& segments) {
  return RemoveIf(
      [&, last = latest()](Offset offset) { return offset != last && !segments.HasBase(offset); });
}

}  // namespace dohle::storage
