#include "broker/server/share_fetch/share_metrics.h"

#include <gtest/gtest.h>

#include <vector>

namespace dohle::server {
namespace {

TEST(ShareMetricsTest, OneClientCannotTakeAllSeries) {
  ShareMetrics table;
  std::vector<std::shared_ptr<DeliverySeries>> held;
  for (size_t i = 0; i <= ShareMetrics::kMaxSeries; ++i)
    held.push_back(table.SeriesOf(std::to_string(i), "t", "a"));
  const std::shared_ptr<DeliverySeries> shared = held.back();
  EXPECT_EQ(table.SeriesOf("more", "t", "a"), shared);
  EXPECT_NE(table.SeriesOf("workers", "t", "b"), shared);
  EXPECT_EQ(table.SeriesOf("more", "t", "a"), shared);
  held.front().reset();
  EXPECT_NE(table.SeriesOf("more", "t", "a"), shared);
}

}  // namespace
}  // namespace dohle::server
