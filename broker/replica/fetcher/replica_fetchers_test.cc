#include "broker/replica/fetcher/replica_fetchers.h"

#include "broker/replica/testing/test_replica_fetchers.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/env/sleep.h"

namespace dohle::replica {
namespace {

TEST_F(ReplicaFetchersTest, ReplicatesExistingAndNewRecords) {
  for (int i = 0; i < 3; ++i) AppendTo(Lead(i), LeaderEpoch(0), 10 + i);
  Follow({0, 1, 2});
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(CatchesUp(i)) << i;
  EXPECT_EQ(leader_.follower.replica_id, 1);
  EXPECT_EQ(leader_.follower.replica_epoch, 55);
  AppendTo(*leader_logs_[1], LeaderEpoch(0), 5);
  EXPECT_TRUE(CatchesUp(1, absl::Milliseconds(100)));
  // The leader learns the follower's new offset, and the follower then receives the new high watermark.
  EXPECT_TRUE(
      world_.RunUntil([&] { return leader_.led[Key(1)].fetched_to == Offset(16); }, absl::Milliseconds(100)));
  leader_.led[Key(1)].high_watermark = Offset(16);
  world_.RunFor(absl::Milliseconds(50));
  EXPECT_EQ(Get(Replica(1)->Summarize()).high_watermark, Offset(16));
  EXPECT_EQ(leader_.full_fetches, 1);
  EXPECT_EQ(leader_.broker.connections, 1);
  EXPECT_EQ(leader_.broker.peak_in_flight, 1);
  const FetchersHealth health = Get(Fetchers().Health());
  ASSERT_EQ(health.fetchers.size(), 1U);
  EXPECT_EQ(health.fetchers[0].partitions, 3U);
  EXPECT_GT(health.fetchers[0].bytes, 300);
}

TEST_F(ReplicaFetchersTest, FetchesOnceTheBrokerIsRegistered) {
  const auto epoch = std::make_shared<BrokerEpoch>(-1);
  options_.broker_epoch = [epoch] { return *epoch; };
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  Follow({0});
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(leader_.broker.connections, 0);
  *epoch = BrokerEpoch(55);
  Run(Fetchers().WakeAll());
  EXPECT_TRUE(CatchesUp(0, absl::Milliseconds(100)));
}

TEST_F(ReplicaFetchersTest, SurvivesTheLossOfConnectionsAndSessions) {
  Lead(0);
  Follow({0});
  world_.RunFor(absl::Milliseconds(50));
  for (int round = 0; round < 10; ++round) {
    AppendTo(*leader_logs_[0], LeaderEpoch(0), 3);
    if (round % 3 == 0) world_.network().ResetConnections("leader", "follower");
    if (round % 3 == 1) leader_.ForgetSession();
    EXPECT_TRUE(CatchesUp(0, absl::Milliseconds(300))) << round;
  }
  EXPECT_EQ(leader_.broker.connections, 1 + 4);
  EXPECT_EQ(leader_.full_fetches, 1 + 4 + 3);
}

TEST_F(ReplicaFetchersTest, RetriesUntilLeaderIsReachable) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  endpoints_[kLeader] = std::nullopt;
  Follow({0});
  world_.RunFor(absl::Seconds(20));
  endpoints_[kLeader] = env::Endpoint{"leader", 1};  // Nothing listens on this port.
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(leader_.broker.connections, 0);
  endpoints_[kLeader] = env::Endpoint{"leader", kPort};
  EXPECT_TRUE(CatchesUp(0, absl::Seconds(2)));
}

TEST_F(ReplicaFetchersTest, ReconnectsSoonToUnresponsiveHost) {
  options_.replica_socket_timeout_ms = 30'000;
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  world_.network().CutBothWays("leader", "follower");
  Follow({0});
  world_.RunFor(absl::Seconds(20));
  world_.network().ResetConnections("leader", "follower");  // This drops the packets in flight.
  world_.network().HealAll();
  EXPECT_TRUE(CatchesUp(0, absl::Seconds(4)));
}

TEST_F(ReplicaFetchersTest, FollowsTheNextLeader) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  Follow({0, 1});
  EXPECT_TRUE(CatchesUp(0) && CatchesUp(1));
  // A host that drops all packets must delay neither leadership changes nor the shutdown.
  world_.network().CutBothWays("follower", "other");
  Follow({0}, 1, NodeId(3));
  world_.RunFor(absl::Seconds(1));
  const int asked = leader_.led[Key(0)].asked;
  AppendTo(Lead(0, 2), LeaderEpoch(2), 4);
  AppendTo(*leader_logs_[1], LeaderEpoch(0), 4);
  EXPECT_TRUE(CatchesUp(1, absl::Milliseconds(100)));
  EXPECT_EQ(leader_.led[Key(0)].asked, asked);
  Follow({0}, 2);
  EXPECT_TRUE(CatchesUp(0, absl::Milliseconds(100)));
  Follow({1}, 3, kSelf);
  world_.RunFor(absl::Milliseconds(50));
  const int asked_one = leader_.led[Key(1)].asked;
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(leader_.led[Key(1)].asked, asked_one);
}

