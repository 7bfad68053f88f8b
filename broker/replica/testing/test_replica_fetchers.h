// Defines the fixture for the tests of ReplicaFetchers, in which a broker follows a scripted leader in
// simulated time.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/replica/fetcher/replica_fetchers.h"
#include "broker/replica/testing/fake_leader.h"
#include "broker/replica/testing/test_ids.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::replica {

inline constexpr uint16_t kPort = 9092;
inline constexpr NodeId kLeader{2};

inline TopicIdPartition Key(int32_t partition) { return {kTopic, PartitionIndex(partition)}; }

inline std::unique_ptr<storage::Log> OpenLog(env::SimNode& node, int32_t partition) {
  storage::LogOpenOptions options;
  options.file_system = &node.env().file_system;
  options.directory = fmt::format("/data/t-{}", partition);
  options.partition = {"t", PartitionIndex(partition)};
  options.config = std::make_shared<const storage::LogConfig>();
  EXPECT_TRUE(options.file_system->CreateDirectories(options.directory).ok());
  auto log = storage::Log::Open(options);
  EXPECT_TRUE(log.ok()) << log.status();
  return std::move(*log);
}

inline std::string BytesOf(storage::Log& log) {
  std::string all;
  for (Offset offset = log.local_start_offset(); offset < log.log_end_offset();) {
    storage::ReadOptions read;
    read.offset = offset;
    read.max_bytes = 1 << 20;
    read.upper_bound = log.log_end_offset();
    auto result = log.Read(read);
    EXPECT_TRUE(result.ok()) << result.status();
    if (!result.ok() || result->records.length < storage::kBatchHeaderBytes) break;
    std::string bytes(result->records.length, '\0');
    EXPECT_TRUE(result->records.file->ReadAt(result->records.position, bytes.data(), bytes.size()).ok());
    size_t at = 0;
    while (at + storage::kBatchHeaderBytes <= bytes.size()) {
      const storage::BatchHeader header = storage::DecodeBatchHeader(bytes.data() + at);
      if (at + static_cast<size_t>(header.size()) > bytes.size()) break;
      at += static_cast<size_t>(header.size());
      offset = header.next_offset();
    }
    all += bytes.substr(0, at);
  }
  return all;
}

inline void AppendTo(storage::Log& log, LeaderEpoch epoch, int records, char fill = 'v') {
  std::string batch = storage::testing::SimpleBatch(records, 1000, 10, fill);
  EXPECT_TRUE(log.Append({batch.data(), batch.size()}, storage::AppendOrigin::kClient, epoch, 1000).ok());
}

class ReplicaFetchersTest : public testing::Test {
 protected:
  ReplicaFetchersTest() {
    world_.network().set_partial_io(false);
    leader_.broker.delay = absl::Milliseconds(5);
    options_.node_id = kSelf;
    options_.replica_socket_timeout_ms = 5'000;
    options_.endpoint_of = [this](NodeId leader) { return endpoints_.at(leader); };
    options_.broker_epoch = [] { return BrokerEpoch(55); };
    options_.metadata_version = [] { return int16_t{30}; };
    options_.write_checkpoints = [this](DirectoryId directory) {
      return WriteCheckpoints(&checkpoints_, directory == DirectoryOf(0) ? checkpoint_ : OkStatus());
    };
  }
  ~ReplicaFetchersTest() override {
    if (fetchers_ != nullptr) Run(fetchers_->Stop());
    for (auto& [index, partition] : partitions_) Run(Forget(partition));
  }

  // Each partition is in a directory of its own.
  static DirectoryId DirectoryOf(int32_t partition) { return {9, static_cast<uint64_t>(partition)}; }
  static env::Task<Status> WriteCheckpoints(int* count, Status result) {
    ++*count;
    co_return result;
  }
  static env::Task<void> Forget(std::shared_ptr<Partition> partition) { co_await partition->Release(); }
  void Run(env::Task<void> task) {
    env::Executor& executor = *follower_node_.env().executors.front();
    EXPECT_TRUE(env::RunInWorld(world_, executor, std::move(task), absl::Minutes(1)));
  }
  template <typename T>
  T Get(env::Task<T> task) {
    return env::RunInWorld(world_, *follower_node_.env().executors.front(), std::move(task)).value();
  }

