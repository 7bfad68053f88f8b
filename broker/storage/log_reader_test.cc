#include "broker/storage/log_reader.h"

#include <gtest/gtest.h>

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

}  // namespace
}  // namespace dohle::storage
