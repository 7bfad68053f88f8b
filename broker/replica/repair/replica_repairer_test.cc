// Tests the scrubber, the repairer and their throttle with simulated disks and time.
#include "broker/replica/repair/replica_repairer.h"

#include <gtest/gtest.h>

#include "broker/replica/log_maintenance.h"
#include "broker/replica/repair/log_scrubber.h"
#include "broker/replica/repair/log_verification.h"
#include "broker/replica/repair/peer_survey.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/replica/tiered/tiered_log.h"
#include "broker/storage/set_aside_content.h"

namespace dohle::replica {
namespace {

constexpr const char* kSegment = "/data-1/t-0/00000000000000000000.log";
constexpr const char* kDamageCheckpoint = "/data-1/t-0/dohle-damage-checkpoint";

// Returns the same batches for every peer, or kUnavailable if there are none. A peer that has an entry in
// `errors` returns that error instead. With kNotFound, peer 2 has the batches above its high watermark.
class FakePeerReader : public PeerReader {
 public:
  FakePeerReader(const std::string& batches, const std::map<int32_t, StatusCode>& errors)
      : batches_(batches), errors_(errors) {}
  env::Task<StatusOr<std::string>> Read(NodeId peer, TopicIdPartition, Offset offset,
                                        LeaderEpoch epoch) override {
    const bool reveals = epoch != kNoLeaderEpoch && peer == NodeId(2) && errors_.contains(2) &&
                         errors_.at(2) == StatusCode::kNotFound;
    if (errors_.contains(peer.value()) && !reveals)
      co_return MakeStatus(errors_.at(peer.value()), "the peer has failed");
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
  const std::map<int32_t, StatusCode>& errors_;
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
    // If the test has chosen tiny segments, the second batch is not in this file and stays intact.
    node_.disk().Corrupt(kSegment, storage::testing::SimpleBatch(2, 1000).size() + 70);
  }
  std::string SegmentBytes() { return node_.env().file_system.ReadFileToString(kSegment).value(); }
  std::vector<int> RecordCounts() {
    const std::string bytes = SegmentBytes();
    std::vector<int> counts;
    kafka::BatchCursor cursor(bytes);
    while (const auto batch = cursor.Next()) counts.push_back(batch->record_count());
    return counts;
  }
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
  void RepairRepeatedly() {
    for (int i = 0; i < 2 * DamageTracker::kMaxFailures; ++i) {
      Repair();
      world_.RunFor(absl::Seconds(10));
    }
  }
  // Lets the backup consist of `batches`, and return one of them for each request.
  void BackUp(std::string batches) {
    backup_ = std::move(batches);
    repairer_.SetBackup(std::bind_front(&ReplicaRepairerTest::ReadBackup, this));
  }
  env::Task<StatusOr<BackedUpBatches>> ReadBackup(Partition&, Offset from, Offset until) {
    ++backup_reads_;
    if (!backup_error_.ok()) co_return backup_error_;
    BackedUpBatches part{{}, until};
    kafka::BatchCursor cursor(backup_);
    while (const auto batch = cursor.Next()) {
      if (batch->next_offset() <= from) continue;
      if (part.batches.empty()) part.batches = batch->bytes();
      part.end = batch->next_offset();
    }
    co_return part;
  }
  void Scrub() { Run(Complete(scrubber_.ScrubAll())); }
  void Repair() {
    Run(Complete(repairer_.RepairAll()));
    Run(Complete(repairer_.RepairFromBackup()));
  }

