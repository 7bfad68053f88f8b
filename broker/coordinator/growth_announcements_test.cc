// Tests growth announcements on a shard whose log is a vector, so that it can be reloaded at any point.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/coordinator/group_shard.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"

namespace dohle::coordinator {
namespace {

// The cluster has one topic, "orders", whose id and partition count a test can change.
class GrowingTopic : public TopicLookup {
 public:
  std::optional<Topic> Find(std::string_view name) const override {
    return name == "orders" ? std::optional(topic) : std::nullopt;
  }
  std::optional<std::string> NameOf(const Uuid&) const override { return "orders"; }

  Topic topic{Uuid(1, 2), 2};
};

class GrowthAnnouncementsTest : public testing::Test {
 protected:
  using OffsetsByPartition = std::map<int32_t, int64_t>;

  GrowthAnnouncementsTest() { Reload(); }

  // Replaces the shard with one that has replayed the log, as a new coordinator does.
  void Reload() {
    shard_ = std::make_unique<GroupShard>(config_, node_.env().random, &topics_);
    shard_->StartLoading(now_);
    for (size_t i = 0; i < log_.size(); ++i) {
      const Offset offset(static_cast<int64_t>(i));
      ASSERT_TRUE(shard_->Replay(offset, kNoProducerId, log_[i].key, log_[i].value).ok());
    }
    Apply(shard_->OnLoaded(now_));
  }

  // Appends the writes, or fails them if `writes_fail_` is set, and collects the responses.
  void Apply(Effects effects) {
    for (Reply& reply : effects.replies) replies_.push_back(std::move(reply));
    if (effects.writes.empty()) return;
    if (writes_fail_) return Apply(shard_->OnWriteFailed(kafka::ErrorCode::kNotCoordinator, now_));
    const Offset base(static_cast<int64_t>(log_.size()));
    for (const Write& write : effects.writes)
      log_.insert(log_.end(), write.records.begin(), write.records.end());
    Apply(shard_->OnWritten(effects.writes.back().position, base, now_));
  }

  kafka::ErrorCode CommitOffset(std::string_view group, int32_t partition, int64_t offset,
                                std::string_view topic_name = "orders") {
    kafka::OffsetCommitRequest request;
    request.group_id = group;
    auto& topic = request.topics.emplace_back();
    topic.name = topic_name;
    topic.topic_id = topics_.topic.id;
    topic.partitions.push_back({partition, offset});
    Apply(shard_->Commit({++last_request_, 9, {}, {}}, request, now_));
    const auto& response = std::get<kafka::OffsetCommitResponse>(replies_.back().response);
    return kafka::ErrorFromCode(response.topics.at(0).partitions.at(0).error_code);
  }

  kafka::ErrorCode Announce(int64_t partitions) {
    return CommitOffset("__dohle_growth_0", kafka::kGrowthPartitionIndex, partitions);
  }

  // Adds a member, which then waits for the initial rebalance delay.
  void Subscribe(std::string_view group, std::string_view topic) {
    kafka::ConsumerProtocolSubscription subscription;
    subscription.topics.emplace_back(topic);
    const std::string metadata = kafka::EncodeVersionPrefixed(subscription, 0);
    kafka::JoinGroupRequest request;
    request.group_id = group;
    request.session_timeout_ms = request.rebalance_timeout_ms = 30'000;
    request.protocol_type = "consumer";
    request.protocols.push_back({"range", metadata});
    Apply(shard_->Join({++last_request_, 3, {}, {}}, request, now_));
  }

