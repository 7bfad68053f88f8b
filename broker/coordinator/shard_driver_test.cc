// Tests the shard runtime with group shards in the simulator: group commit, timeouts, loading and leadership
// changes.
#include <gtest/gtest.h>

#include <algorithm>

#include "broker/coordinator/runtime/write_queue.h"
#include "broker/coordinator/testing/coordinator_fixture.h"

namespace dohle::coordinator {
namespace {

using ShardDriverTest = CoordinatorFixture;

TEST_F(ShardDriverTest, ServesOnlyLoadedPartitions) {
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
  const LedPartitions leads = [](PartitionIndex) { return true; };
  EXPECT_EQ(Do(coordinator_->ListGroups(list, nullptr, leads)).error_code,
            Code(ErrorCode::kCoordinatorLoadInProgress));
  // An election with a stale epoch is ignored.
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit("g", 2)), Code(ErrorCode::kNotCoordinator));
  ElectAll(3);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), 1);
}

TEST_F(ShardDriverTest, BatchesWritesDuringAnAppend) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  std::vector<kafka::OffsetCommitRequest> requests;
  for (int i = 0; i < 100; ++i) requests.push_back(Commit("g", i));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (size_t i = 0; i < requests.size(); ++i) {
    responses.push_back(Begin(coordinator_->offsets().Commit(requests[i], 9, nullptr), i % 2));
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

TEST_F(ShardDriverTest, BatchesFollowTheTopicsLimit) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const auto commit_all = [&] {
    std::vector<kafka::OffsetCommitRequest> requests;
    for (int i = 0; i < 100; ++i) requests.push_back(Commit("g", i));
    std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
    for (const auto& request : requests) {
      responses.push_back(Begin(coordinator_->offsets().Commit(request, 9, nullptr)));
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

TEST_F(ShardDriverTest, AWriteThatIsTooLargeFailsAlone) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.max_batch_bytes = 1000;
  // The first write is being appended while the others queue up.
  std::vector<kafka::OffsetCommitRequest> requests;
  for (int i = 0; i < 4; ++i) requests.push_back(Commit("g", 10 + i, i % 3));
  requests[2].topics[0].partitions[0].committed_metadata = kafka::Text(std::string(2000, 'x'));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (const auto& request : requests)
    responses.push_back(Begin(coordinator_->offsets().Commit(request, 9, nullptr)));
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
TEST_F(ShardDriverTest, CompressionLetsLargeWriteFit) {
  config_.offsets_topic_compression_codec = static_cast<int32_t>(kafka::Codec::kZstd);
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

TEST_F(ShardDriverTest, LimitsQueuedWrites) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  log_.delay = absl::Minutes(2);  // Appends stall, as with too few in-sync replicas.
  kafka::OffsetCommitRequest large = Commit("g", 1);
  large.topics[0].partitions[0].committed_metadata = kafka::Text(std::string(4000, 'x'));
  std::vector<std::shared_ptr<std::optional<kafka::OffsetCommitResponse>>> responses;
  for (size_t bytes = 0; bytes < 2 * WriteQueue::kMaxQueuedBytes; bytes += 4000)
    responses.push_back(Begin(coordinator_->offsets().Commit(large, 9, nullptr)));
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

TEST_F(ShardDriverTest, FailsWaitingRequestsWhenLeadershipIsLost) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  const kafka::JoinGroupRequest join = NewMember();
  const RequestOrigin origin{"c", "/127.0.0.1"};
  const auto waiting = Begin(coordinator_->JoinGroup(origin, join, 3));
  const kafka::OffsetCommitRequest commit = Commit("g", 5);
  const auto committing = Begin(coordinator_->offsets().Commit(commit, 9, nullptr));
  ResignAll(2);
  world_.RunFor(absl::Milliseconds(50));
  ASSERT_TRUE(waiting->has_value());
  EXPECT_EQ((*waiting)->error_code, Code(ErrorCode::kNotCoordinator));
  ASSERT_TRUE(committing->has_value());
}

TEST_F(ShardDriverTest, ReportsFailedAndTimedOutAppends) {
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

TEST_F(ShardDriverTest, RetriesALoadAfterAReadErrorAndServesNothingMeanwhile) {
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

TEST_F(ShardDriverTest, ALoadStartsAgainIfCompactionRemovesTombstones) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  for (int i = 0; i < 20; ++i) ASSERT_EQ(CommitError(Commit("g", i)), 0);
  log_.removes_tombstones = true;
  ResignAll(2);
  ElectAll(3);
  world_.RunFor(absl::Seconds(10));
  EXPECT_LE(Fetched("g"), -1000) << "the load has combined two versions of the log";
  log_.removes_tombstones = false;
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Fetched("g"), 19);
}

TEST_F(ShardDriverTest, ReloadsIfAnotherBrokerMayHaveLedInBetween) {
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

TEST_F(ShardDriverTest, AWriteThatCannotBeEncodedFails) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(CommitError(Commit(std::string(32'768, 'g'), 1)), Code(ErrorCode::kUnknownServerError));
  EXPECT_EQ(log_.appends, 0);
  EXPECT_EQ(coordinator_->Stats().memory_bytes, 0u);
}

}  // namespace

}  // namespace dohle::coordinator
