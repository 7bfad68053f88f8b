#include "broker/archive/journal/journal.h"

#include <gmock/gmock.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/catalog_feed.h"
#include "broker/archive/journal/catalog_replica.h"
#include "broker/metadata/object_storage_feature.h"
#include "broker/metadata/record.h"
#include "broker/metadata/testing/fake_metadata_log.h"
#include "lib/base/crc32c.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/endian.h"
#include "lib/object_store/sim/sim_bucket.h"
#include "lib/recovery/messages.h"

namespace dohle::archive {
namespace {

using object_store::SimOperation;
using object_store::SimOutcome;
using enum ArchiveProblem;

constexpr NodeId kLeader{1};
constexpr PartitionId kFirst{Uuid(7, 1)};
constexpr PartitionId kSecond{Uuid(7, 2)};

// One controller's view of the metadata. A deposed controller keeps its image, and cannot write.
class ControllerLog : public metadata::FakeMetadataLog {
 public:
  env::Task<StatusOr<Offset>> Write(metadata::Decide decide) override {
    if (deposed) co_return UnavailableError("deposed");
    for (const std::string& bytes : decide({image, Offset(0), epoch, 0})) {
      const auto record = kafka::DecodeMetadataRecord(bytes);
      if (const auto* setting = std::get_if<kafka::ConfigRecord>(&*record)) {
        metadata::ConfigMap settings;
        settings.emplace(setting->name.view(), setting->value->view());
        image.configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kBroker, ""),
                                      settings);
      }
    }
    Publish();
    co_return Offset(0);
  }
  void Publish() {
    ++image.provenance.last_contained_offset;
    SetImage(std::make_shared<metadata::MetadataImage>(image));
  }

  metadata::MetadataImage image;
  LeaderEpoch epoch;
  bool deposed = false;
};

class JournalTest : public testing::Test {
 protected:
  struct Node {
    ControllerLog log;
    std::unique_ptr<object_store::ObjectStore> store;
    std::optional<Journal> journal;
  };

  JournalTest() {
    initial_.features.finalized["metadata.version"] = 20;
    metadata::BrokerRegistration broker{.id = kLeader, .fenced = false};
    broker.features[std::string(metadata::kObjectStorageFeature)] = {};
    initial_.cluster.brokers.Set(kLeader, broker);
    AddTopic(initial_, kFirst);
    StartController(initial_, 1);
    RestartBroker();
    Wait(5);
  }
  ~JournalTest() override { host_.Crash({}); }

  static void AddTopic(metadata::MetadataImage& image, const PartitionId& id) {
    metadata::TopicImage topic{.id = id.topic_id};
    topic.partitions.Set(id.index, {.leader = kLeader});
    image.topics.by_id.Set(id.topic_id, topic);
  }
  template <typename T>
  auto Await(env::Task<T> task) {
    return env::RunInWorld(world_, *host_.env().executors.front(), std::move(task));
  }
  void Wait(int seconds) { world_.RunFor(absl::Seconds(seconds)); }

  void StartController(const metadata::MetadataImage& image, int epoch) {
    active_ = &nodes_.emplace_back();
    active_->log.image = image;
    active_->log.epoch = LeaderEpoch(epoch);
    active_->log.Publish();
    active_->store = bucket_.NewClient(std::to_string(epoch));
    active_->journal.emplace(options_, *active_->store, active_->log, host_.env());
    Await(active_->journal->OnLeaderChange({.epoch = LeaderEpoch(epoch), .is_local = true}));
    if (!brokers_.empty()) Await(broker().OnLeaderChange({}));
  }
  // The old controller keeps running if it is not `notified`.
  void FailOver(bool notified = true) {
    active_->log.deposed = true;
    if (notified) active_->journal->Stop();
    StartController(image(), active_->log.epoch.value() + 1);
    Wait(5);
  }
  // Starts a cluster with its own broker, while the earlier controller continues.
  void StartOtherCluster(const metadata::MetadataImage& image, int epoch) {
    RestartBroker();
    StartController(image, epoch);
    Wait(5);
  }
  env::Task<StatusOr<std::string>> Send(std::string request) {
    const std::string response = co_await active_->journal->Serve(std::move(request));
    largest_response_ = std::max(largest_response_, response.size());
    co_return response;
  }
  void RestartBroker() {
    if (!brokers_.empty()) broker().Stop();
    brokers_.emplace_back(kLeader, std::bind_front(&JournalTest::Send, this), host_.env()).Start();
  }
  CatalogReplica& broker() { return brokers_.back(); }
  metadata::MetadataImage& image() { return active_->log.image; }
  void PublishImage() {
    active_->log.Publish();
    Await(active_->journal->Publish({}));
  }
  void SetTiered(const char* value) {
    image().configs.by_resource.Set(metadata::ConfigsImage::Key(metadata::ConfigResourceType::kTopic, ""),
                                    metadata::ConfigMap{{"remote.storage.enable", value}});
  }
  ArchiveProblem problem() { return broker().Health().problem; }

