// Tests the memory limits on a shard whose writes succeed or fail at once.
#include "broker/coordinator/state/group_budget.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/coordinator/testing/shard_harness.h"
#include "broker/coordinator/testing/shard_text.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

class GroupBudgetTest : public testing::Test {
 protected:
  GroupBudgetTest() {
    config_.max_bytes = 2 << 20;
    config_.max_bytes_per_address = 1 << 20;
    config_.max_member_bytes_per_group = config_.max_offset_bytes_per_group = 256 << 10;
    config_.group_initial_rebalance_delay_ms = 0;
    Reload();
  }

  // Replaces the shard and the budget, as a restart does.
  void Reload() {
    budget_ = std::make_shared<GroupBudget>(config_.max_bytes, config_.max_bytes_per_address);
    shard_ = std::make_unique<GroupShard>(config_, random_, nullptr, budget_);
    shard_->StartLoading(now_);
    for (const Record& record : log_) {
      ASSERT_TRUE(shard_->Replay(Offset(0), kNoProducerId, record.key, record.value).ok());
      if (!record.address.empty()) shard_->ReplayAddress(record.key, record.address);
    }
    Apply(shard_->OnLoaded(now_));
  }

  void Apply(Effects effects) {
    for (Reply& reply : effects.replies) {
      if (reply.request == last_request_) response_ = std::move(reply.response);
    }
    if (effects.writes.empty()) return;
    if (writes_fail_) return Apply(shard_->OnWriteFailed(ErrorCode::kNotCoordinator, now_));
    for (const Write& write : effects.writes)
      log_.insert(log_.end(), write.records.begin(), write.records.end());
    Apply(shard_->OnWritten(effects.writes.back().position, Offset(0), now_));
  }

  void AdvanceTime(absl::Duration duration) {
    now_.monotonic = now_.monotonic + duration;
    now_.wall_ms += absl::ToInt64Milliseconds(duration);
    while (shard_->NextDeadline() <= now_.monotonic) Apply(shard_->Advance(now_));
  }

  ErrorCode Commit(std::string_view group, std::string_view address, int32_t partition = 0,
                   size_t metadata_size = 0) {
    kafka::OffsetCommitRequest request;
    request.group_id = group;
    request.topics.emplace_back().name = "t";
    request.topics[0].partitions.push_back({partition, 1, -1, kafka::Text(std::string(metadata_size, 'x'))});
    Apply(shard_->Commit({++last_request_, 9, "c", address}, request, now_));
    return kafka::ErrorFromCode(
        std::get<kafka::OffsetCommitResponse>(response_).topics.at(0).partitions.at(0).error_code);
  }

  // Returns kNone if the member has joined or is waiting.
  ErrorCode Join(std::string_view group, std::string_view address, size_t metadata_size = 20,
                 int16_t version = 3) {
    kafka::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = request.rebalance_timeout_ms = 10'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", kafka::Text(std::string(metadata_size, 'x'))});
    response_ = kafka::JoinGroupResponse();
    Apply(shard_->Join({++last_request_, version, "c", address}, request, now_));
    return kafka::ErrorFromCode(std::get<kafka::JoinGroupResponse>(response_).error_code);
  }

  // Lets the only member of a new group assign itself `assignment_size` bytes.
  ErrorCode JoinAndSync(std::string_view group, std::string_view address, size_t assignment_size) {
    if (const ErrorCode error = Join(group, address); error != ErrorCode::kNone) return error;
    AdvanceTime(absl::ZeroDuration());
    const auto joined = std::get<kafka::JoinGroupResponse>(response_);
    kafka::SyncGroupRequest request;
    request.group_id = group;
    request.generation_id = joined.generation_id;
    request.member_id = joined.member_id;
    request.assignments.push_back({joined.member_id, kafka::Text(std::string(assignment_size, 'x'))});
    Apply(shard_->Sync({++last_request_, 3, "c", address}, request, now_));
    return kafka::ErrorFromCode(std::get<kafka::SyncGroupResponse>(response_).error_code);
  }

