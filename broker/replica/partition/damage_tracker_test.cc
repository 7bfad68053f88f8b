#include "broker/replica/partition/damage_tracker.h"

#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

using storage::Damage;
using Action = ReadDecision::Action;
using Failure = DamageTracker::Failure;

constexpr Damage kCorrupt{Damage::Kind::kUnreadable, Offset(10), Offset(12)};
constexpr Damage kGap{Damage::Kind::kMissing, Offset(20), Offset(40)};

TEST(DamageTrackerTest, OnlyTheDamagedRangeIsWithheld) {
  DamageTracker tracker;
  ASSERT_TRUE(tracker.Add(kCorrupt));
  EXPECT_FALSE(tracker.Add(kCorrupt));
  EXPECT_EQ(tracker.DecideRead(Offset(3), true).upper_bound, Offset(10));
  EXPECT_EQ(tracker.DecideRead(Offset(11), true).action, Action::kRetry);
  EXPECT_EQ(tracker.DecideRead(Offset(11), false).action, Action::kCorrupt);
  EXPECT_EQ(tracker.DecideRead(Offset(12), true).action, Action::kServe);
}

TEST(DamageTrackerTest, ReadersAreNotKeptWaitingForUnreachablePeers) {
  DamageTracker tracker;
  tracker.Add(kGap);
  for (int64_t now_ms = 0; now_ms <= DamageTracker::kMaxRetriableMs; now_ms += 1000) {
    EXPECT_EQ(tracker.DecideRead(Offset(20), true).action, Action::kRetry);
    EXPECT_FALSE(tracker.RecordFailure(kGap, Failure::kPostponed, now_ms));
    EXPECT_FALSE(tracker.NextRepair(now_ms).has_value());
  }
  EXPECT_EQ(tracker.DecideRead(Offset(20), true).action, Action::kServe);
  EXPECT_EQ(tracker.NextRepair(60'000), kGap);
}

TEST(DamageTrackerTest, LostRecordsAreNotSkippedWhileAReplicaMayHaveThem) {
  DamageTracker tracker;
  tracker.Load({.missing = {kGap}});
  const auto action = [&tracker](bool follower) {
    return tracker.DecideRead(Offset(20), true, follower).action;
  };
  for (const int64_t now_ms : {0, 100'000}) tracker.RecordFailure(kGap, Failure::kBlocked, now_ms);
  EXPECT_EQ(action(/*follower=*/true), Action::kRetry);
  tracker.RecordFailure(kGap, Failure::kPostponed, 200'000);
  EXPECT_EQ(action(/*follower=*/true), Action::kServe);
  EXPECT_EQ(action(/*follower=*/false), Action::kRetry);
  EXPECT_EQ(tracker.FirstRepairableOffset(), Offset(20));
}

TEST(DamageTrackerTest, ARepairThatKeepsFailingIsAbandoned) {
  DamageTracker tracker;
  tracker.Add(kCorrupt);
  for (int i = 1; i < DamageTracker::kMaxFailures; ++i)
    EXPECT_FALSE(tracker.RecordFailure(kCorrupt, Failure::kFailed, i));
  EXPECT_TRUE(tracker.RecordFailure(kCorrupt, Failure::kFailed, 10));
  EXPECT_EQ(tracker.TakeCheckpoint(), std::vector<Damage>{kCorrupt});
  EXPECT_FALSE(tracker.has_work());
  EXPECT_TRUE(tracker.damaged());
  tracker.Trim(Offset(12), Offset(100));
  EXPECT_FALSE(tracker.damaged());
}

TEST(DamageTrackerTest, DamageThatKeepsReturningIsAbandoned) {
  DamageTracker tracker;
  for (int i = 0; i < DamageTracker::kMaxRepairsOfOneOffset; ++i) {
    tracker.Add(kCorrupt);
    ASSERT_EQ(tracker.NextRepair(0), kCorrupt);
    tracker.RecordRepair(kCorrupt, Offset(0), Offset(20), true);
    ASSERT_FALSE(tracker.damaged());
  }
  tracker.Add(kCorrupt);
  EXPECT_FALSE(tracker.NextRepair(0).has_value());
}

TEST(DamageTrackerTest, AGapIsRepairedSegmentBySegment) {
  DamageTracker tracker;
  tracker.Add(kGap);
  tracker.RecordRepair(kGap, Offset(0), Offset(30), true);
  EXPECT_EQ(tracker.NextRepair(0), (Damage{Damage::Kind::kMissing, Offset(30), Offset(40)}));
  EXPECT_FALSE(tracker.gaps_confirmed());
  tracker.RecordRepair(*tracker.NextRepair(0), Offset(30), Offset(40), false);
  EXPECT_TRUE(tracker.gaps_confirmed());
}

TEST(DamageTrackerTest, OnlyFetchesThatAreRepeatedOverTimeRaiseASuspicion) {
  DamageTracker tracker;
  int64_t now_ms = 0;
  const auto clock = [&now_ms] { return now_ms; };
  for (int group = 0; group < 10; ++group) EXPECT_FALSE(tracker.RecordFetch(Offset(5), 100, clock));
  now_ms = 1000;
  EXPECT_TRUE(tracker.RecordFetch(Offset(5), 100, clock));
  EXPECT_FALSE(tracker.RecordFetch(Offset(5), 100, clock));
  EXPECT_EQ(tracker.TakeVerificationRequest(now_ms), (VerificationRequest{Offset(5), 100}));
}

TEST(DamageTrackerTest, ALongVerificationIsFollowedByALongerPause) {
  DamageTracker tracker;
  const VerificationRequest failed_read{.read_failed = true};
  tracker.FinishVerification(failed_read, 0, 1000);
  EXPECT_FALSE(tracker.ExpectsRepair()) << "The verification has found nothing to repair.";
  tracker.RequestVerification(failed_read);
  EXPECT_FALSE(tracker.TakeVerificationRequest(9999).has_value());
  EXPECT_TRUE(tracker.TakeVerificationRequest(10'000).has_value());
}

TEST(DamageTrackerTest, CheckpointKeepsOldEntriesUntilTheyAreVerified) {
  constexpr Damage kOther{Damage::Kind::kUnreadable, Offset(50), Offset(52)};
  storage::LoadFindings findings;
  findings.has_damage_checkpoint = true;
  findings.checkpointed = {kCorrupt, kOther};
  findings.suspects = {kCorrupt.first_offset, kOther.first_offset};
  DamageTracker tracker;
  tracker.Load(findings);

  const VerificationRequest confirmed = tracker.TakeVerificationRequest(0).value();
  tracker.Add(kCorrupt);
  tracker.FinishVerification(confirmed, 0, 0);
  EXPECT_EQ(tracker.TakeCheckpoint(), (std::vector<Damage>{kCorrupt, kOther}));

  const VerificationRequest refuted = tracker.TakeVerificationRequest(1000).value();
  tracker.FinishVerification(refuted, 1000, 1000);
  EXPECT_EQ(tracker.TakeCheckpoint(), std::vector<Damage>{kCorrupt});
}

TEST(DamageTrackerTest, RepairWithoutSpaceContinuesButLetsRetentionFreeSome) {
  DamageTracker tracker;
  const storage::Damage damage{.first_offset = Offset(20), .end_offset = Offset(30)};
  ASSERT_TRUE(tracker.Add(damage));
  for (int attempt = 0; attempt < DamageTracker::kMaxFailures; ++attempt) {
    EXPECT_EQ(tracker.FirstRepairableOffset(), Offset(20));
    EXPECT_FALSE(tracker.RecordFailure(damage, DamageTracker::Failure::kNoSpace, 0));
  }
  EXPECT_FALSE(tracker.HasRepairableDamage());
  EXPECT_TRUE(tracker.TakeCheckpoint().has_value());
  EXPECT_TRUE(tracker.has_work());
  EXPECT_EQ(tracker.NextRepair(60'000), damage);
}

}  // namespace
}  // namespace dohle::replica
