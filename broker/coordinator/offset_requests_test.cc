// Tests how offset requests are converted, checked and merged outside of the shards.
#include <gtest/gtest.h>

#include "broker/coordinator/state/group_limits.h"
#include "broker/coordinator/testing/coordinator_fixture.h"

namespace dohle::coordinator {
namespace {

using OffsetRequestsTest = CoordinatorFixture;

TEST_F(OffsetRequestsTest, ResolvesTopicsByNameOrIdDependingOnVersion) {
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
  kafka::OffsetCommitResponse response = Do(coordinator_->offsets().Commit(request, 9, nullptr));
  ASSERT_EQ(response.topics.size(), 2u);
  EXPECT_EQ(response.topics[0].partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  EXPECT_EQ(response.topics[0].partitions.at(1).error_code, 0);
  EXPECT_EQ(response.topics[1].partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicOrPartition));
  response = Do(coordinator_->offsets().Commit(request, 10, nullptr));
  EXPECT_EQ(response.topics.at(1).partitions.at(0).error_code, Code(ErrorCode::kUnknownTopicId));
  const TopicFilter nobody = [](std::string_view) { return false; };
  response = Do(coordinator_->offsets().Commit(request, 9, nobody));
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, Code(ErrorCode::kTopicAuthorizationFailed));
  coordinator_->OnTopicsDeleted({{Uuid(1, 2), "t"}});
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("g"), -1);
}

TEST_F(OffsetRequestsTest, OnlyTheImportReachesATopicThatIsBeingRestored) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(Do(coordinator_->JoinGroup({}, NewMember(), 3)).error_code, 0);
  topics_.restoring = true;
  EXPECT_EQ(CommitError(Commit("other", 1)), Code(ErrorCode::kCoordinatorLoadInProgress));
  kafka::OffsetFetchRequest fetch;
  fetch.group_id = "g";
  fetch.topics->emplace_back().name = "t";
  fetch.topics->back().partition_indexes = {0};
  const OffsetRequests& offsets = coordinator_->offsets();
  EXPECT_EQ(Do(offsets.Fetch(fetch, 6, nullptr, nullptr)).error_code,
            Code(ErrorCode::kCoordinatorLoadInProgress));
  EXPECT_EQ(Do(offsets.Fetch(fetch, 7, nullptr, nullptr)).topics.at(0).partitions.at(0).error_code,
            Code(ErrorCode::kUnstableOffsetCommit));
  EXPECT_EQ(Do(offsets.Import(Commit("g", 7))), ErrorCode::kNone);
  EXPECT_EQ(Do(offsets.Import(Commit("other", 8))), ErrorCode::kNone);
  topics_.restoring = false;
  EXPECT_EQ(Do(offsets.Import(Commit("g", 9))), ErrorCode::kUnknownTopicId);
  EXPECT_EQ(Fetched("g"), 7);
  EXPECT_EQ(Fetched("other"), 8);
}

TEST_F(OffsetRequestsTest, AFetchThatMustWaitIsHeldAndThenGetsAnErrorInEachPartition) {
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(CommitError(Commit("g", 7)), 0);
  topics_.restoring = true;
  kafka::OffsetFetchRequest fetch;
  fetch.group_id = "g";
  fetch.topics->push_back({"t", {0}});
  const env::Clock& clock = node_.env().clock;
  for (int16_t version = 1; version <= 7; ++version) {
    SCOPED_TRACE(version);
    const env::MonotonicTime began = clock.Now();
    const auto entry =
        Do(coordinator_->offsets().Fetch(fetch, version, nullptr, nullptr)).topics.at(0).partitions.at(0);
    EXPECT_EQ(entry.error_code,
              Code(version < 7 ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kUnstableOffsetCommit));
    EXPECT_EQ(entry.committed_offset, version < 7 ? -1 : -1000);
    EXPECT_GT(clock.Now() - began, absl::Seconds(8));
    EXPECT_LT(clock.Now() - began, absl::Seconds(10));
  }
  const env::MonotonicTime began = clock.Now();
  env::Executor& executor = *node_.env().executors[0];
  executor.Post([&] { executor.RunAfter(absl::Seconds(3), [this] { topics_.restoring = false; }); });
  EXPECT_EQ(Fetched("g"), 7);
  EXPECT_LT(clock.Now() - began, absl::Seconds(4));
}

env::Task<bool> BarrierResult(bool current) { co_return current; }

TEST_F(OffsetRequestsTest, ReportsNoOffsetOnlyWithCurrentMetadata) {
  env::Env& env = node_.env();
  GroupCoordinator::Parts parts{env.clock, env.random, env.blocking_pool, log_, topics_, env.executors};
  bool current = false, reveals_restore = false;
  parts.restore_barrier = [&](bool) {
    topics_.restoring = reveals_restore;
    return BarrierResult(current);
  };
  coordinator_ = std::make_unique<GroupCoordinator>(config_, parts);
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(CommitError(Commit("g", 7)), 0);
  EXPECT_EQ(Fetched("g"), 7);
  EXPECT_EQ(Fetched("new"), -1000 * Code(ErrorCode::kCoordinatorLoadInProgress));
  current = true;
  EXPECT_EQ(Fetched("new"), -1);
  reveals_restore = true;
  kafka::OffsetFetchRequest fetch;
  fetch.group_id = "new";
  fetch.topics->push_back({"t", {0}});
  EXPECT_EQ(
      Do(coordinator_->offsets().Fetch(fetch, 7, nullptr, nullptr)).topics.at(0).partitions.at(0).error_code,
      Code(ErrorCode::kUnstableOffsetCommit));
}

TEST_F(OffsetRequestsTest, WithoutAControllerOnlyAnAnnouncedReplacementDelaysNewGroups) {
  env::Env& env = node_.env();
  GroupCoordinator::Parts parts{env.clock, env.random, env.blocking_pool, log_, topics_, env.executors};
  parts.restore_barrier = &BarrierResult;
  coordinator_ = std::make_unique<GroupCoordinator>(config_, parts);
  ElectAll(1);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Fetched("new"), -1);
  topics_.may_be_replaced = true;
  EXPECT_EQ(Fetched("new"), -1000 * Code(ErrorCode::kCoordinatorLoadInProgress));
}

TEST_F(OffsetRequestsTest, RepeatedElementsAreAnsweredOnce) {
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
  const kafka::OffsetFetchResponse fetched = Do(coordinator_->offsets().Fetch(fetch, 8, nullptr, nullptr));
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

}  // namespace

}  // namespace dohle::coordinator
