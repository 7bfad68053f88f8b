#include "operator/reconcile/autoscaling/scaler_report.h"

#include <gtest/gtest.h>

namespace dohle::reconcile::autoscaling {
namespace {

TEST(ScalerReportTest, AveragesTheBrokersThatHaveAReading) {
  BrokerObservation observed;
  observed.readings = {{.bytes_per_second = 10, .cpu_share = 1}, {.bytes_per_second = 30}, {}};
  const ScalerReport report =
      BrokerReport({.max_brokers = 5, .bytes_per_second = 50, .disk_share = 0.8}, observed, {.wanted = 3});
  ASSERT_EQ(report.inputs.size(), 2u) << "the CPU has no target";
  EXPECT_EQ(report.inputs[0].value, 20);
  EXPECT_EQ(report.inputs[0].target, 50);
  EXPECT_EQ(report.inputs[1].metric, "disk_ratio");
  EXPECT_EQ(report.inputs[1].value, std::nullopt);
}

TEST(ScalerReportTest, DividesTheThroughputAndKeepsTheLagBetweenMeasurements) {
  const PartitionLimits limits{.max_partitions = 8, .bytes_per_second = 100, .lag_seconds = 30};
  const PartitionScalingState state;
  PartitionObservation observed{.partitions = 4, .bytes_in_per_second = 200};
  observed.groups = {GroupLag{"a", 1, {{.seconds = 7}}}, GroupLag{"b", 1, {{.seconds = 2}}}};
  const ScalerReport first = PartitionReport(limits, observed, state, {}, {});
  EXPECT_EQ(first.inputs.at(0).value, 50);
  observed.groups.reset();
  EXPECT_EQ(PartitionReport(limits, observed, state, {}, first).inputs.at(1).value, 7);
}

}  // namespace
}  // namespace dohle::reconcile::autoscaling