  // Makes the fake leader lead the partition in `epoch`, and returns the leader's log.
  storage::Log& Lead(int32_t partition, int32_t epoch = 0) {
    auto& log = leader_logs_[partition];
    if (log == nullptr) log = OpenLog(leader_node_, partition);
    EXPECT_TRUE(log->AssignEpochStart(LeaderEpoch(epoch), log->log_end_offset()).ok());
    LedPartition& led = leader_.led[Key(partition)];
    led.log = log.get();
    led.leader_epoch = LeaderEpoch(epoch);
    return *log;
  }
  std::shared_ptr<Partition> Replica(int32_t partition) {
    auto& replica = partitions_[partition];
    if (replica == nullptr) {
      storage::LoadedLog loaded;
      loaded.partition = {"t", PartitionIndex(partition)};
      loaded.topic_id = kTopic;
      loaded.directory_id = DirectoryOf(partition);
      loaded.log = OpenLog(follower_node_, partition);
      logs_[partition] = loaded.log.get();
      replica =
          std::make_shared<Partition>(kSelf, std::move(loaded), Offset(0), follower_node_.env().blocking_pool,
                                      storage::FlushTimes{}, nullptr, &context_);
    }
    return replica;
  }
  void SetLeader(int32_t partition, NodeId leader, int32_t epoch) {
    Leadership leadership;
    leadership.leader = leader;
    leadership.leader_epoch = LeaderEpoch(epoch);
    leadership.partition_epoch = PartitionEpoch(epoch);
    leadership.in_sync_replicas = {kSelf, kLeader};
    leadership.replicas = {kSelf, kLeader};
    leadership.adding_replicas = adding_;
    EXPECT_TRUE(Get(Replica(partition)->SetLeadership(std::move(leadership))).ok());
  }
  // Sets the leadership and informs the fetchers, as ReplicaSet does.
  void Follow(std::vector<int32_t> partitions, int32_t epoch = 0, NodeId leader = kLeader,
              bool copies = false) {
    std::vector<ReplicaFetchers::Change> changes;
    for (const int32_t partition : partitions) {
      SetLeader(partition, leader, epoch);
      changes.push_back({Replica(partition), leader == kSelf ? kNoNode : leader, copies});
    }
    Run(Fetchers().Follow(std::move(changes)));
  }
  // Throttles all replicas. It must be called before the fetchers are first used.
  void Throttle(int64_t bytes_per_second) {
    using Type = metadata::ConfigResourceType;
    const std::vector<std::pair<Type, std::string>> resources{{Type::kBroker, "1"}, {Type::kTopic, "t"}};
    const std::vector<metadata::ConfigMap> configs{
        {{"follower.replication.throttled.rate", std::to_string(bytes_per_second)}},
        {{"follower.replication.throttled.replicas", "*"}}};
    metadata::MetadataImage image;
    metadata::MetadataUpdate update;
    for (size_t i = 0; i < resources.size(); ++i) {
      const auto& [type, name] = resources[i];
      image.configs.by_resource.Set(metadata::ConfigsImage::Key(type, name), configs[i]);
      update.changes.configs.insert({type, name});
    }
    update.before = std::make_shared<const metadata::MetadataImage>();
    update.after = std::make_shared<const metadata::MetadataImage>(image);
    throttle_.Update(update);
    quota_ = &throttle_;
  }
  ReplicaFetchers& Fetchers() {
    if (fetchers_ == nullptr)
      fetchers_ = std::make_unique<ReplicaFetchers>(options_, follower_node_.env(), counters_, quota_);
    return *fetchers_;
  }
  Offset End(int32_t partition) { return logs_.at(partition)->log_end_offset(); }
  bool Same(int32_t partition) {
    return End(partition) == leader_logs_.at(partition)->log_end_offset() &&
           BytesOf(*logs_.at(partition)) == BytesOf(*leader_logs_.at(partition));
  }
  bool CatchesUp(int32_t partition, absl::Duration limit = absl::Seconds(5)) {
    return world_.RunUntil([&] { return Same(partition); }, limit);
  }

  env::SimWorld world_{11};
  env::SimNode& leader_node_ = world_.AddNode("leader");
  env::SimNode& other_node_ = world_.AddNode("other");
  env::SimNode& follower_node_ = world_.AddNode("follower");
  FakeLeader leader_{leader_node_, kPort};
  std::map<NodeId, std::optional<env::Endpoint>> endpoints_{{kLeader, env::Endpoint{"leader", kPort}},
                                                            {NodeId(3), env::Endpoint{"other", kPort}}};
  std::map<int32_t, std::unique_ptr<storage::Log>> leader_logs_;
  std::map<int32_t, storage::Log*> logs_;  // The follower's logs, which the partitions own.
  ReplicationContext context_;
  std::map<int32_t, std::shared_ptr<Partition>> partitions_;
  FetcherOptions options_;
  metrics::Registry registry_;
  FetcherCounters counters_;
  ReplicationQuota throttle_{ReplicationQuota::Side::kFollower, kSelf};
  ReplicationQuota* quota_ = nullptr;
  std::vector<NodeId> adding_;  // The adding replicas for later calls of SetLeader().
  int checkpoints_ = 0;
  Status checkpoint_;  // The result of writing the checkpoints of partition 0.
  std::unique_ptr<ReplicaFetchers> fetchers_;
};

}  // namespace dohle::replica
