#include "broker/archive/journal/journal.h"

#include <gmock/gmock.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/catalog_feed.h"
#include "broker/archive/journal/testing/journal_fixture.h"
#include "lib/base/heap.h"
#include "lib/recovery/messages.h"

namespace dohle::archive {
namespace {

using object_store::SimOperation;
using object_store::SimOutcome;

class JournalTest : public JournalFixture {};

TEST_F(JournalTest, AcceptsOnlyTheCurrentLeader) {
  EXPECT_NE(AnchoredArchiveId(image()), "");
  LogChange change = Upload();
  auto& partition = *image().topics.by_id.FindMutable(kFirst.topic_id);
  partition.partitions.Set(kFirst.index, {.leader = kLeader, .leader_epoch = LeaderEpoch(1)});
  EXPECT_TRUE(absl::IsAborted(Commit(change)));
  change.leader_epoch = LeaderEpoch(1);
  EXPECT_TRUE(absl::IsAborted(CheckProposer(image(), NodeId(2), change)));
  EXPECT_EQ(Commit(change), OkStatus());
  EXPECT_TRUE(absl::IsAborted(Commit(change)));
  EXPECT_EQ(End(), 10);
}

TEST_F(JournalTest, RefusesAChunkThatIsNotCompleteInItsOwnBucket) {
  LogChange change = Upload();
  change.append->footer_bytes = 8;
  objects_.erase(Key(change));
  EXPECT_TRUE(absl::IsFailedPrecondition(Commit(change)));
  objects_[Key(change)] = "1234567";
  EXPECT_TRUE(absl::IsAborted(Commit(change)));
  EXPECT_EQ(End(), 0);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  objects_[Key(change)] = "12345678";
  EXPECT_EQ(Commit(change), OkStatus());
}

TEST_F(JournalTest, AProbeShowsWhetherTheControllerSeesAnUpload) {
  const PackId probe{0, 7};
  EXPECT_TRUE(absl::IsFailedPrecondition(Await(broker().CheckUpload(probe)).value()));
  objects_[PackKey(probe)] = "probe";
  EXPECT_EQ(Await(broker().CheckUpload(probe)).value(), OkStatus());
}

TEST_F(JournalTest, ALeaderWithOutdatedSettingsCannotClearATieredTopic) {
  SetTiered("true");
  Append();
  LogChange clear = Change();
  clear.truncate_to = Offset(0);
  EXPECT_TRUE(absl::IsAborted(Commit(clear)));
  SetTiered("false");
  EXPECT_EQ(Commit(clear), OkStatus());
}

TEST_F(JournalTest, ALateTakeoverDoesNotLockOutTheSuccessor) {
  active_->journal->Stop();
  bool checking = false;
  bucket_.faults().min_delay = bucket_.faults().max_delay = absl::Seconds(3);
  bucket_.faults().decide = [&](SimOperation, const std::string& key) {
    checking |= key == "write-check";
    return std::nullopt;
  };
  StartController(image(), 2);
  for (int i = 0; i < 60 && !checking; ++i) Wait(1);
  ASSERT_TRUE(checking);
  Node& deposed = *active_;
  deposed.log.deposed = true;
  deposed.journal->Stop();
  bucket_.faults().unreachable = {"3"};
  StartController(image(), 3);
  // The deposed controller now follows the metadata of its successor.
  for (int i = 0; i < 10; ++i) deposed.log.Publish();
  Wait(20);
  bucket_.faults() = {};
  Wait(60);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
}

TEST_F(JournalTest, RefusesUploadsWhileABrokerHasNoObjectStorage) {
  Append();
  image().cluster.brokers.Set(NodeId(2), {});
  EXPECT_THAT(Commit(Upload()).ToString(), testing::HasSubstr("Broker 2 cannot read"));
  EXPECT_FALSE(broker().Health().accepts_uploads());
}

TEST_F(JournalTest, ServesDuringAnOutageUnlessATruncationIsInDoubt) {
  bucket_.faults().outage = UnavailableError("down");
  EXPECT_FALSE(Commit(Upload()).ok());
  Wait(1);
  RestartBroker();
  ASSERT_EQ(Refresh(), OkStatus());
  EXPECT_EQ(problem(), ArchiveProblem::kUnreachable);
  bucket_.faults().outage = OkStatus();
  Wait(20);
  Append();

  bucket_.faults().lost_response = 1;
  LogChange truncation = Change();
  truncation.truncate_to = Offset(5);
  EXPECT_FALSE(Commit(truncation).ok());
  EXPECT_FALSE(Refresh().ok());
  bucket_.faults().lost_response = 0;
  Wait(20);
  EXPECT_EQ(Refresh(), OkStatus());
  EXPECT_EQ(End(), 5);
}

TEST_F(JournalTest, ARefillWaitsForAnUploadThatIsInDoubt) {
  bucket_.faults().decide = [](SimOperation, const std::string& key) {
    return key.starts_with(kCommitPrefix) ? SimOutcome::kLostResponse : SimOutcome::kSuccess;
  };
  EXPECT_FALSE(Commit(Upload()).ok());
  EXPECT_EQ(Refresh(), OkStatus());
  image()
      .topics.by_id.FindMutable(kFirst.topic_id)
      ->partitions.Set(kFirst.index, {.leader = kLeader,
                                      .leader_recovery_state = metadata::LeaderRecoveryState::kRecovering});
  PublishImage();
  EXPECT_FALSE(Refresh().ok());
  bucket_.faults().decide = nullptr;
  Wait(20);
  EXPECT_EQ(Refresh(), OkStatus());
  EXPECT_EQ(End(), 10);
}

TEST_F(JournalTest, ADeposedControllerChangesAndConfirmsNothing) {
  bucket_.faults().unreachable = {"2"};
  FailOver();
  FailOver(/*notified=*/false);  // The second controller has not loaded the journal yet.
  FailOver(/*notified=*/false);
  AddTopic(image(), kSecond);
  const std::string key = Append(kSecond);
  const int64_t sequence = broker().Current()->sequence;
  bucket_.faults().unreachable.clear();
  active_ = &nodes_[2];
  EXPECT_FALSE(Refresh().ok());
  Wait(900);
  EXPECT_EQ(broker().Current()->sequence, sequence);
  EXPECT_EQ(Stored()->sequence, sequence);
  EXPECT_TRUE(objects_.contains(key));
}

TEST_F(JournalTest, ACommitInTheSlotOfACollectedOneDoesNotCount) {
  options_.owner = "b";
  options_.previous_owner = "a";
  options_.delete_delay = absl::Seconds(1);
  const LogChange stale = Upload();
  StartOtherCluster(image(), 1);
  Append();
  Wait(10);
  ASSERT_FALSE(objects_.contains(JournalKey(kCommitPrefix, 1)));
  active_ = &nodes_[0];
  RestartBroker();
  objects_[Key(stale)] = "records";  // The successor has collected this object too.
  EXPECT_FALSE(Commit(stale).ok());
  EXPECT_EQ(problem(), ArchiveProblem::kForeignOwner);
  EXPECT_FALSE(Refresh().ok());
  EXPECT_NE(Stored()->Find(kFirst)->chunks.at(0), *stale.append);
}

TEST_F(JournalTest, OtherClustersAndCopiesWriteNothing) {
  const metadata::MetadataImage snapshot = image();
  Append();
  Append();
  Upload();
  active_->journal->Stop();
  const metadata::MetadataImage current = image();
  const auto expect_refusal = [&](const metadata::MetadataImage& image, int epoch, const char* remedy) {
    bucket_.counts() = {};
    StartOtherCluster(image, epoch);
    Wait(120);
    EXPECT_EQ(problem(), ArchiveProblem::kForeignOwner);
    EXPECT_THAT(broker().Health().message, testing::HasSubstr(remedy));
    EXPECT_EQ(bucket_.counts().creates + bucket_.counts().deletes, 0);
  };
  expect_refusal(snapshot, 2, "previous.owner=a ");
  expect_refusal(current, 1, "previous.owner=a ");
  options_.owner = "b";
  expect_refusal(current, 2, "previous.owner=a ");
  options_.cluster_id = "other";
  options_.previous_owner = "a";
  expect_refusal(initial_, 2, "another prefix");
}

TEST_F(JournalTest, NeitherAStrangerNorACopyOutgrowsTheOwner) {
  metadata::MetadataImage copy = image();
  const std::string key = Append();
  Append();
  active_->journal->Stop();
  metadata::MetadataImage recovered = initial_;
  recovered.provenance.last_contained_offset = Offset(recovery::kGenerationOffsets);
  const auto expect_refusals = [&](const metadata::MetadataImage& start) {
    // The cluster grows before it first reaches the bucket, and again afterwards.
    bucket_.faults().outage = UnavailableError("down");
    StartOtherCluster(start, 2);
    bucket_.faults().outage = OkStatus();
    bucket_.counts() = {};
    for (int restart = 0; restart < 3; ++restart) {
      image().topics = {};
      for (int i = 0; i < 100; ++i) active_->log.Publish();
      FailOver();
      Wait(60);
      EXPECT_EQ(problem(), ArchiveProblem::kForeignOwner);
    }
    EXPECT_EQ(bucket_.counts().creates + bucket_.counts().deletes, 0);
    active_->journal->Stop();
  };
  expect_refusals(copy);
  expect_refusals(initial_);
  expect_refusals(recovered);
  options_.previous_owner = "a";  // Even this does not replace the anchor.
  expect_refusals(initial_);
  EXPECT_TRUE(objects_.contains(key));
}

TEST_F(JournalTest, AnIdThatAnAdministratorHasSetNeedsConsentToo) {
  const std::string key = Append();
  active_->journal->Stop();
  metadata::MetadataImage named = initial_;
  named.topics = {};
  named.configs.by_resource.Set(
      metadata::ConfigsImage::Key(metadata::ConfigResourceType::kBroker, ""),
      metadata::ConfigMap{{std::string(kArchiveIdProperty), AnchoredArchiveId(image())}});
  named.provenance.last_contained_offset = Offset(1000);
  StartOtherCluster(named, 9);
  EXPECT_EQ(problem(), ArchiveProblem::kForeignOwner);
  options_.previous_owner = "a";
  FailOver();
  Wait(600);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  EXPECT_TRUE(objects_.contains(key));
}

TEST_F(JournalTest, TheFirstStartSurvivesACrashBeforeOrAfterItsFirstCommit) {
  for (const bool committed : {false, true}) {
    active_->journal->Stop();
    Wait(5);
    objects_.clear();
    DeposeAtNextCommit();
    StartOtherCluster(initial_, 1);
    ASSERT_TRUE(objects_.contains(JournalKey(kCommitPrefix, 0)));
    EXPECT_EQ(AnchoredArchiveId(image()), "");
    active_->journal->Stop();
    if (!committed) objects_.clear();
    FailOver();
    EXPECT_EQ(problem(), ArchiveProblem::kNone);
    Append();
  }
}

TEST_F(JournalTest, AQuorumRecoveryKeepsTheTopicsThatItHasLost) {
  AddTopic(image(), kSecond);
  const std::string key = Append(kSecond);
  image().topics = initial_.topics;
  image().provenance.last_contained_offset = Offset(recovery::kGenerationOffsets);
  FailOver();
  FailOver();
  Append();
  Wait(600);
  EXPECT_TRUE(objects_.contains(key));
}

TEST_F(JournalTest, ARestoreFromBeforeATopicWasTieredDoesNotClearItsArchive) {
  const metadata::MetadataImage snapshot = image();
  SetTiered("true");
  Append();
  active_->journal->Stop();
  options_.owner = "b";
  options_.previous_owner = "a";
  StartOtherCluster(snapshot, 2);
  EXPECT_THAT(broker().Health().message, testing::HasSubstr("remote.storage.enable=true"));
  EXPECT_FALSE(Refresh().ok());
  SetTiered("true");
  PublishImage();
  Wait(20);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  EXPECT_EQ(End(), 10);
}

TEST_F(JournalTest, AnEmptiedBucketIsRefused) {
  Append();
  const auto saved = std::exchange(objects_, {});
  Wait(60);
  EXPECT_EQ(problem(), ArchiveProblem::kWrongArchive);
  EXPECT_FALSE(Refresh().ok());
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kWrongArchive);
  EXPECT_TRUE(objects_.empty());
  objects_ = saved;
  Wait(15);
  Append();
}

TEST_F(JournalTest, AStoreThatOverwritesIsRefused) {
  bucket_.faults().decide = [&](SimOperation operation, const std::string& key) {
    if (operation == SimOperation::kCreate) objects_.erase(key);
    return std::nullopt;
  };
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kUnsafeStore);
  EXPECT_EQ(Stored()->sequence, 0);
}

