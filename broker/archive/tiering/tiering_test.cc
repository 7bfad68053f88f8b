#include "broker/archive/tiering/tiering.h"

#include <gmock/gmock.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/tiering/testing/tiering_fixture.h"
#include "broker/replica/tiered/local_copies.h"
#include "broker/replica/tiered/tiered_log.h"
#include "broker/storage/gap_filling.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "broker/storage/tiered/tier_state.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {
namespace {

using object_store::SimOperation;
using object_store::SimOutcome;
using storage::testing::SimpleBatch;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(TieringTest, UploadsWithinASecondAndThenSendsNoRequests) {
  UploadThreeSegments();
  const int requests = catalog_.requests;
  Wait(300);
  EXPECT_EQ(catalog_.requests, requests);
  EXPECT_EQ(bucket_.counts().total(), 9);  // Each chunk is created, and verified with two reads.
  for (const char* line : {"remotelogmetadatacount{topic=\"t\"} 3\n", "remotecopylagbytes 0\n",
                           "\ndohle_object_storage_healthy 1\n", "{operation=\"create\",result=\"ok\"} 3\n",
                           "uploaded_bytes{logDirectory=\"/data-0\"} 0\n"})
    EXPECT_THAT(Metrics(), HasSubstr(line));
}

TEST_F(TieringTest, WritesCheckpointsBeforeTheArchiveBeginsAtARaisedLogStart) {
  Write(1);
  ASSERT_TRUE(log().AdvanceLogStartOffset(Offset(1)).ok());
  Write(3);
  Wait(1);
  EXPECT_EQ(LocalStart(), 3);
  EXPECT_EQ(archived_at_checkpoints_, std::vector{false});
}

TEST_F(TieringTest, UploadsOnceTheFollowersHaveTheSegment) {
  Lead(partition(), {1, 2}, 1, 0, 1);
  Write(2);
  Wait(3);
  EXPECT_EQ(bucket_.counts().creates, 0);
  Fetch(partition(), 2, 2);
  Wait(1);
  EXPECT_EQ(LocalStart(), 1);
}

TEST_F(TieringTest, LostResponsesAndFailedCommitsLeaveOneOrphan) {
  bucket_.faults().lost_response = 1;
  Write(2);
  Wait(60);
  bucket_.faults().lost_response = 0;
  for (const Status& error : {UnavailableError("no controller"), absl::AbortedError("stale leader")}) {
    catalog_.commit_error = error;
    Wait(120);
    EXPECT_EQ(bucket_.objects().size(), 1u);
    EXPECT_EQ(LocalStart(), 0);
  }
  catalog_.commit_error = OkStatus();
  Wait(15);
  EXPECT_EQ(bucket_.objects().size(), 2u);
  EXPECT_EQ(LocalStart(), 1);
}

TEST_F(TieringTest, RepeatsAnUploadThatTheControllerDoesNotFind) {
  catalog_.commit_error = FailedPreconditionError("no such object");
  Write(2);
  Wait(60);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"WrongBucket\""));
  const auto uploaded = std::exchange(bucket_.objects(), {});
  Wait(30);
  EXPECT_EQ(bucket_.objects(), uploaded);
  catalog_.commit_error = OkStatus();
  Wait(30);
  EXPECT_EQ(LocalStart(), 1);
}

TEST_F(TieringTest, AChunkWithAnotherKeyIsUploadedAgainOnlyAfterAnAcceptedProbe) {
  const auto chunk_objects = [this] {
    return std::ranges::count_if(bucket_.objects(),
                                 [](const auto& object) { return object.first.starts_with(kChunkPrefix); });
  };
  catalog_.commit_error = catalog_.probe_error = absl::UnauthenticatedError("another key");
  Write(2);
  Wait(300);
  EXPECT_EQ(chunk_objects(), 1);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"AccessDenied\""));
  catalog_.probe_error = OkStatus();
  Wait(60);
  catalog_.commit_error = OkStatus();
  Wait(30);
  EXPECT_EQ(chunk_objects(), 2);
  EXPECT_EQ(LocalStart(), 1);
}

