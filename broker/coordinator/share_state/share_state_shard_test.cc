#include "broker/coordinator/share_state/share_state_shard.h"

#include <gtest/gtest.h>

#include "lib/base/xoshiro.h"
#include "tests/support/test_scale.h"

namespace dohle::coordinator {
namespace {

using enum ShareStateCall::Kind;

share::SharePartitionKey KeyOf(int32_t partition) { return {"g", TopicId(1, 1), PartitionIndex(partition)}; }

class ShareStateShardTest : public testing::Test, public ShareShardHost {
 protected:
  ShareStateShardTest() { Reload(); }

  bool HasPartition(const TopicId&, PartitionIndex) const override { return !deleted_; }
  bool WasDeleted(const TopicId&) const override { return deleted_; }
  void Prune(PartitionIndex, LeaderEpoch, Offset offset) override { log_start_ = offset.value(); }

  void Reload() {
    shard_.emplace(ShareShardConfig{.updates_per_snapshot = 5}, *this, budget_);
    for (int64_t offset = log_start_; offset < std::ssize(log_); ++offset) {
      const Record& record = log_[static_cast<size_t>(offset)];
      EXPECT_EQ(shard_->Replay(Offset(offset), kNoProducerId, record.key, record.value).ok(),
                record.value != "?");
      if (!record.address.empty()) shard_->ReplayAddress(record.key, record.address);
    }
    Apply(shard_->OnLoaded(now_));
  }
  void Apply(const ShareStateShard::Effects& effects) {
    for (const auto& reply : effects.replies) result_ = reply.response;
    if (writes_fail_ && !effects.writes.empty())
      return Apply(shard_->OnWriteFailed(ErrorCode::kNotEnoughReplicas, now_));
    for (const Write& write : effects.writes) {
      const Offset base_offset(std::ssize(log_));
      log_.insert(log_.end(), write.records.begin(), write.records.end());
      Apply(shard_->OnWritten(write.position, base_offset, now_));
    }
  }
  ErrorCode Send(ShareStateCall::Kind kind, const share::ShareState& state = {}, int32_t partition = 0) {
    result_ = {ErrorCode::kUnknownServerError};
    Apply(shard_->Handle(++requests_, {kind, KeyOf(partition), state}, now_));
    return result_.error;
  }
  void AdvanceMinutes(int64_t minutes) {
    now_ = {now_.wall_ms + minutes * 60'000, now_.monotonic + absl::Minutes(minutes)};
    while (shard_->NextDeadline() <= now_.monotonic) Apply(shard_->Advance(now_));
  }
  std::optional<share::ShareState> Stored(int32_t partition = 0) const {
    const StoredShareState* stored = shard_->Committed(KeyOf(partition));
    return stored == nullptr ? std::nullopt : std::optional(stored->snapshot.state);
  }

  std::shared_ptr<GroupBudget> budget_ = std::make_shared<GroupBudget>(1 << 20, 1 << 18);
  bool deleted_ = false;
  bool writes_fail_ = false;
  std::vector<Record> log_;
  int64_t log_start_ = 0;
  Instant now_{1'000'000, env::MonotonicTime(0)};
  std::optional<ShareStateShard> shard_;
  RequestId requests_ = 0;
  share::PersisterResult result_;
};

TEST_F(ShareStateShardTest, EarlierLeadersAndEarlierStatesAreFenced) {
  EXPECT_EQ(Send(kRead, {0, LeaderEpoch(0)}), ErrorCode::kInvalidRequest);
  Send(kInitialize, {2});
  Send(kRead, {.leader_epoch = LeaderEpoch(5)});
  Reload();
  EXPECT_EQ(Send(kWrite, {2, LeaderEpoch(4), Offset(9)}), ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(Send(kWrite, {1, LeaderEpoch(5), Offset(9)}), ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(Send(kInitialize, {1}), ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(Send(kWrite, {2, kNoLeaderEpoch, Offset(9)}), ErrorCode::kInvalidRequest);
  EXPECT_EQ(Send(kInitialize, {-1}), ErrorCode::kInvalidRequest);
  EXPECT_EQ(Stored()->start_offset, kNoOffset);
}

TEST_F(ShareStateShardTest, TheLeaderOfADeletedStateCannotChangeItsSuccessor) {
  Send(kInitialize, {2});
  Send(kRead, {.leader_epoch = LeaderEpoch(0)});
  Send(kDelete);
  Send(kInitialize, {2, kNoLeaderEpoch, Offset(0)});
  EXPECT_EQ(Send(kWrite, {2, LeaderEpoch(0), Offset(90)}), ErrorCode::kFencedStateEpoch);
  Reload();
  EXPECT_EQ(Send(kWrite, {2, LeaderEpoch(0), Offset(90)}), ErrorCode::kFencedStateEpoch);
  EXPECT_EQ(Stored()->start_offset, Offset(0));
  Send(kSummary);
  EXPECT_EQ(result_.state.leader_epoch, kNoLeaderEpoch);
  Send(kRead, {.leader_epoch = LeaderEpoch(0)});
  Reload();
  EXPECT_EQ(Send(kWrite, {2, LeaderEpoch(0), Offset(1)}), ErrorCode::kNone);
}

TEST_F(ShareStateShardTest, LateRequestsDoNotUndoProgress) {
  Send(kInitialize, {2});
  Send(kRead, {0, LeaderEpoch(0)});
  Send(kWrite, {2, LeaderEpoch(0), Offset(9)});
  EXPECT_EQ(Send(kWrite, {2, LeaderEpoch(0), Offset(5)}), ErrorCode::kNone);
  EXPECT_EQ(Send(kInitialize, {2}), ErrorCode::kNone);
  EXPECT_EQ(Stored()->start_offset, Offset(9));
}

TEST_F(ShareStateShardTest, TheLogEpochFollowsTheProgressAndNotTheReaders) {
  const auto read_log_epoch = [this](int32_t leader_epoch) {
    Reload();
    EXPECT_EQ(Send(kRead, {.leader_epoch = LeaderEpoch(leader_epoch)}), ErrorCode::kNone);
    return result_.state.log_epoch.value();
  };
  Send(kInitialize, {.start_offset = Offset(5), .log_epoch = LeaderEpoch(3)});
  for (int32_t epoch = 4; epoch < 20; ++epoch) EXPECT_EQ(read_log_epoch(epoch), 3);
  Send(kWrite, {.leader_epoch = LeaderEpoch(20), .start_offset = Offset(9), .log_epoch = LeaderEpoch(20)});
  Send(kWrite, {.leader_epoch = LeaderEpoch(19), .start_offset = Offset(7), .log_epoch = LeaderEpoch(19)});
  EXPECT_EQ(read_log_epoch(21), 20);
  Send(kWrite, {0, LeaderEpoch(21), Offset(12)});  // This is how a leader that runs Apache Kafka writes.
  EXPECT_EQ(read_log_epoch(22), -1);
}

TEST_F(ShareStateShardTest, TheStatesOfADeletedTopicAreRemovedByTheNextCoordinator) {
  for (int32_t partition = 0; partition < 500; ++partition) Send(kInitialize, {}, partition);
  deleted_ = true;
  Reload();
  for (int turn = 0; turn < 3; ++turn) AdvanceMinutes(1);
  EXPECT_EQ(shard_->share_partitions(), 0);
}

TEST_F(ShareStateShardTest, AcknowledgementsAreStoredWhenTheMemoryIsExhausted) {
  int32_t partitions = 0;
  while (Send(kInitialize, {}, partitions) == ErrorCode::kNone) ASSERT_LT(++partitions, 10'000);
  EXPECT_EQ(result_.error, ErrorCode::kCoordinatorNotAvailable);
  Send(kRead, {0, LeaderEpoch(0)});
  EXPECT_EQ(Send(kWrite, {0, LeaderEpoch(0), Offset(9)}), ErrorCode::kNone);
}

TEST_F(ShareStateShardTest, TheBatchesOfOneAddressLeaveRoomForOthers) {
  share::ShareState gaps{0, LeaderEpoch(0), Offset(0)};
  for (int64_t offset = 1; offset < 2000; offset += 2)
    gaps.batches.push_back({Offset(offset), Offset(offset), share::DeliveryState::kAcknowledged, 1});
  int32_t partitions = 0;
  const auto write_as = [&](int32_t address_hash) {
    EXPECT_EQ(Send(kInitialize, {}, partitions), ErrorCode::kNone);
    Send(kRead, {0, LeaderEpoch(0)}, partitions);
    gaps.address_hash = address_hash;
    return Send(kWrite, gaps, partitions++);
  };
  while (write_as(1) == ErrorCode::kNone) ASSERT_LT(partitions, 100);
  EXPECT_EQ(result_.error, ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(write_as(2), ErrorCode::kNone);
  EXPECT_EQ(Send(kWrite, {0, LeaderEpoch(0), Offset(2000)}, 0), ErrorCode::kNone);
  EXPECT_EQ(write_as(1), ErrorCode::kNone) << "finished records no longer count";
  shard_.reset();
  EXPECT_EQ(budget_->used_bytes(), 0U);
}

TEST_F(ShareStateShardTest, OnlyTheFirstStartOffsetAndAResetMustBeDurable) {
  Send(kInitialize);
  Send(kRead, {.leader_epoch = LeaderEpoch(0)});
  EXPECT_FALSE(log_.back().durable);
  Send(kWrite, {0, LeaderEpoch(0), Offset(9)});
  EXPECT_TRUE(log_.back().durable);
  Send(kWrite, {0, LeaderEpoch(0), Offset(10)});
  EXPECT_FALSE(log_.back().durable);
  Send(kInitialize, {1, kNoLeaderEpoch, Offset(3)});
  EXPECT_TRUE(log_.back().durable);
}

TEST_F(ShareStateShardTest, FailoversDoNotLetOneAddressFillTheMemory) {
  int32_t partitions = 0;
  const auto write_as = [&](int32_t address_hash, int64_t batches) {
    share::ShareState gaps{0, LeaderEpoch(0), Offset(0)};
    for (int64_t offset = 1; offset < 2 * batches; offset += 2)
      gaps.batches.push_back({Offset(offset), Offset(offset), share::DeliveryState::kAcknowledged, 1});
    gaps.address_hash = address_hash;
    EXPECT_EQ(Send(kInitialize, {}, partitions), ErrorCode::kNone);
    Send(kRead, {0, LeaderEpoch(0)}, partitions);
    return Send(kWrite, gaps, partitions++);
  };
  while (write_as(1, 1000) == ErrorCode::kNone) ASSERT_LT(partitions, 100);
  for (int failover = 0; failover < 10; ++failover) {
    Reload();
    EXPECT_EQ(write_as(1, 1000), ErrorCode::kCoordinatorNotAvailable);
  }
  EXPECT_LT(budget_->used_bytes(), budget_->max_bytes() / 2);
  EXPECT_EQ(write_as(2, 100), ErrorCode::kNone);
}

TEST_F(ShareStateShardTest, AnUnreadableRecordIsNotPruned) {
  Send(kInitialize);
  log_.push_back({log_[0].key, "?"});
  Reload();
  for (int turn = 0; turn < 5; ++turn) {
    Send(kInitialize, {turn}, 1);
    AdvanceMinutes(5);
  }
  EXPECT_EQ(log_start_, 0);
}

TEST_F(ShareStateShardTest, ThePrunedLogAlwaysRestoresTheCommittedStates) {
  for (const uint64_t seed : Seeds(5, 500)) {
    SCOPED_TRACE("DOHLE_SEED=" + std::to_string(seed));
    Xoshiro random(seed);
    const auto below = [&random](uint64_t bound) { return static_cast<int32_t>(random.Below(bound)); };
    const int64_t first_offset = std::ssize(log_);
    for (int step = 0; step < 500; ++step) {
      writes_fail_ = below(10) == 0;
      const int32_t partition = below(3);
      share::ShareState state = Stored(partition).value_or(share::ShareState());
      const int32_t choice = below(40);
      state.start_offset = std::max(state.start_offset, Offset(0)) + below(3);
      const Offset first = state.start_offset + below(20);
      state.batches = {{first, first + below(5), static_cast<share::DeliveryState>(2 * below(3)), 1}};
      if (choice < 4) ++state.leader_epoch;
      Send(choice < 4 ? kRead : choice < 7 ? kInitialize : choice == 7 ? kDelete : kWrite, state, partition);
      if (below(10) == 0) AdvanceMinutes(below(6));
      if (below(100) != 0) continue;
      const std::vector before{Stored(0), Stored(1), Stored(2)};
      Reload();
      ASSERT_TRUE(before == (std::vector{Stored(0), Stored(1), Stored(2)}));
    }
    EXPECT_GT(log_start_, first_offset);
  }
}

}  // namespace
}  // namespace dohle::coordinator