// Like Apache Kafka, the fake leader does not end a long poll when another request arrives.
TEST_F(ReplicaFetchersTest, NewPartitionDoesNotWaitForLongPoll) {
  leader_.broker.delay = absl::Seconds(10);
  Lead(0);
  Follow({0});
  world_.RunFor(absl::Seconds(1));
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  leader_.broker.delay = absl::ZeroDuration();
  Follow({1});
  EXPECT_TRUE(CatchesUp(1, absl::Milliseconds(220)));
}

TEST_F(ReplicaFetchersTest, NewPartitionKeepsTheConnectionIfTheLeaderEndsTheLongPoll) {
  leader_.broker.delay = absl::Milliseconds(100);
  Lead(0);
  Follow({0});
  world_.RunFor(absl::Seconds(1));
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  Follow({1});
  EXPECT_TRUE(CatchesUp(1, absl::Seconds(1)));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(leader_.broker.peak_in_flight, 2) << "A second request must interrupt the fetch.";
  EXPECT_EQ(leader_.broker.connections, 1);
  EXPECT_EQ(leader_.full_fetches, 1);
}

TEST_F(ReplicaFetchersTest, SlowLeaderKeepsItsConnectionUnlessItHasRestarted) {
  const auto epoch = std::make_shared<BrokerEpoch>(7);
  options_.dohle_epoch_of = [epoch](NodeId) { return *epoch; };
  leader_.broker.delay = absl::Seconds(2);
  for (int i = 0; i < 3; ++i) AppendTo(Lead(i), LeaderEpoch(0), 3);
  Follow({0});
  world_.RunFor(absl::Seconds(1));
  Follow({1});
  EXPECT_TRUE(CatchesUp(1, absl::Seconds(10)));
  EXPECT_EQ(leader_.broker.connections, 1);

  world_.RunFor(absl::Milliseconds(100));
  *epoch = BrokerEpoch(8);
  leader_.broker.delay = absl::Milliseconds(5);
  Follow({2});
  EXPECT_TRUE(CatchesUp(2, absl::Milliseconds(250)));
}

TEST_F(ReplicaFetchersTest, CopiesShareAConnectionIfTheyFollowEachOtherSoon) {
  options_.dohle_epoch_of = [](NodeId) { return BrokerEpoch(7); };
  leader_.broker.delay = absl::Milliseconds(500);
  const auto connections_after_copy = [this](int32_t i, absl::Duration pause) {
    AppendTo(Lead(i), LeaderEpoch(0), 3);
    leader_.led[Key(i)].high_watermark = Offset(3);
    Follow({i}, 0, kLeader, /*copies=*/true);
    world_.RunFor(pause);
    return leader_.broker.connections;
  };
  EXPECT_EQ(connections_after_copy(0, absl::Seconds(10)), 2);
  EXPECT_EQ(connections_after_copy(1, absl::Seconds(70)), 2);
  EXPECT_EQ(connections_after_copy(2, absl::Seconds(10)), 3);
}

// Shares one slow processor among its handshakes, each of which needs it for a second.
class SlowHandshakeTransport : public env::Transport {
 public:
  explicit SlowHandshakeTransport(env::Transport& inner) : inner_(inner) {}

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint&, std::span<env::Executor* const>,
                                                  env::AcceptHandler) override {
    return absl::UnimplementedError("");
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override {
    constexpr absl::Duration kStep = absl::Milliseconds(100);
    absl::Duration work;
    ++running_;
    for (absl::Duration waited; work < absl::Seconds(1) && waited < timeout; waited += kStep) {
      co_await env::Sleep(kStep);
      work += kStep / running_;
    }
    --running_;
    if (work < absl::Seconds(1))
      co_return MakeStatus(StatusCode::kDeadlineExceeded, ErrorCause::kSlowHandshake,
                           "the handshake timed out");
    ++completed;
    co_return co_await inner_.Connect(executor, endpoint, timeout);
  }

  int completed = 0;

 private:
  env::Transport& inner_;
  int running_ = 0;
};