  PartitionRegistry partitions_;
  std::shared_ptr<Partition> partition_;
  std::string original_;
  std::string peer_batches_;
  std::string backup_;
  Status backup_error_;
  int backup_reads_ = 0;
  std::map<int32_t, StatusCode> peer_errors_;
  LogScrubber scrubber_{node_.env(), partitions_, [] { return 1e6; }};
  ReplicaRepairer repairer_{NodeId(1), node_.env(), partitions_,
                            [this] { return std::make_unique<FakePeerReader>(peer_batches_, peer_errors_); },
                            /*slice_bytes=*/1};
};

TEST_F(ReplicaRepairerTest, ADamagedLeaderHandsOverAndIsRepaired) {
  Prepare({1, 2, 3});
  updates_.error = kafka::ErrorCode::kNewLeaderElected;
  Scrub();
  EXPECT_EQ(repairer_.CountDamagedReplicas(), 1u);
  EXPECT_EQ(Consume(0).records.length, original_.size() / 3);
  EXPECT_EQ(ErrorCodeOf(Consume(2).status), kafka::ErrorCode::kNotLeaderOrFollower);
  Repair();
  ASSERT_EQ(updates_.proposals.size(), 1u);
  EXPECT_EQ(updates_.proposals[0].in_sync_replicas.size(), 2u);
  EXPECT_EQ(SegmentBytes(), original_);
  EXPECT_EQ(repairer_.repairs(), 1u);
  EXPECT_FALSE(partition_->local_log().needs_repair());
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

TEST_F(ReplicaRepairerTest, GapIsNotAcceptedWhileReplicaOutsideIsrIsDown) {
  config_.cleanup_compact = true;
  Prepare({1, 2});
  peer_batches_.erase(original_.size() / 3, original_.size() / 3);
  peer_errors_[3] = StatusCode::kUnavailable;
  const std::string damaged = SegmentBytes();
  Scrub();
  RepairRepeatedly();
  EXPECT_EQ(SegmentBytes(), damaged);
  EXPECT_GT(Consume(4).records.length, 0u);

  peer_errors_.clear();
  Repair();
  EXPECT_EQ(SegmentBytes(), peer_batches_);
}

TEST_F(ReplicaRepairerTest, ACompactedLogIsReadAndRepairedWhileAReplicaIsDown) {
  config_.cleanup_compact = true;
  const storage::LogOpenOptions options = OptionsOf(1);
  ASSERT_TRUE(options.file_system->CreateDirectories(options.directory).ok());
  for (const int64_t offset : {0, 10, 20}) {
    std::string batch = storage::testing::SimpleBatch(2, 1000);
    kafka::SetBaseOffset(batch.data(), Offset(offset));
    kafka::SetPartitionLeaderEpoch(batch.data(), LeaderEpoch(0));
    peer_batches_ += batch;
  }
  ASSERT_TRUE(options.file_system->WriteFileAtomically(kSegment, peer_batches_).ok());
  partition_ = Open(1, Offset(22));
  partitions_.Add({partition_});
  Lead(*partition_, {1});
  peer_errors_[3] = StatusCode::kUnavailable;
  Scrub();
  EXPECT_GT(Consume(2).records.length, 0u);
  EXPECT_FALSE(partition_->local_log().damaged());

  ASSERT_TRUE(node_.disk().Corrupt(kSegment, peer_batches_.size() / 3 + 70));
  Scrub();
  Repair();
  EXPECT_EQ(SegmentBytes(), peer_batches_);
}

TEST_F(ReplicaRepairerTest, ALeaderGivesUpABatchOnlyIfNoReplicaCanHaveIt) {
  Prepare({1});
  const std::string damaged = SegmentBytes();
  std::vector<kafka::Loss> losses;
  repairer_.SetLossSink([&](kafka::Loss loss) { losses.push_back(std::move(loss)); });
  Scrub();
  for (const StatusCode unknown : {StatusCode::kUnavailable, StatusCode::kNotFound}) {
    peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, unknown}};
    RepairRepeatedly();
    EXPECT_EQ(SegmentBytes(), damaged);
  }
  peer_errors_[3] = StatusCode::kDataLoss;
  Repair();
  EXPECT_FALSE(partition_->local_log().damaged());
  EXPECT_EQ(RecordCounts(), (std::vector{2, 0, 2}));
  ASSERT_EQ(losses.size(), 1u);
  EXPECT_EQ(LostOffsetsText(losses[0]), "2 to 3");
  const auto content = storage::ReadSetAsideDescriptor(node_.env().file_system, losses[0].set_aside).value();
  EXPECT_EQ(content.origin, storage::SetAsideDescriptor::Origin::kCorrupt);
  EXPECT_TRUE(content.first_offset == Offset(2) && content.end_offset == Offset(4));
  EXPECT_TRUE(Run(VerifyBeforeLoading(*partition_, node_.env().blocking_pool, Offset(0), 1 << 20)).ok());
}

TEST_F(ReplicaRepairerTest, ALeaderWaitsForTheBackupAndTakesTheBatchFromIt) {
  Prepare({1});
  const std::string damaged = SegmentBytes();
  peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, StatusCode::kDataLoss}};
  BackUp(original_);
  backup_error_ = absl::UnavailableError("down");
  Scrub();
  RepairRepeatedly();
  EXPECT_EQ(SegmentBytes(), damaged);
  backup_error_ = OkStatus();
  Repair();
  EXPECT_EQ(SegmentBytes(), original_);
}

