#include "broker/archive/tiering/tiering.h"

#include <gmock/gmock.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/catalog/stored_objects.h"
#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/reader/archive_reader.h"
#include "broker/archive/tiering/counting_store.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/replica/tiered/local_copies.h"
#include "broker/replica/tiered/starting_state.h"
#include "broker/replica/tiered/tiered_log.h"
#include "broker/storage/gap_filling.h"
#include "broker/storage/set_aside.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "broker/storage/tiered/tier_state.h"
#include "broker/storage/unverified_copy.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {
namespace {

using object_store::SimOperation;
using object_store::SimOutcome;
using storage::testing::SimpleBatch;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

struct CatalogWithoutJournal : CatalogClient {
  std::shared_ptr<const Catalog> Current() const override { return std::make_shared<const Catalog>(catalog); }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override {
    ++requests;
    DOHLE_CO_RETURN_IF_ERROR(refresh_error);
    co_return Current();
  }
  env::Task<Status> Commit(LogChange change) override {
    ++requests;
    ++catalog.sequence;
    co_return commit_error.ok() ? ApplyChange(catalog, change) : commit_error;
  }
  void SetRecordsMissing(bool value) override { missing = value; }
  env::Task<Status> CheckUpload(PackId) override { co_return probe_error; }
  void Suspect(PackId id) override { suspects.insert(id); }
  ArchiveHealth Health() const override { return health; }

  Catalog catalog{.sequence = 0};
  ArchiveHealth health{ArchiveProblem::kNone};
  Status refresh_error;
  Status commit_error;
  Status probe_error;
  int requests = 0;
  bool missing = false;
  std::set<PackId> suspects;
};

// Broker 1 leads real partitions of the topic "t". Each record gets its own segment, which is dropped after its upload.
class TieringTest : public replica::LeadTest {
 protected:
  TieringTest() {
    config_.remote_storage_enable = true;
    config_.tiered_segment_bytes = 100;
    config_.retention_ms = -1;
    config_.local_retention_bytes = 0;
    tiering_.Start();
    AddPartitions(1);
  }
  ~TieringTest() override {
    store_->Stop();
    Await(reader_.Stop());
    Await(tiering_.Stop());
  }

  void Await(env::Task<void> task) {
    EXPECT_TRUE(env::RunInWorld(world_, *node_.env().executors.front(), std::move(task)));
  }
  void Wait(double seconds) { world_.RunFor(absl::Seconds(seconds)); }
  replica::Partition& partition(int index = 0) { return *partitions_.Find("t", PartitionIndex(index)); }
  storage::Log& log(int index = 0) { return partition(index).local_log().log(); }
  int64_t LocalStart(int index = 0) { return log(index).local_start_offset().value(); }
  size_t Chunks() { return catalog_.catalog.Find(id_)->chunks.size(); }