TEST_F(TieringTest, KeepsLocalCopiesWhileTheBucketLacksTheArchive) {
  config_.local_retention_bytes = -1;
  Publish();
  Write(4);
  Wait(1);
  ASSERT_EQ(Chunks(), 3u);
  catalog_.health = {ArchiveProblem::kWrongArchive};
  Wait(1);
  config_.local_retention_bytes = 0;
  Publish();
  EXPECT_EQ(Run(replica::ApplyLocalRetention(partition(), 0)), OkStatus());
  Wait(60);
  EXPECT_EQ(LocalStart(), 0);
  catalog_.health = {ArchiveProblem::kNone};
  Wait(1);
  EXPECT_EQ(LocalStart(), 3);
}

TEST_F(TieringTest, KeepsTheLocalCopyOfAChunkThatFailsItsVerification) {
  UploadAndKeep(4);
  std::string& object = bucket_.objects().at(KeyAt(1));
  object[70] ^= 1;
  ExpireLocalCopies();
  Wait(60);
  EXPECT_EQ(Run(replica::DropLocalCopies(partition(), Offset(3), 0)), OkStatus());
  EXPECT_EQ(LocalStart(), 1);
  EXPECT_EQ(catalog_.suspects.size(), 1u);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"ArchiveDamaged\""));
  object[70] ^= 1;
  Wait(20);
  EXPECT_EQ(LocalStart(), 3);
  EXPECT_THAT(Metrics(), HasSubstr("\ndohle_object_storage_healthy 1\n"));
}

TEST_F(TieringTest, KeepsAnUnusableChunksRecordsUntilItHasReplacedIt) {
  UploadAndKeep(4);
  catalog_.commit_error = UnavailableError("no controller");
  Lose(1);
  Wait(120);
  EXPECT_EQ(bucket_.objects().size(), 3u);  // All attempts use one object.
  // A repair of the local log must not give up the records that the later chunk has.
  for (const int offset : {1, 2, 3})
    EXPECT_EQ(log().tier().listener->MayHaveUploaded(Offset(offset)), offset == 2);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"UploadBlocked\""));
  EXPECT_EQ(Run(replica::DropLocalCopies(partition(), Offset(3), 0)), OkStatus());
  Wait(1);
  EXPECT_EQ(LocalStart(), 1);
  ExpireLocalCopies();
  catalog_.commit_error = OkStatus();
  Wait(40);
  EXPECT_TRUE(IsIntact(1));
  EXPECT_EQ(LocalStart(), 3);
}

TEST_F(TieringTest, AFollowerWithOtherSegmentsReplacesAChunk) {
  catalog_.health = {};
  config_.local_retention_bytes = -1;
  Publish();
  Write(2);
  config_.tiered_segment_bytes = 1 << 20;
  Publish();
  Write(3);
  // Another leader has uploaded three records as one chunk, which ends within this replica's active segment.
  CommitFirst({.end_offset = Offset(3)});
  Lead(partition(), {1, 2}, 2, 1);
  Publish(1);
  catalog_.health = {ArchiveProblem::kNone};
  Lose(0);
  Wait(10);
  EXPECT_EQ(bucket_.counts().creates, 0);
  Wait(10);
  ASSERT_EQ(Chunks(), 2u);
  EXPECT_TRUE(IsIntact(0) && IsIntact(2));
  EXPECT_EQ(ChunkAt(2).end_offset, Offset(3));
}

TEST_F(TieringTest, NeitherAFillingDiskNorDamageDropsSegmentsDuringAnOutage) {
  UploadAndKeep(4);
  bucket_.faults().outage = UnavailableError("down");
  partition().local_log().damage().Add({storage::Damage::Kind::kUnreadable, Offset(1), Offset(2)});
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_EQ(Run(replica::DropLocalCopies(partition(), Offset(3), 0)), OkStatus());
    Wait(60);
    EXPECT_EQ(LocalStart(), 0);
  }
  bucket_.faults().outage = OkStatus();
  Wait(20);
  EXPECT_EQ(LocalStart(), 3);
}

