// A test fixture that runs a GroupCoordinator with four shards in the simulator. The cluster has one topic,
// "t".
#pragma once

#include <gtest/gtest.h>

#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/runtime/testing/fake_partition_log.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::coordinator {

class FakeTopics : public TopicLookup {
 public:
  std::optional<Topic> Find(std::string_view name) const override {
    if (name != "t") return std::nullopt;
    return Topic{Uuid(1, 2), 3, restoring, may_be_replaced};
  }
  std::optional<std::string> NameOf(const Uuid& id) const override {
    if (id != Uuid(1, 2)) return std::nullopt;
    return "t";
  }

  bool restoring = false;
  bool may_be_replaced = false;
};

class CoordinatorFixture : public testing::Test {
 protected:
  CoordinatorFixture()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        world_(seed_),
        node_(world_.AddNode("a", 2)) {
    config_.offsets_topic_num_partitions = 4;
    config_.group_initial_rebalance_delay_ms = 100;
    config_.offsets_load_buffer_size = 300;  // Loading takes several reads.
    Start();
  }
  ~CoordinatorFixture() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    coordinator_.reset();
  }

  void Start() {
    env::Env& env = node_.env();
    GroupCoordinator::Parts parts{env.clock, env.random, env.blocking_pool, log_, topics_, env.executors};
    coordinator_ = std::make_unique<GroupCoordinator>(config_, parts);
  }
  void ElectAll(int epoch) {
    for (int i = 0; i < 4; ++i) coordinator_->OnElected(PartitionIndex(i), LeaderEpoch(epoch));
  }
  void ResignAll(int epoch) {
    for (int i = 0; i < 4; ++i) coordinator_->OnResigned(PartitionIndex(i), LeaderEpoch(epoch));
  }

  template <typename R>
  env::Outcome<R> Begin(env::Task<R> task, size_t executor = 0) {
    return env::Begin(*node_.env().executors[executor], std::move(task));
  }
  template <typename R>
  R Do(env::Task<R> task) {
    return env::RunInWorld(world_, *node_.env().executors[0], std::move(task)).value();
  }

  // Returns the request of a new member of the group "g".
  static kafka::JoinGroupRequest NewMember() {
    kafka::JoinGroupRequest join;
    join.group_id = "g";
    join.session_timeout_ms = 6000;
    join.rebalance_timeout_ms = 10'000;
    join.protocol_type = "consumer";
    join.protocols.push_back({"range", "x"});
    return join;
  }
  kafka::OffsetCommitRequest Commit(std::string_view group, int64_t offset, int32_t partition = 0) {
    kafka::OffsetCommitRequest request;
    request.group_id = Own(group);
    auto& topic = request.topics.emplace_back();
    topic.name = "t";
    topic.topic_id = Uuid(1, 2);
    topic.partitions.push_back({partition, offset});
    return request;
  }
  int16_t CommitError(const kafka::OffsetCommitRequest& request, int16_t version = 9) {
    const kafka::OffsetCommitResponse response =
        Do(coordinator_->offsets().Commit(request, version, nullptr));
    return response.topics.at(0).partitions.at(0).error_code;
  }
  int64_t Fetched(std::string_view group, int16_t version = 9) {
    kafka::OffsetFetchRequest request;
    if (version >= 8) {
      request.groups.emplace_back().group_id = Own(group);
      auto& topic = request.groups[0].topics->emplace_back();
      topic.name = "t";
      topic.topic_id = Uuid(1, 2);
      topic.partition_indexes.push_back(0);
    } else {
      request.group_id = Own(group);
      auto& topic = request.topics->emplace_back();
      topic.name = "t";
      topic.partition_indexes.push_back(0);
    }
    const kafka::OffsetFetchResponse response =
        Do(coordinator_->offsets().Fetch(request, version, nullptr, nullptr));
    if (version < 8) return response.topics.at(0).partitions.at(0).committed_offset;
    if (response.groups.at(0).error_code != 0) return -response.groups[0].error_code * 1000;
    return response.groups[0].topics.at(0).partitions.at(0).committed_offset;
  }

  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  FakePartitionLog log_;
  FakeTopics topics_;
  env::SimWorld world_;
  env::SimNode& node_;
  GroupConfig config_;
  std::unique_ptr<GroupCoordinator> coordinator_;
};

}  // namespace dohle::coordinator