TEST_F(ReplicaFetchersTest, RepeatedHandshakesDoNotStarveEachOther) {
  constexpr int kLeaders = 40;
  const env::Env& real = follower_node_.env();
  SlowHandshakeTransport slow(real.transport);
  env::Env env{real.clock, real.random, real.file_system, slow, real.blocking_pool, real.executors};
  fetchers_ = std::make_unique<ReplicaFetchers>(options_, env);
  leader_.broker.delay = absl::Milliseconds(500);
  leader_.has_sessions = false;
  for (int i = 0; i < kLeaders; ++i) {
    Lead(i);
    endpoints_[NodeId(10 + i)] = endpoints_.at(kLeader);
    Follow({i}, 0, NodeId(10 + i));
  }
  world_.RunFor(absl::Seconds(kLeaders + 5));
  EXPECT_EQ(slow.completed, kLeaders);
  Run(fetchers_->Stop());
  fetchers_.reset();
}

TEST_F(ReplicaFetchersTest, InSyncReplicaDoesNotRelyOnAnUnusedConnection) {
  options_.dohle_epoch_of = [](NodeId) { return BrokerEpoch(7); };
  for (int i = 0; i < 2; ++i) AppendTo(Lead(i), LeaderEpoch(0), 3);
  Follow({0});
  ASSERT_TRUE(CatchesUp(0));
  Follow({0}, 1, kSelf);
  world_.RunFor(absl::Seconds(10));
  Follow({1});
  EXPECT_TRUE(CatchesUp(1));
  EXPECT_EQ(leader_.broker.connections, 2);
}

TEST_F(ReplicaFetchersTest, IdleFetchesOfALargeClusterWaitLongerOnceAllIsCommitted) {
  options_.dohle_epoch_of = [](NodeId) { return BrokerEpoch(7); };
  options_.count_brokers = [] { return 80; };
  options_.replica_socket_timeout_ms = 30'000;
  leader_.broker.delay = absl::Milliseconds(500);
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  Follow({0});
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(leader_.max_wait_ms, 500);
  leader_.led[Key(0)].high_watermark = Offset(3);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(leader_.max_wait_ms, 5000);
}

TEST_F(ReplicaFetchersTest, AnIdleClusterIsCheap) {
  leader_.broker.delay = absl::Milliseconds(500);
  for (int i = 0; i < 20; ++i) Lead(i);
  std::vector<int32_t> all;
  for (int i = 0; i < 20; ++i) all.push_back(i);
  Follow(all);
  world_.RunFor(absl::Seconds(1));
  const int before = leader_.fetches;
  world_.RunFor(absl::Seconds(60));
  EXPECT_LE(leader_.fetches - before, 121);
  EXPECT_EQ(leader_.max_wait_ms, 500);
}

// The records that the leader does not have are truncated one epoch at a time.
TEST_F(ReplicaFetchersTest, TruncatesRecordsThatLeaderDoesNotHave) {
  storage::Log& leader = Lead(0, 1);
  AppendTo(leader, LeaderEpoch(1), 10);
  Follow({0}, 1);
  EXPECT_TRUE(CatchesUp(0));
  Follow({0}, 2, kSelf);
  AppendTo(*logs_[0], LeaderEpoch(2), 4, 'x');
  Follow({0}, 4, kSelf);
  AppendTo(*logs_[0], LeaderEpoch(4), 4, 'y');
  ASSERT_TRUE(leader.AssignEpochStart(LeaderEpoch(3), Offset(10)).ok());
  AppendTo(leader, LeaderEpoch(3), 2);
  AppendTo(Lead(0, 5), LeaderEpoch(5), 7);
  Follow({0}, 5);
  EXPECT_TRUE(CatchesUp(0));
  EXPECT_EQ(End(0), Offset(19));
}

// The follower was the leader in an epoch without records.
TEST_F(ReplicaFetchersTest, EpochWithoutRecordsDoesNotBlockReplication) {
  AppendTo(Lead(0, 1), LeaderEpoch(1), 10);
  Follow({0}, 1);
  EXPECT_TRUE(CatchesUp(0));
  Follow({0}, 2, kSelf);
  AppendTo(Lead(0, 3), LeaderEpoch(3), 3);
  Follow({0}, 3);
  EXPECT_TRUE(CatchesUp(0));
  EXPECT_EQ(checkpoints_, 0);
}