TEST_F(TieringTest, ANewFollowerSkipsOnlyTheChunksThatHaveJustBeenVerified) {
  UploadAndKeep(4);
  EXPECT_EQ(FollowerStart(), 3);
  Wait(10);
  bucket_.objects().at(KeyAt(1))[70] ^= 1;
  EXPECT_EQ(FollowerStart(), 1);
  EXPECT_EQ(catalog_.suspects.size(), 1u);
}

TEST_F(TieringTest, ANewFollowerCopiesTheLocalSegmentsWhileTheStoreFailsOrHangs) {
  UploadAndKeep(4);
  bucket_.faults().outage = UnavailableError("down");
  EXPECT_EQ(FollowerStart(), 0);
  Wait(10);
  bucket_.faults().outage = OkStatus();
  bucket_.faults().min_delay = bucket_.faults().max_delay = absl::Seconds(20);
  EXPECT_EQ(FollowerStart(), 0);
}

TEST_F(TieringTest, AConsumersReadReportsADamagedChunk) {
  UploadThreeSegments();
  bucket_.objects().at(KeyAt(1))[70] ^= 1;
  EXPECT_FALSE(Run(reader_.Download(id_, Offset(1), Offset(2), log().epochs().entries())).ok());
  EXPECT_THAT(catalog_.suspects, ::testing::ElementsAre(PackId{ChunkAt(1).sequence, ChunkAt(1).nonce}));
}

TEST_F(TieringTest, ReportsDeniedUploadsAndBacksOff) {
  bucket_.faults().outage = absl::PermissionDeniedError("403");
  Write(3);
  Wait(100);
  EXPECT_LT(bucket_.counts().creates, 25);
  EXPECT_THAT(Metrics(), ContainsRegex("kind=\"AccessDenied\",message=.*s3://bucket/x.*/secret"));
  EXPECT_THAT(Metrics(), HasSubstr("remotecopylagsegments 2\n"));
  EXPECT_FALSE(log().tier().listener->FollowerWaits());
  bucket_.faults().outage = OkStatus();
  Wait(15);
  EXPECT_THAT(Metrics(), HasSubstr("\ndohle_object_storage_healthy 1\n"));
  EXPECT_TRUE(log().tier().listener->FollowerWaits());
}

TEST_F(TieringTest, UploadsNothingUnlessTheJournalIsUsable) {
  catalog_.health = {};
  EXPECT_THAT(Metrics(), Not(HasSubstr("dohle_object_storage_healthy")));
  Write(2);
  Wait(31);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"Unavailable\""));
  catalog_.health = {ArchiveProblem::kForeignOwner, "taken"};
  Wait(5);
  EXPECT_THAT(Metrics(), HasSubstr("{kind=\"OwnedByAnotherCluster\",message=\"taken\"} 1"));
  EXPECT_EQ(bucket_.counts().creates, 0);
  catalog_.health = {ArchiveProblem::kNone};
  Wait(1);
  EXPECT_EQ(LocalStart(), 1);
}

TEST_F(TieringTest, HangingUploadDoesNotDelayOtherPartitions) {
  AddPartitions(1);
  bucket_.faults().decide = [](SimOperation, const std::string& key) {
    return key.find("/1/") == std::string::npos ? SimOutcome::kSuccess : SimOutcome::kTimeout;
  };
  Write(4, 1);
  UploadThreeSegments();
  EXPECT_EQ(LocalStart(1), 0);
}