TEST_F(ReplicaRepairerTest, TheRepairsFromPeersNeverWaitForTheBackup) {
  Prepare({1});
  peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, StatusCode::kDataLoss}};
  BackUp(original_);
  Scrub();
  for (int i = 0; i < 2; ++i) Run(Complete(repairer_.RepairAll()));
  EXPECT_EQ(backup_reads_, 0);
  Run(Complete(repairer_.RepairFromBackup()));
  EXPECT_EQ(SegmentBytes(), original_);
}

TEST_F(ReplicaRepairerTest, ALeaderGivesUpOnlyWhatTheBackupLacks) {
  Prepare({1});
  ASSERT_TRUE(node_.disk().Corrupt(kSegment, 70));
  peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, StatusCode::kDataLoss}};
  BackUp(original_.substr(0, original_.size() / 3));
  Scrub();
  Repair();
  const std::vector<int> counts = RecordCounts();
  EXPECT_EQ(counts.front(), 2);
  EXPECT_EQ(std::ranges::count(counts, 2), 2);
  EXPECT_FALSE(partition_->local_log().damaged());
}

struct FakeLossRecorder : LossRecorder {
  env::Task<Status> Record(kafka::Loss loss) override {
    if (error.ok()) losses.push_back(std::move(loss));
    co_return error;
  }
  env::Task<StatusOr<bool>> JudgesLostEnd(TopicId, PartitionIndex) override { co_return false; }
  std::vector<kafka::Loss> PendingLosses(const TopicId&, PartitionIndex) const override { return losses; }

  std::vector<kafka::Loss> losses;
  Status error;
};

// The only replica has lost its second segment, which held the offsets 1 and 2 and aborted a transaction.
class LostSegmentTest : public ReplicaRepairerTest {
 protected:
  static constexpr const char* kLost = "/data-1/t-0/00000000000000000001.log";

  void Lose(bool restart) {
    std::unique_ptr<storage::Log> log = LoadLog(1).log;
    const auto append = [&](std::string batch, bool roll) {
      ASSERT_TRUE(log->Append(batch, storage::AppendOrigin::kCoordinator, LeaderEpoch(0), 1000).ok());
      ASSERT_TRUE(!roll || log->Roll(1000).ok());
    };
    append(storage::testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true), true);
    append(storage::testing::SimpleBatch(1), false);
    append(storage::testing::MarkerBatch(7, 0, /*abort=*/true), true);
    append(storage::testing::ProducerBatchOf(7, 0, 1, 1, /*transactional=*/true), false);
    append(storage::testing::MarkerBatch(7, 0, /*abort=*/false), true);
    ASSERT_EQ(log->Close(), OkStatus());
    lost_batches_ = node_.env().file_system.ReadFileToString(kLost).value();
    ASSERT_EQ(node_.env().file_system.Remove(kLost), OkStatus());
    if (restart) {
      storage::LogOpenOptions options = OptionsOf(1);
      options.has_checkpoints = options.clean_shutdown = true;
      options.recovery_point = Offset(5);
      log = storage::Log::Open(options).value();
    }
    partition_ = PartitionOf(1, std::move(log), Offset(5));
    partitions_.Add({partition_});
    ASSERT_TRUE(
        Run(partition_->SetLeadership({NodeId(1), LeaderEpoch(1), PartitionEpoch(0), {NodeId(1)}})).ok());
    repairer_.SetLossSink(nullptr, &recorder_);
    Scrub();
  }
  StatusOr<storage::SegmentExport> Export(int64_t from) {
    return Run(ExportSegment(*partition_, LeaderEpoch(1), Offset(from)));
  }
  void ExpectOnlyItsRecordsLost() {
    ASSERT_EQ(recorder_.losses.size(), 1u);
    EXPECT_EQ(recorder_.losses[0].cause, kafka::LossCause::kNoIntactCopy);
    EXPECT_EQ(LostOffsetsText(recorder_.losses[0]), "1 to 2");
    Scrub();
    EXPECT_FALSE(partition_->local_log().damaged());
    // An upload and a compaction both need the outcome of every transaction.
    EXPECT_TRUE(partition_->local_log().log().segments().undecided().empty());
    for (const int64_t from : {0, 1, 3}) {
      const StatusOr<storage::SegmentExport> exported = Export(from);
      ASSERT_EQ(exported.status(), OkStatus());
      EXPECT_EQ(exported->aborted.size(), from < 3 ? 1u : 0u);
    }
  }

  void RemoveTombstonesBelow(int64_t end) {
    const storage::CompactionState state{.compacted = true, .removed_end = Offset(end)};
    ASSERT_EQ(partition_->local_log().log().StoreCompaction(state), OkStatus());
  }

  FakeLossRecorder recorder_;
  std::string lost_batches_;
};

