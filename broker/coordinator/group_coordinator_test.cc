// Tests the coordinator and its shard drivers in the simulator: group commit, timeouts, loading and
// leadership changes.
#include "broker/coordinator/group_coordinator.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>

#include "broker/coordinator/group_limits.h"
#include "broker/coordinator/responses.h"
#include "broker/coordinator/shard_driver.h"
#include "lib/base/string_map.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/record_batch.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

class FakeLog : public PartitionLog {
 public:
  env::Task<StatusOr<Offset>> Append(PartitionIndex partition, std::string batch) override {
    EXPECT_FALSE(appending[partition]) << "two appends at a time";
    appending[partition] = true;
    co_await env::Sleep(delay);
    appending[partition] = false;
    ++appends;
    largest = std::max(largest, batch.size());
    if (!failure.ok()) co_return failure;
    if (batch.size() > max_batch_bytes) co_return absl::ResourceExhaustedError("too large");
    const Offset base(next[partition]);
    kafka::SetBaseOffset(batch.data(), base);
    next[partition] = kafka::RecordBatchView(batch).next_offset().value();
    bytes[partition] += batch;
    co_return base;
  }

  size_t MaxBatchBytes(PartitionIndex) const override { return max_batch_bytes; }

  env::Task<StatusOr<Chunk>> Read(PartitionIndex partition, Offset from, size_t max_bytes) override {
    co_await env::Sleep(delay);
    if (from > Offset(0) && !read_failure.ok()) co_return read_failure;
    Chunk chunk;
    chunk.next_offset = from;
    chunk.at_end = true;
    for (kafka::BatchCursor cursor(bytes[partition]); auto batch = cursor.Next();) {
      if (batch->last_offset() < from) continue;
      if (!chunk.batches.empty() && chunk.batches.size() + batch->size() > max_bytes) {
        chunk.at_end = false;
        break;
      }
      chunk.batches += batch->bytes();
      chunk.next_offset = batch->next_offset();
    }
    co_return chunk;
  }

  absl::Duration delay = absl::Milliseconds(5);
  Status failure;
  Status read_failure;  // Returned by every read except the first one of a load.
  int appends = 0;
  size_t largest = 0;  // The size of the largest batch.
  size_t max_batch_bytes = 1 << 20;
  std::map<PartitionIndex, std::string> bytes;
  std::map<PartitionIndex, int64_t> next;
  std::map<PartitionIndex, bool> appending;
};

class FakeTopics : public TopicLookup {
 public:
  std::optional<Topic> Find(std::string_view name) const override {
    if (name != "t") return std::nullopt;
    return Topic{Uuid(1, 2), 3};
  }
  std::optional<std::string> NameOf(const Uuid& id) const override {
    if (id != Uuid(1, 2)) return std::nullopt;
    return "t";
  }
};

class GroupCoordinatorTest : public testing::Test {
 protected:
  GroupCoordinatorTest()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        world_(seed_),
        node_(world_.AddNode("a", 2)) {
    config_.offsets_topic_num_partitions = 4;
    config_.group_initial_rebalance_delay_ms = 100;
    config_.offsets_load_buffer_size = 300;  // Loading takes several reads.
    Start();
  }
  ~GroupCoordinatorTest() override {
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
    const kafka::OffsetCommitResponse response = Do(coordinator_->OffsetCommit(request, version, nullptr));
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
        Do(coordinator_->OffsetFetch(request, version, nullptr, nullptr));
    if (version < 8) return response.topics.at(0).partitions.at(0).committed_offset;
    if (response.groups.at(0).error_code != 0) return -response.groups[0].error_code * 1000;
    return response.groups[0].topics.at(0).partitions.at(0).committed_offset;
  }

  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  FakeLog log_;
  FakeTopics topics_;
  env::SimWorld world_;
  env::SimNode& node_;
  GroupConfig config_;
  std::unique_ptr<GroupCoordinator> coordinator_;
};

