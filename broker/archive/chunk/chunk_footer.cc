#include "broker/archive/chunk/chunk_footer.h"

#include <algorithm>

#include "broker/storage/segment/batch_header.h"
#include "broker/storage/segment/transaction_index_format.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::archive {
namespace {

constexpr std::string_view kFooterMagic = "DOHC";
constexpr int16_t kFooterVersion = 0;
constexpr size_t kEncodedBlockBytes = 24;
constexpr size_t kEncodedEpochBytes = 12;

// Reads the length of a list. kafka::Reader refuses a length for which too few bytes remain, so the caller
// can safely allocate that many elements.
size_t ReadListLength(kafka::Reader& reader, size_t element_bytes) {
  return static_cast<size_t>(std::max<int64_t>(0, reader.ArrayLength(false, false, element_bytes)));
}

}  // namespace

size_t ChunkFooter::BlockOf(Offset offset) const {
  const auto is_below = [offset](const ChunkBlock& block) { return block.end_offset <= offset; };
  return static_cast<size_t>(std::partition_point(blocks.begin(), blocks.end(), is_below) - blocks.begin());
}

std::string EncodeFooter(const ChunkFooter& footer) {
  kafka::Writer writer;
  writer.Raw(kFooterMagic);
  writer.Int16(kFooterVersion);
  writer.WriteUuid(footer.partition.topic_id);
  writer.Int32(footer.partition.index.value());
  writer.Int64(footer.base_offset.value());
  writer.Int64(footer.end_offset.value());
  writer.Bool(footer.gaps_expected);
  writer.ArrayLength(footer.blocks.size(), false);
  for (const ChunkBlock& block : footer.blocks) {
    writer.Int64(block.end_offset.value());
    writer.Uint32(block.end_position);
    writer.Int64(block.max_timestamp_ms);
    writer.Uint32(block.crc);
  }
  writer.ArrayLength(footer.aborted.size(), false);
  for (const storage::AbortedTransactionEntry& entry : footer.aborted)
    writer.Raw(storage::EncodeAbortedEntry(entry));
  writer.ArrayLength(footer.epochs.size(), false);
  for (const storage::EpochStart& start : footer.epochs) {
    writer.Int32(start.epoch.value());
    writer.Int64(start.start_offset.value());
  }
  writer.Uint32(footer.snapshot_bytes);
  writer.Uint32(footer.snapshot_crc);
  return writer.Finish().bytes;
}

StatusOr<ChunkFooter> DecodeFooter(std::string_view bytes, const PartitionId& partition, const Chunk& chunk) {
  kafka::Reader reader(bytes);
  if (bytes.size() != chunk.footer_bytes || Crc32c(bytes) != chunk.footer_crc ||
      reader.Raw(kFooterMagic.size()) != kFooterMagic)
    return DataLossError("its footer does not match the checksum in the catalog");
  if (const int16_t version = reader.Int16(); version != kFooterVersion)
    return MakeStatus(StatusCode::kUnimplemented, "its format {} needs a later version of Dohle", version);
  ChunkFooter footer;
  footer.partition = {reader.ReadUuid(), PartitionIndex(reader.Int32())};
  footer.base_offset = Offset(reader.Int64());
  footer.end_offset = Offset(reader.Int64());
  footer.gaps_expected = reader.Bool();
  footer.blocks.resize(ReadListLength(reader, kEncodedBlockBytes));
  ChunkBlock last;
  for (ChunkBlock& block : footer.blocks) {
    block = {Offset(reader.Int64()), reader.Uint32(), reader.Int64(), reader.Uint32()};
    if (block.end_offset <= last.end_offset || block.end_position <= last.end_position)
      reader.Fail("the blocks are not ascending");
    last = block;
  }
  footer.aborted.resize(ReadListLength(reader, storage::kAbortedEntryBytes));
  for (storage::AbortedTransactionEntry& entry : footer.aborted)
    entry = storage::DecodeAbortedEntry(reader.Raw(storage::kAbortedEntryBytes).data());
  footer.epochs.resize(ReadListLength(reader, kEncodedEpochBytes));
  for (storage::EpochStart& start : footer.epochs)
    start = {LeaderEpoch(reader.Int32()), Offset(reader.Int64())};
  footer.snapshot_bytes = reader.Uint32();
  footer.snapshot_crc = reader.Uint32();
  const bool ends_properly =
      footer.gaps_expected ? last.end_offset <= footer.end_offset : last.end_offset == footer.end_offset;
  if (!reader.ok() || !reader.empty() || !ends_properly) return DataLossError("its footer is malformed");
  if (footer.partition != partition || footer.base_offset != chunk.base_offset ||
      footer.end_offset < chunk.end_offset || last.end_position != chunk.record_bytes)
    return DataLossError("its footer describes other records than the catalog");
  return footer;
}

bool BlockIsIntact(std::string_view bytes, const ChunkBlock& previous, const ChunkBlock& block,
                   bool verify_crc) {
  // DecodeFooter() refuses other blocks.
  DOHLE_CHECK(previous.end_position < block.end_position);
  if (bytes.size() != block.end_position - previous.end_position) return false;
  if (verify_crc && Crc32cExtend(previous.crc, bytes) != block.crc) return false;
  Offset next = previous.end_offset;
  kafka::BatchCursor cursor(bytes);
  while (const auto batch = cursor.Next()) {
    const storage::BatchHeader header = storage::DecodeBatchHeader(batch->bytes().data());
    if (!header.plausible() || header.base_offset < next) return false;
    next = header.next_offset();
  }
  return cursor.rest().empty() && next == block.end_offset;
}

}  // namespace dohle::archive