TEST_F(LostSegmentTest, IsNotSkippedButRestoredFromTheBackup) {
  config_.cleanup_compact = true;
  Lose(/*restart=*/true);
  RemoveTombstonesBelow(3);
  BackUp(lost_batches_);
  EXPECT_EQ(ErrorCodeOf(Consume(1).status), kafka::ErrorCode::kNotLeaderOrFollower);
  RepairRepeatedly();
  EXPECT_TRUE(recorder_.losses.empty());
  EXPECT_EQ(node_.env().file_system.ReadFileToString(kLost).value(), lost_batches_);
  EXPECT_FALSE(partition_->local_log().needs_rebuild());
}

TEST_F(LostSegmentTest, IsNotSkippedByAFollowerWhileTheBackupIsUnreachable) {
  Lose(/*restart=*/true);
  BackUp(lost_batches_);
  backup_error_ = absl::UnavailableError("down");
  RepairRepeatedly();
  const ReadDecision decision =
      partition_->local_log().damage().DecideRead(Offset(1), /*can_wait=*/true, /*from_follower=*/true);
  EXPECT_EQ(decision.action, ReadDecision::Action::kRetry);
}

TEST_F(LostSegmentTest, IsNotSkippedDuringAnOutageIfItDisappearsAfterTheStart) {
  Lose(/*restart=*/false);
  BackUp(lost_batches_);
  backup_error_ = absl::UnavailableError("down");
  RepairRepeatedly();
  for (const bool from_follower : {false, true}) {
    const ReadDecision decision =
        partition_->local_log().damage().DecideRead(Offset(1), /*can_wait=*/true, from_follower);
    EXPECT_EQ(decision.action, ReadDecision::Action::kRetry);
  }
}

TEST_F(LostSegmentTest, DoesNotLookLikeCompactionToAnotherReplica) {
  config_.cleanup_compact = true;
  Lose(/*restart=*/true);
  FetchOptions options{.offset = Offset(1), .max_bytes = 1 << 20, .from_debugging_replica = true};
  EXPECT_TRUE(absl::IsDataLoss(Run(partition_->Fetch(options, nullptr)).status));
  options.last_fetched_epoch = LeaderEpoch(0);
  EXPECT_GT(Run(partition_->Fetch(options, nullptr)).records.length, 0u);
  // A corrupt batch behind the lost segment must not look like the log end.
  const storage::Damage corrupt{storage::Damage::Kind::kUnreadable, Offset(3), Offset(4)};
  ASSERT_TRUE(partition_->local_log().damage().Add(corrupt));
  EXPECT_TRUE(absl::IsDataLoss(Run(partition_->Fetch(options, nullptr)).status));
}