TEST_F(GroupCoordinatorTest, ServesOnlyLoadedPartitions) {
  EXPECT_EQ(CommitError(Commit("g", 1)), Code(ErrorCode::kNotCoordinator));
  EXPECT_EQ(Fetched("g"), -1000 * Code(ErrorCode::kNotCoordinator));
  ElectAll(1);
  world_.RunFor(absl::Milliseconds(1));  // This is shorter than one read.
  EXPECT_EQ(CommitError(Commit("g", 1)), Code(ErrorCode::kCoordinatorLoadInProgress));
  kafka::HeartbeatRequest heartbeat;
  heartbeat.group_id = "g";
  EXPECT_EQ(Do(coordinator_->Heartbeat(heartbeat, 4)).error_code, 0) << "no member is removed during loading";
  kafka::ListGroupsRequest list;
  EXPECT_EQ(Do(coordinator_->ListGroups(list)).error_code, Code(ErrorCode::kCoordinatorLoadInProgress));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit("g", 1)), 0);
  EXPECT_EQ(Do(coordinator_->Heartbeat(heartbeat, 4)).error_code, Code(ErrorCode::kUnknownMemberId));
  ResignAll(2);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit("g", 2)), Code(ErrorCode::kNotCoordinator));
  EXPECT_TRUE(Do(coordinator_->ListGroups(list)).groups.empty());
  // An election with a stale epoch is ignored.
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit("g", 2)), Code(ErrorCode::kNotCoordinator));
  ElectAll(3);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), 1);
}

TEST_F(GroupCoordinatorTest, BatchesWritesDuringAnAppend) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  std::vector<kafka::OffsetCommitRequest> requests;
  for (int i = 0; i < 100; ++i) requests.push_back(Commit("g", i));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (size_t i = 0; i < requests.size(); ++i) {
    responses.push_back(Begin(coordinator_->OffsetCommit(requests[i], 9, nullptr), i % 2));
  }
  world_.RunFor(absl::Milliseconds(100));
  for (const auto& response : responses) {
    ASSERT_TRUE(response->has_value());
    EXPECT_EQ((*response)->topics.at(0).partitions.at(0).error_code, 0);
  }
  EXPECT_LE(log_.appends, 3);
  EXPECT_GE(log_.appends, 2);
  // Requests on different executors can be reordered.
  EXPECT_GE(Fetched("g"), 98);
}

TEST_F(GroupCoordinatorTest, BatchesFollowTheTopicsLimit) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const auto commit_all = [&] {
    std::vector<kafka::OffsetCommitRequest> requests;
    for (int i = 0; i < 100; ++i) requests.push_back(Commit("g", i));
    std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
    for (const auto& request : requests) {
      responses.push_back(Begin(coordinator_->OffsetCommit(request, 9, nullptr)));
    }
    world_.RunFor(absl::Seconds(5));
    for (const auto& response : responses) {
      ASSERT_TRUE(response->has_value());
      EXPECT_EQ((*response)->topics.at(0).partitions.at(0).error_code, 0);
    }
  };
  commit_all();
  EXPECT_GT(log_.largest, 1000U);
  log_.largest = 0;
  log_.max_batch_bytes = 1000;
  commit_all();
  EXPECT_GT(log_.largest, 500U);
  EXPECT_LE(log_.largest, 1000U);
  EXPECT_EQ(Fetched("g"), 99);
}