TEST_F(JournalTest, AnySingleObjectMayBeLostOrDamaged) {
  Append();
  Wait(120);
  bucket_.faults().decide = [](SimOperation operation, const std::string& key) {
    return operation == SimOperation::kCreate && key.starts_with(kCheckpointPrefix) ? SimOutcome::kError
                                                                                    : SimOutcome::kSuccess;
  };
  Append();
  Append();
  active_->journal->Stop();
  for (const auto& [key, bytes] : std::map(objects_)) {
    objects_[key][bytes.size() / 2] ^= 1;
    EXPECT_EQ(Stored().value().Find(kFirst)->end_offset(), Offset(30)) << key;
    objects_.erase(key);
    EXPECT_EQ(Stored().value().Find(kFirst)->end_offset(), Offset(30)) << key;
    objects_[key] = bytes;
  }
  EraseCommit(2);
  RestartBroker();
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kDamaged);
}

TEST_F(JournalTest, ABrokerRevealsALostLastCommit) {
  options_.delete_delay = absl::Hours(1);
  FailOver();
  Append();
  EraseCommit(2);
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kDamaged);
  EXPECT_EQ(Stored()->sequence, 1);
  EXPECT_EQ(End(), 10);
}

TEST_F(JournalTest, NoCommitTakesTheKeyOfALostOneAfterARestartOfAllNodes) {
  options_.delete_delay = absl::Hours(1);
  FailOver();
  for (int i = 0; i < 2; ++i) Append();
  active_->journal->Stop();
  const auto saved = objects_;
  std::erase_if(objects_, [](const auto& object) { return object.first.starts_with(kCommitPrefix); });
  const size_t remaining = objects_.size();
  RestartBroker();
  FailOver();
  EXPECT_EQ(problem(), ArchiveProblem::kDamaged);
  EXPECT_EQ(objects_.size(), remaining);
  objects_ = saved;
  Wait(60);
  EXPECT_EQ(End(), 20);
}