TEST_F(ReplicaFetchersTest, NothingIsAppendedBeforeTheCheckpointOfATruncation) {
  AppendTo(Lead(0, 1), LeaderEpoch(1), 10);
  Follow({0}, 1);
  EXPECT_TRUE(CatchesUp(0));
  Follow({0}, 2, kSelf);
  AppendTo(*logs_[0], LeaderEpoch(2), 4, 'x');
  EXPECT_TRUE(Get(Replica(0)->flusher().Flush(1000)).ok());
  EXPECT_EQ(logs_[0]->recovery_point(), Offset(14));
  AppendTo(Lead(0, 3), LeaderEpoch(3), 7);
  checkpoint_ = MakeStatus(StatusCode::kResourceExhausted, "no space");
  Follow({0}, 3);
  world_.RunFor(absl::Seconds(5));
  EXPECT_GT(checkpoints_, 0);
  EXPECT_EQ(End(0), Offset(10));
  AppendTo(Lead(1, 3), LeaderEpoch(3), 7);
  Follow({1}, 3);
  EXPECT_TRUE(CatchesUp(1)) << "checkpoints can be written in its directory";
  EXPECT_EQ(End(0), Offset(10));
  checkpoint_ = OkStatus();
  EXPECT_TRUE(CatchesUp(0));
}

TEST_F(ReplicaFetchersTest, OutOfRange) {
  struct Case {
    const char* name;
    int ours, leaders_start, leaders_end;
  };
  int32_t partition = 0;
  for (const Case& c :
       {Case{"the leader has deleted the missing records", 5, 20, 30}, Case{"nothing here", 0, 20, 30},
        Case{"in the middle of a batch", 0, 22, 30}, Case{"just its beginning", 20, 20, 30}}) {
    SCOPED_TRACE(c.name);
    storage::Log& leader = Lead(++partition, 1);
    for (int i = 0; i < c.leaders_end; i += 5) AppendTo(leader, LeaderEpoch(1), 5);
    ASSERT_TRUE(leader.AdvanceLogStartOffset(Offset(c.leaders_start)).ok());
    Follow({partition}, 0, kSelf);
    for (int i = 0; i < c.ours; ++i) AppendTo(*logs_[partition], LeaderEpoch(0), 1, 'x');
    Follow({partition}, 1);
    EXPECT_TRUE(CatchesUp(partition));
    // An I/O thread raises the log start offset after the append.
    const auto has_start = [&] { return logs_[partition]->log_start_offset() == Offset(c.leaders_start); };
    EXPECT_TRUE(world_.RunUntil(has_start, absl::Milliseconds(10)));
  }
}

TEST_F(ReplicaFetchersTest, LogsFailedListOffsetsRequests) {
  leader_.broker.On<kafka::ListOffsetsRequest, kafka::ListOffsetsResponse>(
      [](const kafka::ListOffsetsRequest&, int16_t) { return std::optional(kafka::ListOffsetsResponse()); });
  AppendTo(Lead(0, 1), LeaderEpoch(1), 5);
  SetLeader(0, NodeId(3), 0);
  ASSERT_TRUE(Get(Replica(0)->follower().RestartAt(LeaderEpoch(0), Offset(40))).ok());
  const log::Level level = log::CurrentLevel();
  log::SetLevel(log::Level::kWarning);
  ::testing::internal::CaptureStdout();
  Follow({0}, 1);
  world_.RunFor(absl::Seconds(5));
  const std::string output = ::testing::internal::GetCapturedStdout();
  log::SetLevel(level);
  EXPECT_NE(output.find("ListOffsets"), std::string::npos) << output;
}

TEST_F(ReplicaFetchersTest, TruncatesLogWithoutEpochsToLeaderEnd) {
  AppendTo(Lead(0, 1), LeaderEpoch(1), 5);
  SetLeader(0, NodeId(3), 0);
  ASSERT_TRUE(Get(Replica(0)->follower().RestartAt(LeaderEpoch(0), Offset(40))).ok());
  Follow({0}, 1);
  EXPECT_TRUE(world_.RunUntil([&] { return End(0) == Offset(5); }, absl::Seconds(5)));
}

TEST_F(ReplicaFetchersTest, ErrorsOfOnePartitionDoNotTouchTheOthers) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  leader_.led[Key(0)].corrupt = true;
  Follow({0, 1});
  EXPECT_TRUE(CatchesUp(1, absl::Seconds(1)));
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(End(0), Offset(0));
  // The retries are limited by the backoff.
  EXPECT_LT(leader_.led[Key(0)].asked, 25);
  leader_.led[Key(0)].corrupt = false;
  EXPECT_TRUE(CatchesUp(0, absl::Seconds(2)));
}

