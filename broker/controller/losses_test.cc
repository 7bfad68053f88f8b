#include "broker/controller/losses.h"

#include <gtest/gtest.h>

#include "broker/controller/configs.h"
#include "broker/controller/decision_runner.h"
#include "broker/controller/elections.h"
#include "broker/controller/testing/test_cluster.h"
#include "broker/metadata/doubtful_producers.h"
#include "broker/metadata/losses.h"

namespace dohle::controller {
namespace {

// The parameter is true if the cluster has eligible leader replicas.
class LossesTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    cluster.AddBrokers({1, 2, 3});
    topic_id = cluster.AddTopic("orders", {testing::Ids({1, 2, 3})});
  }
  // Broker 1 is the last leader.
  void CrashAll() {
    for (const int broker : {3, 2, 1}) {
      RecordList records;
      (void)RemoveFromIsrsAndElrs(cluster.Context(), NodeId(broker), /*unclean_shutdown=*/true, &records);
      Commit(records);
    }
  }
  void Report(int broker, int64_t end, bool incomplete = false, bool was_in_sync = false,
              bool lost_power = false, bool flushed = false) {
    LeaderlessLog log{topic_id,         0, cluster.Partition("orders").leader_epoch.value(),
                      end > 0 ? 0 : -1, 0, end};
    log.incomplete = incomplete;
    log.was_in_sync = was_in_sync;
    log.lost_power = lost_power;
    log.flushed = flushed;
    cluster.ReportLogs(broker, std::vector{log});
  }
  void Commit(RecordList records) {
    AppendLosses(cluster.Context(), LossesOfElections(cluster.Context(), records), &records);
    AppendDoubtsOfElections(cluster.image(), RecordList(records), &records);
    cluster.Replay(records);
  }
  // Runs the elections, and returns the causes and the offsets of all losses.
  std::string Elect(bool unclean = false) {
    const kafka::ElectLeadersRequest request{.election_type = 1, .topic_partitions = std::nullopt};
    Commit(unclean ? ElectLeaders(cluster.Context(), request).records
                   : ElectForLeaderless(cluster.Context()).records);
    EXPECT_NE(cluster.Partition("orders").leader, kNoNode);
    std::string text;
    for (const kafka::Loss& loss : Stored())
      text += fmt::format("{} {}", LossCauseName(loss.cause), LostOffsetsText(loss));
    return text;
  }
  std::vector<kafka::Loss> Stored() { return metadata::LossesIn(cluster.image()); }
  void Add(int32_t first, int32_t count, int64_t first_offset = 0,
           kafka::LossCause cause = kafka::LossCause::kIncompleteLeader) {
    std::vector<kafka::Loss> losses;
    for (int32_t i = first; i < first + count; ++i)
      losses.push_back({"orders", topic_id, i, cause, first_offset});
    RecordList records;
    AppendLosses(cluster.Context(), losses, &records);
    cluster.Replay(records);
  }
  int16_t Alter(const std::string& id, std::string value, int8_t operation = 0) {
    kafka::IncrementalAlterConfigsRequest request;
    request.resources.push_back(
        {100, kafka::kLossesResourceName, {{id, operation, kafka::Text(std::move(value))}}});
    const auto decision = IncrementalAlterConfigs(cluster.Context(), request);
    cluster.Replay(decision.records);
    return decision.response.responses.at(0).error_code;
  }

  testing::TestCluster cluster{metadata::kLatestMetadataVersion, GetParam()};
  TopicId topic_id;
};

INSTANTIATE_TEST_SUITE_P(Elr, LossesTest, ::testing::Bool());

