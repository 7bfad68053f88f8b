#include "broker/controller/unclean_recovery.h"

#include <gmock/gmock.h>

#include "broker/controller/elections.h"
#include "broker/controller/registrations.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

// The parameter selects whether the cluster has eligible leader replicas. In each test, all three replicas have shut
// down uncleanly, and broker 1 was the last leader.
class UncleanRecoveryTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    cluster.AddBrokers({1, 2, 3});
    topic_id = cluster.AddTopic("orders", {testing::Ids({1, 2, 3})});
    for (const int broker : {3, 2, 1}) RestartUncleanly(broker);
    ASSERT_TRUE(NeedsUncleanRecovery(cluster.Partition("orders")));
  }
  void RestartUncleanly(int broker) {
    RecordList records;
    ASSERT_TRUE(
        RemoveFromIsrsAndElrs(cluster.Context(), NodeId(broker), /*unclean_shutdown=*/true, &records));
    cluster.Replay(records);
    metadata::BrokerRegistration registration = *cluster.image().cluster.Broker(NodeId(broker));
    ++registration.epoch;
    cluster.Set(registration);
  }
  void Report(int broker, int32_t last_epoch, int64_t end, int64_t start = 0, bool damaged = false) {
    const int32_t leader_epoch = cluster.Partition("orders").leader_epoch.value();
    cluster.ReportLogs(
        broker, std::vector{LeaderlessLog{topic_id, 0, leader_epoch, last_epoch, start, end, damaged}});
  }
  // Runs the automatic elections, and returns the leader or -1.
  int Leader() {
    cluster.Replay(ElectForLeaderless(cluster.Context()).records);
    return cluster.Partition("orders").leader.value();
  }

  testing::TestCluster cluster{metadata::kLatestMetadataVersion, GetParam()};
  TopicId topic_id;
};

INSTANTIATE_TEST_SUITE_P(Elr, UncleanRecoveryTest, ::testing::Bool());

TEST_P(UncleanRecoveryTest, WaitsForEveryReplicaAndNamesTheMissingOne) {
  Report(1, -1, 0);
  Report(2, 0, 10);
  EXPECT_EQ(Leader(), -1);
  EXPECT_THAT(
      DescribeWaitingPartitions(cluster.Context()),
      ::testing::ElementsAre("There is no leader for orders-0. No replica is known to be complete, so the "
                             "controller is waiting to compare the log on broker 3."));
  Report(3, 0, 20);
  EXPECT_EQ(Leader(), 3);
  EXPECT_EQ(cluster.Partition("orders").isr, testing::Ids({3}));
  EXPECT_TRUE(DescribeWaitingPartitions(cluster.Context()).empty());
}

TEST_P(UncleanRecoveryTest, DoesNotWaitForAReplicaThatHadProvablyLeftTheIsr) {
  cluster.SetFenced(3, true);
  const PartitionRegistration& state = cluster.Partition("orders");
  const LeaderlessLog witness{
      .topic_id = topic_id,
      .current_leader_epoch = state.leader_epoch.value(),
      .last_batch_epoch = 0,
      .log_end_offset = 10,
      .in_sync_metadata_offset = cluster.image().cluster.Broker(NodeId(3))->epoch.value()};
  // Returns whether the controller waits if `change` is applied to the report of broker 2.
  const auto waits = [&](void (*change)(LeaderlessLog&), int32_t min_isr = 2) {
    LeaderlessLog changed = witness;
    change(changed);
    cluster.ReportLogs(1, std::vector{witness});
    cluster.ReportLogs(2, std::vector{changed});
    const PartitionView view{*cluster.image().topics.Find(topic_id), PartitionIndex(0), state, {min_isr}};
    return !CompareLogs(cluster.Context(), view).awaited.empty();
  };
  const bool has_eligible_leader_replicas = GetParam();
  EXPECT_EQ(waits([](LeaderlessLog&) {}), !has_eligible_leader_replicas);
  EXPECT_TRUE(waits([](LeaderlessLog&) {}, /*min_isr=*/3));
  EXPECT_TRUE(waits([](LeaderlessLog&) {}, /*min_isr=*/1));
  EXPECT_TRUE(waits([](LeaderlessLog& log) { log.in_sync_metadata_offset = -1; }));
  EXPECT_TRUE(waits([](LeaderlessLog& log) { log.lost_power = true; }));
  EXPECT_TRUE(waits([](LeaderlessLog& log) { log.damaged = true; }));
  EXPECT_TRUE(waits([](LeaderlessLog& log) { --log.in_sync_metadata_offset; }))
      << "broker 3 has registered since, so it may have been in sync after broker 2";
}

