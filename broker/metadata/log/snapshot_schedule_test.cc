#include "broker/metadata/log/snapshot_schedule.h"

#include <gtest/gtest.h>

namespace dohle::metadata {
namespace {

TEST(SnapshotScheduleTest, IsDueBySizeOrByAgeOfNewRecords) {
  kafka::BrokerSettings config;
  config.metadata_log_max_record_bytes_between_snapshots = 100;
  config.metadata_log_max_snapshot_interval_ms = 1000;
  SnapshotSchedule schedule(config, 0);
  EXPECT_FALSE(schedule.IsDue(99, 999));
  EXPECT_FALSE(schedule.IsDue(0, 1000));
  EXPECT_TRUE(schedule.IsDue(100, 0));
  EXPECT_TRUE(schedule.IsDue(1, 1000));
  schedule.Begin(1000);
  EXPECT_FALSE(schedule.IsDue(100, 1000));
  schedule.End();
  EXPECT_FALSE(schedule.IsDue(1, 1999));
}

}  // namespace
}  // namespace dohle::metadata
