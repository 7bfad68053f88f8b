// Defines a fixture with a ReplicaSet in a real directory. The test constructs the metadata, and can restart
// or crash the broker.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/replica/fetcher/replica_fetchers.h"
#include "broker/replica/replica_set.h"
#include "broker/replica/testing/test_ids.h"
#include "broker/storage/registry/meta_properties.h"
#include "broker/storage/testing/test_batches.h"
#include "broker/storage/testing/test_directory.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"

namespace dohle::replica {

inline constexpr TopicId kAgain{0, 8};
inline constexpr DirectoryId kFirstDirectory{1000, 0}, kSecondDirectory{1000, 1};

// Reports a segment as corrupt if a file with the additional suffix ".corrupt" exists.
class CorruptingFileSystem : public env::PosixFileSystem {
 public:
  StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
    if (path.ends_with(".log") && Exists(path + ".corrupt"))
      return MakeStatus(StatusCode::kDataLoss, "{} is corrupt", path);
    return PosixFileSystem::Open(path, mode);
  }
};

class ReplicaSetTest : public ::testing::Test {
 protected:
  ReplicaSetTest() : posix_({.event_loops = 2, .io_threads = 2, .own_process = false}) {
    posix_.Start();
    const storage::MetaProperties properties{"cluster", kSelf, kFirstDirectory};
    EXPECT_TRUE(storage::FormatLogDirectory(directory_.file_system(), Path(), properties, 0).ok());
    image_ = std::make_shared<metadata::MetadataImage>();
    Start();
  }
  ~ReplicaSetTest() override {
    Stop();
    posix_.Stop();
  }

