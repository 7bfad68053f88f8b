#include "broker/storage/log_reader.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using LogReaderTest = testing::SegmentsFixture;

TEST_F(LogReaderTest, ReadsFromOneSegmentUpToTheBound) {
  AddSegment({1000, 1000, 1000});
  end_ = Offset(5);  // The offsets 3 and 4 were compacted away.
  AddSegment({1000, 1000});
  const auto read = [this](int64_t offset, int64_t bound) {
    return ReadBatches(segments_, {Offset(0), end_, end_, 0}, {},
                       {.offset = Offset(offset), .max_bytes = 1 << 20, .upper_bound = Offset(bound)})
        .value();
  };
  EXPECT_EQ(read(1, 7).records.length, 2 * batch_bytes_);
  EXPECT_TRUE(read(1, 7).has_more);
  EXPECT_EQ(read(1, 2).records.length, batch_bytes_);
  EXPECT_FALSE(read(1, 2).has_more);
  EXPECT_EQ(read(3, 7).segment_base_offset, Offset(5));
  EXPECT_EQ(read(3, 7).irregularity, (Damage{Damage::Kind::kMissing, Offset(3), Offset(5)}));
  EXPECT_EQ(read(7, 7).records.length, 0u);
}

// The segments of these tests were written by the running process, and are damaged afterwards.
class DamagedBaseOffsetTest : public testing::SegmentsFixture {
 protected:
  static constexpr size_t kBatchesOfLargeSegment = 1200;

  // Adds 0xFF00000000 to the base offset of the batch at `offset`, which must be in the first segment.
  void DamageBatch(uint64_t offset) { Overwrite(PathOf(0, kLogSuffix), offset * batch_bytes_ + 3, "\xff"); }
  StatusOr<ReadResult> Read(int64_t offset, bool may_block = false) {
    return ReadBatches(
        segments_, {Offset(0), end_, end_, 0}, {},
        {.offset = Offset(offset), .max_bytes = 1 << 20, .upper_bound = end_, .may_block = may_block});
  }
  // Reads the first segment like a consumer that keeps up with the log.
  StatusOr<ReadResult> ReadNewest(int64_t offset, Offset recovery_point = Offset(0)) {
    segments_.recent().Add(Offset(offset), Offset(0), static_cast<uint64_t>(offset) * batch_bytes_);
    return ReadBatches(segments_, {Offset(0), end_, recovery_point, 0}, {},
                       {.offset = Offset(offset),
                        .max_bytes = 1 << 20,
                        .upper_bound = end_,
                        .may_block = false,
                        .check_newest_offsets = true});
  }
};

TEST_F(DamagedBaseOffsetTest, AReadOfASmallSegmentEndsBeforeTheBatch) {
  AddSegment({1000, 1000, 1000, 1000});
  DamageBatch(2);
  EXPECT_EQ(Read(0).value().records.length, 2 * batch_bytes_);
  AddSegment({1000});
  segments_.recent().Add(Offset(1), Offset(0), batch_bytes_);
  EXPECT_EQ(Read(1).value().records.length, batch_bytes_);
  EXPECT_TRUE(Read(1).value().has_more);
}

TEST_F(DamagedBaseOffsetTest, AReadOfALargeSegmentDoesNotStartWithTheBatch) {
  AddSegment(std::vector<int64_t>(kBatchesOfLargeSegment, 1000));
  DamageBatch(0);
  EXPECT_TRUE(absl::IsDataLoss(Read(0).status()));
}

TEST_F(DamagedBaseOffsetTest, AReadFromTheDiskEndsBeforeTheBatch) {
  AddSegment(std::vector<int64_t>(kBatchesOfLargeSegment, 1000));
  DamageBatch(600);
  disk_.set_cold_read_chance(1);
  EXPECT_EQ(Read(0, /*may_block=*/true).value().records.length, 600 * batch_bytes_);
}

TEST_F(DamagedBaseOffsetTest, AReadOfTheNewestBatchesEndsBeforeTheBatch) {
  AddSegment(std::vector<int64_t>(kBatchesOfLargeSegment, 1000));
  DamageBatch(1198);
  EXPECT_EQ(ReadNewest(1196).value().records.length, 2 * batch_bytes_);
  EXPECT_TRUE(absl::IsDataLoss(ReadNewest(1198).status()));
  EXPECT_EQ(ReadNewest(1199).value().records.length, batch_bytes_);
}

TEST_F(DamagedBaseOffsetTest, AReadOfTheNewestBatchNoticesAnOffsetThatIsTooLow) {
  AddSegment({1000, 1000, 1000, 1000});
  Overwrite(PathOf(0, kLogSuffix), 3 * batch_bytes_ + 7, "\x01");
  EXPECT_TRUE(absl::IsDataLoss(ReadNewest(3).status()));
}

TEST_F(DamagedBaseOffsetTest, AGapBeforeTheNewestBatchIsNoDamage) {
  AddSegment({1000, 1000});
  end_ = Offset(5);
  Append(testing::SimpleBatch(1));
  EXPECT_EQ(ReadNewest(1).value().records.length, 2 * batch_bytes_);
  EXPECT_EQ(ReadNewest(2).value().records.length, batch_bytes_);
}

TEST_F(DamagedBaseOffsetTest, EvictedBatchesNeedAnIoThreadEvenIfTheyAreUnflushed) {
  AddSegment({1000, 1000});
  EXPECT_EQ(ReadNewest(1).value().records.length, batch_bytes_);
  disk_.set_cold_read_chance(1);
  EXPECT_TRUE(absl::IsUnavailable(ReadNewest(1).status()));
  EXPECT_TRUE(absl::IsUnavailable(ReadNewest(1, /*recovery_point=*/end_).status()));
}

TEST_F(DamagedBaseOffsetTest, AFollowerThatKeepsUpCausesNoRead) {
  AddSegment({1000, 1000});
  segments_.recent().Add(Offset(1), Offset(0), batch_bytes_);
  disk_.set_cold_read_chance(1);
  EXPECT_EQ(Read(1).value().records.length, batch_bytes_);
}

}  // namespace
}  // namespace dohle::storage