TEST_P(LossesTest, AnUncleanElectionOrALossOfTheTransactionLogPutsTheExistingProducersInDoubt) {
  const auto allocate = [&](int64_t next) {
    kafka::ProducerIdsRecord record;
    record.next_producer_id = next;
    cluster.Replay(RecordList{{record, 0}});
  };
  const auto end = [&] { return metadata::EndOfDoubtfulProducers(cluster.image(), PartitionIndex(0)); };
  topic_id = cluster.AddTopic("__transaction_state", {testing::Ids({1})});
  allocate(1000);
  CrashAll();
  EXPECT_EQ(end(), ProducerId(0));
  Report(1, 10, /*incomplete=*/false, /*was_in_sync=*/true);
  Commit(ElectForLeaderless(cluster.Context()).records);
  EXPECT_TRUE(Stored().empty());
  allocate(2000);
  EXPECT_EQ(end(), ProducerId(1000));

  RecordList records;
  AppendLosses(cluster.Context(), {{"__transaction_state", topic_id, 0, kafka::LossCause::kNoIntactCopy}},
               &records);
  cluster.Replay(records);
  EXPECT_EQ(end(), ProducerId(2000));
}

TEST_P(LossesTest, ACrashOfAllReplicasIsNoLoss) {
  CrashAll();
  for (const int broker : {1, 2, 3}) Report(broker, 10 * broker);
  EXPECT_EQ(Elect(), "");
}

TEST_P(LossesTest, APowerFailureOfAllReplicasMayBeALoss) {
  CrashAll();
  for (const int broker : {1, 2, 3})
    Report(broker, 10, /*incomplete=*/false, /*was_in_sync=*/true, /*lost_power=*/true);
  EXPECT_EQ(Elect(), "unconfirmed from 10 on");
}

TEST_P(LossesTest, APowerFailureIsNoLossIfEveryRecordIsFlushed) {
  cluster.SetConfig(metadata::ConfigResourceType::kTopic, "orders", "flush.messages", "1");
  CrashAll();
  for (const int broker : {1, 2, 3})
    Report(broker, 10, /*incomplete=*/false, /*was_in_sync=*/true, /*lost_power=*/true, /*flushed=*/true);
  EXPECT_EQ(Elect(), "");
}

TEST_P(LossesTest, APowerFailureIsNoLossIfAReplicaThatWasInSyncHasOnlyCrashed) {
  CrashAll();
  for (const int broker : {1, 2, 3})
    Report(broker, 10, /*incomplete=*/false, /*was_in_sync=*/true, /*lost_power=*/broker != 3);
  EXPECT_EQ(Elect(), "");
}

TEST_P(LossesTest, ReplacedDisksAreNoLossIfAReplicaThatWasInSyncHasSurvived) {
  CrashAll();
  Report(1, 0, /*incomplete=*/true);
  Report(2, 0, /*incomplete=*/true);
  Report(3, 10, /*incomplete=*/false, /*was_in_sync=*/true);
  EXPECT_EQ(Elect(), "");
}

TEST_P(LossesTest, ReplacedDisksMayBeALossIfTheLastLeaderCannotConfirmItsLog) {
  CrashAll();
  Report(1, 10);
  for (const int broker : {2, 3}) Report(broker, 0, /*incomplete=*/true);
  EXPECT_EQ(Elect(), "unconfirmed from 10 on");
}

TEST_P(LossesTest, FewerReplacedDisksThanMinInSyncReplicasAreNoLoss) {
  cluster.SetConfig(metadata::ConfigResourceType::kTopic, "orders", "min.insync.replicas", "2");
  CrashAll();
  Report(1, 0, /*incomplete=*/true);
  Report(2, 10);
  Report(3, 10);
  EXPECT_EQ(Elect(), "");
}

TEST_P(LossesTest, ALossBeginsAtTheEndOfAnOutdatedSurvivor) {
  CrashAll();
  Report(1, 0, /*incomplete=*/true);
  Report(2, 10);
  Report(3, 5);
  EXPECT_EQ(Elect(), "incomplete-leader from 10 on");
}

TEST_P(LossesTest, ReplicasThatAllCameBackEmptyAreALoss) {
  CrashAll();
  for (const int broker : {1, 2, 3}) Report(broker, 0, /*incomplete=*/true);
  EXPECT_EQ(Elect(), "incomplete-leader from 0 on");
}