// Acts as a peer that has lost all of its records.
class LostLogPeerReader : public PeerReader {
 public:
  env::Task<StatusOr<std::string>> Read(NodeId, TopicIdPartition, Offset, LeaderEpoch epoch) override {
    ++requests;
    co_return MakeStatus(epoch == kNoLeaderEpoch ? StatusCode::kDataLoss : StatusCode::kNotFound, "no batch");
  }

  int requests = 0;
};

TEST_F(LostSegmentTest, IsNotSurveyedOffsetByOffset) {
  for (const int64_t first_epoch_start : {0, 100}) {
    storage::LeaderEpochCache known;
    known.Assign(LeaderEpoch(1), Offset(first_epoch_start));
    LostLogPeerReader peer;
    PeerSurvey survey(peer, TopicIdPartition{TopicId(), PartitionIndex(0)}, known);
    const StatusOr<Offset> copy =
        Run(survey.FindFirstCopy({NodeId(2)}, Offset(0), Offset(100), [] { return false; }));
    EXPECT_EQ(copy.value(), Offset(100));
    EXPECT_EQ(peer.requests, 2);
  }
}

TEST_F(LostSegmentTest, IsNotRestoredIfALaterTombstoneWasRemoved) {
  config_.cleanup_compact = true;
  Lose(/*restart=*/true);
  RemoveTombstonesBelow(4);
  BackUp(lost_batches_);
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, IsNotRestoredFromABackupThatMayLackATombstone) {
  config_.cleanup_compact = true;
  Lose(/*restart=*/true);
  BackUp(lost_batches_.substr(storage::testing::SimpleBatch(1).size()));
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, CostsOnlyItsRecordsOnceTheLossIsDurable) {
  Lose(/*restart=*/true);
  recorder_.error = absl::ResourceExhaustedError("full");
  RepairRepeatedly();
  EXPECT_TRUE(absl::IsDataLoss(Export(1).status()));
  recorder_.error = OkStatus();
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, IsGivenUpInACompactedLog) {
  config_.cleanup_compact = true;
  Lose(/*restart=*/true);
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, IsGivenUpWithoutARestart) {
  Lose(/*restart=*/false);
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, CommitsNoAbortedTransactionIfItsIndexIsLostToo) {
  Lose(/*restart=*/false);
  const std::string index = "/data-1/t-0/00000000000000000001.txnindex";
  ASSERT_TRUE(node_.env().file_system.Exists(index));
  ASSERT_EQ(node_.env().file_system.Remove(index), OkStatus());
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(LostSegmentTest, IsNotGivenUpWhileAnotherReplicaMayHaveIt) {
  Lose(/*restart=*/true);
  Lead(*partition_, {1}, 1, 1, 1);
  peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, StatusCode::kUnavailable}};
  RepairRepeatedly();
  EXPECT_TRUE(recorder_.losses.empty());
  peer_errors_[3] = StatusCode::kOutOfRange;
  RepairRepeatedly();
  ExpectOnlyItsRecordsLost();
}

TEST_F(ReplicaRepairerTest, ALeaderFindsACopyAboveTheHighWatermarkOfAPeer) {
  Prepare({1});
  peer_errors_ = {{2, StatusCode::kNotFound}, {3, StatusCode::kOutOfRange}};
  Scrub();
  Repair();
  EXPECT_EQ(SegmentBytes(), original_);
}

TEST_F(ReplicaRepairerTest, OnlyTheBatchThatAllReplicasLackIsGivenUp) {
  Prepare({1});
  ASSERT_TRUE(node_.disk().Corrupt(kSegment, 70));
  peer_batches_[70] ^= 1;
  Scrub();
  Repair();
  EXPECT_EQ(RecordCounts(), (std::vector{0, 0, 2, 2}));
}

TEST_F(ReplicaRepairerTest, AFollowerWaitsForItsLeaderToGiveUpABatch) {
  Prepare({1});
  Lead(*partition_, {2}, 2, 1, 1);
  peer_errors_ = {{2, StatusCode::kDataLoss}, {3, StatusCode::kOutOfRange}};
  Scrub();
  RepairRepeatedly();
  EXPECT_TRUE(partition_->local_log().damaged());
  Lead(*partition_, {1}, 1, 2, 2);
  Repair();
  EXPECT_FALSE(partition_->local_log().damaged());
}