TEST_P(UncleanRecoveryTest, IgnoresTheBrokersOutsideTheAssignment) {
  cluster.AddBrokers({4, 5});
  Report(4, 0, 20);
  for (const int broker : {1, 2, 3}) Report(broker, -1, 0);
  EXPECT_EQ(Leader(), 1) << "neither the longer log of broker 4 nor the silence of broker 5 counts";
  EXPECT_EQ(cluster.Partition("orders").replicas, testing::Ids({1, 2, 3}));
}

TEST_P(UncleanRecoveryTest, PrefersANewerEpochToALongerLogAndThenAnUndamagedLog) {
  Report(1, 0, 30);
  Report(2, 1, 20, 0, /*damaged=*/true);
  Report(3, 1, 20);
  EXPECT_EQ(Leader(), 3);
}

TEST_P(UncleanRecoveryTest, IgnoresTheEpochOfALastBatchOnlyIfThatBatchCannotBeCommitted) {
  const auto best = [&](int32_t min_isr, int64_t end_on_broker_3) {
    const PartitionRegistration& state = cluster.Partition("orders");
    cluster.ReportLogs(
        1, std::vector{LeaderlessLog{topic_id, 0, state.leader_epoch.value(), 1, 0, 10, false, 9, 0}});
    Report(2, 0, 20);
    Report(3, 0, end_on_broker_3);
    return CompareLogs(cluster.Context(),
                       {*cluster.image().topics.Find(topic_id), PartitionIndex(0), state, {min_isr}})
        .best;
  };
  EXPECT_EQ(best(2, 20), testing::Ids({2, 3}));
  EXPECT_EQ(best(2, 9), testing::Ids({1})) << "broker 3 may have lost the batch";
  EXPECT_EQ(best(1, 20), testing::Ids({1})) << "broker 1 may have committed the batch alone";
}

TEST_P(UncleanRecoveryTest, PrefersALogThatRetentionHasEmptiedToAnOutdatedOne) {
  Report(1, 0, 30);
  Report(2, -1, 50, 50);
  Report(3, -1, 0);
  EXPECT_EQ(Leader(), 2);
}

TEST_P(UncleanRecoveryTest, WaitsForTheBestReplicaWhileItIsFenced) {
  for (const int broker : {1, 2, 3}) Report(broker, 0, broker);
  cluster.SetFenced(3, true);
  EXPECT_EQ(Leader(), -1);
  cluster.SetFenced(3, false);
  EXPECT_EQ(Leader(), 3);
}

TEST_P(UncleanRecoveryTest, IgnoresReportsOfAnEarlierProcessOrLeaderEpoch) {
  for (const int broker : {1, 2, 3}) Report(broker, 0, broker);
  RestartUncleanly(3);
  EXPECT_EQ(Leader(), -1);
  cluster.ReportLogs(
      3, std::vector{LeaderlessLog{.topic_id = topic_id, .current_leader_epoch = 0, .log_end_offset = 3}});
  EXPECT_EQ(Leader(), -1);
  Report(3, -1, 0);
  EXPECT_EQ(Leader(), 2);
}

TEST_P(UncleanRecoveryTest, ProceedsWithoutUnloadableLogsOnlyIfTheyAreAMinority) {
  Report(1, -1, -1);
  Report(2, -1, -1);
  Report(3, 0, 20);
  EXPECT_EQ(Leader(), -1);
  Report(2, 0, 10);
  EXPECT_EQ(Leader(), 3);
}

TEST_P(UncleanRecoveryTest, RequestedUncleanElectionChoosesTheBestReportedLog) {
  Report(1, -1, 0);
  Report(2, 0, 10);
  kafka::ElectLeadersRequest request;
  request.election_type = 1;
  request.topic_partitions.reset();
  cluster.Replay(ElectLeaders(cluster.Context(), request).records);
  EXPECT_EQ(Leader(), 2);
}

TEST_P(UncleanRecoveryTest, DoesNotWaitForAnUnregisteredBroker) {
  Report(1, -1, 0);
  Report(2, 0, 10);
  cluster.Replay(UnregisterBroker(cluster.Context(), NodeId(3)).records);
  EXPECT_EQ(Leader(), 2);
}

TEST_P(UncleanRecoveryTest, PrefersAnApacheKafkaBrokerToEmptyLogs) {
  Report(1, -1, 0);
  Report(2, -1, 0);
  cluster.ReportLogs(3, std::nullopt);
  EXPECT_EQ(Leader(), 3);
}

}  // namespace
}  // namespace dohle::controller
