// Tests that the replicas of a compacted partition give the same answer, whatever they have missed.
#include "broker/replica/repair/replica_rebuilder.h"

#include <gtest/gtest.h>

#include "broker/replica/log_compactor.h"
#include "broker/replica/repair/log_verification.h"
#include "broker/replica/repair/replica_repairer.h"
#include "broker/replica/testing/test_lead.h"
#include "lib/kafka/record.h"

namespace dohle::replica {
namespace {

// Reads from other partitions of the test, as the handler of Fetch does.
class DirectPeerReader : public PeerReader {
 public:
  explicit DirectPeerReader(const std::map<int32_t, std::shared_ptr<Partition>>& peers) : peers_(peers) {}

  env::Task<StatusOr<std::string>> Read(NodeId peer, TopicIdPartition, Offset offset,
                                        LeaderEpoch epoch) override {
    return Send(peer, {.offset = offset,
                       .last_fetched_epoch = epoch,
                       .only_from_leader = false,
                       .from_debugging_replica = true});
  }
  env::Task<StatusOr<std::string>> ReadFromLeader(NodeId leader, LeaderEpoch leader_epoch, TopicIdPartition,
                                                  Offset offset) override {
    return Send(leader, {.offset = offset,
                         .current_leader_epoch = leader_epoch,
                         .only_from_leader = false,
                         .for_rebuild = true});
  }
  storage::CompactionState last_compaction() const override { return last_; }

 private:
  env::Task<StatusOr<std::string>> Send(NodeId peer, FetchOptions options) {
    options.max_bytes = 1 << 20;
    const FetchedPartition fetched = co_await peers_.at(peer.value())->Fetch(options, nullptr);
    if (absl::IsDataLoss(fetched.status)) co_return fetched.status;
    if (ErrorCodeOf(fetched.status) == kafka::ErrorCode::kOffsetOutOfRange)
      co_return absl::OutOfRangeError("the offset is outside the peer's log");
    if (!fetched.status.ok()) co_return UnavailableError("{}", Message(fetched.status));
    if (fetched.records.length == 0) co_return absl::NotFoundError("the peer has no such records");
    last_ = fetched.compaction.value_or(storage::CompactionState());
    co_return storage::ReadIntoMemory(fetched.records);
  }