TEST_F(ReplicaRepairerTest, ALostBatchIsNotAcknowledged) {
  config_.min_insync_replicas = 3;
  partition_ = Open(1);
  partitions_.Add({partition_});
  Lead(*partition_, {1, 2, 3});
  const auto produced = Begin(Produce(partition_, 2));
  Settle();
  ASSERT_TRUE(node_.disk().Corrupt(kSegment, 70));
  peer_errors_ = {{2, StatusCode::kOutOfRange}, {3, StatusCode::kOutOfRange}};
  Scrub();
  Repair();
  for (const int32_t id : {2, 3}) Fetch(*partition_, id, 2);
  Settle();
  EXPECT_EQ(HighWatermark(*partition_), Offset(2));
  EXPECT_TRUE(absl::IsFailedPrecondition(produced->value()));
}

TEST_F(ReplicaRepairerTest, AFailedWriteOfTheDamageCheckpointIsRetried) {
  Prepare({1});
  peer_batches_.clear();
  Scrub();
  node_.disk().AddFault({.pattern = "*dohle-damage-checkpoint*"});
  Repair();
  node_.disk().ClearFaults();
  ASSERT_FALSE(node_.env().file_system.Exists(kDamageCheckpoint));
  Repair();
  EXPECT_TRUE(node_.env().file_system.Exists(kDamageCheckpoint));
}

TEST_F(ReplicaRepairerTest, AWholeLogIsVerifiedInSlices) {
  config_.segment_bytes = static_cast<int32_t>(storage::testing::SimpleBatch(2, 1000).size());
  Prepare({1});
  ASSERT_TRUE(node_.disk().Corrupt("/data-1/t-0/00000000000000000004.log", 70));
  auto suspect = [](const ReplicaAccess& replica) {
    replica.damage.RequestVerification({.read_failed = true});
    return OkStatus();
  };
  ASSERT_TRUE(Run(partition_->Inspect(suspect)).ok());
  for (int pass = 0; pass < 3; ++pass) {
    EXPECT_FALSE(partition_->local_log().damaged());
    Repair();
    world_.RunFor(absl::Seconds(10));
  }
  EXPECT_TRUE(partition_->local_log().damaged());
}

TEST_F(ReplicaRepairerTest, AMoveWaitsForTheRepairAndThenCopiesAgain) {
  Prepare({1});
  // The second batch is missing from the copy that the move has made so far.
  std::unique_ptr<storage::Log> copy = storage::Log::Begin(OptionsOf(2), TopicId(0, 7));
  ASSERT_TRUE(node_.env().file_system.CreateDirectories("/data-2").ok());
  const std::string with_hole = std::string(original_).erase(original_.size() / 3, original_.size() / 3);
  ASSERT_TRUE(copy->AppendReplicated(with_hole, 1000).ok());
  auto future = std::make_unique<storage::FutureLog>(std::move(copy), DirectoryId(0, 200));
  ASSERT_EQ(Run(partition_->future_replica().Begin(std::move(future))), nullptr);
  Scrub();
  EXPECT_EQ(Run(partition_->future_replica().CopyChunk(1000)).next, MoveStep::Next::kPause);
  EXPECT_EQ(Run(partition_->future_replica().ReplaceLog(DirectoryId(0, 200), Uuid(), 1000)), nullptr);
  Repair();
  for (int i = 0; i < 3; ++i) Run(partition_->future_replica().CopyChunk(1000));
  EXPECT_EQ(node_.env().file_system.ReadFileToString("/data-2/t-0/00000000000000000000.log").value(),
            original_);
}

TEST_F(ReplicaRepairerTest, RetentionSyncsTheFilesOfARoll) {
  config_.retention_ms = 1;
  Prepare({1});
  ASSERT_TRUE(Run(RollAndApplyRetention(*partition_, 1'000'000)).ok());
  auto check = [](const ReplicaAccess& replica) {
    EXPECT_EQ(replica.log.log_start_offset(), Offset(6));
    EXPECT_FALSE(replica.log.has_unsynced_files());
    return OkStatus();
  };
  ASSERT_TRUE(Run(partition_->Inspect(check)).ok());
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