  void AddPartitions(int count) {
    for (int i = 0; i < count; ++i) {
      const auto index = static_cast<int32_t>(partitions_.size());
      storage::LoadedLog loaded = LoadLog(index);
      loaded.partition.partition = PartitionIndex(index);
      loaded.topic_id = topic_id_;
      partitions_.Add({std::make_shared<replica::Partition>(NodeId(1), std::move(loaded), Offset(0),
                                                            node_.env().blocking_pool, storage::FlushTimes(),
                                                            nullptr, &context_)});
      Lead(partition(index), {1});
    }
    Publish();
  }
  // Applies `config_`, and publishes metadata with this leader epoch.
  void Publish(int32_t leader_epoch = 0, NodeId leader = kNoNode) {
    metadata::TopicImage topic{"t", topic_id_};
    metadata::PartitionRegistration registration;
    registration.leader = leader;
    registration.leader_epoch = LeaderEpoch(leader_epoch);
    for (const auto& each : partitions_.All()) {
      Await(each->SetConfig(std::make_shared<storage::LogConfig>(config_)));
      topic.partitions.Set(each->name().partition, registration);
    }
    auto image = std::make_shared<metadata::MetadataImage>();
    image->topics.by_id.Set(topic_id_, topic);
    Await(tiering_.Publish({image, image}));
  }
  void Write(int records, int index = 0) {
    for (int i = 0; i < records; ++i)
      EXPECT_TRUE(Run(AppendTo(partition(index).shared_from_this(), 1, false)).ok());
  }
  void UploadThreeSegments() {
    Write(4);
    Wait(1);
    EXPECT_EQ(LocalStart(), 3);
  }
  // Uploads the closed ones of `records` segments, and keeps their local copies.
  void UploadAndKeep(int records) {
    config_.local_retention_bytes = -1;
    Publish();
    Write(records);
    Wait(1);
  }
  void ExpireLocalCopies() {
    config_.local_retention_bytes = 0;
    Publish();
    EXPECT_EQ(Run(replica::ApplyLocalRetention(partition(), 0)), OkStatus());
  }
  Chunk ChunkAt(int64_t offset) { return *catalog_.catalog.Find(id_)->Find(Offset(offset)); }
  std::string KeyAt(int64_t offset) { return ChunkKey(id_, ChunkAt(offset)); }
  // Removes the object of a chunk, and records that as the controller would.
  void Lose(int64_t offset) {
    bucket_.objects().erase(KeyAt(offset));
    ApplyFindings(catalog_.catalog, {.unusable = {UnusableObject{{id_, ChunkAt(offset)}}}});
    const LogChange empty{.partition = id_, .expected_sequence = catalog_.catalog.Find(id_)->sequence};
    ++catalog_.catalog.sequence;
    ASSERT_EQ(ApplyChange(catalog_.catalog, empty), OkStatus());
  }
  void CommitFirst(const Chunk& chunk) {
    const LogChange upload{.partition = id_, .append = chunk, .epochs = {{LeaderEpoch(0), Offset(0)}}};
    EXPECT_EQ(Run(catalog_.Commit(upload)), OkStatus());
  }
  // Writes four records during an outage, after which the catalog has a chunk with two other batches. Returns it.
  Chunk WriteOverChunk(std::string first, std::string second, int64_t upload_time_ms) {
    catalog_.refresh_error = UnavailableError("The store is down.");
    Publish();
    Write(4);
    kafka::SetBaseOffset(second.data(), Offset(1));
    for (char* batch : {first.data(), second.data()}) kafka::SetPartitionLeaderEpoch(batch, LeaderEpoch(0));
    env::FileSystem& files = log().file_system();
    EXPECT_EQ(files.WriteFileAtomically("/old", first + second), OkStatus());
    const env::FileSlice slice{*files.Open("/old", env::OpenMode::kReadOnly), 0, (first + second).size()};
    PreparedChunk older = *PrepareChunk(id_, {Offset(0), Offset(2), slice});
    older.chunk.upload_time_ms = upload_time_ms;
    EXPECT_EQ(Run(store_->Create(ChunkKey(id_, older.chunk), older.content)), OkStatus());
    CommitFirst(older.chunk);
    catalog_.refresh_error = OkStatus();
    Wait(100);
    return older.chunk;
  }
  bool IsIntact(int64_t offset) {
    return Run(CheckObject(*store_, {id_, ChunkAt(offset)}, /*full=*/true)).status.ok();
  }
  // Asks like a new follower, and returns the offset at which that follower begins.
  int64_t FollowerStart() {
    for (int attempt = 0; attempt < 150; ++attempt, Wait(0.1)) {
      const auto response = Run(replica::ProvideStartingState(partition(), {.timestamp = -1}, 0));
      if (response.error_code == 0) return response.offset;
    }
    return -1;
  }
  env::Task<bool> WriteCheckpoints() {
    archived_at_checkpoints_.push_back(!catalog_.catalog.topics.empty());
    co_return false;  // Even a failure must not stop the uploads.
  }
  std::string Metrics() {
    metrics::Exposition out;
    tiering_.WriteMetrics(out);
    return out.Take() + registry_.Collect(0);
  }

