#include "broker/share/delivery/share_partition.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "broker/share/persister/state_merge.h"
#include "fmt/format.h"
#include "lib/base/xoshiro.h"
#include "tests/support/test_scale.h"

namespace dohle::share {
namespace {

using enum AcknowledgeType;
using kafka::ErrorCode;

// A share partition with its log and its stored state.
class SharePartitionTest : public testing::Test {
 protected:
  SharePartitionTest() { Elect(); }

  void Elect() {
    partition_.emplace(stored_, Offset(0));
    partition_->set_settings(settings_);
    partition_->set_dead_letters(dead_letters_);
  }
  void Append(int64_t first, int64_t last, bool aborted = false) {
    log_.push_back({Offset(first), Offset(last), aborted});
  }
  std::vector<AcquiredRange> AcquireRanges(const AcquireOptions& options) {
    const std::optional<ReadPlan> plan = partition_->PlanRead(options);
    if (!plan) return {};
    return partition_->Acquire(options, plan->offset, log_, now_ms_);
  }
  // Returns the ranges as "first-last#count".
  std::string Acquire(MemberHandle member, int64_t max_records = 100, bool record_limit = false) {
    std::string text;
    for (const AcquiredRange& range : AcquireRanges({member, max_records, max_records, record_limit})) {
      text += fmt::format("{}{}-{}#{}", text.empty() ? "" : " ", range.first.value(), range.last.value(),
                          range.delivery_count);
    }
    return text;
  }
  AcknowledgeResult Acknowledge(MemberHandle member, int64_t first, int64_t last, AcknowledgeType type) {
    const int8_t types[] = {static_cast<int8_t>(type)};
    const AcknowledgementBatch batches[] = {{Offset(first), Offset(last), types}};
    return partition_->Acknowledge(member, batches, now_ms_);
  }
  void Store() {
    while (const std::optional<ShareState> update = partition_->TakeWrite(now_ms_)) {
      ApplyUpdate(*update, &stored_);
      partition_->OnWriteEnded(/*succeeded=*/true, now_ms_);
    }
  }
  void Finish(MemberHandle member, int64_t first, int64_t last, AcknowledgeType type) {
    EXPECT_EQ(Acknowledge(member, first, last, type).error, ErrorCode::kNone);
    Store();
  }
  void Advance(int64_t ms) { partition_->ExpireLocks(now_ms_ += ms); }

