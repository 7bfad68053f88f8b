#include "lib/kafka/lag/group_judge.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "lib/kafka/lag/lag_tracker.h"
#include "lib/kafka/lag/testing/model_group.h"

namespace dohle::kafka::lag {
namespace {

using enum Verdict;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Measures a model at an interval that drifts against the commits, and records each change of the verdict.
struct Observer {
  Observer(int32_t partitions, int32_t consumers) : model(partitions, consumers) {}

  void Run(double seconds, double per_second, double hot_share = 0) {
    for (const double end = model.now_seconds() + seconds; model.now_seconds() < end;) {
      model.Step(0.1, per_second, hot_share);
      if (model.now_seconds() < next_seconds) continue;
      next_seconds += interval_seconds * 1.013;
      LagSnapshot snapshot = model.Measure();
      if (edit) edit(snapshot);
      judges.Judge(snapshot);
      last = snapshot.groups[0].verdict;
      if (last.verdict != (verdicts.empty() ? kUnknown : verdicts.back())) verdicts.push_back(last.verdict);
      if (last.consumers_needed && (needs.empty() || needs.back() != last.consumers_needed))
        needs.push_back(*last.consumers_needed);
    }
  }

  ModelGroup model;
  double interval_seconds = 5, next_seconds = 0;
  std::function<void(LagSnapshot&)> edit;
  GroupJudges judges;
  GroupVerdict last;
  std::vector<Verdict> verdicts;
  std::vector<int32_t> needs;
};

void HideMembers(LagSnapshot& snapshot) { snapshot.groups[0].members = 0; }

// Calls `check` for the usual intervals of commits and of measurements.
void ForAllIntervals(int32_t partitions, int32_t consumers, const std::function<void(Observer&)>& check) {
  for (const double commit_seconds : {0.1, 1.0, 5.0, 30.0, 60.0}) {
    for (const double interval_seconds : {1, 2, 5, 15, 30, 60}) {
      SCOPED_TRACE(testing::Message() << "commit " << commit_seconds << ", measurement " << interval_seconds);
      Observer group(partitions, consumers);
      group.model.behaviour.commit_seconds = commit_seconds;
      group.interval_seconds = interval_seconds;
      check(group);
    }
  }
}

TEST(GroupJudgeTest, TheSawtoothOfAHealthyGroupKeepsUp) {
  for (const double per_second : {0.05, 1.0, 280.0}) {
    ForAllIntervals(6, 3, [&](Observer& group) {
      group.Run(900, per_second);
      EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp)) << per_second;
      EXPECT_THAT(group.needs, ElementsAre(3));
    });
  }
}

TEST(GroupJudgeTest, ASlowGroupFallsBehindWithoutFlapping) {
  ForAllIntervals(12, 2, [](Observer& group) {
    group.Run(200, 100);
    group.Run(900, 300);
    EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp, kFallsBehind));
    EXPECT_NEAR(group.last.consumer_records_per_second.value_or(0), 100, 25);
  });
}

TEST(GroupJudgeTest, GivesAVerdictWithinHalfAMinute) {
  Observer healthy(4, 2), slow(12, 2);
  healthy.Run(16, 100);
  EXPECT_EQ(healthy.last.verdict, kKeepsUp);
  slow.Run(60, 100);
  slow.Run(32, 450);
  EXPECT_EQ(VerdictSummary(slow.last), "falls behind, needs 6 consumers");
}

TEST(GroupJudgeTest, PredictsWhenABacklogIsGone) {
  Observer group(4, 0);
  group.Run(300, 200);
  group.model.Resize(4, 4);
  group.Run(60, 200);
  ASSERT_EQ(group.last.verdict, kCatchesUp);
  EXPECT_NEAR(*group.last.catch_up_seconds, 245, 30);
  group.Run(300, 200);
  EXPECT_THAT(group.verdicts, ElementsAre(kStopped, kUnknown, kCatchesUp, kKeepsUp));
}

TEST(GroupJudgeTest, NamesTheStuckPartition) {
  Observer group(6, 3);
  group.Run(60, 100);
  group.model.behaviour.blocked = {4};
  group.Run(36, 100);
  EXPECT_EQ(VerdictSummary(group.last), "stuck on orders-4");
  group.Run(300, 100);
  EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp, kStuck));
  EXPECT_THAT(group.needs, ElementsAre(3));
}

