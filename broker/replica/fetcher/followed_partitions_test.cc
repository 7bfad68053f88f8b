// Tests that replicas that copy a whole log are fetched, throttled and counted separately from the others.
#include "broker/replica/fetcher/replica_fetchers.h"

#include "broker/replica/testing/test_replica_fetchers.h"

namespace dohle::replica {
namespace {

TEST_F(ReplicaFetchersTest, FullCopiesUseSeparateFetcherUntilCaughtUp) {
  const auto placed = [this] {
    std::map<int, size_t> partitions;
    for (const FetcherView& fetcher : Get(Fetchers().Health()).fetchers)
      partitions[fetcher.index] = fetcher.partitions;
    return partitions;
  };
  options_.replica_fetch_max_bytes = 1000;
  for (int i = 0; i < 80; ++i) AppendTo(Lead(0), LeaderEpoch(0), 10);
  AppendTo(Lead(1), LeaderEpoch(0), 10);
  for (const int32_t i : {0, 1}) leader_.led[Key(i)].high_watermark = leader_logs_[i]->log_end_offset();
  Follow({0, 1}, 0, kLeader, /*copies=*/true);
  EXPECT_TRUE(CatchesUp(1));
  world_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(placed(), (std::map<int, size_t>{{0, 1}, {1, 1}}));
  EXPECT_LT(End(0), leader_logs_[0]->log_end_offset());
  EXPECT_TRUE(CatchesUp(0));
  // The last response may have been full, in which case the copy does not count as complete yet.
  AppendTo(*leader_logs_[0], LeaderEpoch(0), 1);
  EXPECT_TRUE(CatchesUp(0));
  world_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(placed(), (std::map<int, size_t>{{0, 2}, {1, 0}}));
  for (const int32_t i : {0, 1}) {
    AppendTo(*leader_logs_[i], LeaderEpoch(0), 5);
    EXPECT_TRUE(CatchesUp(i)) << i;
  }
}

// Follows two partitions from a leader that runs Dohle.
class BusyPartitionTest : public ReplicaFetchersTest {
 protected:
  BusyPartitionTest() {
    options_.dohle_epoch_of = [](NodeId) { return BrokerEpoch(7); };
    options_.replica_fetch_max_bytes = 1000;
    leader_.has_sessions = false;  // It could keep only one.
    options_.on_leader_lost = [](NodeId) { ADD_FAILURE() << "A working leader was reported as lost."; };
    for (const int32_t i : {0, 1}) AppendTo(Lead(i), LeaderEpoch(0), 1);
    Follow({0, 1});
    EXPECT_TRUE(CatchesUp(0));
  }