  DeliverySettings settings_;
  bool dead_letters_ = false;
  ShareState stored_{.start_offset = Offset(0)};
  std::vector<LogBatch> log_;
  std::optional<SharePartition> partition_;
  int64_t now_ms_ = 0;
};

TEST_F(SharePartitionTest, OnlyTheRecordLimitSplitsABatch) {
  Append(0, 9);
  Append(10, 19);
  EXPECT_EQ(Acquire(1, 3), "0-9#1");
  EXPECT_EQ(Acquire(2, 3, /*record_limit=*/true), "10-12#1");
  EXPECT_EQ(Acquire(3), "13-19#1");
  EXPECT_EQ(Acquire(4), "");
}

TEST_F(SharePartitionTest, TheStartOffsetWaitsForTheOldestUnfinishedRecord) {
  Append(0, 9);
  Acquire(1);
  Finish(1, 1, 4, kAccept);
  Finish(1, 5, 5, kReject);
  EXPECT_EQ(stored_.start_offset, Offset(0));
  EXPECT_EQ(stored_.delivery_complete_count, 5);
  Elect();
  EXPECT_EQ(Acquire(2), "0-0#1 6-9#1");
  Finish(2, 0, 0, kAccept);
  EXPECT_EQ(stored_.start_offset, Offset(6));
}

TEST_F(SharePartitionTest, OnlyTheHolderMayAcknowledge) {
  Append(0, 9);
  Acquire(1);
  EXPECT_EQ(Acknowledge(2, 0, 9, kAccept).error, ErrorCode::kInvalidRecordState);
  EXPECT_EQ(Acknowledge(1, 5, 10, kAccept).error, ErrorCode::kInvalidRequest);
  Advance(30'000);
  EXPECT_EQ(Acknowledge(1, 0, 9, kAccept).error, ErrorCode::kInvalidRecordState);
  EXPECT_EQ(Acquire(2), "0-9#2");
}

TEST_F(SharePartitionTest, ARenewalExtendsOnlyItsOwnLocks) {
  Append(0, 9);
  Acquire(1);
  Advance(20'000);
  EXPECT_FALSE(Acknowledge(1, 0, 4, kRenew).awaits_write);
  Advance(20'000);
  EXPECT_EQ(Acquire(2), "5-9#2");
  Advance(10'000);
  EXPECT_EQ(Acquire(2), "0-4#2");
}

TEST_F(SharePartitionTest, ABadRecordReachesTheDeliveryLimitAlone) {
  Append(0, 7);
  for (const char* expected : {"0-7#1", "0-7#2", "0-7#3", "0-3#4", "0-0#5"}) {
    EXPECT_EQ(Acquire(1), expected);
    partition_->ReleaseMember(1, now_ms_);
    Store();
  }
  EXPECT_EQ(partition_->TakeCounts().reached_limit, 1);
  EXPECT_EQ(stored_.start_offset, Offset(1));
}

TEST_F(SharePartitionTest, AbortedAndCompactedOffsetsAreFinishedWithoutADelivery) {
  Append(5, 9, /*aborted=*/true);
  Append(20, 24);
  EXPECT_EQ(Acquire(1), "20-24#1");
  Store();
  EXPECT_EQ(stored_.start_offset, Offset(20));
}

TEST_F(SharePartitionTest, TheNumberOfLocksIsLimited) {
  partition_->set_settings({.max_record_locks = 10});
  Append(0, 9);
  Append(10, 19);
  EXPECT_EQ(Acquire(1), "0-9#1");
  EXPECT_FALSE(partition_->PlanRead({.member = 2}));
  Finish(1, 0, 0, kAccept);
  EXPECT_EQ(Acquire(2, 100, /*record_limit=*/true), "10-10#1");
}

TEST_F(SharePartitionTest, NothingIsDeliveredBeforeTheResetOffsetIsStored) {
  stored_.start_offset = kNoOffset;
  Elect();
  Append(0, 9);
  EXPECT_EQ(Acquire(1), "");
  Store();
  EXPECT_EQ(stored_.start_offset, Offset(0));
  EXPECT_EQ(Acquire(1), "0-9#1");
}

TEST_F(SharePartitionTest, RecordsThatWereNeverSentDoNotCountAsDelivered) {
  Append(0, 9);
  partition_->UndoAcquire(1, AcquireRanges({.member = 1}));
  EXPECT_EQ(Acquire(2), "0-9#1");
}

class DeadLetterStateTest : public SharePartitionTest {
 protected:
  DeadLetterStateTest() {
    settings_.delivery_count_limit = 2;
    dead_letters_ = true;
    Elect();
    Append(0, 9);
    Acquire(1);
  }
  // Returns the letters that are due as "first-last#count", followed by "!" for a rejection.
  std::string TakeLetters() {
    std::string text;
    taken_ = partition_->TakeDeadLetters(now_ms_);
    for (const DeadLetterRange& range : taken_) {
      text += fmt::format("{}{}-{}#{}{}", text.empty() ? "" : " ", range.first.value(), range.last.value(),
                          range.delivery_count, range.rejected ? "!" : "");
    }
    return text;
  }
  void WriteLetters() {
    partition_->OnDeadLettersEnded(taken_, /*failed=*/false, now_ms_);
    Store();
  }

  std::vector<DeadLetterRange> taken_;
};

TEST_F(DeadLetterStateTest, ALetterFollowsTheStoredRejectionAndPrecedesTheArchiving) {
  Acknowledge(1, 0, 1, kReject);
  Acknowledge(1, 2, 2, kGap);
  Acknowledge(1, 3, 9, kAccept);
  EXPECT_EQ(TakeLetters(), "");
  Store();
  EXPECT_EQ(stored_.batches.front(), (StateBatch{Offset(0), Offset(1), DeliveryState::kArchiving, 1}));
  EXPECT_EQ(stored_.delivery_complete_count, 8);
  EXPECT_EQ(TakeLetters(), "0-1#1!");
  EXPECT_FALSE(partition_->is_idle());
  WriteLetters();
  EXPECT_EQ(stored_.start_offset, Offset(10));
  EXPECT_EQ(TakeLetters(), "");
  EXPECT_TRUE(partition_->is_idle());
}

TEST_F(DeadLetterStateTest, EveryWayToTheDeliveryLimitNeedsALetter) {
  Finish(1, 0, 9, kRelease);
  EXPECT_EQ(Acquire(1), "0-9#2");
  Finish(1, 0, 0, kReject);
  Finish(1, 1, 1, kRelease);
  Advance(30'000);
  EXPECT_EQ(Acquire(1), "");
  EXPECT_EQ(TakeLetters(), "0-0#2! 1-1#2") << "the end of the other locks is not stored yet";
  WriteLetters();
  EXPECT_EQ(TakeLetters(), "2-9#2");
  EXPECT_EQ(partition_->TakeCounts().reached_limit, 9);
}

TEST_F(DeadLetterStateTest, TheNextLeaderRepeatsTheLettersButNotTheDelivery) {
  Finish(1, 0, 4, kReject);
  EXPECT_EQ(TakeLetters(), "0-4#1!");
  Elect();
  EXPECT_EQ(Acquire(2), "5-9#1");
  EXPECT_EQ(TakeLetters(), "0-4#1!");
}

TEST_F(DeadLetterStateTest, AFailedAttemptIsRepeatedAfterADelay) {
  Finish(1, 0, 9, kReject);
  TakeLetters();
  const DeadLetterRange written[] = {{Offset(0), Offset(3)}};
  partition_->OnDeadLettersEnded(written, /*failed=*/true, now_ms_);
  Store();
  EXPECT_EQ(stored_.start_offset, Offset(4));
  EXPECT_EQ(TakeLetters(), "");
  now_ms_ = partition_->next_deadline_ms();
  EXPECT_EQ(TakeLetters(), "4-9#1!");
}

TEST_F(DeadLetterStateTest, RetentionDoesNotCancelALetter) {
  Finish(1, 3, 3, kReject);
  Finish(1, 4, 9, kRelease);
  Append(20, 29);
  partition_->SetLogStart(Offset(20), now_ms_);
  Store();
  EXPECT_EQ(stored_.start_offset, Offset(3));
  EXPECT_EQ(Acquire(2), "20-29#1");
  EXPECT_EQ(TakeLetters(), "3-3#1!");
  WriteLetters();
  EXPECT_EQ(stored_.start_offset, Offset(20));
}

// Members acquire and acknowledge at random, while writes fail with or without an effect and leaders change.
class RandomDeliveryTest : public SharePartitionTest, public testing::WithParamInterface<uint64_t> {
 protected:
  struct Lock {
    MemberHandle member;
    int64_t end_ms;
  };
  static constexpr int64_t kRecords = 300;

  int64_t Below(uint64_t bound) { return static_cast<int64_t>(random_.Below(bound)); }

  void Take(MemberHandle member) {
    for (const AcquiredRange& range : AcquireRanges({member, 1 + Below(20), 1 + Below(20), Below(2) == 0})) {
      for (int64_t offset = range.first.value(); offset <= range.last.value(); ++offset) {
        EXPECT_FALSE(confirmed_.contains(offset)) << offset << " was delivered after its confirmation";
        EXPECT_FALSE(locks_.contains(offset) && locks_[offset].end_ms > now_ms_)
            << offset << " has two holders";
        locks_[offset] = {member, now_ms_ + settings_.lock_duration_ms};
      }
    }
  }
  void AcknowledgeOne(AcknowledgeType type) {
    if (locks_.empty()) return;
    const auto [offset, lock] = *std::next(locks_.begin(), Below(locks_.size()));
    locks_.erase(offset);
    const AcknowledgeResult result = Acknowledge(lock.member, offset, offset, type);
    EXPECT_TRUE(result.error == ErrorCode::kNone || lock.end_ms <= now_ms_) << offset;
    if (result.error != ErrorCode::kNone || type == kRelease) return;
    if (type == kAccept || !dead_letters_) processed_.insert(offset);
    (result.awaits_write ? queued_ : confirmed_).insert(offset);
  }
  void ContinueWrite() {
    if (!write_) {
      if ((write_ = partition_->TakeWrite(now_ms_))) sent_ = std::exchange(queued_, {});
      return;
    }
    const bool succeeds = Below(4) != 0;
    if (succeeds || Below(2) == 0) ApplyUpdate(*write_, &stored_);
    if (succeeds) confirmed_.merge(sent_);
    write_.reset();
    partition_->OnWriteEnded(succeeds, now_ms_);
  }
  void ContinueLetters() {
    if (letters_.empty()) {
      letters_ = partition_->TakeDeadLetters(now_ms_);
      return;
    }
    letters_.resize(static_cast<size_t>(Below(letters_.size() + 1)));
    for (const DeadLetterRange& range : letters_) {
      for (int64_t offset = range.first.value(); offset <= range.last.value(); ++offset)
        processed_.insert(offset);
    }
    partition_->OnDeadLettersEnded(std::exchange(letters_, {}), Below(2) == 0, now_ms_);
  }
  void ChangeLeader() {
    letters_.clear();
    if (write_ && Below(2) == 0) ApplyUpdate(*write_, &stored_);
    write_.reset();
    queued_.clear();
    locks_.clear();
    Elect();
  }

  Xoshiro random_{GetParam()};
  std::map<int64_t, Lock> locks_;
  std::optional<ShareState> write_;
  std::vector<DeadLetterRange> letters_;
  // These sets have the offsets that members have accepted or rejected, by the progress of their writes. With dead
  // letters, a rejected record counts as processed only when its letter is written.
  std::set<int64_t> processed_, queued_, sent_, confirmed_;
};

TEST_P(RandomDeliveryTest, NoRecordIsLostHeldTwiceOrDeliveredAfterItsConfirmation) {
  settings_ = {.delivery_count_limit = 10'000, .max_record_locks = 50};
  dead_letters_ = GetParam() % 2 == 0;
  Elect();
  for (int64_t first = 0; first < kRecords; first += 10) Append(first, first + 9);
  for (int step = 0; stored_.start_offset < Offset(kRecords); ++step) {
    ASSERT_LT(step, 100'000) << "The delivery is stuck.";
    const int64_t choice = Below(200);
    if (choice < 30) {
      Take(static_cast<MemberHandle>(1 + Below(3)));
    } else if (choice < 130) {
      AcknowledgeOne(static_cast<AcknowledgeType>(1 + Below(3)));
    } else if (choice < 170) {
      ContinueWrite();
    } else if (choice < 190) {
      ContinueLetters();
    } else if (choice < 199) {
      Advance(Below(10'000));
    } else {
      ChangeLeader();
    }
    for (int64_t offset = 0; offset < stored_.start_offset.value(); ++offset)
      ASSERT_TRUE(processed_.contains(offset)) << offset << " was lost";
  }
}

INSTANTIATE_TEST_SUITE_P(Seed, RandomDeliveryTest, testing::ValuesIn(Seeds(20, 2000)),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace dohle::share