TEST_F(GroupCoordinatorTest, AWriteThatIsTooLargeFailsAlone) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.max_batch_bytes = 1000;
  // The first write is being appended while the others queue up.
  std::vector<kafka::OffsetCommitRequest> requests;
  for (int i = 0; i < 4; ++i) requests.push_back(Commit("g", 10 + i, i % 3));
  requests[2].topics[0].partitions[0].committed_metadata = kafka::Text(std::string(2000, 'x'));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (const auto& request : requests)
    responses.push_back(Begin(coordinator_->OffsetCommit(request, 9, nullptr)));
  world_.RunFor(absl::Seconds(1));
  std::vector<int16_t> errors;
  for (const auto& response : responses) {
    ASSERT_TRUE(response->has_value());
    errors.push_back((*response)->topics.at(0).partitions.at(0).error_code);
  }
  EXPECT_EQ(errors, (std::vector<int16_t>{0, 0, Code(ErrorCode::kUnknownServerError), 0}));
  EXPECT_EQ(Fetched("g"), 13);
}

// Groups with many members produce such large records.
TEST_F(GroupCoordinatorTest, CompressionLetsLargeWriteFit) {
  config_.offsets_topic_compression_codec = kafka::Codec::kZstd;
  Start();
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.max_batch_bytes = 1000;
  kafka::OffsetCommitRequest large = Commit("g", 7);
  large.topics[0].partitions[0].committed_metadata = kafka::Text(std::string(2000, 'x'));
  EXPECT_EQ(CommitError(large), 0);
  EXPECT_LE(log_.largest, 1000U);
  Start();
  ElectAll(2);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), 7);
}

TEST_F(GroupCoordinatorTest, LimitsQueuedWrites) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.delay = absl::Minutes(2);  // Appends stall, as with too few in-sync replicas.
  kafka::OffsetCommitRequest large = Commit("g", 1);
  large.topics[0].partitions[0].committed_metadata = kafka::Text(std::string(4000, 'x'));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (size_t bytes = 0; bytes < 2 * ShardDriver::kMaxQueuedBytes; bytes += 4000)
    responses.push_back(Begin(coordinator_->OffsetCommit(large, 9, nullptr)));
  world_.RunFor(absl::Milliseconds(100));
  const auto refused = static_cast<size_t>(std::count_if(
      responses.begin(), responses.end(), [](const auto& response) { return response->has_value(); }));
  ASSERT_GT(refused, responses.size() / 3);
  EXPECT_LT(refused, responses.size() * 2 / 3);
  EXPECT_EQ((*responses.back())->topics.at(0).partitions.at(0).error_code,
            Code(ErrorCode::kCoordinatorNotAvailable));
  EXPECT_EQ(Fetched("g"), -1) << "reads still succeed";
  log_.delay = absl::Milliseconds(5);
  world_.RunFor(absl::Minutes(3));
  EXPECT_EQ(CommitError(Commit("g", 2)), 0);
  EXPECT_EQ(Fetched("g"), 2);
}

TEST_F(GroupCoordinatorTest, RunsFullGroupLifecycle) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  kafka::JoinGroupRequest join = NewMember();
  const RequestOrigin origin{"c", "/127.0.0.1"};
  kafka::JoinGroupResponse first = Do(coordinator_->JoinGroup(origin, join, 9));
  ASSERT_EQ(first.error_code, Code(ErrorCode::kMemberIdRequired));
  join.member_id = first.member_id;
  const env::MonotonicTime before = world_.now();
  const kafka::JoinGroupResponse joined = Do(coordinator_->JoinGroup(origin, join, 9));
  ASSERT_EQ(joined.error_code, 0);
  EXPECT_EQ(joined.generation_id, 1);
  EXPECT_GE(world_.now() - before, absl::Milliseconds(100)) << "the initial delay";
  kafka::SyncGroupRequest sync;
  sync.group_id = "g";
  sync.generation_id = 1;
  sync.member_id = joined.member_id;
  EXPECT_EQ(Do(coordinator_->SyncGroup(sync, 5)).error_code, Code(ErrorCode::kInconsistentGroupProtocol));
  sync.assignments.push_back({joined.member_id, "mine"});
  const kafka::SyncGroupResponse synced = Do(coordinator_->SyncGroup(sync, 3));
  EXPECT_EQ(synced.error_code, 0);
  EXPECT_EQ(synced.assignment.view(), "mine");
  // The member survives when the shard is reloaded from the log.
  ResignAll(2);
  ElectAll(3);
  world_.RunFor(absl::Seconds(1));
  std::vector<std::string_view> ids = {"g", "nobody"};
  kafka::DescribeGroupsResponse described = Do(coordinator_->DescribeGroups(ids, 6));
  ASSERT_EQ(described.groups.size(), 2u);
  const auto& g = described.groups[0].group_id.view() == "g" ? described.groups[0] : described.groups[1];
  EXPECT_EQ(g.group_state.view(), "Stable");
  ASSERT_EQ(g.members.size(), 1u);
  EXPECT_EQ(g.members[0].member_assignment.view(), "mine");
  EXPECT_EQ(g.members[0].client_host.view(), "/127.0.0.1");
  // The member sends no heartbeats, so a timer expires its session.
  world_.RunFor(absl::Seconds(7));
  ids = {"g"};
  EXPECT_EQ(Do(coordinator_->DescribeGroups(ids, 6)).groups.at(0).group_state.view(), "Empty");
  EXPECT_EQ(Do(coordinator_->DeleteGroups(ids)).results.at(0).error_code, 0);
  EXPECT_EQ(Do(coordinator_->DeleteGroups(ids)).results.at(0).error_code, Code(ErrorCode::kGroupIdNotFound));
}