  const TopicId topic_id_{0, 7};
  const PartitionId id_{topic_id_, PartitionIndex(0)};
  double copy_rate_ = -1;
  std::vector<bool> archived_at_checkpoints_;
  metrics::Registry registry_;
  object_store::SimBucket bucket_{world_};
  const std::unique_ptr<object_store::ObjectStore> client_ = bucket_.NewClient();
  const std::unique_ptr<object_store::ObjectStore> store_ = CountRequests(*client_, registry_);
  CatalogWithoutJournal catalog_;
  ArchiveReader reader_{node_.env(), *store_, catalog_, {}};
  replica::PartitionRegistry partitions_;
  std::vector<kafka::Loss> losses_;
  Tiering tiering_{{.url = "s3://bucket/x",
                    .credentials_dir = "/secret",
                    .copy_rate = [this] { return copy_rate_; },
                    .write_checkpoints = [this] { return WriteCheckpoints(); },
                    .stored_losses = [this](const TopicId&, PartitionIndex) { return losses_; },
                    .report_loss = [this](kafka::Loss loss) { losses_.push_back(std::move(loss)); },
                    .log_directories = [] { return std::vector<std::string>{"/data-0"}; }},
                   node_.env(),
                   partitions_,
                   catalog_,
                   *store_,
                   reader_};
};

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

class UnverifiedCopyTest : public TieringTest {
 protected:
  UnverifiedCopyTest() {
    const std::string metadata = fmt::format("version: 0\ntopic_id: {}\n", ToString(topic_id_));
    EXPECT_EQ(files_.WriteFileAtomically("/data-0/t-0/partition.metadata", metadata), OkStatus());
  }
  // Makes the replica a follower that finds its leader's first local record at the offset `end`.
  void SkipTo(int64_t end) {
    Lead(partition(), {2}, 2, 1);
    Publish(1);
    const storage::RemotePrefix prefix{Offset(0), Offset(end), 0, {{LeaderEpoch(0), Offset(0)}}};
    ASSERT_EQ(Run(partition().follower().StartAfter(LeaderEpoch(1), prefix, /*diverged=*/false)), OkStatus());
  }
  // Uploads all `records` and one more, which the replica then lacks.
  void UploadAndFallBehind(int records) {
    UploadAndKeep(records + 2);
    ASSERT_EQ(log().TruncateTo(Offset(records)), OkStatus());
    partition().local_log().OnTruncation();
  }
  // Sets a copy of the whole log aside, as a reassignment does, and returns its directory.
  std::string CopyAsFormerReplica(char digit) {
    const std::string path = fmt::format("/data-0/t-0.{}-stray", std::string(32, digit));
    EXPECT_EQ(files_.CreateDirectories(path), OkStatus());
    const auto entries = files_.List("/data-0/t-0");
    for (const env::DirectoryEntry& entry : *entries) {
      const auto content = files_.ReadFileToString("/data-0/t-0/" + entry.name);
      EXPECT_EQ(files_.WriteFileAtomically(env::JoinPath(path, entry.name), *content), OkStatus());
    }
    EXPECT_EQ(storage::MarkUnverified(log(), path, log().archived_end()), OkStatus());
    EXPECT_EQ(storage::SettleSetAside(files_, path), OkStatus());
    return path;
  }
  // Returns the base offsets of the segments that are still set aside, after a full disk has tried to remove them.
  std::vector<int64_t> KeptSegments() {
    const auto no_retention = [](const TopicPartition&) { return int64_t{0}; };
    EXPECT_EQ(storage::RemoveExpiredSetAside(files_, "/data-0", INT64_MAX / 2, true, no_retention),
              OkStatus());
    std::vector<int64_t> bases;
    const auto copies = storage::ListUnverifiedCopies(files_, "/data-0");
    for (const storage::UnverifiedCopy& copy : *copies) {
      for (const auto& segment : copy.segments) bases.push_back(segment.base_offset.value());
    }
    return bases;
  }

