// Tests the scrubber, the repairer and their throttle with simulated disks and time.
#include "broker/replica/replica_repairer.h"

#include <gtest/gtest.h>

#include "broker/replica/log_scrubber.h"
#include "broker/replica/log_verification.h"
#include "broker/replica/test_lead.h"

namespace dohle::replica {
namespace {

constexpr const char* kSegment = "/data-1/t-0/00000000000000000000.log";
constexpr const char* kDamageCheckpoint = "/data-1/t-0/dohle-damage-checkpoint";

// Returns the same batches for every peer, or kUnavailable if there are none.
class FakePeerReader : public PeerReader {
 public:
  explicit FakePeerReader(const std::string& batches) : batches_(batches) {}
  env::Task<StatusOr<std::string>> Read(NodeId, TopicIdPartition, Offset offset) override {
    std::string_view rest = batches_;
    kafka::BatchCursor cursor(rest);
    while (const auto batch = cursor.Next()) {
      if (batch->next_offset() > offset) co_return std::string(rest);
      rest.remove_prefix(batch->size());
    }
    co_return MakeStatus(StatusCode::kUnavailable, "the peer is down");
  }

 private:
  const std::string& batches_;
};

class ReplicaRepairerTest : public LeadTest {
 protected:
  // Creates a leader with three committed batches of two records, and damages the second batch.
  void Prepare(std::vector<int32_t> in_sync) {
    partition_ = Open(1);
    partitions_.Add({partition_});
    Lead(*partition_, in_sync);
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(Run(AppendTo(partition_, 2, false)).ok());
    for (const int32_t id : in_sync) {
      if (id != 1) Fetch(*partition_, id, 6);
    }
    original_ = peer_batches_ = SegmentBytes();
    ASSERT_TRUE(node_.disk().Corrupt(kSegment, original_.size() / 3 + 70));
  }
  std::string SegmentBytes() { return node_.env().file_system.ReadWhole(kSegment).value(); }
  FetchedPartition Consume(int64_t offset) {
    FetchOptions options;
    options.offset = Offset(offset);
    options.max_bytes = 1 << 20;
    return Run(partition_->Fetch(std::move(options), nullptr));
  }
  static env::Task<bool> Complete(env::Task<void> task) {
    co_await std::move(task);
    co_return true;
  }
  void Scrub() { Run(Complete(scrubber_.ScrubAll())); }
  void Repair() { Run(Complete(repairer_.RepairAll())); }

  PartitionRegistry partitions_;
  std::shared_ptr<Partition> partition_;
  std::string original_;
  std::string peer_batches_;
  LogScrubber scrubber_{node_.env(), partitions_, [] { return 1e6; }};
  ReplicaRepairer repairer_{NodeId(1), node_.env(), partitions_,
                            [this] { return std::make_unique<FakePeerReader>(peer_batches_); }};
};

TEST_F(ReplicaRepairerTest, ADamagedLeaderHandsOverAndIsRepaired) {
  Prepare({1, 2, 3});
  updates_.error = kafka::ErrorCode::kNewLeaderElected;
  Scrub();
  EXPECT_EQ(repairer_.CountDamagedReplicas(), 1u);
  EXPECT_EQ(Consume(0).records.length, original_.size() / 3);
  EXPECT_EQ(Consume(2).problem, FetchProblem::kNotLeader);
  Repair();
  ASSERT_EQ(updates_.proposals.size(), 1u);
  EXPECT_EQ(updates_.proposals[0].in_sync_replicas.size(), 2u);
  EXPECT_EQ(SegmentBytes(), original_);
  EXPECT_EQ(repairer_.repairs(), 1u);
  EXPECT_FALSE(partition_->needs_repair());
  EXPECT_FALSE(node_.env().file_system.Exists(kDamageCheckpoint));
}

TEST_F(ReplicaRepairerTest, TheLastInSyncReplicaKeepsEverythingUntilAPeerReturns) {
  Prepare({1});
  peer_batches_.clear();
  const std::string damaged = SegmentBytes();
  EXPECT_EQ(Run(VerifyBeforeLoading(*partition_, node_.env().blocking_pool, Offset(0), 1 << 20)).code(),
            StatusCode::kUnavailable);
  Repair();
  EXPECT_EQ(SegmentBytes(), damaged);
  EXPECT_TRUE(node_.env().file_system.Exists(kDamageCheckpoint));
  EXPECT_GT(Consume(4).records.length, 0u);
  EXPECT_TRUE(Run(AppendTo(partition_, 2, false)).ok());

  peer_batches_ = original_;
  world_.RunFor(absl::Seconds(10));
  Repair();
  EXPECT_TRUE(updates_.proposals.empty());
  EXPECT_EQ(SegmentBytes().substr(0, original_.size()), original_);
  EXPECT_TRUE(Run(VerifyBeforeLoading(*partition_, node_.env().blocking_pool, Offset(0), 1 << 20)).ok());
}

TEST_F(ReplicaRepairerTest, ARepeatedFetchLeadsToARepair) {
  Prepare({1});
  for (int i = 0; i < 3; ++i) {
    EXPECT_GT(Consume(2).records.length, 0u);
    world_.RunFor(absl::Milliseconds(300));
  }
  Repair();
  EXPECT_EQ(SegmentBytes(), original_);
}

TEST_F(ReplicaRepairerTest, ALeaderHandsOverIfAnUncommittedBatchIsDamaged) {
  Prepare({1, 2, 3});
  ASSERT_TRUE(node_.disk().Corrupt(kSegment, original_.size() / 3 + 70));  // This undoes the damage.
  ASSERT_TRUE(Run(AppendTo(partition_, 2, false)).ok());
  ASSERT_TRUE(node_.disk().Corrupt(kSegment, original_.size() + 70));
  updates_.error = kafka::ErrorCode::kNewLeaderElected;
  Scrub();
  Repair();
  EXPECT_EQ(updates_.proposals.size(), 1u);
}

TEST_F(ReplicaRepairerTest, AChangedRateReachesATaskThatIsAlreadyWaiting) {
  double rate = 1000;
  IoThrottle throttle(node_.env().clock, [&rate] { return rate; });
  const env::MonotonicTime started = node_.env().clock.Now();
  EXPECT_TRUE(Run(throttle.Consume(5000)));
  EXPECT_NEAR(absl::ToDoubleSeconds(node_.env().clock.Now() - started), 5, 0.3);

  const auto waiting = Begin(throttle.Consume(1'000'000));
  world_.RunFor(absl::Seconds(10));
  EXPECT_FALSE(waiting->has_value());
  rate = -1;
  world_.RunFor(absl::Milliseconds(300));
  EXPECT_TRUE(waiting->has_value());
}

}  // namespace
}  // namespace dohle::replica