  std::string Path() const { return directory_.path() + "/d"; }
  std::string SecondPath() const { return directory_.path() + "/e"; }
  // Adds a second log directory, which is used from the next Start() on.
  void AddDirectory() {
    const storage::MetaProperties properties{"cluster", kSelf, kSecondDirectory};
    EXPECT_TRUE(storage::FormatLogDirectory(directory_.file_system(), SecondPath(), properties, 0).ok());
    second_directory_ = true;
  }
  void Start() {
    std::vector<std::string> paths = {Path()};
    if (second_directory_) paths.push_back(SecondPath());
    auto opened = storage::LogRegistry::Open(log_file_system_, posix_.env().random, paths);
    ASSERT_TRUE(opened.ok()) << opened.status();
    logs_ = std::move(*opened);
    partitions_ = std::make_unique<PartitionRegistry>();
    ReplicaSetOptions options;
    options.node_id = kSelf;
    options.incarnation_id = incarnation_;
    options.replication = replication_;
    const auto config = std::make_shared<const storage::LogConfig>(config_);
    replicas_ =
        std::make_unique<ReplicaSet>(options, posix_.env(), *logs_, *partitions_,
                                     [this, config](const metadata::MetadataImage&, std::string_view) {
                                       ++config_lookups_;
                                       return config;
                                     });
    FetcherOptions fetching;
    fetching.node_id = kSelf;
    fetching.endpoint_of = [](NodeId) { return std::nullopt; };
    fetching.broker_epoch = [] { return BrokerEpoch(5); };
    fetching.metadata_version = [] { return int16_t{30}; };
    fetching.write_checkpoints = [this](DirectoryId directory) {
      return replicas_->directories().WriteCheckpoints(directory);
    };
    fetchers_ = std::make_unique<ReplicaFetchers>(fetching, posix_.env());
    replicas_->SetFetchers(fetchers_.get());
    published_ = std::make_shared<metadata::MetadataImage>();
  }
  void Stop() {
    Run(fetchers_->Stop());
    if (closes_logs_) {
      EXPECT_TRUE(Run(replicas_->directories().ShutDown(BrokerEpoch(5))).ok());
    }
    replicas_.reset();
    logs_.reset();
  }
  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunAndWait(*posix_.env().executors.front(), std::move(task));
  }

  // Returns a partition's registration for the test to modify. The next Publish() contains the change.
  metadata::PartitionRegistration& Change(int32_t index, const TopicId& id = kTopic,
                                          const std::string& name = "t") {
    if (!image_->topics.by_id.Contains(id)) {
      metadata::TopicImage topic;
      topic.name = name;
      topic.id = id;
      image_->topics.by_id.Set(id, topic);
      image_->topics.ids.Set(name, id);
      changes_.created_topics.insert(id);
    }
    metadata::TopicImage* topic = image_->topics.by_id.FindMutable(id);
    if (!topic->partitions.Contains(PartitionIndex(index))) topic->partitions.Set(PartitionIndex(index), {});
    changes_.partitions[id].insert(PartitionIndex(index));
    return *topic->partitions.FindMutable(PartitionIndex(index));
  }
  void Assign(int32_t index, std::vector<NodeId> replicas, NodeId leader, const TopicId& id = kTopic) {
    metadata::PartitionRegistration& partition = Change(index, id);
    partition.replicas.assign(replicas.begin(), replicas.end());
    partition.isr = partition.replicas;
    partition.leader = leader;
    partition.leader_epoch = partition.leader_epoch + 1;
    partition.partition_epoch = partition.partition_epoch + 1;
  }
  void Delete(const TopicId& id, const std::string& name) {
    image_->topics.by_id.Erase(id);
    image_->topics.ids.Erase(name);
    changes_.deleted_topics[id] = name;
    changes_.partitions.erase(id);
  }
  void Publish(bool everything = false) {
    metadata::MetadataUpdate update;
    update.before = published_;
    update.after = std::make_shared<const metadata::MetadataImage>(*image_);
    update.changes = std::exchange(changes_, {});
    update.changes.everything = everything;
    if (everything) update.changes.partitions.clear();
    Run(replicas_->Publish(update));
    published_ = update.after;
  }

  // Returns the number of followed partitions for each leader, such as "2: 10, 3: 1".
  std::string FollowedNow() {
    std::map<NodeId, size_t> counts;
    for (const FetcherView& view : Run(fetchers_->Health()).fetchers) counts[view.leader] += view.partitions;
    std::string text;
    for (const auto& [leader, count] : counts) {
      if (count > 0) text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", leader.value(), count);
    }
    return text;
  }
  // Waits until FollowedNow() returns `expected`, because the fetchers apply changes asynchronously.
  bool Follows(const std::string& expected) {
    const env::MonotonicTime began = posix_.env().clock.Now();
    while (FollowedNow() != expected) {
      if (posix_.env().clock.Now() - began > absl::Seconds(20)) {
        ADD_FAILURE() << FollowedNow() << " and not " << expected;
        return false;
      }
    }
    return true;
  }
  std::shared_ptr<Partition> Find(int32_t index, const TopicId& id = kTopic) {
    return partitions_->Find(id, PartitionIndex(index));
  }
  PartitionSummary Summary(int32_t index, const TopicId& id = kTopic) {
    return Run(Find(index, id)->Summarize());
  }
  void Append(int32_t index, const TopicId& id = kTopic) {
    std::string batch = storage::testing::SimpleBatch(3);
    auto appended = Run(Find(index, id)->Append({batch.data(), batch.size()}, {}));
    EXPECT_TRUE(appended.ok()) << appended.status();
  }
  // Appends enough values of one key to fill several segments.
  void AppendOneKey(int32_t index) {
    for (int i = 0; i < 20; ++i) {
      storage::testing::TestBatch one;
      one.records.push_back({.key = "k", .value = std::string(300, 'v')});
      std::string batch = storage::testing::Encode(one);
      ASSERT_TRUE(Run(Find(index)->Append({batch.data(), batch.size()}, {})).ok());
    }
  }
  void CompactTopics() {
    config_.cleanup_compact = true;
    config_.cleanup_delete = false;
    config_.segment_bytes = 1000;
    closes_logs_ = false;
    Stop();
    Start();
    closes_logs_ = true;
  }
  // A new log gets its files only from the second call.
  void CreateFiles() {
    Run(replicas_->maintenance().CreateFiles());
    Run(replicas_->maintenance().CreateFiles());
  }
  // Returns the names of the partition directories, without the unique part of the renamed ones.
  std::vector<std::string> Directories() { return DirectoriesIn(Path()); }
  std::vector<std::string> DirectoriesIn(const std::string& path) {
    std::vector<std::string> names;
    const auto entries = directory_.file_system().List(path);
    for (const auto& entry : *entries) {
      std::string name = entry.name;
      if (name.rfind("t-", 0) != 0) continue;
      const size_t dot = name.find('.');
      if (dot != std::string::npos) name = name.substr(0, dot) + name.substr(name.rfind('-'));
      names.push_back(name);
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  // Makes a closed log fail to load as corrupt. Damaged bytes are not enough, because the loader tolerates them.
  void Corrupt(int32_t index) {
    const std::string path = fmt::format("{}/t-{}/00000000000000000000.log.corrupt", Path(), index);
    EXPECT_TRUE(directory_.file_system().WriteFileAtomically(path, "").ok());
  }

  // Restarts the broker after a crash, with a log of partition 0 that cannot be loaded.
  void StartWithoutLog() {
    closes_logs_ = false;
    Stop();
    const std::string log = Path() + "/t-0/00000000000000000000.log";
    ASSERT_TRUE(directory_.file_system().Remove(log).ok());
    ASSERT_TRUE(directory_.file_system().CreateDirectories(log).ok());
    Start();
    closes_logs_ = true;
  }

  void Register(const Uuid& incarnation, NodeId id = kSelf, bool fenced = true) {
    metadata::BrokerRegistration registration;
    registration.id = id;
    registration.incarnation_id = incarnation;
    registration.fenced = fenced;
    image_->cluster.brokers.Set(id, registration);
    changes_.brokers.insert(id);
  }

  // The number of times that a topic's configuration was computed.
  int config_lookups_ = 0;
  // The next Start() uses these three members. With a zero incarnation id, it does not wait for a
  // registration.
  storage::LogConfig config_;
  Uuid incarnation_;
  const ReplicationContext* replication_ = nullptr;
  bool second_directory_ = false;
  // False simulates a crash in Stop(). It also speeds up tests with very many logs.
  bool closes_logs_ = true;
  env::PosixEnv posix_;
  storage::testing::TestDirectory directory_;
  CorruptingFileSystem log_file_system_;
  std::unique_ptr<storage::LogRegistry> logs_;
  std::unique_ptr<PartitionRegistry> partitions_;
  std::unique_ptr<ReplicaSet> replicas_;
  std::unique_ptr<ReplicaFetchers> fetchers_;
  std::shared_ptr<metadata::MetadataImage> image_;
  metadata::ImagePtr published_;
  metadata::ImageChanges changes_;
};

}  // namespace dohle::replica