TEST_F(GroupCoordinatorTest, FailsWaitingRequestsWhenLeadershipIsLost) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const kafka::JoinGroupRequest join = NewMember();
  const RequestOrigin origin{"c", "/127.0.0.1"};
  const auto waiting = Begin(coordinator_->JoinGroup(origin, join, 3));
  const kafka::OffsetCommitRequest commit = Commit("g", 5);
  const auto committing = Begin(coordinator_->OffsetCommit(commit, 9, nullptr));
  ResignAll(2);
  world_.RunFor(absl::Milliseconds(50));
  ASSERT_TRUE(waiting->has_value());
  EXPECT_EQ((*waiting)->error_code, Code(ErrorCode::kNotCoordinator));
  ASSERT_TRUE(committing->has_value());
}

TEST_F(GroupCoordinatorTest, ReportsFailedAndTimedOutAppends) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit("g", 1)), 0);
  log_.failure = absl::UnavailableError("too few in-sync replicas");
  EXPECT_EQ(CommitError(Commit("g", 2)), Code(ErrorCode::kCoordinatorNotAvailable));
  log_.failure = absl::FailedPreconditionError("not the leader");
  EXPECT_EQ(CommitError(Commit("g", 2)), Code(ErrorCode::kNotCoordinator));
  log_.failure = absl::OkStatus();
  EXPECT_EQ(Fetched("g"), 1);
  log_.delay = absl::Seconds(20);
  const env::MonotonicTime before = world_.now();
  EXPECT_EQ(CommitError(Commit("g", 3)), Code(ErrorCode::kCoordinatorNotAvailable));
  EXPECT_LE(world_.now() - before, absl::Seconds(6));
  EXPECT_EQ(Fetched("g"), 1);
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Fetched("g"), 3);
}

