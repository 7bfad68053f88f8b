#include "broker/storage/log_manifest.h"

#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// The file starts with the CRC-32C of all later bytes. The version and the entries follow.
constexpr size_t kManifestCrcBytes = 4;
constexpr int16_t kManifestVersion = 1;

void WriteInventory(const LogInventory& inventory, kafka::Writer& writer) {
  writer.Uint32(inventory.epochs_crc);
  writer.Varlong(inventory.latest_snapshot.offset.value());
  writer.Uint32(inventory.latest_snapshot.crc);
  for (const Offset offset :
       {inventory.keys.keyed_to, inventory.keys.unchecked_from, inventory.keys.unchecked_to})
    writer.Varlong(offset.value());
  writer.Bytes(inventory.history, /*flexible=*/true);
  writer.UnsignedVarint(static_cast<uint32_t>(inventory.segments.size()));
  for (const SegmentInventory& segment : inventory.segments) {
    writer.Varlong(segment.base_offset.value());
    writer.Varlong(static_cast<int64_t>(segment.bytes));
    writer.Uint32(segment.first_batch_crc);
    writer.Bool(segment.transaction_index.has_value());
    if (!segment.transaction_index) continue;
    writer.Varlong(static_cast<int64_t>(segment.transaction_index->bytes));
    writer.UnsignedVarint(segment.transaction_index->crc);
  }
}

LogInventory ReadInventory(kafka::Reader& reader) {
  LogInventory inventory;
  inventory.epochs_crc = reader.Uint32();
  inventory.latest_snapshot = {Offset(reader.Varlong()), reader.Uint32()};
  inventory.keys = {Offset(reader.Varlong()), Offset(reader.Varlong()), Offset(reader.Varlong())};
  inventory.history = reader.Bytes(/*flexible=*/true).view();
  Offset previous = kNoOffset;
  for (uint32_t left = reader.UnsignedVarint(); left > 0 && reader.ok(); --left) {
    SegmentInventory& segment = inventory.segments.emplace_back();
    segment.base_offset = Offset(reader.Varlong());
    if (segment.base_offset <= previous) reader.Fail("the segments are out of order");
    previous = segment.base_offset;
    segment.bytes = static_cast<uint64_t>(reader.Varlong());
    segment.first_batch_crc = reader.Uint32();
    if (reader.Bool())
      segment.transaction_index =
          FileDigest{static_cast<uint64_t>(reader.Varlong()), reader.UnsignedVarint()};
  }
  return inventory;
}

}  // namespace

std::string EncodeLogManifest(std::span<const PartitionCheckpoint* const> partitions) {
  kafka::Writer writer;
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int16(kManifestVersion);
  for (const PartitionCheckpoint* entry : partitions) {
    writer.String(entry->partition.topic, /*flexible=*/true);
    writer.Varint(entry->partition.partition.value());
    writer.WriteUuid(entry->topic_id);
    writer.Varlong(entry->recovery_point.value());
    for (const auto& offset : {entry->log_start_offset, entry->high_watermark, entry->cleaned_to})
      writer.Varlong(offset.value_or(kNoOffset).value());
    writer.Bool(entry->compacting);
    WriteInventory(entry->inventory, writer);
  }
  std::string bytes = writer.Finish().bytes;
  kafka::StoreBigEndian<uint32_t>(bytes.data(), Crc32c(std::string_view(bytes).substr(kManifestCrcBytes)));
  return bytes;
}

StatusOr<LogManifest> ParseLogManifest(std::string_view bytes) {
  kafka::Reader reader(bytes);
  if (bytes.size() <= kManifestCrcBytes || reader.Uint32() != Crc32c(bytes.substr(kManifestCrcBytes)))
    return DataLossError("the CRC does not match");
  const int16_t version = reader.Int16();
  // The checksum rules out damage, so the file must not be rebuilt.
  if (version > kManifestVersion) {
    return FailedPreconditionError("A newer version of Dohle has written {}. Start that version again.",
                                   kLogManifestFile);
  }
  if (version != kManifestVersion) reader.Fail("the version is not supported");
  LogManifest manifest;
  while (reader.ok() && !reader.empty()) {
    const TopicPartition partition{std::string(reader.String(/*flexible=*/true).view()),
                                   PartitionIndex(reader.Varint())};
    PartitionCheckpoint& entry = manifest[partition];
    entry.partition = partition;
    entry.topic_id = reader.ReadUuid();
    entry.recovery_point = Offset(reader.Varlong());
    for (auto* offset : {&entry.log_start_offset, &entry.high_watermark, &entry.cleaned_to}) {
      if (const int64_t value = reader.Varlong(); value >= 0) *offset = Offset(value);
    }
    entry.compacting = reader.Bool();
    entry.inventory = ReadInventory(reader);
  }
  if (!reader.ok()) return DataLossError("{}", Message(reader.status()));
  return manifest;
}

}  // namespace dohle::storage
