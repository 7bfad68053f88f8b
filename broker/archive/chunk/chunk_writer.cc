#include "broker/archive/chunk/chunk_writer.h"

#include <algorithm>

#include "broker/archive/chunk/chunk_footer.h"
#include "broker/storage/gap_filling.h"
#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/tiered/archived_range.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/record_batch_builder.h"
#include "lib/kafka/writer.h"

namespace dohle::archive {
namespace {

void AddToBlocks(std::string_view batch, uint32_t block_bytes, ChunkFooter& footer) {
  const size_t count = footer.blocks.size();
  const ChunkBlock last = footer.Before(count);
  if (count == 0 || last.end_position - footer.Before(count - 1).end_position + batch.size() > block_bytes)
    footer.blocks.emplace_back();
  const kafka::RecordBatchView view(batch);
  ChunkBlock& block = footer.blocks.back();
  block.end_offset = view.next_offset();
  block.end_position = last.end_position + static_cast<uint32_t>(batch.size());
  DOHLE_CHECK(block.end_position > last.end_position);
  block.max_timestamp_ms = std::max(block.max_timestamp_ms, view.max_timestamp());
  block.crc = Crc32cExtend(last.crc, batch);
}

// `content` holds the batches that `footer` describes.
PreparedChunk AppendFooter(object_store::ObjectContent content, ChunkFooter& footer,
                           std::string_view snapshot) {
  footer.snapshot_bytes = static_cast<uint32_t>(snapshot.size());
  footer.snapshot_crc = Crc32c(snapshot);
  const std::string encoded = EncodeFooter(footer);
  const ChunkBlock last = footer.Before(footer.blocks.size());
  Chunk chunk{.base_offset = footer.base_offset,
              .end_offset = footer.end_offset,
              .record_bytes = last.end_position,
              .footer_bytes = static_cast<uint32_t>(encoded.size()),
              .footer_crc = Crc32c(encoded)};
  for (const ChunkBlock& block : footer.blocks)
    chunk.max_timestamp_ms = std::max(chunk.max_timestamp_ms, block.max_timestamp_ms);
  content.bytes.append(encoded).append(snapshot);
  content.crc32c = Crc32cExtend(Crc32cExtend(last.crc, encoded), snapshot);
  return {chunk, std::move(content)};
}

}  // namespace

Status VisitVerifiedBatches(const storage::SegmentExport& segment,
                            absl::FunctionRef<bool(std::string_view)> visit) {
  const auto& [file, position, length] = segment.records;
  const auto check_end = [&](Offset end) {
    if (segment.gaps_expected || end == segment.end_offset) return OkStatus();
    return DataLossError("the local batches before offset {} are missing", segment.end_offset.value());
  };
  if (length == 0) return check_end(segment.base_offset);
  storage::BatchRules rules{segment.base_offset, segment.end_offset, segment.gaps_expected, {}};
  for (const storage::EpochStart& start : segment.epochs)
    rules.epochs.Assign(start.epoch, start.start_offset);
  DOHLE_ASSIGN_OR_RETURN(const auto first, storage::ReadBatchHeader(*file, position, position + length));
  const bool straddles =
      first && first->base_offset < segment.base_offset && first->next_offset() > segment.base_offset;
  storage::CheckedBatchReader reader(*file, position, position + length,
                                     straddles ? first->base_offset : segment.base_offset, rules);
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (batch.empty()) break;
    if (!visit(batch)) return OkStatus();
  }
  if (!reader.damage()) return check_end(reader.next_offset());
  return DataLossError("the local batch at offset {} is damaged or missing", reader.next_offset().value());
}

Status CutExport(storage::SegmentExport& segment, Offset end) {
  DOHLE_CHECK(segment.base_offset < end);
  if (end >= segment.end_offset) return OkStatus();
  uint64_t bytes = 0;
  DOHLE_RETURN_IF_ERROR(VisitVerifiedBatches(segment, [&](std::string_view batch) {
    if (kafka::RecordBatchView(batch).next_offset() > end) return false;
    bytes += batch.size();
    return true;
  }));
  DOHLE_CHECK(bytes <= segment.records.length);
  segment.records.length = bytes;
  segment.end_offset = end;
  segment.epochs = storage::EpochsBetween(segment.epochs, segment.base_offset, end);
  std::erase_if(segment.aborted, [end](const auto& entry) { return entry.first_offset >= end; });
  segment.producer_snapshot.clear();
  return OkStatus();
}

StatusOr<PreparedChunk> PrepareChunk(const PartitionId& partition, const storage::SegmentExport& segment,
                                     uint32_t block_bytes) {
  if (segment.records.length > UINT32_MAX)
    return DataLossError("the segment at offset {} is larger than any valid segment",
                         segment.base_offset.value());
  ChunkFooter footer{partition, segment.base_offset, segment.end_offset, segment.gaps_expected};
  footer.aborted = segment.aborted;
  std::sort(footer.aborted.begin(), footer.aborted.end(),
            [](const auto& a, const auto& b) { return a.last_offset < b.last_offset; });
  footer.epochs = segment.epochs;
  const auto add = [&](std::string_view batch) {
    AddToBlocks(batch, block_bytes, footer);
    return true;
  };
  DOHLE_RETURN_IF_ERROR(VisitVerifiedBatches(segment, add));
  return AppendFooter({.file = segment.records}, footer, segment.producer_snapshot);
}

PreparedChunk PrepareEmptyChunk(const PartitionId& partition, Offset base_offset, Offset end_offset,
                                const std::vector<storage::EpochStart>& epochs) {
  DOHLE_CHECK(base_offset < end_offset);
  ChunkFooter footer{partition, base_offset, end_offset};
  footer.epochs = storage::EpochsBetween(epochs, base_offset, end_offset);
  object_store::ObjectContent content;
  for (Offset next = base_offset; next < end_offset; next = footer.blocks.back().end_offset) {
    const std::string batch = storage::EmptyBatch(next, end_offset, footer.epochs);
    AddToBlocks(batch, kChunkBlockBytes, footer);
    content.bytes += batch;
  }
  DOHLE_CHECK(footer.blocks.back().end_offset == end_offset);
  return AppendFooter(std::move(content), footer, "");
}

}  // namespace dohle::archive
