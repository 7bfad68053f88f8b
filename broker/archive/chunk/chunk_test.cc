#include <gtest/gtest.h>

#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/chunk/chunk_writer.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/base/crc32c.h"
#include "lib/env/memory_file.h"

namespace dohle::archive {
namespace {

const PartitionId kChunkPartition{TopicId(1, 2), PartitionIndex(3)};

// Returns batches of two records each.
std::string BatchesAt(const std::vector<int64_t>& offsets) {
  std::string bytes;
  for (const int64_t offset : offsets) {
    std::string batch = storage::testing::SimpleBatch(2, 1000 - offset);
    kafka::SetBaseOffset(batch.data(), Offset(offset));
    bytes += batch;
  }
  return bytes;
}

storage::SegmentExport ExportOf(const std::string& records, int64_t base, int64_t end, bool gaps = false) {
  const env::FileSlice slice{std::make_shared<env::MemoryFile>("skip" + records), 4, records.size()};
  return {Offset(base), Offset(end), slice, gaps, {{LeaderEpoch(0), Offset(base)}}};
}

TEST(ChunkTest, DescribesTheSegment) {
  const std::string records = BatchesAt({10, 12, 14});
  const auto two_batches = static_cast<uint32_t>(records.size() / 3 * 2);
  storage::SegmentExport segment = ExportOf(records, 11, 16);
  segment.aborted = {{ProducerId(7), Offset(3), Offset(20), Offset(21)}};
  segment.producer_snapshot = "snapshot";
  const auto [chunk, content] = PrepareChunk(kChunkPartition, segment, two_batches).value();
  EXPECT_EQ(content.crc32c, Crc32c(records + content.bytes));
  EXPECT_EQ(chunk.max_timestamp_ms, 991);
  EXPECT_EQ(content.bytes.substr(chunk.footer_bytes), "snapshot");
  const ChunkFooter footer =
      DecodeFooter(content.bytes.substr(0, chunk.footer_bytes), kChunkPartition, chunk).value();
  EXPECT_EQ(footer.blocks,
            (std::vector<ChunkBlock>{{Offset(14), two_batches, 991, Crc32c(records.substr(0, two_batches))},
                                     {Offset(16), chunk.record_bytes, 987, Crc32c(records)}}));
  EXPECT_EQ(footer.aborted, segment.aborted);
  EXPECT_EQ(footer.epochs, segment.epochs);
  EXPECT_TRUE(BlockIsIntact(records.substr(two_batches), footer.blocks[0], footer.blocks[1]));
}

TEST(ChunkTest, NeitherTheWriterNorAReaderAcceptsAFlippedBit) {
  const std::string records = BatchesAt({10, 12, 14});
  const auto [chunk, content] = PrepareChunk(kChunkPartition, ExportOf(records, 10, 16)).value();
  const ChunkBlock block = DecodeFooter(content.bytes, kChunkPartition, chunk).value().blocks.at(0);
  const auto flip = [](std::string bytes, size_t bit) {
    bytes[bit / 8] ^= static_cast<char>(1 << bit % 8);
    return bytes;
  };
  for (size_t bit = 0; bit < records.size() * 8; ++bit) {
    EXPECT_TRUE(
        absl::IsDataLoss(PrepareChunk(kChunkPartition, ExportOf(flip(records, bit), 10, 16)).status()))
        << bit;
    EXPECT_FALSE(BlockIsIntact(flip(records, bit), {}, block)) << bit;
  }
  for (size_t bit = 0; bit < content.bytes.size() * 8; ++bit)
    EXPECT_FALSE(DecodeFooter(flip(content.bytes, bit), kChunkPartition, chunk).ok()) << bit;
}

TEST(ChunkTest, AcceptsGapsOnlyAfterCompaction) {
  for (const std::string& records :
       {BatchesAt({12, 14}), BatchesAt({10, 14}), BatchesAt({10, 12}), std::string()}) {
    for (const bool gaps : {false, true})
      EXPECT_EQ(PrepareChunk(kChunkPartition, ExportOf(records, 10, 16, gaps)).ok(), gaps);
  }
}

TEST(ChunkTest, RefusesAnotherPartitionAndALaterVersion) {
  auto [chunk, content] = PrepareChunk(kChunkPartition, ExportOf(BatchesAt({0}), 0, 2)).value();
  EXPECT_TRUE(
      absl::IsDataLoss(DecodeFooter(content.bytes, {TopicId(1, 2), PartitionIndex(4)}, chunk).status()));
  content.bytes[5] = 1;
  chunk.footer_crc = Crc32c(content.bytes);
  EXPECT_TRUE(absl::IsUnimplemented(DecodeFooter(content.bytes, kChunkPartition, chunk).status()));
}

TEST(ChunkTest, EmptyBatchesFollowTheEpochsAndCoverAnyRange) {
  constexpr int64_t kEnd = 3'000'000'000;
  const std::vector<storage::EpochStart> epochs{
      {LeaderEpoch(1), Offset(0)}, {LeaderEpoch(4), Offset(9)}, {LeaderEpoch(5), Offset(kEnd)}};
  const auto [chunk, content] = PrepareEmptyChunk(kChunkPartition, Offset(5), Offset(kEnd), epochs);
  EXPECT_EQ(chunk.record_bytes, 3 * kafka::kBatchHeaderSize);
  EXPECT_EQ(content.crc32c, Crc32c(content.bytes));
  storage::SegmentExport segment = ExportOf(content.bytes.substr(0, chunk.record_bytes), 5, kEnd);
  segment.epochs = {{LeaderEpoch(1), Offset(5)}, {LeaderEpoch(4), Offset(9)}};
  EXPECT_EQ(PrepareChunk(kChunkPartition, segment).value().chunk, chunk);
}

}  // namespace
}  // namespace dohle::archive
