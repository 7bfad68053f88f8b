#include "broker/archive/rounds/round.h"

#include <functional>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::archive {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Broker N leads partition N of "data" and of __transaction_state, whose producer N is committing.
class RoundTest : public ::testing::Test {
 protected:
  RoundTest() {
    for (int i = 0; i < 3; ++i) {
      image_.cluster.brokers.Set(NodeId(i), {.id = NodeId(i), .fenced = false});
      Elect(data_, i, i, 0);
      Elect(state_, i, i, 0);
    }
  }

  void Elect(metadata::TopicImage& topic, int index, int leader, int epoch) {
    topic.partitions.Set(PartitionIndex(index),
                         {.leader = NodeId(leader), .leader_epoch = LeaderEpoch(epoch)});
    image_.topics.by_id.Set(topic.id, topic);
    image_.topics.ids.Set(topic.name, topic.id);
  }
  PartitionId Data(int index) const { return {data_.id, PartitionIndex(index)}; }
  StalePartition Stale(int index, StaleCause cause) const { return {Data(index), cause}; }

  RoundReport Obey(int broker, const RoundCommand& command) {
    RoundReport report{NodeId(broker), 7, command.step, command.cut};
    if (command.step == RoundStep::kPause) {
      report.shards = {{PartitionIndex(broker), LeaderEpoch(0), {ProducerId(broker)}}};
      if (broker == 0) limits_.push_back(command.limit_ms);
    }
    if (command.step != RoundStep::kUpload) return report;
    const LedPartition led{Data(broker), LeaderEpoch(0)};
    if (Digest(led) != command.leadership_digest) report.sampled = std::vector{led};
    report.changes = {{.partition = led.partition, .leader_epoch = led.leader_epoch}};
    if (command.transactions_unknown)
      report.shards = {{PartitionIndex(broker), LeaderEpoch(0), {ProducerId(10 + broker)}}};
    return report;
  }

  void Drive(Round& round) {
    while (round.deadline()) {
      bool ended = false;
      for (int broker = 0; broker < 3 && !ended; ++broker) {
        const std::optional<RoundCommand> command = round.CommandFor(NodeId(broker), RoundStep::kIdle);
        if (!command) continue;
        RoundReport report = Obey(broker, *DecodeRoundCommand(Encode(*command)));
        if (arrives_(broker, *command, report))
          ended = round.OnReport(*DecodeRoundReport(Encode(report)), now_);
      }
      if (!ended) round.Advance(now_ = *round.deadline());
    }
  }

  RoundCommit RunRound() {
    limits_.clear();
    Round round(100, image_, pacing_, now_);
    Drive(round);
    round.BeginUpload(std::make_shared<metadata::MetadataImage>(image_), 0, now_);
    Drive(round);
    RoundCommit commit;
    round.Finish(commit);
    return commit;
  }

  metadata::TopicImage data_{"data", TopicId(7, 1)};
  metadata::TopicImage state_{std::string(kafka::kTransactionStateTopic), TopicId(7, 2)};
  metadata::MetadataImage image_;
  RoundPacing pacing_;
  env::MonotonicTime now_;
  std::vector<int> limits_;  // The limits of the pauses of broker 0 in the last round.
  // It may change a report, and returns false to lose it.
  std::function<bool(int, const RoundCommand&, RoundReport&)> arrives_ = [](auto&&...) { return true; };
};

TEST_F(RoundTest, HealthyClusterPausesOnceAndListsNoUnchangedPartition) {
  arrives_ = [](int, auto& command, auto& report) {
    return !report.sampled && !command.transactions_unknown;
  };
  const RoundCommit commit = RunRound();
  EXPECT_THAT(commit.point.stale, IsEmpty());
  EXPECT_THAT(commit.point.committing, ElementsAre(ProducerId(0), ProducerId(1), ProducerId(2)));
  EXPECT_EQ(commit.changes.size(), 3u);
  EXPECT_THAT(limits_, ElementsAre(100));
}

TEST_F(RoundTest, DeadBrokerDoesNotLengthenThePause) {
  arrives_ = [](int broker, auto&&...) { return broker != 2; };
  EXPECT_THAT(RunRound().point.stale, ElementsAre(Stale(2, StaleCause::kBrokerSilent)));
  EXPECT_THAT(limits_, ElementsAre(100));
}

