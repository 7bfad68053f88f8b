// Tests that transactional offsets have the same effect in a running shard as in one that replays its log.
#include "broker/coordinator/state/pending_offsets.h"

#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "broker/coordinator/runtime/write_queue.h"
#include "broker/coordinator/testing/shard_harness.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/kafka/control_record.h"

namespace dohle::coordinator {
namespace {

class PendingOffsetsTest : public testing::Test {
 protected:
  PendingOffsetsTest() { shard_.OnLoaded({}); }

  void Hold(Effects effects) {
    for (Write& write : effects.writes) held_.push_back(std::move(write));
    for (Reply& reply : effects.replies) replies_.emplace(reply.request, std::move(reply.response));
  }
  // Commits an offset of the group "g", in a transaction unless `producer` is -1. Returns the request's id.
  RequestId Commit(int64_t producer, int32_t partition, int64_t offset) {
    kafka::OffsetCommitRequest request;
    request.group_id = "g";
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.push_back({partition, offset});
    std::shared_ptr<TransactionalWrite> transaction;
    if (producer >= 0)
      transaction =
          std::make_shared<TransactionalWrite>(TransactionalWrite{ProducerId(producer), ProducerEpoch(0)});
    Hold(shard_.Commit({++last_id_, 8, {}, {}}, request, {}, transaction));
    return last_id_;
  }
  void End(int64_t producer, bool commit) {
    Hold(shard_.WriteMarker(++last_id_, {ProducerId(producer), ProducerEpoch(0), commit}, {}));
  }
  void DeleteOffset(int32_t partition) {
    kafka::OffsetDeleteRequest request;
    request.group_id = "g";
    request.topics.emplace_back().name = "t";
    request.topics.back().partitions.push_back({partition});
    Hold(shard_.Delete({++last_id_, 0, {}, {}}, request, {}));
  }

  // Ends the oldest write. If it is transactional and `rejection` is set, it does not reach the log.
  void WriteOne(ErrorCode rejection = ErrorCode::kNone) {
    const Write write = std::move(held_.front());
    held_.pop_front();
    const Offset base = log_end_;
    if (write.transaction == nullptr || rejection == ErrorCode::kNone) {
      std::string batch = EncodeBatch(write.records, 1, kafka::Codec::kNone, write.transaction.get());
      if (write.transaction != nullptr && write.transaction->marker) {
        const kafka::TransactionMarker& marker = *write.transaction->marker;
        batch = kafka::EndTransactionBatch(
            {.producer_id = marker.producer_id, .producer_epoch = marker.producer_epoch}, marker.commit, 0,
            1);
      }
      kafka::SetBaseOffset(batch.data(), base);
      log_end_ = kafka::RecordBatchView(batch).next_offset();
      log_ += batch;
    }
    Hold(write.transaction == nullptr ? shard_.OnWritten(write.position, base, {})
                                      : shard_.OnTransactionalWrite(write.position, {rejection, base}, {}));
  }
  void WriteAll() {
    while (!held_.empty()) WriteOne();
  }

  // Returns the offsets of the partitions 0 and 1, or -2 for an unstable one. No write may be in progress.
  static std::vector<int64_t> Fetch(GroupShard& shard, bool stable) {
    FetchGroupRequest request;
    request.group_id = "g";
    request.topics->emplace_back().name = "t";
    request.topics->back().partition_indexes = {0, 1};
    const Effects effects = shard.Fetch({0, 7, {}, {}}, request, stable, {});
    std::vector<int64_t> offsets;
    for (const auto& partition :
         std::get<FetchedGroup>(effects.replies.at(0).response).topics.at(0).partitions)
      offsets.push_back(partition.error_code == 0 ? partition.committed_offset : -2);
    return offsets;
  }
  int16_t ErrorOf(RequestId id) {
    return std::get<kafka::OffsetCommitResponse>(replies_.at(id)).topics[0].partitions[0].error_code;
  }

