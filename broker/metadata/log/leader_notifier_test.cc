#include "broker/metadata/log/leader_notifier.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"

namespace dohle::metadata {
namespace {

struct RecordingListener : QuorumListener {
  env::Task<void> OnLeaderChange(QuorumLeader leader) override {
    leaders.push_back(leader.id);
    co_return;
  }
  std::vector<NodeId> leaders;
};

env::Task<void> NotifyChanges(env::Lane& lane, LeaderNotifier& notifier) {
  {
    const env::LaneGuard in_lane = co_await lane.Enter();
    for (const int id : {1, 1, 2}) notifier.Notify({NodeId(id), LeaderEpoch(id)});
  }
  co_await notifier.WaitUntilNotified();
}

TEST(LeaderNotifierTest, ReportsEachChangeOnceAndInOrder) {
  env::SimWorld world(1);
  env::Executor* executor = world.AddNode("node").env().executors[0];
  env::Lane lane;
  env::RunningTasks tasks;
  RecordingListener listener;
  LeaderNotifier notifier(lane, executor, tasks);
  notifier.AddListener(&listener);
  ASSERT_TRUE(env::RunInWorld(world, *executor, NotifyChanges(lane, notifier)));
  EXPECT_EQ(listener.leaders, (std::vector{NodeId(1), NodeId(2)}));
  EXPECT_EQ(notifier.Current()->id, NodeId(2));
}

}  // namespace
}  // namespace dohle::metadata
