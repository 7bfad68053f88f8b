// client_metrics_test.cc checks the error codes.
#include "broker/server/client_metrics/instance_table.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class InstanceTableTest : public ::testing::Test {
 protected:
  static env::MonotonicTime At(int seconds) { return env::MonotonicTime() + absl::Seconds(seconds); }
  bool AdmitsGet(uint64_t instance, int seconds, int32_t interval_ms = 30'000) {
    return table_.AdmitGet({.instance_id = Uuid(9, instance)}, {.interval_ms = interval_ms}, At(seconds)) ==
           kafka::ErrorCode::kNone;
  }

  InstanceTable table_{/*max_push_bytes=*/100, /*max_instances=*/2};
};

TEST_F(InstanceTableTest, AFullTableForgetsTheLongestSilentInstance) {
  EXPECT_TRUE(AdmitsGet(1, 0));
  EXPECT_TRUE(AdmitsGet(2, 1));
  EXPECT_FALSE(AdmitsGet(1, 2));
  EXPECT_TRUE(AdmitsGet(3, 3));
  EXPECT_EQ(table_.size(), 2u);
  EXPECT_FALSE(AdmitsGet(1, 4));
  EXPECT_TRUE(AdmitsGet(2, 5));
}

TEST_F(InstanceTableTest, InstancesExpireAfterThreeIntervalsAndAtLeastAMinute) {
  AdmitsGet(1, 0, 30'000);
  AdmitsGet(2, 0, 100);
  for (const auto& [seconds, size] : {std::pair{59, 2u}, {60, 1u}, {89, 1u}, {90, 0u}}) {
    table_.Expire(At(seconds));
    EXPECT_EQ(table_.size(), size) << seconds;
  }
}

}  // namespace
}  // namespace dohle::server