  env::FileSystem& files_ = node_.env().file_system;
};

TEST_F(UnverifiedCopyTest, StaysUntilItHasReplacedADamagedChunk) {
  UploadAndFallBehind(3);
  bucket_.objects().at(KeyAt(1))[70] ^= 1;
  SkipTo(4);
  Wait(20);
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{1});
  EXPECT_EQ(catalog_.suspects.size(), 1u);
  Lose(1);
  Wait(60);
  EXPECT_TRUE(IsIntact(1));
  EXPECT_EQ(files_.List("/data-0")->size(), 1u);
}

TEST_F(UnverifiedCopyTest, KeepsRecordsThatAreNotUploadedOnlyIfTheReplicasMayHaveLostThem) {
  UploadAndKeep(3);
  Publish(0, NodeId(1));
  const std::string redundant = CopyAsFormerReplica('1');
  Wait(20);
  EXPECT_FALSE(files_.Exists(redundant));
  Publish(0, kNoNode);
  const std::string last = CopyAsFormerReplica('2');
  Wait(20);
  EXPECT_FALSE(files_.Exists(last + "/00000000000000000001.log"));
  EXPECT_TRUE(files_.Exists(last + "/00000000000000000002.log"));
  EXPECT_TRUE(storage::ListUnverifiedCopies(files_, "/data-0")->empty());
}

TEST_F(UnverifiedCopyTest, KeepsTheOutcomeOfTransactions) {
  config_.local_retention_bytes = -1;
  Publish();
  std::string batch = storage::testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true);
  std::string marker = storage::testing::MarkerBatch(7, 0, /*abort=*/true);
  ASSERT_TRUE(Run(partition().Append(batch, {})).ok());
  ASSERT_TRUE(Run(partition().Append(marker, {.origin = storage::AppendOrigin::kCoordinator})).ok());
  UploadAndFallBehind(2);
  SkipTo(4);
  Lose(0);
  Wait(20);
  const Chunk chunk = ChunkAt(0);
  const auto footer = Run(reader_.DownloadFooter(id_, chunk));
  ASSERT_EQ(footer.status(), OkStatus());
  EXPECT_EQ(footer->aborted.size(), 1u);
}

TEST_F(UnverifiedCopyTest, ADamagedSegmentIsNeverUploadedAndNeverRemoved) {
  UploadAndFallBehind(3);
  ASSERT_TRUE(node_.disk().Corrupt("/data-0/t-0/00000000000000000001.log", 70));
  SkipTo(4);
  Lose(1);
  Wait(60);
  EXPECT_FALSE(IsIntact(1));
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{1});
}

TEST_F(UnverifiedCopyTest, StaysIfTheChunkHasOtherRecords) {
  UploadAndFallBehind(3);
  std::string other = SimpleBatch(1, 1000, 10, 'x');
  kafka::SetPartitionLeaderEpoch(other.data(), LeaderEpoch(0));
  ASSERT_EQ(files_.WriteFileAtomically("/data-0/t-0/00000000000000000000.log", other), OkStatus());
  SkipTo(4);
  Wait(60);
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{0});
}

TEST_F(UnverifiedCopyTest, ExpiresOnlyOnceTheArchiveIsKnownToBeCleared) {
  UploadAndFallBehind(3);
  catalog_.health = {ArchiveProblem::kWrongArchive};
  catalog_.catalog = {.sequence = 9};
  SkipTo(4);
  Wait(20);
  EXPECT_FALSE(KeptSegments().empty());
  catalog_.health = {ArchiveProblem::kNone};
  Wait(20);
  EXPECT_EQ(files_.List("/data-0")->size(), 2u);
  EXPECT_TRUE(KeptSegments().empty());
  EXPECT_EQ(files_.List("/data-0")->size(), 1u);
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