TEST_F(TieringTest, PartitionsTakeTurnsAndAWaitingFollowerGoesFirst) {
  AddPartitions(23);
  bucket_.faults().min_delay = bucket_.faults().max_delay = absl::Seconds(5);
  catalog_.health = {};
  for (int i = 0; i < 24; ++i) Write(4, i);
  catalog_.health = {ArchiveProblem::kNone};
  Wait(2);
  EXPECT_EQ(bucket_.counts().creates, 8);
  log(23).tier().listener->FollowerWaits();
  Wait(10);
  const auto uploaded = [this](int index) { return std::max<int64_t>(log(index).archived_end().value(), 0); };
  EXPECT_EQ(std::pair(uploaded(22), uploaded(23)), (std::pair<int64_t, int64_t>(0, 1)));
  Wait(5);
  for (int i = 0; i < 24; ++i) EXPECT_EQ(uploaded(i), 1) << i;
}

TEST_F(TieringTest, FollowsAChangingQuota) {
  copy_rate_ = static_cast<double>(storage::testing::SimpleBatch(1, 1000).size()) / 10;
  Write(6);
  Wait(25);
  EXPECT_EQ(LocalStart(), 2);
  copy_rate_ = 1e9;
  Wait(2);
  EXPECT_EQ(LocalStart(), 5);
}

TEST_F(TieringTest, DamagedSegmentRequestsARepair) {
  Write(1);
  const env::FileSlice records = log().Read({Offset(0), 1000, Offset(1)}).value().records;
  auto file =
      node_.env().file_system.Open(log().segments().at(0).place().Path(".log"), env::OpenMode::kReadWrite);
  ASSERT_EQ(file.value()->WriteAt(records.length - 2, "!"), OkStatus());
  Write(1);
  Wait(20);
  EXPECT_TRUE(partition().local_log().needs_repair());
  EXPECT_EQ(bucket_.counts().creates, 0);
  EXPECT_THAT(Metrics(), HasSubstr("kind=\"UploadBlocked\""));
}

TEST_F(TieringTest, RetentionNeedsAFreshCatalogAndCompleteMetadata) {
  UploadThreeSegments();
  catalog_.refresh_error = UnavailableError("no controller");
  config_.retention_ms = 2000;
  Publish();
  Wait(100);
  replica::PartitionSummary summary = Run(partition().Summarize());
  tiering_.IncludeArchive(summary);
  EXPECT_EQ(summary.retention.expiry_time_seconds, 3.0);
  Lead(partition(), {1}, 1, 1, 1);
  catalog_.refresh_error = OkStatus();
  Wait(100);
  EXPECT_EQ(log().log_start_offset(), Offset(0));
  Publish(1);
  Wait(1);
  EXPECT_EQ(log().log_start_offset(), Offset(3));
  EXPECT_EQ(Chunks(), 3u);
  Wait(31);
  EXPECT_EQ(Chunks(), 0u);
}

TEST_F(TieringTest, RecallsDisablesAndEnablesAgain) {
  UploadThreeSegments();
  bucket_.faults().error = 0.3;
  config_.dohle_remote_log_recall = true;
  Publish();
  Wait(120);
  EXPECT_EQ(LocalStart(), 0);
  config_.remote_storage_enable = config_.dohle_remote_log_recall = false;
  Publish();
  Wait(1);
  EXPECT_EQ(Chunks(), 0u);
  EXPECT_THAT(Metrics(), Not(HasSubstr("topic=\"t\"")));
  config_.remote_storage_enable = true;
  Publish();
  Wait(60);
  EXPECT_EQ(Chunks(), 3u);
}

TEST_F(TieringTest, EmptyLeaderSetsTheArchiveAside) {
  CommitFirst({.end_offset = Offset(5), .record_bytes = 50});
  Wait(100);
  EXPECT_EQ(Chunks(), 0u);
  EXPECT_THAT(Metrics(), HasSubstr("set_aside_bytes{topic=\"t\",partition=\"0\"} 50\n"));
  config_.remote_storage_enable = false;
  Publish();
  Wait(1);
  EXPECT_TRUE(catalog_.catalog.Find(id_)->set_aside.empty());
}