  GroupConfig config_;
  CountingRandom random_;
  GroupShard shard_{config_, random_};
  std::deque<Write> held_;
  std::map<RequestId, Response> replies_;
  RequestId last_id_ = 0;
  std::string log_;
  Offset log_end_{0};
};

TEST_F(PendingOffsetsTest, TakeEffectWithTheCommitMarker) {
  Commit(1, 0, 7);
  Commit(2, 1, 8);
  WriteAll();
  EXPECT_EQ(Fetch(shard_, true), (std::vector<int64_t>{-2, -2}));
  EXPECT_EQ(Fetch(shard_, false), (std::vector<int64_t>{-1, -1}));
  End(1, true);
  End(2, false);
  WriteAll();
  EXPECT_EQ(Fetch(shard_, true), (std::vector<int64_t>{7, -1}));
}

TEST_F(PendingOffsetsTest, RejectionAffectsNoOtherWrite) {
  const RequestId rejected = Commit(1, 0, 7), later = Commit(-1, 1, 8);
  WriteOne(ErrorCode::kInvalidTxnState);
  WriteAll();
  EXPECT_EQ(ErrorOf(rejected), Code(ErrorCode::kInvalidTxnState));
  EXPECT_EQ(ErrorOf(later), 0);
  EXPECT_EQ(Fetch(shard_, true), (std::vector<int64_t>{-1, 8}));
}

TEST_F(PendingOffsetsTest, WriteCanBeRejectedAfterItHasTimedOut) {
  const RequestId commit = Commit(1, 0, 7);
  Instant late;
  late.monotonic = late.monotonic + absl::Milliseconds(config_.offsets_commit_timeout_ms + 1);
  Hold(shard_.Advance(late));
  EXPECT_EQ(ErrorOf(commit), Code(ErrorCode::kCoordinatorNotAvailable));

  FetchGroupRequest request;
  request.group_id = "g";
  const RequestId fetch = ++last_id_;
  Hold(shard_.Fetch({fetch, 7, {}, {}}, request, /*require_stable=*/true, late));
  ASSERT_FALSE(replies_.contains(fetch)) << "the fetch waits for the write";

  WriteOne(ErrorCode::kNotEnoughReplicas);
  ASSERT_TRUE(replies_.contains(fetch));
  EXPECT_EQ(std::get<FetchedGroup>(replies_.at(fetch)).error_code, 0);
  EXPECT_EQ(Fetch(shard_, true), (std::vector<int64_t>{-1, -1}));
}

TEST_F(PendingOffsetsTest, LiveStateEqualsTheReplay) {
  const uint64_t seed = env::TestSeed();
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << seed);
  std::mt19937_64 random(seed);
  GroupShard replayed(config_, random_);
  replayed.StartLoading({});
  for (int64_t step = 0; step < 30'000; ++step) {
    const auto producer = static_cast<int64_t>(random() % 2);
    const auto partition = static_cast<int32_t>(random() % 2);
    const uint64_t action = random() % 20;
    if (action < 4) Commit(producer, partition, step);
    if (action == 4 || action == 5) Commit(-1, partition, step);
    if (action >= 6 && action < 10) End(producer, action != 6);
    if (action == 10) DeleteOffset(partition);
    if (action == 11) Hold(shard_.DeleteGroups({++last_id_, 0, {}, {}}, {"g"}, {}));
    if (action >= 12 && action < 17 && !held_.empty())
      WriteOne(action == 12 ? ErrorCode::kInvalidProducerEpoch : ErrorCode::kNone);
    if (action == 17) {
      held_.clear();
      Hold(shard_.OnWriteFailed(ErrorCode::kNotEnoughReplicas, {}));
    }
    if (action == 18) WriteAll();
    ASSERT_TRUE(ReplayBatches(std::exchange(log_, ""), &replayed).ok());
    ASSERT_EQ(Fetch(shard_, false), Fetch(replayed, false)) << step;
    if (!held_.empty()) continue;
    ASSERT_EQ(Fetch(shard_, true), Fetch(replayed, true)) << step;
    ASSERT_EQ(shard_.offset_count(), replayed.offset_count()) << step;
  }
  WriteAll();
  EXPECT_EQ(replies_.size(), last_id_) << "every request gets a response";
}

}  // namespace
}  // namespace dohle::coordinator