  LogChange Change(const PartitionId& id = kFirst) {
    const auto log = broker().Current()->Find(id);
    return {id, LeaderEpoch(0), log == nullptr ? -1 : log->sequence};
  }
  int64_t End(const PartitionId& id = kFirst) {
    const auto log = broker().Current()->Find(id);
    return log == nullptr ? 0 : log->end_offset().value();
  }
  // Stores the next ten records, and returns the change that commits them.
  LogChange Upload(const PartitionId& id = kFirst) {
    LogChange change = Change(id);
    change.append = Chunk{Offset(End(id)), Offset(End(id) + 10), broker().Current()->sequence, ++nonce_};
    objects_[Key(change)] = "records";
    return change;
  }
  static std::string Key(const LogChange& change) { return ChunkKey(change.partition, *change.append); }
  Status Commit(const LogChange& change) { return Await(broker().Commit(change)).value(); }
  Status Refresh() { return Await(broker().Refresh()).value().status(); }
  std::string Append(const PartitionId& id = kFirst) {
    const LogChange change = Upload(id);
    EXPECT_EQ(Commit(change), OkStatus());
    return Key(change);
  }
  StatusOr<Catalog> Stored() { return Await(ReadCatalog(*inspector_)).value(); }
  void EraseCommit(int64_t sequence) {
    for (const bool copy : {false, true})
      ASSERT_EQ(objects_.erase(JournalKey(kCommitPrefix, sequence, copy)), 1u);
  }

  env::SimWorld world_{1};
  env::SimNode& host_ = world_.AddNode("host");
  object_store::SimBucket bucket_{world_};
  std::map<std::string, std::string>& objects_ = bucket_.objects();
  const std::unique_ptr<object_store::ObjectStore> inspector_ = bucket_.NewClient();
  JournalOptions options_{
      .url = "s3://bucket", .cluster_id = "c", .owner = "a", .delete_delay = absl::Seconds(20)};
  metadata::MetadataImage initial_;
  std::deque<Node> nodes_;
  Node* active_ = nullptr;
  std::deque<CatalogReplica> brokers_;
  size_t largest_response_ = 0;
  uint64_t nonce_ = 0;
};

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
  EXPECT_EQ(problem(), kNone);
  objects_[Key(change)] = "12345678";
  EXPECT_EQ(Commit(change), OkStatus());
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
  EXPECT_EQ(problem(), kNone);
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
  EXPECT_EQ(problem(), kUnreachable);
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
  EXPECT_EQ(problem(), kForeignOwner);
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
    EXPECT_EQ(problem(), kForeignOwner);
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

TEST_F(JournalTest, AQuorumRecoveryKeepsTheTopicsThatItHasLost) {
  AddTopic(image(), kSecond);
  const std::string key = Append(kSecond);
  image() = initial_;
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
  EXPECT_EQ(problem(), kNone);
  EXPECT_EQ(End(), 10);
}

TEST_F(JournalTest, AnEmptiedBucketIsRefused) {
  Append();
  const auto saved = std::exchange(objects_, {});
  Wait(60);
  EXPECT_EQ(problem(), kWrongArchive);
  EXPECT_FALSE(Refresh().ok());
  FailOver();
  EXPECT_EQ(problem(), kWrongArchive);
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
  EXPECT_EQ(problem(), kUnsafeStore);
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
  EXPECT_EQ(problem(), kDamaged);
}

TEST_F(JournalTest, ABrokerRevealsALostLastCommit) {
  options_.delete_delay = absl::Hours(1);
  FailOver();
  Append();
  EraseCommit(2);
  FailOver();
  EXPECT_EQ(problem(), kDamaged);
  EXPECT_EQ(Stored()->sequence, 1);
  EXPECT_EQ(End(), 10);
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
  EXPECT_EQ(problem(), kUnreachable);
  EXPECT_TRUE(broker().Health().accepts_uploads());
  Append();
}

TEST_F(JournalTest, AnIdleClusterSendsFewRequestsAndNoticesABrokenStore) {
  Append();
  Wait(120);
  bucket_.counts() = {};
  Wait(3600);
  EXPECT_LT(bucket_.counts().total(), 5 * 60);
  bucket_.faults().outage = absl::PermissionDeniedError("denied");
  Wait(60);
  EXPECT_EQ(problem(), kAccessDenied);
}

TEST_F(JournalTest, ALargeCatalogArrivesInPagesAndThenAsDeltas) {
  JournalState state = Await(LoadJournal(*inspector_, nullptr)).value()->state;
  ArchivedLog large{.highest_end_offset = Offset(40'000)};
  for (int i = 0; i < 40'000; ++i)
    large.chunks.push_back({Offset(i), Offset(i + 1), 0, INT64_MAX, INT64_MAX, INT64_MAX});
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
  EXPECT_EQ(problem(), kNone);
  EXPECT_GT(acknowledged.size(), 100u);
  const Catalog stored = Stored().value();
  const ArchivedLog& archived = *stored.Find(kFirst);
  EXPECT_EQ(archived, *broker().Current()->Find(kFirst));
  for (const std::string& key : acknowledged) EXPECT_TRUE(RefersTo(stored, *ParseChunkKey(key))) << key;
  for (const Chunk& chunk : archived.chunks) EXPECT_EQ(objects_.erase(ChunkKey(kFirst, chunk)), 1u);
  EXPECT_EQ(objects_.size(), 5u);  // A commit, a checkpoint, their copies and the write check remain.
}

TEST(JournalFormatTest, AnUnknownRecordIsNotSkipped) {
  std::string object = EncodeCommit({.header = {.sequence = 0}});
  object.replace(object.size() - 4, 4, std::string{100, 0});
  char checksum[4];
  kafka::StoreBigEndian(checksum, Crc32c(object));
  EXPECT_TRUE(absl::IsUnimplemented(Replay({}, object.append(checksum, 4)).status()));
}

TEST(JournalFormatTest, ACommitOfAnotherHistoryIsRefused) {
  const std::string object = EncodeCommit({.header = {.sequence = 5, .previous_id = 1}});
  EXPECT_TRUE(Replay({.last = {.sequence = 4, .id = 1}}, object).ok());
  EXPECT_FALSE(Replay({.last = {.sequence = 4, .id = 2}}, object).ok());
  EXPECT_FALSE(Replay({.last = {.sequence = 3, .id = 1}}, object).ok());
}

}  // namespace
}  // namespace dohle::archive