TEST_F(TieringTest, RecordsThatReuseTheOffsetsAndTheEpochOfAChunkReplaceItDespiteOldTimestamps) {
  // The first batches are equal, and the header of the second one spans two pieces of the download.
  std::string large = SimpleBatch(1, 1000, (4 << 20) - 100);
  config_.max_message_bytes = config_.tiered_segment_bytes = (4 << 20) + 100;
  Publish();
  ASSERT_TRUE(Run(partition().Append(large, {})).ok());
  const Chunk older = WriteOverChunk(large, SimpleBatch(1, 1000, 10, 'x'), /*upload_time_ms=*/5000);
  EXPECT_EQ(catalog_.catalog.Find(id_)->set_aside, std::vector<Chunk>{older});
  EXPECT_EQ(LocalStart(), 2);
  ASSERT_EQ(losses_.size(), 1u);
  EXPECT_EQ(LostOffsetsText(losses_[0]), "0 to 1");
}

TEST_F(TieringTest, NewerTimestampsRevealReusedOffsetsBeforeAnySegmentExpires) {
  config_.local_retention_bytes = -1;
  WriteOverChunk(SimpleBatch(1, 999), SimpleBatch(1, 999), /*upload_time_ms=*/999);
  EXPECT_EQ(losses_.size(), 1u);
}

TEST_F(TieringTest, AChunkMayLackTheNewestRecordsOfTheSameHistory) {
  const std::string empty = storage::EmptyBatch(Offset(0), Offset(1), {});
  WriteOverChunk(empty, storage::testing::MarkerBatch(7, 0, /*abort=*/true), /*upload_time_ms=*/1000);
  EXPECT_TRUE(losses_.empty());
  EXPECT_EQ(LocalStart(), 3);
}

TEST_F(TieringTest, ChunksThatAreSetAsideExpireOnlyAfterTheirLossIsAcknowledged) {
  CommitFirst({.end_offset = Offset(5), .record_bytes = 50});
  config_.retention_ms = 1;
  Publish();
  Wait(100);
  ASSERT_EQ(losses_.size(), 1u);
  EXPECT_EQ(LostOffsetsText(losses_[0]), "0 to 4");
  EXPECT_EQ(catalog_.catalog.Find(id_)->set_aside.size(), 1u);
  losses_[0].acknowledged_ms = 1;
  Wait(100);
  EXPECT_TRUE(catalog_.catalog.Find(id_)->set_aside.empty());
}

TEST_F(TieringTest, RemoteRecordsOfAnUntieredTopicAreKeptUntilTheArchiveIsCleared) {
  UploadThreeSegments();
  Lead(partition(), {2}, 2, 1);
  config_.remote_storage_enable = false;
  Publish(1);
  Wait(100);
  EXPECT_EQ(log().log_start_offset(), Offset(0));
  const LogChange clear{id_, LeaderEpoch(1), catalog_.catalog.Find(id_)->sequence, Offset(0)};
  ASSERT_EQ(Run(catalog_.Commit(clear)), OkStatus());
  Wait(100);
  EXPECT_EQ(log().log_start_offset(), Offset(3));
}

TEST_F(TieringTest, MissingRecordsStopThePartitionUntilItIsTrimmed) {
  UploadThreeSegments();
  catalog_.catalog = {.sequence = 9};
  Write(1);
  Wait(100);
  EXPECT_TRUE(catalog_.missing);
  EXPECT_EQ(bucket_.counts().creates, 3);
  EXPECT_THAT(Metrics(), HasSubstr("missing_records{topic=\"t\",partition=\"0\"} 3\n"));
  Run(partition().DeleteRecordsBefore(Offset(3), absl::Seconds(1))).IgnoreError();
  Wait(2);
  EXPECT_FALSE(catalog_.missing);
  EXPECT_EQ(LocalStart(), 4);
}

}  // namespace
}  // namespace dohle::archive
