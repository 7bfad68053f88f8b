#include "broker/storage/producers/producer_snapshot_format.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// A snapshot has Kafka's format. The header contains an int16 version, a uint32 CRC-32C of the remaining
// bytes, and an int32 count. One entry for each producer follows.
constexpr int16_t kSnapshotVersion = 1;
constexpr size_t kSnapshotCrcEnd = 6;
constexpr size_t kSnapshotHeaderBytes = 10;
constexpr size_t kSnapshotEntryBytes = 8 + 2 + 4 + 8 + 4 + 8 + 4 + 8;

}  // namespace

StatusOr<std::string> EncodeProducerSnapshot(const ProducerStates& states) {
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

Status DecodeProducerSnapshot(std::string_view bytes,
                              absl::FunctionRef<void(ProducerId, const ProducerEntry&)> visit) {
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
    visit(id, entry);
  }
  DOHLE_CHECK(reader.ok() && reader.empty());
  return OkStatus();
}

}  // namespace dohle::storage