  const std::map<int32_t, std::shared_ptr<Partition>>& peers_;
  storage::CompactionState last_;
};

// Broker 1 leads and is the only in-sync replica, so that it can compact without the others.
class ReplicaRebuilderTest : public LeadTest {
 protected:
  void SetUp() override {
    config_.cleanup_compact = true;
    config_.cleanup_delete = false;
    config_.delete_retention_ms = 1000;
    for (const int32_t id : {1, 2, 3}) Restart(id);
  }
  void Restart(int32_t id) {
    replicas_.erase(id);
    replicas_[id] = Open(id);
    Lead(*replicas_[id], {1}, /*leader=*/1, epoch_);
    // A fenced broker neither joins the ISR nor delays the high watermark.
    brokers_[NodeId(id)].alive = id == 1;
  }
  void Elect(int32_t leader) {
    ++epoch_;
    for (const auto& [id, replica] : replicas_) Lead(*replica, {leader}, leader, epoch_);
  }
  storage::Log& LogOf(int32_t id) { return replicas_[id]->local_log().log(); }
  void Append(std::string batch) {
    const auto appended = Run(replicas_[1]->Append({batch.data(), batch.size()}, {}));
    ASSERT_TRUE(appended.ok()) << appended.status();
  }
  // An empty value stands for a tombstone.
  void Put(const std::string& key, const std::string& value) {
    Append(storage::testing::Encode({.records = {{key, value, value.empty()}}}));
  }
  // Lets a follower fetch one batch, or as many as fit into `max_bytes`.
  Status FetchOnce(int32_t id, uint64_t max_bytes = 1) {
    FetchOptions options{.offset = LogOf(id).log_end_offset(), .max_bytes = max_bytes, .min_one_batch = true};
    options.follower.emplace().fetch.follower = NodeId(id);
    const FetchedPartition fetched = Run(replicas_[1]->Fetch(options, nullptr));
    DOHLE_RETURN_IF_ERROR(fetched.status);
    std::string bytes;
    if (fetched.records.length > 0) bytes = storage::ReadIntoMemory(fetched.records).value();
    return Run(replicas_[id]->follower().Append(LeaderEpoch(epoch_), bytes, fetched.high_watermark,
                                                fetched.log_start_offset, now_ms_, fetched.compaction));
  }
  Status CatchUp(int32_t id) {
    while (LogOf(id).log_end_offset() < LogOf(1).log_end_offset()) DOHLE_RETURN_IF_ERROR(FetchOnce(id));
    return OkStatus();
  }
  // Compacts a whole log after delete.retention.ms has passed.
  void Compact(int32_t id = 1) {
    now_ms_ += 2000;
    ASSERT_TRUE(LogOf(id).Roll(now_ms_).ok());
    ASSERT_TRUE(Run(replicas_[id]->flusher().Flush(now_ms_)).ok());
    const auto cleaned =
        Run(CompactLog(*replicas_[id], Offset(INT64_MAX), {1 << 16}, {1, 2}, now_ms_, stop_, throttle_));
    ASSERT_TRUE(cleaned.ok()) << cleaned.status();
  }
  // Makes the leader remove all its tombstones and unneeded markers after the followers have fallen silent.
  void RemoveTombstones() {
    world_.RunFor(absl::Milliseconds(kLagMs + 1));
    for (int round = 0; round < 3; ++round) {
      Put("filler", "x");
      Compact();
    }
  }
  // Leaves broker 2 with a value whose tombstone the leader has removed.
  void MissTombstone() {
    Put("kept", "1");
    Put("deleted", "2");
    ASSERT_TRUE(CatchUp(2).ok());
    Put("deleted", "");
    RemoveTombstones();
  }
  // Returns the data records of a replica in the form "key=value".
  std::string Records(int32_t id) {
    std::string text;
    storage::Log& log = LogOf(id);
    for (Offset next(0); next < log.log_end_offset();) {
      const auto read = log.Read({.offset = next, .max_bytes = 1, .upper_bound = log.log_end_offset()});
      if (!read.ok() || read->records.length == 0) break;
      const std::string bytes = storage::ReadIntoMemory(read->records).value();
      const kafka::RecordBatchView batch(bytes);
      next = batch.next_offset();
      auto reader = kafka::RecordReader::Open(batch, 1 << 20);
      for (kafka::Record record; !batch.is_control() && reader->Next(&record);)
        text += fmt::format("{}={} ", record.key.value_or(""), record.value.value_or(""));
    }
    return text;
  }
  static env::Task<bool> Await(env::Task<void> task) {
    co_await std::move(task);
    co_return true;
  }
  static env::Task<Status> SkipCheckpoints(DirectoryId) { co_return OkStatus(); }
  static env::Task<Status> WaitFor(env::OneShot<bool>* event) {
    if (event != nullptr) co_await event->WaitForever();
    co_return OkStatus();
  }
  std::unique_ptr<PeerReader> MakeReader() { return std::make_unique<DirectPeerReader>(replicas_); }
  void Rebuild(int32_t id) {
    PartitionRegistry registry;
    registry.Add({replicas_[id]});
    ReplicaRebuilder rebuilder(node_.env(), registry, [this] { return MakeReader(); }, &SkipCheckpoints);
    Run(Await(rebuilder.StartRebuilds()));
    Run(Await(rebuilder.WaitUntilIdle()));
  }
  void Repair(int32_t id) {
    Run(VerifyLog(*replicas_[id], node_.env().blocking_pool, {})).IgnoreError();
    PartitionRegistry registry;
    registry.Add({replicas_[id]});
    ReplicaRepairer repairer(NodeId(id), node_.env(), registry, [this] { return MakeReader(); });
    Run(Await(repairer.RepairAll()));
  }
  bool Serves(int32_t id, int64_t offset) {
    const FetchOptions options{.offset = Offset(offset), .max_bytes = 1 << 20, .only_from_leader = false};
    return Run(replicas_[id]->Fetch(options, nullptr)).status.ok();
  }
  // Leaves the leader with a deleted value from broker 2, and broker 3 with an intact copy.
  void ReviveKeyOnTheLeader() {
    MissTombstone();
    ASSERT_TRUE(CatchUp(3).ok());
    Obliterate(1);
    Repair(1);
    ASSERT_TRUE(replicas_[1]->local_log().needs_rebuild());
  }
  void Corrupt(int32_t id, uint64_t position) {
    node_.disk().Corrupt(fmt::format("/data-{}/t-0/00000000000000000000.log", id), position);
  }
  // Damages the checksum and the record of the first batch, so that nothing identifies the batch.
  void Obliterate(int32_t id) {
    Corrupt(id, 18);
    Corrupt(id, 65);
  }