TEST_F(ReplicaFetchersTest, AFencedPartitionWaitsForTheMetadata) {
  AppendTo(Lead(0, 4), LeaderEpoch(4), 3);
  Follow({0}, 3);
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(leader_.led[Key(0)].asked, 1);
  EXPECT_EQ(Get(Fetchers().Health()).failed_partitions, 1);
  Follow({0}, 4);
  EXPECT_TRUE(CatchesUp(0, absl::Seconds(1)));
  EXPECT_EQ(Get(Fetchers().Health()).failed_partitions, 0);
}

TEST_F(ReplicaFetchersTest, RetriesSoonWhenLeaderHasOlderEpoch) {
  AppendTo(Lead(0, 3), LeaderEpoch(3), 3);
  Follow({0}, 4);
  world_.RunFor(absl::Milliseconds(20));
  EXPECT_EQ(End(0), Offset(0));
  AppendTo(Lead(0, 4), LeaderEpoch(4), 3);
  EXPECT_TRUE(CatchesUp(0, absl::Milliseconds(60)));
}

TEST_F(ReplicaFetchersTest, StopsFetchingPartitionOnFailedDisk) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  Replica(0);
  follower_node_.disk().AddFault({.pattern = "/data/t-0/*", .op = env::DiskOp::kWrite});
  Follow({0, 1});
  EXPECT_TRUE(CatchesUp(1, absl::Seconds(1)));
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(leader_.led[Key(0)].asked, 1);
  EXPECT_EQ(Get(Fetchers().Health()).failed_partitions, 1);
}

TEST_F(ReplicaFetchersTest, AFullDiskIsTriedAgain) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  Replica(0);
  const int fault = follower_node_.disk().AddFault(
      {.pattern = "/data/t-0/*", .op = env::DiskOp::kWrite, .kind = env::DiskFaultKind::kNoSpace});
  Follow({0});
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(End(0), Offset(0));
  follower_node_.disk().RemoveFault(fault);
  EXPECT_TRUE(CatchesUp(0, absl::Seconds(2)));
}

TEST_F(ReplicaFetchersTest, AFlushThatIsRefusedIsTriedAgain) {
  AppendTo(Lead(0), LeaderEpoch(0), 3);
  storage::LogConfig synced;
  synced.flush_messages = 1;
  Run(Replica(0)->SetConfig(std::make_shared<const storage::LogConfig>(synced)));
  // The flush writes this file.
  const int fault = follower_node_.disk().AddFault({.pattern = "/data/t-0/leader-epoch-checkpoint*",
                                                    .op = env::DiskOp::kOpen,
                                                    .kind = env::DiskFaultKind::kTooManyFiles});
  Follow({0});
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(End(0), Offset(3));
  EXPECT_EQ(leader_.led[Key(0)].fetched_to, Offset(0)) << "the leader would consider the records replicated";
  follower_node_.disk().RemoveFault(fault);
  EXPECT_TRUE(world_.RunUntil([&] { return leader_.led[Key(0)].fetched_to == Offset(3); }, absl::Seconds(2)));
  EXPECT_EQ(logs_[0]->recovery_point(), Offset(3));
  EXPECT_TRUE(Same(0));
}

TEST_F(ReplicaFetchersTest, SeveralFetchersShareALeadersPartitions) {
  options_.num_replica_fetchers = 3;
  std::vector<int32_t> all;
  for (int i = 0; i < 30; ++i) {
    AppendTo(Lead(i), LeaderEpoch(0), 3);
    all.push_back(i);
  }
  // The fake leader has only one session, which the fetchers would take from each other.
  leader_.has_sessions = false;
  Follow(all);
  for (const int i : all) EXPECT_TRUE(CatchesUp(i)) << i;
  EXPECT_EQ(Get(Fetchers().Health()).fetchers.size(), 3U);
  EXPECT_EQ(leader_.broker.connections, 3);
}

