#include "broker/storage/producers/producer_snapshot_files.h"

#include <algorithm>
#include <atomic>

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/files/damage.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// This many unsynced snapshots force a log to flush.
constexpr size_t kMaxUnsyncedPerLog = 16;
// When all logs together have this many unsynced snapshots, a log flushes after a single one.
constexpr size_t kMaxUnsyncedPerProcess = 256;
std::atomic<size_t> g_unsynced_snapshots{0};

// A snapshot has Kafka's format. The header contains an int16 version, a uint32 CRC-32C of the remaining
// bytes, and an int32 count. One entry for each producer follows.
constexpr int16_t kSnapshotVersion = 1;
constexpr size_t kSnapshotCrcEnd = 6;
constexpr size_t kSnapshotHeaderBytes = 10;
constexpr size_t kSnapshotEntryBytes = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8;

StatusOr<std::string> EncodeSnapshot(const ProducerStates& states) {
  // The entries are sorted by id, so that the same state always produces the same file.
  std::vector<ProducerId> ids;
  ids.reserve(states.producers().size());
  for (const auto& [id, entry] : states.producers()) ids.push_back(id);
  std::ranges::sort(ids);
  const size_t size = kSnapshotHeaderBytes + ids.size() * kSnapshotEntryBytes;
  kafka::Writer writer(size);
  writer.Int16(kSnapshotVersion);
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int32(static_cast<int32_t>(ids.size()));
  for (const ProducerId id : ids) {
    const ProducerEntry& entry = states.producers().at(id);
    const ProducerBatch last = entry.batch_count == 0 ? ProducerBatch() : *entry.last_batch();
    writer.Int64(id.value());
    writer.Int16(entry.epoch.value());
    writer.Int32(last.last_sequence);
    writer.Int64(last.last_offset.value());
    writer.Int32(last.offset_delta);
    writer.Int64(entry.last_timestamp_ms);
    writer.Int32(entry.coordinator_epoch);
    writer.Int64(entry.current_transaction_first_offset.value());
  }
  DOHLE_ASSIGN_OR_RETURN(std::string bytes, kafka::Flatten(writer.Finish()));
  DOHLE_CHECK(bytes.size() == size);
  kafka::StoreBigEndian<uint32_t>(bytes.data() + 2, Crc32c(std::string_view(bytes).substr(kSnapshotCrcEnd)));
  return bytes;
}

Status DecodeSnapshot(std::string_view bytes, ProducerStates& into) {
  if (bytes.size() < kSnapshotHeaderBytes) return DataLossError("the producer snapshot is incomplete");
  kafka::Reader reader(bytes);
  if (const int16_t version = reader.Int16(); version != kSnapshotVersion)
    return DataLossError("the producer snapshot has the unsupported version {}", version);
  if (reader.Uint32() != Crc32c(bytes.substr(kSnapshotCrcEnd)))
    return DataLossError("the producer snapshot is corrupt: its CRC does not match");
  const int32_t count = reader.Int32();
  if (count < 0 || reader.remaining() != static_cast<size_t>(count) * kSnapshotEntryBytes)
    return DataLossError("the producer snapshot has {} bytes, which is the wrong size for {} producers",
                         bytes.size(), count);
  for (int32_t i = 0; i < count; ++i) {
    const ProducerId id(reader.Int64());
    ProducerEntry entry;
    entry.epoch = ProducerEpoch(reader.Int16());
    const ProducerBatch last{reader.Int32(), Offset(reader.Int64()), reader.Int32(), reader.Int64()};
    entry.last_timestamp_ms = last.timestamp_ms;
    entry.coordinator_epoch = reader.Int32();
    entry.current_transaction_first_offset = Offset(reader.Int64());
    if (last.last_offset.value() >= 0) entry.batches[entry.batch_count++] = last;
    into.Insert(id, entry);
  }
  DOHLE_CHECK(reader.ok() && reader.empty());
  return OkStatus();
}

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
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes, EncodeSnapshot(states));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file,
                         ReplaceFileUnsynced(directory_.file_system(), PathOf(offset), bytes));
  unsynced_.push_back(std::move(file));
  ++g_unsynced_snapshots;
  offsets_.push_back(offset);
  digest_ = {offset, Crc32c(bytes)};
  bytes_since_ = 0;
  return OkStatus();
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
  // The size grows with the number of producers. The default limit of 64 MiB is too small for 1.5 million.
  DOHLE_ASSIGN_OR_RETURN(const std::string bytes,
                         directory_.file_system().ReadFileToString(PathOf(offset), UINT64_MAX));
  DOHLE_RETURN_IF_ERROR(DecodeSnapshot(bytes, states));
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

Status ProducerSnapshotFiles::RemoveStrays(const SegmentList& segments) {
  return RemoveIf(
      [&, last = latest()](Offset offset) { return offset != last && !segments.HasBase(offset); });
}

}  // namespace dohle::storage