  OffsetsByPartition OffsetsOf(std::string_view group) const {
    OffsetsByPartition offsets;
    shard_->Visit(group, [&offsets](const GroupView& view) {
      for (const GroupView::Offset& offset : view.offsets) {
        if (offset.topic == "orders") offsets[offset.partition] = offset.committed->offset;
      }
    });
    return offsets;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
  GroupConfig config_;
  GrowingTopic topics_;
  Instant now_;
  std::vector<Record> log_;
  std::vector<Reply> replies_;
  std::unique_ptr<GroupShard> shard_;
  RequestId last_request_ = 0;
  bool writes_fail_ = false;
};

TEST_F(GrowthAnnouncementsTest, OnlyConsumersOfTheTopicGetStartOffsets) {
  CommitOffset("committed", 1, 7);
  Subscribe("subscribed", "orders");
  CommitOffset("other-committed", 0, 7, "payments");
  Subscribe("other-subscribed", "payments");
  EXPECT_EQ(Announce(4), kafka::ErrorCode::kNone);
  Reload();
  EXPECT_EQ(OffsetsOf("committed"), (OffsetsByPartition{{1, 7}, {2, 0}, {3, 0}}));
  EXPECT_EQ(OffsetsOf("subscribed"), (OffsetsByPartition{{2, 0}, {3, 0}}));
  EXPECT_TRUE(OffsetsOf("other-committed").empty());
  EXPECT_TRUE(OffsetsOf("other-subscribed").empty());
}

TEST_F(GrowthAnnouncementsTest, GroupsThatArriveBeforeTheGrowthAreCoveredByTheNextCoordinator) {
  Announce(3);
  Reload();
  Subscribe("subscribed", "orders");
  CommitOffset("committed", 0, 7);
  EXPECT_EQ(OffsetsOf("subscribed"), (OffsetsByPartition{{2, 0}}));
  EXPECT_EQ(OffsetsOf("committed"), (OffsetsByPartition{{0, 7}, {2, 0}}));
}

TEST_F(GrowthAnnouncementsTest, GroupsThatArriveAfterTheGrowthKeepTheirResetPolicy) {
  Announce(3);
  topics_.topic.partition_count = 3;
  Subscribe("subscribed", "orders");
  CommitOffset("committed", 0, 7);
  EXPECT_EQ(Announce(3), kafka::ErrorCode::kNone) << "a restarted operator repeats the announcement";
  EXPECT_TRUE(OffsetsOf("subscribed").empty());
  EXPECT_EQ(OffsetsOf("committed"), (OffsetsByPartition{{0, 7}}));
  Announce(4);
  EXPECT_EQ(OffsetsOf("committed"), (OffsetsByPartition{{0, 7}, {3, 0}}));
}

TEST_F(GrowthAnnouncementsTest, CommittedOffsetsAreNeverReplaced) {
  CommitOffset("group", 0, 7);
  Announce(3);
  // The previous coordinator knew the new partition. This one does not know it yet.
  CommitOffset("group", 2, 9);
  Reload();
  Announce(4);
  EXPECT_EQ(OffsetsOf("group"), (OffsetsByPartition{{0, 7}, {2, 9}, {3, 0}}));
}

TEST_F(GrowthAnnouncementsTest, ASmallerAnnouncementDoesNotCancelALargerOne) {
  Announce(4);
  Announce(3);
  Subscribe("group", "orders");
  EXPECT_EQ(OffsetsOf("group"), (OffsetsByPartition{{2, 0}, {3, 0}}));
}

TEST_F(GrowthAnnouncementsTest, AnAnnouncementIsConfirmedOnlyIfItIsStored) {
  CommitOffset("group", 0, 7);
  writes_fail_ = true;
  EXPECT_EQ(Announce(300), kafka::ErrorCode::kNotCoordinator);
  EXPECT_EQ(OffsetsOf("group").size(), 1u);
  writes_fail_ = false;
  EXPECT_EQ(Announce(300), kafka::ErrorCode::kNone);
  EXPECT_EQ(OffsetsOf("group").size(), 299u);
  writes_fail_ = true;
  EXPECT_EQ(Announce(300), kafka::ErrorCode::kNotCoordinator);
  EXPECT_EQ(Announce(1'000'000), kafka::ErrorCode::kInvalidPartitions);
}

TEST_F(GrowthAnnouncementsTest, AllAnnouncementsShareOneReservedGroup) {
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(CommitOffset("__dohle_growth_" + std::to_string(i), kafka::kGrowthPartitionIndex, 3 + i),
              kafka::ErrorCode::kNone);
  }
  EXPECT_EQ(shard_->group_count(), 1u);
  Subscribe("group", "orders");
  EXPECT_EQ(OffsetsOf("group").size(), 10u);
}

TEST_F(GrowthAnnouncementsTest, AnAnnouncementBeyondTheBudgetDoesNotStopCommits) {
  config_.max_bytes = 256 * 1024;
  Reload();
  CommitOffset("group", 0, 7);
  EXPECT_EQ(Announce(10'000), kafka::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_LT(shard_->offset_count(), 1000u);
  EXPECT_EQ(CommitOffset("group", 1, 8), kafka::ErrorCode::kNone);
  EXPECT_EQ(CommitOffset("new", 1, 8), kafka::ErrorCode::kNone);
}

TEST_F(GrowthAnnouncementsTest, ALargeAnnouncementIsCompletedByRepeatingIt) {
  const std::string long_id(1000, 'g');
  CommitOffset(long_id, 0, 7);
  EXPECT_EQ(Announce(5000), kafka::ErrorCode::kCoordinatorNotAvailable);
  EXPECT_EQ(Announce(5000), kafka::ErrorCode::kNone);
  EXPECT_EQ(OffsetsOf(long_id).size(), 4999u);
}

TEST_F(GrowthAnnouncementsTest, ARecreatedTopicInheritsNothing) {
  CommitOffset("old", 0, 7);
  Announce(3);
  topics_.topic.id = Uuid(3, 4);
  Subscribe("new", "orders");
  EXPECT_TRUE(OffsetsOf("new").empty());
  Announce(4);
  EXPECT_FALSE(OffsetsOf("old").contains(3));
}

TEST_F(GrowthAnnouncementsTest, AnnouncementsAreHiddenAndRemovedAfterTheGrowth) {
  Announce(3);
  std::vector<kafka::ListGroupsResponse::ListedGroup> listed;
  shard_->List({}, &listed);
  EXPECT_TRUE(listed.empty());
  EXPECT_TRUE(OffsetsOf("__dohle_growth_0").empty());
  Apply(shard_->Expire(now_));
  EXPECT_EQ(shard_->offset_count(), 1u);
  topics_.topic.partition_count = 3;
  Apply(shard_->Expire(now_));
  Reload();
  EXPECT_EQ(shard_->offset_count(), 0u);
  EXPECT_EQ(shard_->group_count(), 0u);
}

}  // namespace
}  // namespace dohle::coordinator