TEST_F(GroupCoordinatorTest, ResolvesTopicsByNameOrIdDependingOnVersion) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  for (const int16_t version : {int16_t{2}, int16_t{9}, int16_t{10}})
    EXPECT_EQ(CommitError(Commit("g", 7), version), 0);
  for (const int16_t version : {int16_t{1}, int16_t{7}, int16_t{8}, int16_t{10}})
    EXPECT_EQ(Fetched("g", version), 7);
  kafka::OffsetCommitRequest request = Commit("g", 8, 3);  // Partition 3 does not exist.
  auto& unknown = request.topics.emplace_back();
  unknown.name = "unknown";
  unknown.topic_id = Uuid(9, 9);
  unknown.partitions.push_back({0, 1});
  request.topics[0].partitions.push_back({1, 8});
  kafka::OffsetCommitResponse response = Do(coordinator_->OffsetCommit(request, 9, nullptr));
  ASSERT_EQ(response.topics.size(), 2u);
  EXPECT_EQ(response.topics[0].partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(response.topics[0].partitions.at(1).error_code, 0);
  EXPECT_EQ(response.topics[1].partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  response = Do(coordinator_->OffsetCommit(request, 10, nullptr));
  EXPECT_EQ(response.topics.at(1).partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicId));
  const TopicFilter nobody = [](std::string_view) { return false; };
  response = Do(coordinator_->OffsetCommit(request, 9, nobody));
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, Code(ErrorCode::kTopicAuthorizationFailed));
  coordinator_->OnTopicsDeleted({{Uuid(1, 2), "t"}});
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), -1);
}

TEST_F(GroupCoordinatorTest, AVisitorSeesAllGroups) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  for (int i = 0; i < 300; ++i) EXPECT_EQ(CommitError(Commit("g" + std::to_string(i), i)), 0);
  std::map<std::string, int64_t> seen;
  const GroupCoordinator::GroupVisitor visitor = [&](PartitionIndex partition, const GroupView& view) {
    EXPECT_EQ(partition, coordinator_->PartitionFor(view.group.id()));
    ASSERT_EQ(view.offsets.size(), 1u);
    EXPECT_GT(view.offsets[0].committed->commit_timestamp_ms, 0);
    seen[view.group.id()] = view.offsets[0].committed->offset;
  };
  env::Spawn(*node_.env().executors[0], coordinator_->VisitGroups(visitor));
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(seen.size(), 300u);
  EXPECT_EQ(seen["g77"], 77);
}

TEST_F(GroupCoordinatorTest, RetriesALoadAfterAReadErrorAndServesNothingMeanwhile) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  for (int i = 0; i < 20; ++i) ASSERT_EQ(CommitError(Commit("g", i)), 0);
  int epoch = 1;
  for (const Status& failure : {absl::DataLossError("wrong checksum"), absl::InternalError("I/O error")}) {
    log_.read_failure = failure;
    ResignAll(++epoch);
    ElectAll(++epoch);
    world_.RunFor(absl::Minutes(1));
    EXPECT_LE(Fetched("g"), -1000) << "the first read returned only outdated offsets";
    EXPECT_EQ(coordinator_->Stats().memory_bytes, 0u);
    log_.read_failure = OkStatus();
    world_.RunFor(absl::Minutes(1));
    EXPECT_EQ(Fetched("g"), 19);
  }
}

TEST_F(GroupCoordinatorTest, ReloadsIfAnotherBrokerMayHaveLedInBetween) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(CommitError(Commit("g", 1)), 0);
  CommittedOffset offset;
  offset.offset = 2;
  const std::string batch = EncodeBatch({OffsetRecord("g", "t", 0, offset), {"\x7f\x7f", "unknown"}}, 1);
  ASSERT_TRUE(Do(log_.Append(coordinator_->PartitionFor("g"), batch)).ok());
  ElectAll(3);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), 2);
  EXPECT_EQ(coordinator_->Stats().unreadable_records, 1u);
}

