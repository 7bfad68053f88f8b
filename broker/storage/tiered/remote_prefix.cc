#include "broker/storage/tiered/remote_prefix.h"

#include "broker/storage/producers/producer_snapshot_format.h"
#include "broker/storage/tiered/archived_range.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {
namespace {

// The encoding starts with the CRC-32C of all later bytes.
constexpr size_t kPrefixCrcBytes = 4;
constexpr int16_t kPrefixVersion = 1;

}  // namespace

std::string EncodeRemotePrefix(const RemotePrefix& prefix) {
  kafka::Writer writer;
  writer.Uint32(0);  // The CRC is filled in below.
  writer.Int16(kPrefixVersion);
  writer.Varlong(prefix.start_offset.value());
  writer.Varlong(prefix.end_offset.value());
  writer.Varlong(prefix.max_timestamp_ms);
  writer.UnsignedVarint(static_cast<uint32_t>(prefix.epochs.size()));
  for (const EpochStart& entry : prefix.epochs) {
    writer.Varint(entry.epoch.value());
    writer.Varlong(entry.start_offset.value());
  }
  std::string bytes = writer.Finish().bytes + prefix.producer_snapshot;
  kafka::StoreBigEndian<uint32_t>(bytes.data(), Crc32c(std::string_view(bytes).substr(kPrefixCrcBytes)));
  return bytes;
}

StatusOr<RemotePrefix> ParseRemotePrefix(std::string_view bytes) {
  kafka::Reader reader(bytes);
  if (bytes.size() <= kPrefixCrcBytes || reader.Uint32() != Crc32c(bytes.substr(kPrefixCrcBytes)))
    return DataLossError("the CRC does not match");
  if (reader.Int16() != kPrefixVersion) reader.Fail("the version is not supported");
  RemotePrefix prefix{Offset(reader.Varlong()), Offset(reader.Varlong()), reader.Varlong()};
  if (prefix.start_offset < Offset(0) || prefix.end_offset < prefix.start_offset)
    reader.Fail("the offsets are invalid");
  EpochStart previous{kNoLeaderEpoch, kNoOffset};
  for (uint32_t left = reader.UnsignedVarint(); left > 0 && reader.ok(); --left) {
    const EpochStart entry{LeaderEpoch(reader.Varint()), Offset(reader.Varlong())};
    if (entry.epoch <= previous.epoch || entry.start_offset <= previous.start_offset ||
        entry.start_offset >= prefix.end_offset)
      reader.Fail("the leader epochs are out of order");
    previous = prefix.epochs.emplace_back(entry);
  }
  if (!reader.ok()) return DataLossError("{}", Message(reader.status()));
  if (reader.empty()) return prefix;
  prefix.producer_snapshot = reader.Raw(reader.remaining());
  DOHLE_RETURN_IF_ERROR(
      DecodeProducerSnapshot(prefix.producer_snapshot, [](ProducerId, const ProducerEntry&) {}));
  return prefix;
}

LeaderEpochCache JoinEpochs(std::span<const EpochStart> remote, Offset boundary,
                            const LeaderEpochCache& local) {
  LeaderEpochCache joined;
  for (const EpochStart& entry : EpochsBetween(remote, Offset(0), boundary))
    joined.Assign(entry.epoch, entry.start_offset);
  for (const EpochStart& entry : EpochsBetween(local.entries(), boundary, Offset(INT64_MAX))) {
    if (entry.epoch > joined.latest()) joined.Assign(entry.epoch, entry.start_offset);
  }
  return joined;
}

}  // namespace dohle::storage
