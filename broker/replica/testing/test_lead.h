// Defines a fixture for replicated partitions. The test drives the followers and the controller by hand.
// Everything runs on one executor in simulated time.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::replica {

inline constexpr int64_t kLagMs = 10'000;

// A controller that responds only when the test allows it.
class FakeIsrUpdates : public IsrUpdates {
 public:
  env::Task<StatusOr<IsrUpdateResult>> Propose(IsrProposal proposal) override {
    proposals.push_back(std::move(proposal));
    if (error) {
      IsrUpdateResult result;
      result.error = *error;
      co_return result;
    }
    answer = std::make_shared<env::OneShot<bool>>();
    co_await answer->WaitForever();
    co_return Accept(proposals.back());
  }

  static IsrUpdateResult Accept(const IsrProposal& proposal) {
    IsrUpdateResult result;
    result.leader = NodeId(1);
    result.leader_epoch = proposal.leader_epoch;
    result.partition_epoch = PartitionEpoch(proposal.partition_epoch.value() + 1);
    for (const IsrMember& member : proposal.in_sync_replicas) result.in_sync_replicas.push_back(member.id);
    return result;
  }

  std::vector<IsrProposal> proposals;
  std::shared_ptr<env::OneShot<bool>> answer;  // Setting this accepts the last proposal.
  std::optional<kafka::ErrorCode> error;       // If set, every proposal fails immediately with this error.
};

class LeadTest : public ::testing::Test {
 protected:
  LeadTest() : world_(1), node_(world_.AddNode("node-1")) {
    context_.isr_updates = &updates_;
    context_.executor = node_.env().executors.front();
    context_.clock = &node_.env().clock;
    context_.max_lag_ms = kLagMs;
    context_.broker_state = [this](NodeId id) { return brokers_[id]; };
    for (const int32_t id : {1, 2, 3}) brokers_[NodeId(id)] = {true, false, BrokerEpoch(100 + id)};
    config_.flush_messages = INT64_MAX;
  }
  // The crash destroys the suspended coroutines while their partitions still exist.
  ~LeadTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  std::shared_ptr<Partition> Open(int32_t node_id, Offset high_watermark = Offset(0)) {
    return PartitionOf(node_id, LoadLog(node_id).log, high_watermark);
  }
  // Opens the log on the disk of `node_id`, or creates an empty one.
  storage::LoadedLog LoadLog(int32_t node_id) {
    const storage::LogOpenOptions options = OptionsOf(node_id);
    EXPECT_TRUE(options.file_system->CreateDirectories(options.directory).ok());
    return {.partition = options.partition, .log = *storage::Log::Open(options)};
  }
  // Opens the partition of a new topic, whose log has no files yet.
  std::shared_ptr<Partition> OpenNew(int32_t node_id) {
    return PartitionOf(node_id, storage::Log::Begin(OptionsOf(node_id), TopicId(0, 7)), Offset(0));
  }
  storage::LogOpenOptions OptionsOf(int32_t node_id) {
    storage::LogOpenOptions options;
    options.file_system = &node_.env().file_system;
    options.directory = "/data-" + std::to_string(node_id) + "/t-0";
    options.partition = {"t", PartitionIndex(0)};
    options.config = std::make_shared<const storage::LogConfig>(config_);
    return options;
  }
  std::shared_ptr<Partition> PartitionOf(int32_t node_id, std::unique_ptr<storage::Log> log,
                                         Offset high_watermark) {
    storage::LoadedLog loaded;
    loaded.partition = log->partition();
    loaded.log = std::move(log);
    return std::make_shared<Partition>(NodeId(node_id), std::move(loaded), high_watermark,
                                       node_.env().blocking_pool, storage::FlushTimes{}, nullptr, &context_);
  }

  template <typename T>
  using Result = env::Outcome<T>;
  template <typename T>
  Result<T> Begin(env::Task<T> task) {
    return env::Begin(*node_.env().executors.front(), std::move(task));
  }
  template <typename T>
  T Run(env::Task<T> task) {
    return env::RunInWorld(world_, *node_.env().executors.front(), std::move(task)).value();
  }
  void Settle() { world_.RunFor(absl::Milliseconds(50)); }