TEST_F(GroupCoordinatorTest, RefusesAMemberWhoseIdWouldBeTooLong) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const std::string longest(32'730, 'x');
  const std::string too_long = longest + "x";
  kafka::JoinGroupRequest join = NewMember();
  EXPECT_EQ(Do(coordinator_->JoinGroup({longest, "/a"}, join, 9)).member_id.size(), 32'767u);
  EXPECT_EQ(Do(coordinator_->JoinGroup({too_long, "/a"}, join, 2)).error_code,
            Code(ErrorCode::kUnknownServerError));
  join.group_instance_id = kafka::Text(too_long);
  EXPECT_EQ(Do(coordinator_->JoinGroup({"c", "/a"}, join, 9)).error_code,
            Code(ErrorCode::kUnknownServerError));
}

TEST_F(GroupCoordinatorTest, AWriteThatCannotBeEncodedFails) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit(std::string(32'768, 'g'), 1)), Code(ErrorCode::kUnknownServerError));
  EXPECT_EQ(log_.appends, 0);
  EXPECT_EQ(coordinator_->Stats().memory_bytes, 0u);
}

TEST_F(GroupCoordinatorTest, GroupsWhoseTombstonesExceedABatchAreDeletedAndExpire) {
  config_.offsets_retention_minutes = 5;
  Start();
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.max_batch_bytes = 100'000;
  std::vector<std::string> ids;
  for (int i = 0; i < 120; ++i) {
    ids.push_back(std::string(30'000, 'g') + std::to_string(i));
    for (int32_t partition = 0; partition < 3; ++partition)
      ASSERT_EQ(CommitError(Commit(ids.back(), 1, partition)), 0);
  }
  const kafka::DeleteGroupsResponse deleted = Do(coordinator_->DeleteGroups({ids.begin(), ids.begin() + 60}));
  ASSERT_EQ(deleted.results.size(), 60u);
  for (const auto& result : deleted.results) EXPECT_EQ(result.error_code, 0);
  world_.RunFor(absl::Minutes(11));
  EXPECT_EQ(coordinator_->Stats().memory_bytes, 0u);
}

TEST_F(GroupCoordinatorTest, RepeatedElementsAreAnsweredOnce) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(CommitError(Commit("g", 5)), 0);
  kafka::OffsetFetchRequest fetch;
  for (int i = 0; i < 100; ++i) {
    FetchGroupRequest& group = fetch.groups.emplace_back();
    group.group_id = "g";
    group.topics->emplace_back().name = "t";
    group.topics->back().partition_indexes = {0, 0, i % 3};
    if (i % 2 == 1) group.topics.reset();
  }
  const kafka::OffsetFetchResponse fetched = Do(coordinator_->OffsetFetch(fetch, 8, nullptr, nullptr));
  ASSERT_EQ(fetched.groups.size(), 2u);
  ASSERT_EQ(fetched.groups[0].topics.size(), 1u);
  EXPECT_EQ(fetched.groups[0].topics[0].partitions.size(), 3u);
  EXPECT_EQ(fetched.groups[1].topics.at(0).partitions.at(0).committed_offset, 5);

  std::vector<std::string_view> ids(100, "g");
  EXPECT_EQ(Do(coordinator_->DescribeGroups(ids, 6)).groups.size(), 1u);
  ids.resize(kMaxGroupRequestElements + 1);
  EXPECT_EQ(Do(coordinator_->DescribeGroups(ids, 6)).groups.at(0).error_code,
            Code(ErrorCode::kInvalidRequest));
}

TEST(GroupPartition, MatchesJavaStringHash) {
  // The expected values come from java.lang.String.hashCode().
  EXPECT_EQ(kafka::JavaHash(""), 0);
  EXPECT_EQ(kafka::JavaHash("a"), 97);
  EXPECT_EQ(kafka::JavaHash("polygenelubricants"), INT32_MIN);
  EXPECT_EQ(kafka::JavaHash("\xc3\xa4"), 228);                         // One UTF-16 code unit.
  EXPECT_EQ(kafka::JavaHash("\xf0\x9f\x90\xa6"), 55357 * 31 + 56358);  // A surrogate pair.
  EXPECT_EQ(kafka::PartitionForGroup("polygenelubricants", 50), PartitionIndex(0));
  // Apache Kafka stored these groups in partition 3 of 5.
  EXPECT_EQ(kafka::PartitionForGroup("g-classic", 5), PartitionIndex(3));
  EXPECT_EQ(kafka::PartitionForGroup("g-new", 5), PartitionIndex(3));
}

}  // namespace
}  // namespace dohle::coordinator