TEST_F(JournalTest, ARunningControllerRepairsItsCheckpoint) {
  Append();
  Wait(120);
  for (const bool copy : {false, true}) objects_.at(JournalKey(kCheckpointPrefix, 1, copy)) = "damaged";
  ASSERT_FALSE(Stored().ok());
  Wait(400);
  EXPECT_EQ(Stored().value().Find(kFirst)->end_offset(), Offset(10));
}

TEST_F(JournalTest, CollectsAfterTheDelayUnlessRecordsAreMissing) {
  const std::string key = Append();
  objects_["chunks/notes.txt"] = "It belongs to the user.";
  image().topics = {};
  PublishImage();
  Wait(19);
  EXPECT_EQ(broker().Current()->Find(kFirst), nullptr);
  broker().SetRecordsMissing(true);
  Wait(600);
  EXPECT_TRUE(objects_.contains(key));
  broker().SetRecordsMissing(false);
  Wait(30);
  EXPECT_FALSE(objects_.contains(key));
  EXPECT_TRUE(objects_.contains("chunks/notes.txt"));
}

TEST_F(JournalTest, CommitsWaitForTheirDeletionWithoutUsingMemory) {
  options_.delete_delay = absl::Seconds(1000);  // A pass then runs every 500 seconds.
  FailOver();
  const env::MonotonicTime began = world_.now();
  const auto wait_until = [&](int seconds) { world_.RunFor(began + absl::Seconds(seconds) - world_.now()); };
  for (int i = 0; i < 900; ++i) ASSERT_EQ(Commit(Change()), OkStatus());
  ASSERT_LT(world_.now() - began, absl::Seconds(490));
  const std::string key = JournalKey(kCommitPrefix, 800);
  const int64_t before = AllocatedHeapBytes();
  wait_until(1400);
  EXPECT_LT(AllocatedHeapBytes() - before, 150'000);  // The keys of the commits would take 240 KB.
  EXPECT_TRUE(objects_.contains(key));
  wait_until(1900);
  EXPECT_FALSE(objects_.contains(key));
}

TEST_F(JournalTest, ChunksThatAreSetAsideStayUntilTheyAreReleased) {
  const std::string first = Append();
  const std::string second = Append();
  for (const int end : {5, 0}) {
    LogChange truncation = Change();
    truncation.truncate_to = Offset(end);
    truncation.set_aside = true;
    ASSERT_EQ(Commit(truncation), OkStatus());
  }
  Wait(120);
  FailOver();
  EXPECT_EQ(Stored()->Find(kFirst)->set_aside.size(), 2u);
  LogChange release = Change();
  release.release = {ParseChunkKey(first)->nonce};
  ASSERT_EQ(Commit(release), OkStatus());
  Wait(120);
  EXPECT_FALSE(objects_.contains(first));
  EXPECT_TRUE(objects_.contains(second));
}

TEST_F(JournalTest, RefusesACollectedOrphanButNotASlowUpload) {
  const LogChange orphan = Upload();
  const LogChange slow = Upload();
  objects_.erase(Key(slow));
  Wait(400);
  EXPECT_FALSE(objects_.contains(Key(orphan)));
  EXPECT_TRUE(absl::IsAborted(Commit(orphan)));
  objects_[Key(slow)] = "records";
  EXPECT_EQ(Commit(slow), OkStatus());
  const LogChange inherited = Upload();
  FailOver();
  EXPECT_TRUE(absl::IsAborted(Commit(inherited)));
}

TEST_F(JournalTest, AFailingDeleteIsReportedAndDoesNotStopUploads) {
  bucket_.faults().decide = [](SimOperation operation, const std::string&) {
    return operation == SimOperation::kDelete ? SimOutcome::kError : SimOutcome::kSuccess;
  };
  Append();
  Wait(60);
  EXPECT_EQ(problem(), ArchiveProblem::kUnreachable);
  EXPECT_TRUE(broker().Health().accepts_uploads());
  Append();
}

TEST_F(JournalTest, AMissingOrShortChunkIsRecordedUntilItReturns) {
  for (const bool missing : {true, false}) {
    const LogChange change = UploadIntact();
    ASSERT_EQ(Commit(change), OkStatus());
    const std::string key = Key(change), intact = objects_.at(key);
    objects_[key].pop_back();
    if (missing) objects_.erase(key);
    const int64_t sequence = Change().expected_sequence;
    Wait(30);
    EXPECT_GT(Change().expected_sequence, sequence);
    RestartBroker();
    FailOver();
    EXPECT_TRUE(broker().Current()->IsUnusable(*change.append));
    EXPECT_EQ(problem(), ArchiveProblem::kDamaged);
    EXPECT_THAT(broker().Health().message, testing::HasSubstr(key));
    EXPECT_TRUE(broker().Health().accepts_uploads());
    objects_[key] = intact;
    Wait(30);
    EXPECT_EQ(problem(), ArchiveProblem::kNone);
    EXPECT_EQ(broker().Current()->unusable, nullptr);
  }
}

TEST_F(JournalTest, AnyReplicaMayReplaceAChunkButOnlyAnUnusableOne) {
  const LogChange upload = UploadIntact();
  ASSERT_EQ(Commit(upload), OkStatus());
  Append();
  const auto replace = [&](int64_t base, int64_t end) {
    const LogChange change{.partition = kFirst,
                           .append = Chunk{Offset(base), Offset(end), broker().Current()->sequence, ++nonce_},
                           .replaces = upload.append->nonce};
    objects_[Key(change)] = "records";
    return Commit(change).code();
  };
  auto& partitions = image().topics.by_id.FindMutable(kFirst.topic_id)->partitions;
  partitions.FindMutable(kFirst.index)->leader = NodeId(2);
  partitions.FindMutable(kFirst.index)->replicas = {NodeId(2), kLeader};
  EXPECT_EQ(replace(0, 10), StatusCode::kAborted);
  objects_.erase(Key(upload));
  Wait(30);
  EXPECT_EQ(replace(0, 9), StatusCode::kAborted);
  EXPECT_EQ(replace(4, 10), StatusCode::kOk);
  EXPECT_THAT(broker().Health().message, testing::HasSubstr("--offset 4`"));
  EXPECT_EQ(replace(0, 4), StatusCode::kOk);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  EXPECT_EQ(Stored()->Find(kFirst)->chunks.size(), 3u);
  EXPECT_EQ(Stored()->unusable, nullptr);
}

TEST_F(JournalTest, ASuspicionCountsOnlyIfTheObjectItselfIsDamaged) {
  const LogChange change = UploadIntact();
  ASSERT_EQ(Commit(change), OkStatus());
  const PackId id{change.append->sequence, change.append->nonce};
  bucket_.faults().corrupt_read = 0.8;
  for (int i = 0; i < 20; ++i) {
    broker().Suspect(id);
    broker().Suspect({id.sequence, id.nonce + 1});
    Wait(31);
    ASSERT_EQ(broker().Current()->unusable, nullptr);
  }
  bucket_.faults().corrupt_read = 0;
  objects_.at(Key(change))[20] ^= 1;
  Wait(60);
  broker().Suspect(id);
  Wait(4);
  EXPECT_TRUE(broker().Current()->IsUnusable(id));
}

TEST_F(JournalTest, TheBackgroundCheckFindsEveryFlippedBitAtABoundedCost) {
  std::vector<LogChange> uploads;
  for (int i = 0; i < 600; ++i) ASSERT_EQ(Commit(uploads.emplace_back(UploadIntact())), OkStatus());
  for (const size_t i : {0, 300, 599}) objects_.at(Key(uploads[i]))[20] ^= 1;
  options_.check_in_background = true;
  FailOver();
  Wait(20);
  bucket_.counts() = {};
  Wait(60);
  EXPECT_LT(bucket_.counts().gets, 60 * 9);
  Wait(400);
  ASSERT_NE(broker().Current()->unusable, nullptr);
  EXPECT_EQ(broker().Current()->unusable->size(), 3u);
}

TEST_F(JournalTest, AnIdleClusterSendsFewRequestsAndNoticesABrokenStore) {
  Append();
  Wait(120);
  bucket_.counts() = {};
  Wait(3600);
  EXPECT_LT(bucket_.counts().total(), 5 * 60);
  bucket_.faults().outage = absl::PermissionDeniedError("denied");
  Wait(60);
  EXPECT_EQ(problem(), ArchiveProblem::kAccessDenied);
}

TEST_F(JournalTest, ALargeCatalogArrivesInPagesAndThenAsDeltas) {
  JournalState state = Await(LoadJournal(*inspector_, nullptr)).value()->state;
  ArchivedLog large{.highest_end_offset = Offset(40'000)};
  for (int i = 0; i < 40'000; ++i)
    large.chunks.push_back({Offset(i), Offset(i + 1), 0, INT64_MAX, INT64_MAX, INT64_MAX});
  for (const Chunk& chunk : large.chunks) objects_[ChunkKey(kFirst, chunk)] = "records";
  ASSERT_EQ(SetLog(state.catalog, kFirst, large), OkStatus());
  objects_.at(JournalKey(kCheckpointPrefix, 0, true)) = *EncodeCheckpoint(state);
  RestartBroker();
  FailOver();
  EXPECT_EQ(End(), 40'000);
  EXPECT_NEAR(std::exchange(largest_response_, 0), kCatalogPageBytes, 100);
  Append();
  FailOver();
  EXPECT_LT(largest_response_, 200u);
}

TEST_F(JournalTest, StopsPromptlyWhileTheStoreHangs) {
  bucket_.faults().unreachable = {"1"};
  const auto committed = env::Begin(*host_.env().executors.front(), broker().Commit(Upload()));
  Wait(1);
  const env::MonotonicTime began = world_.now();
  active_->journal->Stop();
  broker().Stop();
  active_->store->Stop();
  EXPECT_TRUE(Await(broker().Join()) && Await(active_->journal->Join()));
  EXPECT_LT(world_.now() - began, absl::Seconds(1));
  EXPECT_TRUE(absl::IsCancelled(committed->value()));
}

TEST_F(JournalTest, NothingIsLostOrLeakedUnderRandomFaults) {
  options_.delete_delay = absl::Seconds(1);
  bucket_.faults() = {.max_lateness = absl::Minutes(5),
                      .error = 0.02,
                      .lost_response = 0.02,
                      .late = 0.02,
                      .corrupt_read = 0.02,
                      .empty_page = 0.05,
                      .page_size = 100};
  std::vector<std::string> acknowledged;
  for (int i = 0; i < 400; ++i) {
    if (i % 10 == 0) FailOver(/*notified=*/i % 100 != 0);
    const LogChange change = Upload();
    Wait(i % 7 == 0 ? 15 : 1);
    if (Commit(change).ok()) acknowledged.push_back(Key(change));
  }
  bucket_.faults() = {};
  Wait(900);
  EXPECT_EQ(problem(), ArchiveProblem::kNone);
  EXPECT_GT(acknowledged.size(), 100u);
  const Catalog stored = Stored().value();
  const ArchivedLog& archived = *stored.Find(kFirst);
  EXPECT_EQ(archived, *broker().Current()->Find(kFirst));
  for (const std::string& key : acknowledged) EXPECT_TRUE(RefersTo(stored, *ParseChunkKey(key))) << key;
  for (const Chunk& chunk : archived.chunks) EXPECT_EQ(objects_.erase(ChunkKey(kFirst, chunk)), 1u);
  EXPECT_EQ(objects_.size(), 5u);  // A commit, a checkpoint, their copies and the write check remain.
}

}  // namespace
}  // namespace dohle::archive