TEST_P(LossesTest, AnOutdatedReplicaThatWinsWithTheEpochOfOneBatchMayBeALoss) {
  CrashAll();
  Report(1, 10, /*incomplete=*/false, /*was_in_sync=*/true);
  Report(2, 10, /*incomplete=*/false, /*was_in_sync=*/true);
  LeaderlessLog damaged{topic_id, 0, cluster.Partition("orders").leader_epoch.value(), 1, 0, 5};
  damaged.lone_batch_offset = 4;
  damaged.previous_epoch = 0;
  cluster.ReportLogs(3, std::vector{damaged});
  EXPECT_EQ(Elect(), "unconfirmed from 5 on");
}

TEST_P(LossesTest, AnElectionWithoutAllLogsIsALoss) {
  CrashAll();
  Report(2, 10);
  EXPECT_EQ(Elect(/*unclean=*/true), "incomplete-leader from 10 on");
}

TEST_P(LossesTest, AnUncleanElectionThatReplacesALeaderAtOnceHasUnknownOffsets) {
  cluster.SetConfig(metadata::ConfigResourceType::kTopic, "orders", "unclean.leader.election.enable", "true");
  CrashAll();
  EXPECT_EQ(Elect(), "incomplete-leader unknown");
}

TEST_P(LossesTest, AClientCanOnlyAcknowledge) {
  Add(0, 1);
  const std::string id = Stored().at(0).id;
  EXPECT_NE(Alter(id, "", /*operation=*/1), 0);
  EXPECT_NE(Alter(id, "topic=other"), 0);
  EXPECT_NE(Alter("other", "acknowledged"), 0);
  kafka::AlterConfigsRequest replace;
  replace.resources.push_back({100, kafka::kLossesResourceName, {}});
  EXPECT_TRUE(AlterConfigs(cluster.Context(), replace).records.empty());
  EXPECT_FALSE(Stored().at(0).acknowledged());
  EXPECT_EQ(Alter(id, "acknowledged"), 0);
  Add(0, 1, /*first_offset=*/7);
  ASSERT_EQ(Stored().size(), 1u);
  EXPECT_TRUE(Stored()[0].acknowledged());
  EXPECT_EQ(Stored()[0].first_offset, 7);
}

TEST_P(LossesTest, UnconfirmedLossesLeaveRoomForOthers) {
  Add(0, kafka::kMaxLosses, 0, kafka::LossCause::kUnconfirmed);
  Add(0, kafka::kMaxLosses / 2);
  EXPECT_EQ(std::ranges::count(Stored(), kafka::LossCause::kIncompleteLeader, &kafka::Loss::cause),
            kafka::kMaxLosses / 2);
  EXPECT_EQ(std::ranges::count(Stored(), kafka::LossCause::kNotListed, &kafka::Loss::cause), 1);
}

TEST_P(LossesTest, AFullListGivesUpOnlyAcknowledgedLossesAndCountsTheRest) {
  Add(0, kafka::kMaxLosses);
  ASSERT_EQ(Alter(Stored().at(0).id, "acknowledged"), 0);
  Add(2000, 3);
  Add(3000, 4);
  int64_t unacknowledged = 0;
  for (const kafka::Loss& loss : Stored()) unacknowledged += loss.acknowledged() ? 0 : loss.count;
  EXPECT_EQ(unacknowledged, kafka::kMaxLosses - 1 + 7);
  EXPECT_EQ(std::ssize(Stored()), kafka::kMaxLosses + 1);
}

TEST_P(LossesTest, ApacheKafkaSeesTheSettingsOfABroker) {
  RecordList records;
  AppendLosses(cluster.Context(), {{"orders", topic_id, 0, kafka::LossCause::kIncompleteLeader}}, &records);
  const auto& record = std::get<kafka::ConfigRecord>(records.at(0).record);
  EXPECT_EQ(record.resource_type, 4);
  EXPECT_EQ(record.resource_name.view(), "-100");
  EXPECT_TRUE(record.name.view().starts_with("dohle.loss."));
}

}  // namespace
}  // namespace dohle::controller