  std::map<int32_t, std::shared_ptr<Partition>> replicas_;
  int32_t epoch_ = 0;
  int64_t now_ms_ = 1000;
  const std::atomic<bool> stop_{false};
  IoThrottle throttle_{node_.env().clock, nullptr};
};

TEST_F(ReplicaRebuilderTest, AFollowerThatHasMissedATombstoneIsRebuilt) {
  MissTombstone();
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Restart(2);
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Rebuild(2);
  ASSERT_TRUE(CatchUp(2).ok());
  EXPECT_EQ(Records(2), "kept=1 filler=x ");
  // The next leader must know what its log lacks.
  Restart(2);
  EXPECT_EQ(LogOf(2).compaction().removed_end, Offset(3));
  EXPECT_FALSE(replicas_[2]->local_log().needs_rebuild());
}

TEST_F(ReplicaRebuilderTest, AFollowerThatHasMissedAMarkerEndsItsTransaction) {
  Append(storage::testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true));
  ASSERT_TRUE(CatchUp(2).ok());
  const kafka::TransactionMarker abort{.producer_id = ProducerId(7), .producer_epoch = ProducerEpoch(1)};
  ASSERT_TRUE(Run(replicas_[1]->AppendMarker(abort, now_ms_)).ok());
  RemoveTombstones();
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Rebuild(2);
  ASSERT_TRUE(CatchUp(2).ok());
  EXPECT_EQ(Records(2), "filler=x ");
  EXPECT_FALSE(LogOf(2).first_unstable_offset().has_value());
}

TEST_F(ReplicaRebuilderTest, ANewReplicaIsRebuiltOnlyIfItsSourceChanges) {
  MissTombstone();
  ASSERT_TRUE(FetchOnce(3).ok());
  Elect(1);
  EXPECT_TRUE(absl::IsAborted(CatchUp(3)));
  Rebuild(3);
  ASSERT_TRUE(CatchUp(3).ok());
  ASSERT_TRUE(Run(replicas_[3]->follower().RestartAt(LeaderEpoch(epoch_), Offset(0))).ok());
  EXPECT_TRUE(CatchUp(3).ok());
  EXPECT_EQ(Records(3), Records(1));
}

TEST_F(ReplicaRebuilderTest, AFollowerThatCatchesUpHoldsTombstonesForALimitedTime) {
  Put("deleted", "1");
  Put("deleted", "");
  ASSERT_TRUE(FetchOnce(2).ok());
  for (int round = 0; round < 3; ++round) {
    Put("filler", "x");
    Compact();
  }
  EXPECT_EQ(Records(1), "deleted= filler=x ");
  now_ms_ += kMaxTombstoneHoldMs;
  Put("filler", "x");
  Compact();
  EXPECT_EQ(Records(1), "filler=x ");
}

TEST_F(ReplicaRebuilderTest, ARebuildKeepsTheLastIntactCopyOfARecord) {
  MissTombstone();
  ASSERT_TRUE(CatchUp(3).ok());
  Corrupt(1, 65);
  Corrupt(3, 65);
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Rebuild(2);
  EXPECT_EQ(Records(2), "kept=1 deleted=2 ");
  Repair(1);
  EXPECT_TRUE(Records(1).starts_with("kept=1 "));
}

TEST_F(ReplicaRebuilderTest, ARepairTakesOnlyTheDamagedBatchFromAnOutdatedReplica) {
  Put("earlier", "0");
  Put("kept", "1");
  Put("later", "2");
  ASSERT_TRUE(CatchUp(2).ok());
  Put("earlier", "");
  Put("later", "");
  RemoveTombstones();
  for (const uint64_t position : {18u, 65u}) {
    Corrupt(1, position);
    Repair(1);
    EXPECT_EQ(Records(1), "kept=1 filler=x ");
    EXPECT_FALSE(replicas_[1]->local_log().needs_rebuild());
  }
}

TEST_F(ReplicaRebuilderTest, ARepairFromAnOutdatedReplicaDoesNotReviveAKey) {
  ReviveKeyOnTheLeader();
  Elect(3);
  Rebuild(1);
  EXPECT_EQ(Records(1), "kept=1 filler=x ");
}

TEST_F(ReplicaRebuilderTest, ARepairThatLosesATombstoneDoesNotReviveAKey) {
  Put("deleted", "1");
  Put("deleted", "");
  ASSERT_TRUE(CatchUp(2).ok());
  const uint64_t tombstone_end = LogOf(2).size_bytes();
  RemoveTombstones();
  ASSERT_TRUE(CatchUp(2).ok());
  ASSERT_TRUE(CatchUp(3).ok());
  Corrupt(2, tombstone_end - 3);
  Repair(2);
  ASSERT_EQ(Records(2), "deleted=1 filler=x ");
  EXPECT_FALSE(Serves(2, 0));
  Rebuild(2);
  EXPECT_EQ(Records(2), "filler=x ");
  EXPECT_TRUE(Serves(2, 0));
}

TEST_F(ReplicaRebuilderTest, ARepairedLeaderGivesItsOldRecordsToNobody) {
  config_.min_insync_replicas = 2;
  ReviveKeyOnTheLeader();
  Run(Await(replicas_[1]->SetConfig(std::make_shared<const storage::LogConfig>(config_))));
  Rebuild(1);
  EXPECT_FALSE(Serves(1, 0)) << "no other replica is in sync";
  EXPECT_TRUE(Serves(1, LogOf(1).compaction().removed_end.value()));
  EXPECT_FALSE(CatchUp(2).ok());
  const FetchOptions for_rebuild{.max_bytes = 1 << 20, .for_rebuild = true};
  EXPECT_FALSE(Run(replicas_[1]->Fetch(for_rebuild, nullptr)).status.ok());

  for (const auto& [id, replica] : replicas_)
    Lead(*replica, {1, 3}, /*leader=*/1, epoch_, /*partition_epoch=*/1);
  ASSERT_TRUE(FetchOnce(3).ok());
  updates_.error = kafka::ErrorCode::kNewLeaderElected;
  Rebuild(1);
  ASSERT_EQ(updates_.proposals.size(), 1u);
  EXPECT_EQ(updates_.proposals[0].in_sync_replicas.at(0).id, NodeId(3));
}

TEST_F(ReplicaRebuilderTest, CompactionRemovesTheRecordsThatARepairHasBroughtBack) {
  Put("deleted", "1");
  Put("deleted", "");
  Put("kept", "2");
  ASSERT_TRUE(CatchUp(2).ok());
  Compact();
  Corrupt(1, 65);
  Repair(1);
  ASSERT_EQ(Records(1), "deleted=1 deleted= kept=2 ");
  EXPECT_FALSE(replicas_[1]->local_log().needs_rebuild());
  RemoveTombstones();
  EXPECT_EQ(Records(1), "kept=2 filler=x ");
  EXPECT_FALSE(LogOf(1).compaction().needs_recompaction);
}

TEST_F(ReplicaRebuilderTest, ALeaderThatNeedsARebuildHandsOver) {
  Put("kept", "1");
  ASSERT_TRUE(CatchUp(2).ok());
  ASSERT_TRUE(
      LogOf(1).StoreCompaction({.compacted = true, .removed_end = Offset(1), .needs_rebuild = true}).ok());
  replicas_[1]->local_log().PublishDamage();
  Rebuild(1);
  EXPECT_TRUE(updates_.proposals.empty());
  Lead(*replicas_[1], {1, 2}, /*leader=*/1, epoch_, /*partition_epoch=*/1);
  ASSERT_TRUE(FetchOnce(2).ok());
  updates_.error = kafka::ErrorCode::kNewLeaderElected;
  Rebuild(1);
  ASSERT_EQ(updates_.proposals.size(), 1u);
  EXPECT_EQ(updates_.proposals[0].in_sync_replicas.at(0).id, NodeId(2));
}

TEST_F(ReplicaRebuilderTest, ALeaderThatCannotHandOverIsRebuiltFromAFollower) {
  ReviveKeyOnTheLeader();
  for (const auto& [id, replica] : replicas_)
    Lead(*replica, {1, 3}, /*leader=*/1, epoch_, /*partition_epoch=*/1);
  ASSERT_TRUE(FetchOnce(3).ok());
  updates_.error = kafka::ErrorCode::kInvalidRequest;  // This is the response of Apache Kafka's controller.
  Rebuild(1);
  EXPECT_EQ(Records(1), "kept=1 filler=x ");
  EXPECT_TRUE(Serves(1, 0));
}

TEST_F(ReplicaRebuilderTest, ALeaderWithoutASourceKeepsItsLogOnlyWithConsent) {
  ReviveKeyOnTheLeader();
  PartitionRegistry registry;
  registry.Add({replicas_[1]});
  ReplicaRebuilder rebuilder(node_.env(), registry, [this] { return MakeReader(); }, &SkipCheckpoints);
  Run(Await(rebuilder.StartRebuilds()));
  Run(Await(rebuilder.WaitUntilIdle()));
  EXPECT_EQ(rebuilder.withholding_leaders(), 1u);
  EXPECT_FALSE(Serves(1, 0));
  config_.unclean_leader_election_enable = true;
  Run(Await(replicas_[1]->SetConfig(std::make_shared<const storage::LogConfig>(config_))));
  Rebuild(1);
  EXPECT_TRUE(Serves(1, 0));
}

TEST_F(ReplicaRebuilderTest, AnUncleanlyElectedReplicaNeedsNoRebuild) {
  MissTombstone();
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Elect(2);
  Rebuild(2);
  EXPECT_TRUE(Serves(2, 0));
}

TEST_F(ReplicaRebuilderTest, ACrashDoesNotHideAnUncleanElection) {
  MissTombstone();
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  Elect(2);
  std::string batch = storage::testing::Encode({.records = {{"a", "1"}, {"b", "2"}, {"c", "3"}}});
  EXPECT_FALSE(Run(replicas_[2]->Append({batch.data(), batch.size()}, {})).ok());
  Restart(2);
  Elect(2);
  Rebuild(2);
  EXPECT_TRUE(Serves(2, 0));
  EXPECT_TRUE(Run(replicas_[2]->Append({batch.data(), batch.size()}, {})).ok());
}

TEST_F(ReplicaRebuilderTest, ALeaderRedirectsNoConsumerWhileAFollowerIsRebuilt) {
  Put("kept", "1");
  Lead(*replicas_[1], {1, 2}, /*leader=*/1, epoch_, /*partition_epoch=*/1);
  ASSERT_TRUE(FetchOnce(2).ok());
  ASSERT_TRUE(FetchOnce(2).ok());
  EXPECT_EQ(Run(replicas_[1]->ReadReplicas(Offset(0))).size(), 2u);
  storage::CompactionState state = LogOf(2).compaction();
  state.removed_end = Offset(1);
  state.needs_rebuild = true;
  ASSERT_TRUE(LogOf(2).StoreCompaction(state).ok());
  replicas_[2]->local_log().PublishDamage();
  Rebuild(2);
  EXPECT_EQ(Run(replicas_[1]->ReadReplicas(Offset(0))).size(), 1u);
  world_.RunFor(absl::Milliseconds(kLagMs + 1));
  EXPECT_EQ(Run(replicas_[1]->ReadReplicas(Offset(0))).size(), 2u);
}

TEST_F(ReplicaRebuilderTest, AReplicaInTheIsrDoesNotWaitForAnotherRebuild) {
  MissTombstone();
  EXPECT_TRUE(absl::IsAborted(CatchUp(2)));
  ASSERT_TRUE(CatchUp(3).ok());
  // The registry holds one replica of each partition, so it gets the two replicas in turn.
  PartitionRegistry registry;
  registry.Add({replicas_[2]});
  const auto resume = std::make_shared<env::OneShot<bool>>();
  int started = 0;
  const auto stall_first = [&](DirectoryId) { return WaitFor(++started == 1 ? resume.get() : nullptr); };
  ReplicaRebuilder rebuilder(node_.env(), registry, [this] { return MakeReader(); }, stall_first);
  Run(Await(rebuilder.StartRebuilds()));
  Settle();

  storage::CompactionState state = LogOf(3).compaction();
  state.needs_rebuild = true;
  ASSERT_TRUE(LogOf(3).StoreCompaction(state).ok());
  replicas_[3]->local_log().PublishDamage();
  registry.Remove({replicas_[2]});
  registry.Add({replicas_[3]});
  Run(Await(rebuilder.StartRebuilds()));
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(Serves(3, 0)) << "replicas outside the ISR are rebuilt one at a time";
  Lead(*replicas_[3], {1, 3}, /*leader=*/1, epoch_, /*partition_epoch=*/1);
  Run(Await(rebuilder.StartRebuilds()));
  world_.RunFor(absl::Seconds(1));
  EXPECT_TRUE(Serves(3, 0));
  EXPECT_FALSE(Serves(2, 0));
  resume->Set(true);
  Run(Await(rebuilder.WaitUntilIdle()));
  EXPECT_TRUE(Serves(2, 0));
}

TEST_F(ReplicaRebuilderTest, AnInterruptedRebuildContinues) {
  MissTombstone();
  for (int64_t operation = 0; !CatchUp(2).ok(); ++operation) {
    ASSERT_LT(operation, 500);
    node_.disk().AddFault({.pattern = "/data-2/*", .skip = operation});
    Rebuild(2);
    node_.disk().ClearFaults();
    const bool complete = !replicas_[2]->local_log().needs_rebuild();
    if (!complete) Restart(2);
    ASSERT_TRUE(Records(2).starts_with("kept=1 "));
  }
  EXPECT_EQ(Records(2), "kept=1 filler=x ");
}

// Only the leader has run the cleaner, and the topic is no longer compacted.
class FormerlyCompactedTest : public ReplicaRebuilderTest {
 protected:
  void SetUp() override {
    ReplicaRebuilderTest::SetUp();
    config_.cleanup_compact = false;
    for (const int32_t id : {2, 3}) Restart(id);
    Put("first", "1");
    Put("key", "2");
    Put("key", "3");
    ASSERT_TRUE(CatchUp(3).ok());
    Compact();
    Run(Await(replicas_[1]->SetConfig(std::make_shared<const storage::LogConfig>(config_))));
  }
};

TEST_F(FormerlyCompactedTest, TheGapsOfACopyAreNoDamage) {
  ASSERT_TRUE(CatchUp(2).ok());
  Restart(2);
  EXPECT_TRUE(Run(VerifyLog(*replicas_[2], node_.env().blocking_pool, {})).ok());
  EXPECT_FALSE(replicas_[2]->local_log().damaged());
  EXPECT_TRUE(replicas_[2]->local_log().GapsExpected());
}

TEST_F(FormerlyCompactedTest, OnlyAGapFromApacheKafkaIsTakenForCompaction) {
  CopySource::Fetch fetch{.suggests_compaction = true};
  EXPECT_TRUE(CopySource().OnFetch(fetch, {}).state.compacted);
  fetch.leader.emplace();
  EXPECT_FALSE(CopySource().OnFetch(fetch, {}).state.compacted);
}

TEST_F(FormerlyCompactedTest, ARepairAcceptsTheGapsOfAnotherReplica) {
  ASSERT_TRUE(CatchUp(2).ok());
  ASSERT_FALSE(replicas_[3]->local_log().GapsExpected());
  Corrupt(3, LogOf(3).size_bytes() / 2);
  Repair(3);
  EXPECT_FALSE(replicas_[3]->local_log().damaged());
  EXPECT_EQ(Records(3), "first=1 key=3 ");
}

}  // namespace
}  // namespace dohle::replica
