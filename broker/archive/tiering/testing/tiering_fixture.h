// Runs Tiering on real partitions with a simulated bucket, and with a catalog that needs no controller.
#pragma once

#include <gtest/gtest.h>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/catalog/stored_objects.h"
#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/reader/archive_reader.h"
#include "broker/archive/tiering/counting_store.h"
#include "broker/archive/tiering/tiering.h"
#include "broker/replica/testing/test_lead.h"
#include "broker/replica/tiered/local_copies.h"
#include "broker/replica/tiered/starting_state.h"
#include "broker/replica/tiered/tiered_log.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {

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
                    .report_loss = [this](kafka::Loss loss) { losses_.push_back(std::move(loss)); }},
                   node_.env(),
                   partitions_,
                   catalog_,
                   *store_,
                   reader_};
};

}  // namespace dohle::archive