TEST(GroupJudgeTest, APartitionThatAwaitsItsTurnIsNotStuck) {
  Observer group(4, 0);
  group.model.behaviour.reads_in_turn = true;
  group.Run(10, 10'000);
  group.model.Resize(4, 1);
  group.Run(1100, 0);
  EXPECT_THAT(group.verdicts, testing::Not(testing::Contains(kStuck)));
  EXPECT_EQ(group.last.verdict, kKeepsUp);
}

TEST(GroupJudgeTest, AConsumerThatProcessesALongPollIsNotStuck) {
  for (const double speed : {2.5, 5.0, 10.0}) {
    Observer group(4, 1);
    group.model.behaviour.speed = speed;
    group.model.behaviour.poll_records = 500;
    group.Run(60, 2);
    group.Run(0.05, 10'000);
    group.Run(2500, 2);
    EXPECT_THAT(group.verdicts, testing::Not(testing::Contains(kStuck))) << speed;
    EXPECT_EQ(group.last.verdict, kKeepsUp) << speed;
  }
}

TEST(GroupJudgeTest, ASlowConsumerWithABacklogIsStuckOnceNoPollCanLastSoLong) {
  Observer group(1, 1);
  group.Run(60, 1);
  group.model.behaviour.blocked = {0};
  group.Run(0.05, 10'000);
  group.Run(280, 1);
  EXPECT_EQ(group.last.verdict, kUnknown);
  group.Run(50, 1);
  EXPECT_EQ(group.last.verdict, kStuck);
}

TEST(GroupJudgeTest, TheRecordsOfALongTransactionAreNewWhenItCommits) {
  Observer group(1, 1);
  group.Run(60, 5);
  group.model.behaviour.blocked = {0};
  group.edit = [](LagSnapshot& snapshot) {
    snapshot.lags[0].partitions[0].records = 0;
    snapshot.lags[0].partitions[0].seconds = 0;
  };
  group.Run(50, 0.5);
  group.edit = nullptr;
  group.Run(5.1, 0.5);
  group.model.behaviour.blocked = {};
  group.Run(60, 5);
  EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp));
}

TEST(GroupJudgeTest, AGroupThatIsTooSlowFromTheStartNeverKeepsUp) {
  Observer group(4, 1);
  group.Run(120, 250);
  EXPECT_THAT(group.verdicts, ElementsAre(kFallsBehind));
}

TEST(GroupJudgeTest, AGroupWithAHotPartitionKeepsItsConsumers) {
  Observer group(4, 4);
  group.Run(900, 160, 0.9);
  EXPECT_EQ(group.last.bottleneck, Bottleneck::kHotPartition);
  EXPECT_THAT(group.needs, ElementsAre(4));
}

TEST(GroupJudgeTest, AWithheldPartitionIsNotStuck) {
  Observer group(2, 2);
  group.model.behaviour.blocked = {1};
  group.edit = [](LagSnapshot& snapshot) { snapshot.lags[0].partitions[1].waits_for = 0; };
  group.Run(300, 50);
  EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp));
}

TEST(GroupJudgeTest, AGroupThatCommitsWithoutMembersIsStoppedOnlyWhenItsCommitsEnd) {
  ForAllIntervals(2, 1, [](Observer& group) {
    group.edit = HideMembers;
    group.Run(600, 50);
    EXPECT_EQ(group.last.consumers_needed, std::nullopt);
    group.model.Resize(2, 0);
    group.Run(300, 50);
    EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp, kStopped));
  });
}

TEST(GroupJudgeTest, AGroupIsStoppedSoonAfterItsLastMemberHasLeft) {
  Observer group(2, 2);
  group.Run(60, 50);
  group.model.Resize(2, 0);
  group.Run(21, 50);
  EXPECT_THAT(group.verdicts, ElementsAre(kKeepsUp, kStopped));
  EXPECT_EQ(group.last.consumers_needed, 2);
}

