#include "broker/storage/retention.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using RetentionPlanTest = testing::SegmentsFixture;

TEST_F(RetentionPlanTest, TheStrictestRuleWinsUpToTheHighWatermark) {
  for (const int64_t timestamp_ms : {100, 200, 300}) AddSegment({timestamp_ms});
  AddSegment({});
  LogConfig config;
  config.retention_ms = 1000;
  const auto plan = [&](int64_t now_ms, int64_t start, int64_t high_watermark) {
    return PlanRetention(segments_, {Offset(start), end_, end_, 0}, config, now_ms, Offset(high_watermark))
        .value();
  };
  EXPECT_EQ(plan(1100, 0, 3).segments, 0u);
  EXPECT_EQ(plan(1101, 0, 3).segments, 1u);
  EXPECT_EQ(plan(1101, 2, 3).reason, "the log start offset");
  EXPECT_EQ(plan(9000, 0, 2).segments, 2u);
  EXPECT_EQ(plan(9000, 0, 3).segments, 3u) << "the empty active segment stays";
  config.retention_bytes = static_cast<int64_t>(batch_bytes_);
  EXPECT_EQ(plan(1101, 0, 3).segments, 2u);
  EXPECT_EQ(plan(1101, 0, 3).reason, "retention.bytes");
}

}  // namespace
}  // namespace dohle::storage