  LeadershipChange Lead(Partition& partition, std::vector<int32_t> in_sync, int32_t leader = 1,
                        int32_t leader_epoch = 0, int32_t partition_epoch = 0) {
    Leadership leadership;
    leadership.leader = NodeId(leader);
    leadership.leader_epoch = LeaderEpoch(leader_epoch);
    leadership.partition_epoch = PartitionEpoch(partition_epoch);
    leadership.replicas = {NodeId(1), NodeId(2), NodeId(3)};
    for (const int32_t id : in_sync) leadership.in_sync_replicas.push_back(NodeId(id));
    auto change = Run(partition.SetLeadership(std::move(leadership)));
    EXPECT_TRUE(change.ok()) << change.status();
    return change.ok() ? *change : LeadershipChange{};
  }

  static env::Task<StatusOr<Appended>> AppendTo(std::shared_ptr<Partition> partition, int records,
                                                bool acks_all) {
    std::string bytes = storage::testing::SimpleBatch(records, 1000);
    const std::span<char> batch(bytes.data(), bytes.size());
    AppendOptions options;
    options.acks_all = acks_all;
    co_return co_await partition->Append(batch, options);
  }
  // Simulates a Produce request with acks=all.
  static env::Task<Status> Produce(std::shared_ptr<Partition> partition, int records,
                                   absl::Duration timeout = absl::Seconds(30)) {
    auto appended = co_await AppendTo(partition, records, true);
    if (!appended.ok()) co_return appended.status();
    if (appended->committed) co_return OkStatus();
    co_return co_await partition->WaitUntilCommitted(appended->last_offset + 1, appended->leader_epoch,
                                                     timeout);
  }
  // Simulates a follower's Fetch request.
  FetchedPartition Fetch(Partition& partition, int32_t follower, int64_t offset, int32_t leader_epoch = 0,
                         int32_t last_fetched_epoch = -1, std::shared_ptr<FetchListener> listener = nullptr) {
    FetchOptions options;
    options.offset = Offset(offset);
    options.max_bytes = 1 << 20;
    options.min_one_batch = true;
    options.current_leader_epoch = LeaderEpoch(leader_epoch);
    options.last_fetched_epoch = LeaderEpoch(last_fetched_epoch);
    options.follower.emplace();
    options.follower->fetch.follower = NodeId(follower);
    options.follower->fetch.broker_epoch = BrokerEpoch(100 + follower);
    options.follower->fetch.log_start_offset = follower_log_start_;
    return Run(partition.Fetch(std::move(options), std::move(listener)));
  }
  Offset HighWatermark(Partition& partition) { return Run(partition.Summarize()).high_watermark; }

  // Lets the follower fetch once and apply the response. Returns true if it appended or truncated anything.
  bool Follow(Partition& leader, Partition& follower, int32_t id) {
    const FetchPosition at = Run(follower.follower().Position());
    EXPECT_EQ(at.leader, NodeId(1));
    const FetchedPartition fetched =
        Fetch(leader, id, at.fetch_offset.value(), at.leader_epoch.value(), at.last_fetched_epoch.value());
    EXPECT_EQ(ErrorCodeOf(fetched.status), kafka::ErrorCode::kNone);
    if (fetched.diverging_epoch) {
      auto cut = Run(follower.follower().TruncateToDiverging(at.leader_epoch, *fetched.diverging_epoch));
      EXPECT_TRUE(cut.ok()) << cut;
      return true;
    }
    std::string bytes(fetched.records.length, '\0');
    if (!bytes.empty()) {
      EXPECT_EQ(*fetched.records.file->ReadAt(fetched.records.position, bytes.data(), bytes.size()),
                bytes.size());
    }
    const Status taken = Run(follower.follower().Append(at.leader_epoch, bytes, fetched.high_watermark,
                                                        fetched.log_start_offset, 1000));
    EXPECT_TRUE(taken.ok()) << taken;
    return !bytes.empty();
  }

  env::SimWorld world_;
  env::SimNode& node_;
  FakeIsrUpdates updates_;
  ReplicationContext context_;
  std::map<NodeId, BrokerState> brokers_;
  storage::LogConfig config_;
  Offset follower_log_start_{0};
};

}  // namespace dohle::replica