TEST(GroupJudgeTest, AddedConsumersAreNotJudgedOnThePast) {
  Observer group(4, 1);
  group.Run(90, 200);
  EXPECT_EQ(group.last.bottleneck, Bottleneck::kConsumers);
  EXPECT_EQ(group.last.consumers_needed, 4) << "one of 3 consumers would get half of the records";
  group.model.Resize(4, 4);
  group.verdicts.clear();
  group.Run(400, 200);
  EXPECT_THAT(group.verdicts, testing::Not(testing::Contains(kFallsBehind)));
  EXPECT_EQ(group.last.consumers_needed, 4) << "the need does not collapse with the lag";
  group.Run(1500, 50);
  EXPECT_EQ(group.last.consumers_needed, 1);
}

TEST(GroupJudgeTest, TheNeedFallsWithTheLoadEvenIfTheSpeedIsUnknown) {
  Observer group(12, 12);
  group.Run(600, 600);
  EXPECT_THAT(group.needs, ElementsAre(12));
  group.Run(900, 100);
  EXPECT_EQ(group.last.consumer_records_per_second, std::nullopt);
  EXPECT_EQ(group.last.consumers_needed, 3);
}

TEST(GroupJudgeTest, FindsTheBottleneck) {
  Observer few(4, 4), hot(4, 4), share(4, 4);
  few.Run(90, 800);
  EXPECT_EQ(few.last.bottleneck, Bottleneck::kPartitions);
  EXPECT_EQ(few.last.consumers_needed, 8);
  hot.Run(90, 300, 1);
  EXPECT_THAT(VerdictText("billing", hot.last), HasSubstr("Partition orders-0 gets more than one consumer"));
  share.edit = [](LagSnapshot& snapshot) { snapshot.groups[0].type = GroupType::kShare; };
  share.Run(90, 800);
  EXPECT_EQ(share.last.bottleneck, Bottleneck::kConsumers);
  EXPECT_GE(share.last.consumers_needed, 10);
}

TEST(GroupJudgeTest, NoticesThatMoreConsumersDidNotHelp) {
  Observer group(24, 2);
  group.model.behaviour.shared_limit = 300;
  group.Run(90, 700);
  group.model.Resize(24, *group.last.consumers_needed);
  group.Run(60, 700);
  EXPECT_EQ(group.last.bottleneck, Bottleneck::kDownstream);
  EXPECT_EQ(group.last.consumers_needed, 3);
  group.model.Resize(24, 3);
  group.Run(600, 700);
  EXPECT_EQ(group.last.bottleneck, Bottleneck::kDownstream);
  EXPECT_EQ(group.last.consumers_needed, 3);
}

TEST(GroupJudgeTest, AnOutdatedLagEndsTheVerdictAfterAWhile) {
  Observer group(2, 2);
  group.Run(60, 50);
  group.edit = [](LagSnapshot& snapshot) { snapshot.lags[0].partitions[0].carried_over = true; };
  group.Run(20, 50);
  EXPECT_EQ(group.last.verdict, kKeepsUp);
  group.Run(20, 50);
  EXPECT_EQ(group.last.verdict, kUnknown);
  EXPECT_EQ(group.last.consumers_needed, 2);
}

TEST(GroupJudgeTest, TheTrackerIgnoresATopicThatNoMemberConsumes) {
  for (const bool consumes_changelog : {false, true}) {
    LagTracker tracker;
    std::shared_ptr<const LagSnapshot> snapshot;
    for (int64_t second = 5; second <= 120; second += 5) {
      ConsumerGroup group{"counter", 1, {{"changelog", {{0, 0}}}, {"clicks", {{0, second}}}}};
      group.AddMemberTopics(std::vector<std::string>{"clicks", consumes_changelog ? "changelog" : "clicks"});
      tracker.Begin({{"changelog", {}, {NodeId(0)}}, {"clicks", {}, {NodeId(0)}}}, {group});
      for (const char* topic : {"changelog", "clicks"})
        tracker.SetBounds({topic, PartitionIndex(0)}, {0, second}, second * 1000);
      for (RecordSearch& search :
           tracker.PendingSearches({{"changelog", PartitionIndex(0)}}, second * 1000)) {
        search.timestamp_ms = 0;
        tracker.SetResult(search, second * 1000);
      }
      snapshot = tracker.Finish(second * 1000);
    }
    EXPECT_EQ(VerdictSummary(snapshot->groups[0].verdict),
              consumes_changelog ? "stuck on changelog-0" : "keeps up");
  }
}

}  // namespace
}  // namespace dohle::kafka::lag