TEST_F(RoundTest, ExpiredPauseNeverCounts) {
  arrives_ = [](int broker, auto& command, auto& report) {
    report.failed = broker == 2 && command.step == RoundStep::kResume;
    return true;
  };
  const RestorePoint point = RunRound().point;
  EXPECT_THAT(limits_, ElementsAre(100, 100, 300, 1000));
  EXPECT_THAT(point.stale, ElementsAre(Stale(2, StaleCause::kBrokerSilent)));
  EXPECT_THAT(point.committing, ElementsAre(ProducerId(0), ProducerId(1)));
}

TEST_F(RoundTest, ReportsOfAnotherCutOrProcessDoNotCount) {
  arrives_ = [](int broker, auto& command, auto& report) {
    if (command.step == RoundStep::kSample && broker == 1) --report.cut;
    if (command.step == RoundStep::kSample && broker == 2) ++report.process;
    return true;
  };
  EXPECT_EQ(RunRound().point.stale.size(), 2u);
}

TEST_F(RoundTest, SlowBrokerJoinsFewerRoundsUntilItRecovers) {
  std::string rounds;
  arrives_ = [&](int broker, auto& command, auto&) {
    return broker != 2 || command.step != RoundStep::kSample || command.limit_ms > 100 || rounds.size() > 8;
  };
  for (int i = 0; i < 14; ++i) {
    const bool complete = RunRound().point.stale.empty();
    rounds += limits_.size() > 1 ? (complete ? 'L' : '?') : (complete ? 'c' : 'p');
  }
  EXPECT_EQ(rounds, "LLLppLpppppccc");  // The letters mean long, partial and complete.
}

TEST_F(RoundTest, OverloadedClusterGetsCompletePoints) {
  arrives_ = [](int broker, auto& command, auto&) {
    return broker == 0 || command.step != RoundStep::kPause || command.limit_ms == 1000;
  };
  for (int i = 0; i < 8; ++i) EXPECT_THAT(RunRound().point.stale, IsEmpty());
}

TEST_F(RoundTest, MetadataOverridesTheReportsOfDeposedLeaders) {
  Elect(data_, 0, 0, 2);
  Elect(data_, 1, -1, 1);
  Elect(data_, 3, 2, 0);
  const RoundCommit commit = RunRound();
  EXPECT_THAT(commit.point.stale,
              ElementsAre(Stale(0, StaleCause::kLeaderChanging), Stale(1, StaleCause::kOffline),
                          Stale(3, StaleCause::kLeaderChanging)));
  ASSERT_EQ(commit.changes.size(), 1u);
  EXPECT_EQ(commit.changes[0].broker, NodeId(2));
}

TEST_F(RoundTest, DeposedCoordinatorAffectsOnlyThePartitionsOfItsProducers) {
  Elect(state_, 2, 2, 2);
  arrives_ = [&](int broker, auto& command, RoundReport& report) {
    if (command.transactions_unknown && broker < 2)
      report.transactions = {{Data(broker), {ProducerId(11 + broker)}}};
    return true;
  };
  const RestorePoint point = RunRound().point;
  EXPECT_THAT(point.stale, ElementsAre(Stale(1, StaleCause::kTransactionsUnknown)));
  EXPECT_THAT(point.committing, ElementsAre(ProducerId(0), ProducerId(1)));
}

TEST_F(RoundTest, TopicIsStaleDuringItsRestore) {
  image_.configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kTopic, "data"),
                                 {{std::string(kafka::kRestoreSourceProperty), "x"}});
  EXPECT_THAT(RunRound().point.stale, ::testing::Contains(Stale(1, StaleCause::kRestoring)));
}

TEST_F(RoundTest, UploadsGetMoreTimeOnlyIfAllAreSlow) {
  int first_slow = 0;
  arrives_ = [&](int broker, auto& command, auto& report) {
    if (command.step != RoundStep::kUpload || broker < first_slow) return true;
    report.stale = {Stale(broker, StaleCause::kUploading)};
    if (broker == 2) now_ = now_ + absl::Milliseconds(command.limit_ms);
    return true;
  };
  RunRound();
  EXPECT_EQ(pacing_.upload_limit_ms, 2 * kMinUploadLimitMs);
  first_slow = 2;
  RunRound();
  EXPECT_EQ(pacing_.upload_limit_ms, kMinUploadLimitMs);
}

}  // namespace
}  // namespace dohle::archive