  // Replicates `batches` of partition 0, and returns the number of partitions that the regular fetcher then has.
  size_t Replicate(int batches) {
    for (int i = 0; i < batches; ++i) AppendTo(*leader_logs_[0], LeaderEpoch(0), 10);
    EXPECT_TRUE(CatchesUp(0));
    world_.RunFor(absl::Milliseconds(20));
    return Get(Fetchers().Health()).fetchers.front().partitions;
  }
};

TEST_F(BusyPartitionTest, LeavesTheRegularFetcherUntilItIsCalm) {
  EXPECT_EQ(Replicate(3), 2U);
  EXPECT_EQ(Replicate(80), 1U);
  EXPECT_EQ(Replicate(1), 1U);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(Replicate(1), 2U);
}

TEST_F(BusyPartitionTest, TheLastPartitionKeepsTheRegularConnectionOpen) {
  for (int i = 0; i < 80; ++i) AppendTo(*leader_logs_[1], LeaderEpoch(0), 10);
  EXPECT_EQ(Replicate(80), 1U);
}

TEST_F(BusyPartitionTest, KeepsItsConnectionIfNoOtherCanBeOpened) {
  endpoints_[kLeader] = env::Endpoint{"other", kPort};
  EXPECT_EQ(Replicate(80), 2U);
}

TEST_F(BusyPartitionTest, ReturnsToTheRegularFetcherIfItsConnectionFails) {
  ASSERT_EQ(Replicate(80), 1U);
  endpoints_[kLeader] = env::Endpoint{"other", kPort};
  leader_.fail_next_fetch_of = Key(0);
  EXPECT_EQ(Replicate(80), 2U);
}

TEST_F(BusyPartitionTest, DoesNotReturnWhileItsLogIsAboutToBeReset) {
  for (int i = 0; i < 80; ++i) AppendTo(Lead(2), LeaderEpoch(0), 10);
  Follow({2});
  ASSERT_TRUE(CatchesUp(2));
  ASSERT_EQ(Replicate(80), 1U);
  leader_.led[Key(2)].error = kafka::ErrorCode::kOffsetMovedToTieredStorage;
  leader_.led[Key(2)].uploading = true;
  world_.RunFor(absl::Milliseconds(100));
  leader_.fail_next_fetch_of = Key(0);
  EXPECT_EQ(Replicate(1), 2U) << "Only partition 0 returns.";
}

TEST_F(ReplicaFetchersTest, AMoveToAnotherFetcherSkipsNoDelay) {
  Throttle(4000);
  options_.dohle_epoch_of = [](NodeId) { return BrokerEpoch(7); };
  options_.replica_fetch_max_bytes = 1000;
  leader_.has_sessions = false;
  for (int i = 0; i < 80; ++i) AppendTo(Lead(0), LeaderEpoch(0), 10);
  leader_.led[Key(0)].high_watermark = leader_logs_[0]->log_end_offset();
  Lead(1);
  Follow({0, 1});
  Offset end(0);
  for (int response = 0; response < 8; ++response) {
    ASSERT_TRUE(world_.RunUntil([&] { return End(0) > end; }, absl::Seconds(1)));
    end = End(0);
    world_.RunFor(absl::Milliseconds(50));
    EXPECT_EQ(End(0), end) << response;
  }
  EXPECT_EQ(Get(Fetchers().Health()).fetchers.front().partitions, 1U);
}

TEST_F(ReplicaFetchersTest, ManyCopiesStartNoFasterThanThrottle) {
  Throttle(100'000);
  counters_.bytes = registry_.AddCounter("fetched", "");
  options_.replica_fetch_max_bytes = 5000;
  std::vector<int32_t> all;
  for (int i = 0; i < 40; ++i) {
    for (int batch = 0; batch < 20; ++batch) AppendTo(Lead(i), LeaderEpoch(0), 10);
    leader_.led[Key(i)].high_watermark = leader_logs_[i]->log_end_offset();
    all.push_back(i);
  }
  Follow(all, 0, kLeader, /*copies=*/true);
  world_.RunFor(absl::Milliseconds(300));
  // The limit includes the initial burst and one response.
  EXPECT_LE(counters_.bytes.Value(), 30'000 + 10'000 + 5000);
  EXPECT_GE(counters_.bytes.Value(), 20'000);
  const double left_s =
      static_cast<double>(40 * BytesOf(*leader_logs_[0]).size() - counters_.bytes.Value()) / 100'000;
  const env::MonotonicTime began = world_.now();
  for (const int i : all) EXPECT_TRUE(CatchesUp(i, absl::Seconds(20))) << i;
  EXPECT_NEAR(absl::ToDoubleSeconds(world_.now() - began), left_s, 0.1 * left_s);
}

TEST_F(ReplicaFetchersTest, InSyncTrafficDoesNotConsumeQuota) {
  Throttle(10'000);
  options_.replica_fetch_max_bytes = 1000;
  AppendTo(Lead(0), LeaderEpoch(0), 1);
  leader_.led[Key(0)].high_watermark = Offset(1);
  Follow({0});
  EXPECT_TRUE(CatchesUp(0));
  for (int i = 0; i < 10; ++i) {
    AppendTo(*leader_logs_[0], LeaderEpoch(0), 100);
    leader_.led[Key(0)].high_watermark = leader_logs_[0]->log_end_offset();
    EXPECT_TRUE(CatchesUp(0));
  }
  for (int batch = 0; batch < 20; ++batch) AppendTo(Lead(1), LeaderEpoch(0), 10);
  leader_.led[Key(1)].high_watermark = leader_logs_[1]->log_end_offset();
  Follow({1}, 0, kLeader, /*copies=*/true);
  EXPECT_TRUE(CatchesUp(1, absl::Seconds(1))) << "5 kB at 10 kB a second";
}

TEST_F(ReplicaFetchersTest, CountsReassignmentBytesSeparately) {
  counters_.bytes = registry_.AddCounter("fetched", "");
  counters_.reassignment_bytes = registry_.AddCounter("reassigned", "");
  for (int i = 0; i < 2; ++i) AppendTo(Lead(i), LeaderEpoch(0), 10);
  Follow({0});
  EXPECT_TRUE(CatchesUp(0));
  adding_ = {kSelf};
  Follow({1});
  EXPECT_TRUE(CatchesUp(1));
  world_.RunFor(absl::Milliseconds(50));
  const size_t bytes = BytesOf(*logs_[1]).size();
  EXPECT_EQ(counters_.reassignment_bytes.Value(), bytes);
  EXPECT_EQ(counters_.bytes.Value(), 2 * bytes);
}

TEST_F(ReplicaFetchersTest, CommittedRecordsAreDurableBeforeTheLeaderLearnsOfTheCopy) {
  for (int i = 0; i < 2; ++i) AppendTo(Lead(i), LeaderEpoch(0), 10);
  leader_.led[Key(0)].high_watermark = Offset(10);
  Replica(0);
  // The flush fails, because it cannot write the leader epochs.
  follower_node_.disk().AddFault(
      {.pattern = "/data/t-0/leader-epoch*", .kind = env::DiskFaultKind::kNoSpace});
  Follow({0, 1});
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(End(0), Offset(10));
  EXPECT_EQ(leader_.led[Key(0)].fetched_to, Offset(0));
  EXPECT_EQ(leader_.led[Key(1)].fetched_to, Offset(10)) << "The other partition is not delayed.";

  follower_node_.disk().ClearFaults();
  ASSERT_TRUE(
      world_.RunUntil([&] { return leader_.led[Key(0)].fetched_to == Offset(10); }, absl::Seconds(5)));
  EXPECT_EQ(logs_[0]->recovery_point(), Offset(10));
  EXPECT_EQ(logs_[1]->recovery_point(), Offset(0)) << "An in-sync follower does not sync.";
}

}  // namespace
}  // namespace dohle::replica
