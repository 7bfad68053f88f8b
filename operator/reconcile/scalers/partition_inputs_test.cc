#include "operator/reconcile/scalers/partition_inputs.h"

#include <gtest/gtest.h>

namespace dohle::reconcile::autoscaling {
namespace {

TEST(PartitionInputsTest, AShareGroupIsNoReasonToAddPartitions) {
  using enum kafka::lag::GroupType;
  kafka::lag::LagSnapshot snapshot;
  snapshot.groups = {{"a", 8, 7, kConsumer}, {"b", 8, 0, kShare}, {"c", 8, 7, kStreams}};
  for (const kafka::lag::GroupSize& group : snapshot.groups)
    snapshot.lags.push_back({group.group, "jobs", {{.records = 1000, .seconds = 600}}});
  std::vector<std::string> names;
  for (const GroupLag& group : GroupsThatNeedPartitions(snapshot, "jobs")) names.push_back(group.group);
  EXPECT_EQ(names, (std::vector<std::string>{"a", "c"}));
}

}  // namespace
}  // namespace dohle::reconcile::autoscaling