TEST_F(ReplicaFetchersTest, OldFetcherDoesNotTruncateConfirmedRecordsAfterResize) {
  leader_.has_sessions = false;
  AppendTo(Lead(1, 1), LeaderEpoch(1), 10);
  Follow({1}, 1);
  ASSERT_TRUE(CatchesUp(1));
  Follow({1}, 2, kSelf);
  world_.RunFor(absl::Seconds(1));
  AppendTo(*logs_[1], LeaderEpoch(2), 4, 'x');
  AppendTo(Lead(1, 3), LeaderEpoch(3), 7);
  // The leader delays the response that would make the old fetcher truncate to offset 10.
  leader_.broker.delay = absl::Seconds(3);
  Follow({1}, 3);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(leader_.broker.under_way, 1);

  leader_.broker.delay = absl::Milliseconds(5);
  Run(Fetchers().Resize(2));  // Partition 1 now belongs to the second fetcher.
  ASSERT_TRUE(
      world_.RunUntil([&] { return leader_.led[Key(1)].fetched_to == Offset(17); }, absl::Seconds(1)));
  EXPECT_FALSE(world_.RunUntil([&] { return End(1) < Offset(17); }, absl::Seconds(5)));
  EXPECT_TRUE(Same(1));
}

TEST_F(ReplicaFetchersTest, ResizeDoesNotWaitForAHungDisk) {
  leader_.has_sessions = false;
  Lead(1);
  storage::LogConfig synced;
  synced.flush_messages = 1;
  Run(Replica(1)->SetConfig(std::make_shared<const storage::LogConfig>(synced)));
  Follow({1});
  world_.RunFor(absl::Seconds(1));
  follower_node_.SetBlockingDelay(absl::Seconds(20), absl::Seconds(20));
  AppendTo(*leader_logs_[1], LeaderEpoch(0), 3);
  world_.RunFor(absl::Seconds(1));
  follower_node_.SetBlockingDelay(absl::Milliseconds(1), absl::Milliseconds(1));
  ASSERT_EQ(leader_.led[Key(1)].fetched_to, Offset(0));
  const int64_t began_ms = follower_node_.env().clock.WallTimeMs();
  Run(Fetchers().Resize(2));
  EXPECT_LT(follower_node_.env().clock.WallTimeMs() - began_ms, 1000);
  EXPECT_TRUE(world_.RunUntil([&] { return leader_.led[Key(1)].fetched_to == Offset(3); }, absl::Minutes(1)));
}

TEST_F(ReplicaFetchersTest, RefusedResetDoesNotStopAPartitionThatHasReturnedToItsFetcher) {
  leader_.has_sessions = false;
  AppendTo(Lead(1), LeaderEpoch(0), 10);
  LedPartition& led = leader_.led[Key(1)];
  led.error = kafka::ErrorCode::kOffsetMovedToTieredStorage;
  led.uploading = true;
  Follow({1});
  world_.RunFor(absl::Seconds(1));
  led.error = kafka::ErrorCode::kNone;
  Run(Fetchers().Resize(2));
  ASSERT_TRUE(CatchesUp(1));
  Run(Fetchers().Resize(1));
  world_.RunFor(absl::Seconds(1));
  led.uploading = false;  // The first fetcher now receives the starting state for its earlier assignment.
  world_.RunFor(absl::Seconds(1));
  AppendTo(*leader_logs_[1], LeaderEpoch(0), 5);
  EXPECT_TRUE(CatchesUp(1));
}

TEST_F(ReplicaFetchersTest, NewFetcherConfirmsOnlyFlushedRecords) {
  leader_.has_sessions = false;
  AppendTo(Lead(1), LeaderEpoch(0), 3);
  storage::LogConfig synced;
  synced.flush_messages = 1;
  Run(Replica(1)->SetConfig(std::make_shared<const storage::LogConfig>(synced)));
  // The flush writes this file.
  const int fault = follower_node_.disk().AddFault({.pattern = "/data/t-1/leader-epoch-checkpoint*",
                                                    .op = env::DiskOp::kOpen,
                                                    .kind = env::DiskFaultKind::kTooManyFiles});
  Follow({1});
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(End(1), Offset(3));
  const auto confirmed = [&] { return leader_.led[Key(1)].fetched_to == Offset(3); };
  Run(Fetchers().Resize(2));
  EXPECT_FALSE(world_.RunUntil(confirmed, absl::Seconds(2)));
  // A new leader epoch also makes the fetcher read the position again.
  Lead(1, 1);
  Follow({1}, 1);
  EXPECT_FALSE(world_.RunUntil(confirmed, absl::Seconds(2)));
  follower_node_.disk().RemoveFault(fault);
  EXPECT_TRUE(world_.RunUntil(confirmed, absl::Seconds(2)));
  EXPECT_EQ(logs_[1]->recovery_point(), Offset(3));
}

}  // namespace
}  // namespace dohle::replica