  // Creates groups until that is refused, and then adds offsets to them until that is refused too.
  void Exhaust(const std::string& address) {
    int groups = 0;
    while (groups < 10'000 && Commit(address + std::to_string(groups), address) == ErrorCode::kNone) ++groups;
    ASSERT_LT(groups, 10'000);
    for (int group = 0; group < groups; ++group) {
      for (int32_t partition = 1;
           Commit(address + std::to_string(group), address, partition) == ErrorCode::kNone;) {
        ASSERT_LT(++partition, 10'000);
      }
    }
  }

  GroupConfig config_;
  CountingRandom random_;
  Instant now_;
  std::shared_ptr<GroupBudget> budget_;
  std::unique_ptr<GroupShard> shard_;
  std::vector<Record> log_;
  Response response_;
  RequestId last_request_ = 0;
  bool writes_fail_ = false;
};

TEST_F(GroupBudgetTest, OneAddressCannotStopOtherAddresses) {
  Exhaust("/hostile");
  EXPECT_LE(budget_->used_bytes(), config_.max_bytes_per_address);
  EXPECT_GT(budget_->refusals(), 0u);
  EXPECT_EQ(Commit("new", "/hostile"), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(Join("new", "/hostile"), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(JoinAndSync("new", "/other", 100), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, ExistingGroupsCommitAndRebalanceWhenTheBudgetIsExhausted) {
  ASSERT_EQ(Commit("existing", "/a"), ErrorCode::kNone);
  for (const char* address : {"/a", "/b", "/c"}) Exhaust(address);
  EXPECT_LE(budget_->used_bytes(), config_.max_bytes);
  EXPECT_EQ(Commit("new", "/d"), ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(Commit("existing", "/a"), ErrorCode::kNone);
  EXPECT_EQ(Commit("existing", "/a", 1), ErrorCode::kNone);
  EXPECT_EQ(JoinAndSync("existing", "/a", 100), ErrorCode::kNone);
  EXPECT_EQ(Join("existing", "/a"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, LargeRequestsLeaveRoomForNewGroups) {
  int groups = 0;
  while (groups < 1000 && Join(std::to_string(groups), "/a", 20'000) == ErrorCode::kNone) ++groups;
  EXPECT_LT(groups, 30);
  EXPECT_EQ(Join("ordinary", "/a"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, MembersAssignmentsAndOffsetsAreLimitedForEachGroup) {
  EXPECT_EQ(Join("members", "/a", 100'000), ErrorCode::kNone);
  EXPECT_EQ(Join("members", "/a", 100'000), ErrorCode::kGroupMaxSizeReached);
  EXPECT_EQ(JoinAndSync("assignment", "/a", 300'000), ErrorCode::kUnknownServerError);
  int32_t partition = 0;
  while (partition < 1000 && Commit("offsets", "/a", partition, 4000) == ErrorCode::kNone) ++partition;
  EXPECT_EQ(Commit("offsets", "/a", partition, 4000), ErrorCode::kInvalidCommitOffsetSize);
  EXPECT_EQ(Commit("offsets", "/a", 0, 4000), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, UnusedMemberIdsMakeRoomForRealMembers) {
  for (int i = 0; i < 2000; ++i) ASSERT_EQ(Join("g", "/a", 20, 9), ErrorCode::kMemberIdRequired);
  EXPECT_LT(budget_->used_bytes(), 2 * config_.max_member_bytes_per_group);
  EXPECT_EQ(Join("g", "/a"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, LoadedStateIsAcceptedBeyondTheLimits) {
  Exhaust("/a");
  const size_t offsets = shard_->offset_count();
  config_.max_bytes = 1000;
  Reload();
  EXPECT_EQ(shard_->offset_count(), offsets);
  EXPECT_GT(budget_->used_bytes(), 500'000u);
  EXPECT_EQ(Commit("/a0", "/a"), ErrorCode::kNone);
  EXPECT_EQ(JoinAndSync("/a0", "/a", 100), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, FailoversDoNotLetOneAddressFillTheMemoryWithIdleGroups) {
  int groups = 0;
  for (int failover = 0; failover < 3; ++failover) {
    while (Commit(std::to_string(groups++), "/a") == ErrorCode::kNone) ASSERT_LT(groups, 1000);
    Reload();
  }
  EXPECT_EQ(budget_->used_by("/a"), budget_->used_bytes());
  EXPECT_LE(budget_->used_bytes(), config_.max_bytes_per_address);
  EXPECT_EQ(Commit("other", "/b"), ErrorCode::kNone);
}

TEST_F(GroupBudgetTest, AGroupWithoutAStoredAddressBelongsToItsNextClient) {
  ASSERT_EQ(Commit("assigned", "/a"), ErrorCode::kNone);
  ASSERT_EQ(JoinAndSync("joined", "/b", 100), ErrorCode::kNone);
  for (Record& record : log_) record.address.clear();
  Reload();
  ASSERT_EQ(Commit("assigned", "/a"), ErrorCode::kNone);
  EXPECT_GT(budget_->used_by("/a"), 0u);
  std::string addresses;
  shard_->Visit("assigned",
                [&](const GroupView& view) { addresses += view.group.reservation.first_address(); });
  shard_->Visit("joined", [&](const GroupView& view) {
    addresses += view.group.SummarizeMembers([](std::string_view) { return true; }).client_host;
  });
  EXPECT_EQ(addresses, "/a/b");
}

TEST_F(GroupBudgetTest, MemoryIsReleased) {
  ASSERT_EQ(Commit("g", "/a", 0, 1000), ErrorCode::kNone);
  ASSERT_EQ(JoinAndSync("g", "/b", 200'000), ErrorCode::kNone);
  ASSERT_EQ(Join("g", "/c", 20, 9), ErrorCode::kMemberIdRequired);
  EXPECT_GT(budget_->used_bytes(), 200'000u);
  writes_fail_ = true;
  EXPECT_EQ(Commit("failed", "/a"), ErrorCode::kNotCoordinator);
  writes_fail_ = false;
  AdvanceTime(absl::Minutes(1));
  EXPECT_LT(budget_->used_bytes(), 100'000u);
  shard_->Visit("g", [](const GroupView& view) {
    EXPECT_EQ(view.group.member_bytes(), ProtocolTypeBytes(sizeof("consumer") - 1));
  });
  AdvanceTime(absl::Hours(8 * 24));
  EXPECT_EQ(budget_->used_bytes(), 0u);
}

TEST(OffsetStoreTest, CountsTheBytesOfTheNewestVersions) {
  OffsetStore store;
  CommittedOffset offset;
  store.Put("g", "t", 0, offset, kLoaded);
  const size_t bytes = store.BytesOf("g");
  offset.metadata.assign(100, 'x');
  const size_t growth_bytes = store.TopicGrowthBytes("g", "u") + store.OffsetGrowthBytes("g", "u", 0, 100);
  store.Put("g", "u", 0, offset, 1);
  EXPECT_EQ(store.BytesOf("g"), bytes + growth_bytes);
  store.Erase("g", "t", 0, 1);
  store.Revert({"g", "t", 0}, 0);
  store.Revert({"g", "u", 0}, 0);
  EXPECT_EQ(store.BytesOf("g"), bytes);
}

TEST(SubscriptionParserTest, CollectsDistinctTopicsUpToItsLimit) {
  const std::string first = Subscription("b+a+b");
  const std::string second = Subscription("c+a");
  SubscriptionParser parser;
  for (size_t i = 0; i < SubscriptionParser::kMaxNames; ++i) ASSERT_TRUE(parser.AddSubscription(first));
  EXPECT_TRUE(parser.AddSubscription(second));
  EXPECT_FALSE(parser.AddSubscription("x"));
  // This is a valid subscription to 2^18 empty names.
  const std::string too_long = std::string("\0\0\0\4\0\0", 6) + std::string(size_t{2} << 18, '\0');
  EXPECT_FALSE(parser.AddSubscription(too_long));
  const kafka::TopicSet topics(parser.TakeTopics());
  for (const char* topic : {"a", "b", "c"}) EXPECT_TRUE(topics.Contains(topic));
  for (const char* topic : {"", "ab", "d"}) EXPECT_FALSE(topics.Contains(topic));
}

}  // namespace
}  // namespace dohle::coordinator
