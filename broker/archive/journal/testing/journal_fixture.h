// Runs controllers with journals, and one broker's copy of the catalog, against a simulated bucket.
#pragma once

#include <gtest/gtest.h>

#include <deque>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/journal/catalog_replica.h"
#include "broker/archive/journal/journal.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/metadata/object_storage_feature.h"
#include "broker/metadata/record.h"
#include "broker/metadata/testing/fake_metadata_log.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {

// One controller's view of the metadata. A deposed controller keeps its image, and cannot write.
class ControllerLog : public metadata::FakeMetadataLog {
 public:
  env::Task<StatusOr<Offset>> Write(metadata::Decide decide) override {
    if (deposed) co_return UnavailableError("deposed");
    for (const std::string& bytes : decide({image, Offset(0), epoch, 0})) {
      const auto record = kafka::DecodeMetadataRecord(bytes);
      if (const auto* setting = std::get_if<kafka::ConfigRecord>(&*record)) {
        metadata::ConfigMap settings = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
        settings.insert_or_assign(std::string(setting->name.view()), std::string(setting->value->view()));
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

class JournalFixture : public testing::Test {
 protected:
  static constexpr NodeId kLeader{1};
  static constexpr PartitionId kFirst{Uuid(7, 1)};
  static constexpr PartitionId kSecond{Uuid(7, 2)};

  struct Node {
    ControllerLog log;
    std::unique_ptr<object_store::ObjectStore> store;
    std::optional<Journal> journal;
  };

  JournalFixture() {
    initial_.features.finalized["metadata.version"] = 20;
    metadata::BrokerRegistration broker{.id = kLeader, .fenced = false};
    broker.features[std::string(metadata::kObjectStorageFeature)] = {};
    initial_.cluster.brokers.Set(kLeader, broker);
    AddTopic(initial_, kFirst);
    StartController(initial_, 1);
    RestartBroker();
    Wait(5);
  }
  ~JournalFixture() override { host_.Crash({}); }

  static void AddTopic(metadata::MetadataImage& image, const PartitionId& id, std::string name = "") {
    metadata::TopicImage topic{.name = std::move(name), .id = id.topic_id};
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
    brokers_.emplace_back(kLeader, std::bind_front(&JournalFixture::Send, this), host_.env()).Start();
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
  // Makes the next controller that creates a commit lose its leadership at that moment.
  void DeposeAtNextCommit() {
    bucket_.faults().decide = [this, done = false](object_store::SimOperation operation,
                                                   const std::string& key) mutable {
      if (operation == object_store::SimOperation::kCreate && key.starts_with(kCommitPrefix) &&
          !std::exchange(done, true))
        active_->log.deposed = true;
      return std::nullopt;
    };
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
  // Like Upload(), but the object passes a check of its content.
  LogChange UploadIntact(const PartitionId& id = kFirst) {
    LogChange change = Change(id);
    const PreparedChunk prepared = PrepareEmptyChunk(id, Offset(End(id)), Offset(End(id) + 10), {});
    change.append = prepared.chunk;
    change.append->sequence = broker().Current()->sequence;
    change.append->nonce = ++nonce_;
    objects_[Key(change)] = prepared.content.bytes;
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
  JournalOptions options_{.url = "s3://bucket",
                          .cluster_id = "c",
                          .owner = "a",
                          .delete_delay = absl::Seconds(20),
                          .check_in_background = false};
  metadata::MetadataImage initial_;
  std::deque<Node> nodes_;
  Node* active_ = nullptr;
  std::deque<CatalogReplica> brokers_;
  size_t largest_response_ = 0;
  uint64_t nonce_ = 0;
};

}  // namespace dohle::archive
