// Tests the order and the timing of the periodic tasks.
#include <gtest/gtest.h>

#include "broker/controller/periodic_tasks.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

TEST(PeriodicTasks, RunsOneTaskAtATimeAndThenWaitsForTheNextSession) {
  testing::TestCluster cluster;
  cluster.AddBrokers({1, 2});
  BrokerSessions sessions(cluster.config.broker_session_timeout_ms);
  sessions.Reset(cluster.image(), 0);
  PeriodicTasks tasks;
  tasks.Reset(cluster.Context());
  const auto run_next = [&] {
    const Decision<PeriodicResult> decision = tasks.DecideNext(cluster.Context(), sessions);
    cluster.Replay(decision.records);
    return decision.response;
  };
  sessions.Touch(NodeId(2), 0, 500);
  cluster.now_ms = cluster.config.broker_session_timeout_ms;
  EXPECT_TRUE(run_next().timed_out);
  EXPECT_TRUE(cluster.image().cluster.Broker(NodeId(1))->fenced);
  EXPECT_EQ(run_next().wait_ms, 0);
  EXPECT_TRUE(cluster.image().cluster.controllers.Contains(cluster.config.node_id));
  EXPECT_EQ(run_next().wait_ms, 500);
}

}  // namespace

}  // namespace dohle::controller
