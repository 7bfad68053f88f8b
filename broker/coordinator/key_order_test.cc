// Tests how groups get the partitions that a growth has added to a topic that keeps the order of its keys.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/testing/shard_harness.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"

namespace dohle::coordinator {
namespace {

using PositionsByPartition = std::map<int32_t, int64_t>;
using PartitionList = std::vector<int32_t>;

// Holds the inputs of the pure functions. The topic has grown from 2 to 4 and then to 8 partitions.
struct ChildCase {
  std::optional<int64_t> Committed(int32_t partition) const {
    return offsets.contains(partition) ? std::optional(offsets.at(partition)) : std::nullopt;
  }
  ChildAdmission Admit(int32_t partition) const {
    const auto committed = [this](int32_t index) { return Committed(index); };
    const auto holds_no_record = [this](int32_t, int64_t position, int64_t barrier) {
      return barrier - position <= markers;
    };
    const auto never_commits = [this](int32_t) { return waited_long; };
    return AdmitChild(kafka::KeyGrowths::Parse(growths, 8), partition,
                      {committed, holds_no_record, never_commits});
  }
  PartitionList StartAtZero() const {
    return ChildrenToStartAtZero(kafka::KeyGrowths::Parse(growths, 8),
                                 [this](int32_t index) { return Committed(index); });
  }

  PositionsByPartition offsets;
  int64_t markers = 0;  // The number of offsets without a record before each barrier.
  bool waited_long = false;
  std::string growths = "2>4:10,0;4>8:20,?,0,5";
};

TEST(ChildAdmissionTest, AChildWaitsUntilItsParentIsCommittedUpToTheBarrier) {
  EXPECT_EQ((ChildCase{{{0, 9}}}.Admit(0)), ChildAdmission());
  EXPECT_EQ((ChildCase{{{0, 9}}}.Admit(2).waits_for), 0);
  EXPECT_EQ((ChildCase{{{0, 10}}}.Admit(2)), ChildAdmission());
  EXPECT_EQ((ChildCase{{{0, 10}}}.Admit(4).waits_for), 0);
  EXPECT_EQ((ChildCase{{{0, 9}}, 1}.Admit(2)), ChildAdmission()) << "only a marker is left";
  EXPECT_EQ(ChildCase().Admit(3), ChildAdmission()) << "the parent is empty";
  EXPECT_EQ((ChildCase{{{1, 99}}}.Admit(5).waits_for), 1) << "the child is closed";
}

TEST(ChildAdmissionTest, AGrandchildWaitsForAllAncestors) {
  EXPECT_EQ((ChildCase{{{0, 9}}}.Admit(6).waits_for), 0) << "its own parent is empty";
  EXPECT_EQ((ChildCase{{{0, 10}}}.Admit(6)), ChildAdmission());
  EXPECT_EQ((ChildCase{{{3, 4}}}.Admit(7).waits_for), 3);
}

TEST(ChildAdmissionTest, OnlyAGroupThatNeverCommitsStopsWaiting) {
  EXPECT_EQ(ChildCase().Admit(2).waits_for, 0);
  EXPECT_EQ((ChildCase{{}, 0, true}.Admit(2)), (ChildAdmission{.without_offset = true}));
  EXPECT_EQ((ChildCase{{}, 0, true}.Admit(5).waits_for), 1) << "the child is closed";
}

TEST(ChildAdmissionTest, GroupsThatPrecedeAGrowthStartItsChildrenAtZero) {
  EXPECT_EQ((ChildCase{{{0, 10}, {1, 1}}}.StartAtZero()), (PartitionList{2, 4, 5, 6}));
  EXPECT_EQ((ChildCase{{{0, 21}, {1, 1}}}.StartAtZero()), PartitionList{5});
  EXPECT_EQ((ChildCase{{{0, 3}, {2, 7}}}.StartAtZero()), (PartitionList{4, 5}));
}

// The cluster has the topic "orders", which starts with two partitions.
class OrderedTopicLookup : public TopicLookup {
 public:
  OrderedTopicLookup() { metadata.SetTopic("orders", 2); }

  std::optional<Topic> Find(std::string_view name) const override {
    std::optional<Topic> topic = metadata.Find(name);
    if (topic) topic->keeps_key_order = ordered;
    return topic;
  }
  std::optional<std::string> NameOf(const Uuid& id) const override { return metadata.NameOf(id); }
  std::optional<OrderedTopic> FindOrdered(std::string_view name) const override {
    const std::optional<Topic> topic = Find(name);
    if (!topic || !ordered) return std::nullopt;
    return OrderedTopic{*topic, kafka::KeyGrowths::Parse(growths, topic->partition_count)};
  }
  void FindStart(std::shared_ptr<GroupStart> search) const override { searches.push_back(std::move(search)); }

  FakeConsumerMetadata metadata;
  mutable std::vector<std::shared_ptr<GroupStart>> searches;
  bool ordered = true;
  std::string growths;
};

// Runs the group "g" with a single member, which uses the consumer protocol if the parameter is true.
class WithheldChildrenTest : public testing::TestWithParam<bool> {
 protected:
  WithheldChildrenTest() {
    config_.group_initial_rebalance_delay_ms = 0;
    Reload();
  }

  void Reload() {
    shard_ = std::make_unique<GroupShard>(config_, random_, &topics_, nullptr, &topics_.metadata);
    shard_->StartLoading(now_);
    for (size_t i = 0; i < log_.size(); ++i)
      ASSERT_TRUE(
          shard_->Replay(Offset(static_cast<int64_t>(i)), kNoProducerId, log_[i].key, log_[i].value).ok());
    Apply(shard_->OnLoaded(now_));
  }

  void Apply(Effects effects) {
    for (Reply& reply : effects.replies) replies_.push_back(std::move(reply));
    if (effects.writes.empty()) return;
    const Offset base(static_cast<int64_t>(log_.size()));
    for (const Write& write : effects.writes)
      log_.insert(log_.end(), write.records.begin(), write.records.end());
    Apply(shard_->OnWritten(effects.writes.back().position, base, now_));
  }

  void Grow(int32_t partitions, std::string growths) {
    topics_.metadata.SetTopic("orders", partitions);
    topics_.growths = std::move(growths);
  }

  void CommitOffset(int32_t partition, int64_t offset, bool from_restore = false) {
    kafka::OffsetCommitRequest request;
    request.group_id = "g";
    request.member_id = member_id_;
    request.generation_id_or_member_epoch = member_id_.empty() ? -1 : epoch_;
    auto& topic = request.topics.emplace_back();
    topic.name = "orders";
    topic.topic_id = topics_.Find("orders")->id;
    topic.partitions.push_back({partition, offset});
    Apply(shard_->Commit({++last_request_, 9, {}, {}, from_restore}, request, now_));
    EXPECT_EQ(std::get<kafka::OffsetCommitResponse>(replies_.back().response)
                  .topics.at(0)
                  .partitions.at(0)
                  .error_code,
              0);
  }

  // Fetches the offsets as a member does after an assignment, and returns the search that this has started.
  GroupStart& FetchOffsets() {
    FetchGroupRequest request;
    request.group_id = "g";
    auto& topic = request.topics.emplace().emplace_back();
    topic.name = "orders";
    topic.partition_indexes = owned_;
    Apply(shard_->Fetch({++last_request_, 8, {}, {}}, request, /*require_stable=*/false, now_));
    return *topics_.searches.at(topics_.searches.size() - 1);
  }

  // The member is the leader, and assigns the first `count` partitions to itself.
  void JoinClassic(int32_t count) {
    kafka::ConsumerProtocolSubscription subscription;
    subscription.topics.emplace_back("orders");
    const std::string metadata = kafka::EncodeVersionPrefixed(subscription, 0);
    kafka::JoinGroupRequest join;
    join.group_id = "g";
    join.member_id = member_id_;
    if (is_static_) join.group_instance_id = kafka::Text("pod-0");
    join.session_timeout_ms = join.rebalance_timeout_ms = 30'000;
    join.protocol_type = "consumer";
    join.protocols.push_back({"range", metadata});
    Apply(shard_->Join({++last_request_, 3, {}, {}}, join, now_));
    Apply(shard_->Advance(now_));
    const auto& joined = std::get<kafka::JoinGroupResponse>(replies_.back().response);
    member_id_ = joined.member_id.view();
    epoch_ = joined.generation_id;

    kafka::ConsumerProtocolAssignment assignment;
    assignment.assigned_partitions.emplace_back().topic = "orders";
    for (int32_t index = 0; index < count; ++index)
      assignment.assigned_partitions[0].partitions.push_back(index);
    assignment.user_data = kafka::Text("data");
    const std::string encoded = kafka::EncodeVersionPrefixed(assignment, 1);
    kafka::SyncGroupRequest sync;
    sync.group_id = "g";
    sync.member_id = member_id_;
    sync.generation_id = epoch_;
    sync.assignments.push_back({member_id_, encoded});
    Apply(shard_->Sync({++last_request_, 3, {}, {}}, sync, now_));
    kafka::ConsumerProtocolAssignment received;
    const auto& synced = std::get<kafka::SyncGroupResponse>(replies_.back().response);
    ASSERT_TRUE(kafka::DecodeVersionPrefixed(synced.assignment.view(), &received).ok());
    EXPECT_EQ(received.user_data->view(), "data");
    owned_ = received.assigned_partitions.at(0).partitions;
    known_count_ = count;
  }

  void PollClassic() {
    const int32_t count = topics_.Find("orders")->partition_count;
    if (known_count_ < count && leader_notices_growth_) return JoinClassic(count);
    kafka::HeartbeatRequest request;
    request.group_id = "g";
    request.member_id = member_id_;
    request.generation_id = epoch_;
    Apply(shard_->Heartbeat({++last_request_, 3, {}, {}}, request, now_));
    if (std::get<kafka::HeartbeatResponse>(replies_.back().response).error_code != 0)
      JoinClassic(std::max(known_count_, count));
  }

  void PollConsumer() {
    kafka::ConsumerGroupHeartbeatRequest request;
    request.group_id = "g";
    request.member_id = consumer_id_;
    if (is_static_) request.instance_id = kafka::Text("pod-0");
    request.member_epoch = epoch_;
    request.rebalance_timeout_ms = 30'000;
    if (by_regex_) {
      request.subscribed_topic_regex = kafka::Text("ord.*");
    } else {
      request.subscribed_topic_names.emplace().emplace_back("orders");
    }
    auto& reported = request.topic_partitions.emplace();
    if (!owned_.empty()) reported.push_back({topics_.Find("orders")->id, owned_});
    std::optional<RegexJob> job;
    Apply(shard_->ConsumerHeartbeat({++last_request_, 1, {}, {}}, request, now_, &job));
    const auto& response = std::get<kafka::ConsumerGroupHeartbeatResponse>(replies_.back().response);
    ASSERT_EQ(response.error_code, 0);
    member_id_ = consumer_id_;
    epoch_ = response.member_epoch;
    if (response.assignment && !response.assignment->topic_partitions.empty())
      owned_ = response.assignment->topic_partitions[0].partitions;
    if (!job) return;
    job->matches.emplace_back("orders");
    Apply(shard_->OnRegexResolved(*std::move(job), "", now_));
  }

  // Replaces the static member with a new process that has the same instance id.
  void RestartMember() {
    if (GetParam()) {
      epoch_ = kStaticLeaveEpoch;
      PollConsumer();
      consumer_id_ += "m";
    }
    member_id_.clear();
    epoch_ = known_count_ = 0;
    owned_.clear();
  }

  // Sends a heartbeat each second, and returns the partitions that the member has at the end.
  PartitionList Consume(int seconds = 5) {
    for (int i = 0; i < seconds; ++i) {
      now_.monotonic = now_.monotonic + absl::Seconds(1);
      GetParam() ? PollConsumer() : PollClassic();
    }
    return owned_;
  }

  // These two return the group's offsets, and the partition for which each of its children waits.
  PositionsByPartition StoredOffsets() const {
    PositionsByPartition offsets;
    shard_->Visit("g", [&offsets](const GroupView& view) {
      for (const GroupView::Offset& offset : view.offsets)
        offsets[offset.partition] = offset.committed->offset;
    });
    return offsets;
  }
  PositionsByPartition Waits() const {
    PositionsByPartition waits;
    shard_->Visit("g", [&waits](const GroupView& view) {
      for (const WaitingChild& child : view.waits)
        waits[child.partition] = child.admission.waits_for.value_or(-1);
    });
    return waits;
  }

  GroupConfig config_;
  CountingRandom random_;
  OrderedTopicLookup topics_;
  Instant now_{1'000'000, env::MonotonicTime(0)};
  std::vector<Record> log_;
  std::vector<Reply> replies_;
  std::unique_ptr<GroupShard> shard_;
  RequestId last_request_ = 0;
  bool is_static_ = false;
  bool by_regex_ = false;  // A classic client matches the expression itself.
  std::string consumer_id_ = "m";
  std::string member_id_;
  int32_t epoch_ = 0;
  int32_t known_count_ = 0;
  bool leader_notices_growth_ = true;
  PartitionList owned_;
};

TEST_P(WithheldChildrenTest, EachChildFollowsItsParentAcrossFailovers) {
  Consume();
  CommitOffset(0, 3);
  CommitOffset(1, 3);
  Grow(4, "2>4:?,?");
  EXPECT_EQ(Consume(), (PartitionList{0, 1}));
  Grow(4, "2>4:10,20");
  EXPECT_EQ(Consume(100), (PartitionList{0, 1}));
  EXPECT_EQ(Waits(), (PositionsByPartition{{2, 0}, {3, 1}}));
  CommitOffset(0, 10);
  EXPECT_EQ(Consume(), (PartitionList{0, 1, 2}));
  CommitOffset(1, 20);
  Reload();
  EXPECT_EQ(Consume(), (PartitionList{0, 1, 2, 3}));
  EXPECT_TRUE(Waits().empty());
  const int32_t epoch = epoch_;
  Reload();
  Consume();
  EXPECT_EQ(epoch_, epoch) << "a failover alone causes no rebalance";
}

TEST_P(WithheldChildrenTest, AStoppedGroupSkipsNothingAfterGrowthsThatNobodyAnnounced) {
  CommitOffset(0, 3);
  CommitOffset(1, 30);
  Grow(8, "2>4:10,30;4>8:20,30,0,0");
  EXPECT_EQ(Consume(), (PartitionList{0, 1, 3, 5, 7}));
  CommitOffset(0, 25);
  EXPECT_EQ(Consume().size(), 8u);
  EXPECT_EQ(StoredOffsets(),
            (PositionsByPartition{{0, 25}, {1, 30}, {2, 0}, {3, 0}, {4, 0}, {5, 0}, {6, 0}, {7, 0}}));
}

TEST_P(WithheldChildrenTest, AFreeChildDoesNotWaitForItsOwnChildren) {
  CommitOffset(0, 3);
  CommitOffset(1, 3);
  Grow(8, "2>4:10,10;4>8:20,20,5,5");
  EXPECT_EQ(Consume(), (PartitionList{0, 1}));
  CommitOffset(0, 20);
  CommitOffset(1, 20);
  EXPECT_EQ(Consume(/*seconds=*/2), (PartitionList{0, 1, 2, 3, 4, 5}));
}

TEST_P(WithheldChildrenTest, AGroupWithoutOffsetsGetsStartOffsetsWhenTheGrowthBegins) {
  Consume();
  Grow(2, kafka::KeyGrowths{{{2, 4, {}}}}.Encode());
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  EXPECT_EQ(StoredOffsets(), (PositionsByPartition{{2, 0}, {3, 0}}));
}

TEST_P(WithheldChildrenTest, AGroupThatNeverCommitsWaitsOnlyOnce) {
  Grow(4, "2>4:10,20");
  EXPECT_EQ(Consume(85), (PartitionList{0, 1}));
  EXPECT_EQ(Consume(10).size(), 4u);
  EXPECT_TRUE(StoredOffsets().empty()) << "a new group keeps its reset policy";
  Reload();
  Consume();
  EXPECT_EQ(Waits(), (PositionsByPartition{{2, -1}, {3, -1}}));
}

TEST_P(WithheldChildrenTest, ARestoreTakesTheChildrenFromARunningGroup) {
  Grow(4, "2>4:0,0");
  EXPECT_EQ(Consume().size(), 4u);
  topics_.metadata.SetTopic("orders", 0);
  Grow(4, "2>4:10,0");
  CommitOffset(0, 3, /*from_restore=*/true);
  EXPECT_EQ(Consume(), (PartitionList{0, 1, 3}));
}

TEST_P(WithheldChildrenTest, AGroupGetsTheChildrenAlthoughItsLeaderMissesTheGrowth) {
  Consume();
  leader_notices_growth_ = false;
  CommitOffset(0, 3);
  Grow(4, "2>4:10,0");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  EXPECT_EQ(Consume(), (PartitionList{0, 1, 3}));
  if (!GetParam()) JoinClassic(2);
  CommitOffset(0, 10);
  EXPECT_EQ(Consume().size(), 4u);
}

TEST_P(WithheldChildrenTest, TheGrowthOfAnyOtherTopicCausesOneRebalance) {
  topics_.ordered = false;
  Consume();
  leader_notices_growth_ = false;
  const int32_t epoch = epoch_;
  Grow(3, "");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  EXPECT_EQ(Consume(20).size(), 3u);
  EXPECT_EQ(epoch_, epoch + 1);
}

TEST_P(WithheldChildrenTest, ALeaderCannotAssignPartitionsThatTheCoordinatorDoesNotKnow) {
  if (GetParam()) return;
  JoinClassic(4);
  EXPECT_EQ(Consume(), (PartitionList{0, 1}));
  Grow(4, "2>4:0,0");
  EXPECT_EQ(Consume().size(), 4u);
}

TEST_P(WithheldChildrenTest, TheRestartOfAStaticMemberNeitherReleasesNorLosesAChild) {
  is_static_ = true;
  Consume();
  CommitOffset(0, 3);
  CommitOffset(1, 3);
  Grow(4, "2>4:10,20");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  RestartMember();
  EXPECT_EQ(Consume(), (PartitionList{0, 1}));
  CommitOffset(0, 10);
  RestartMember();
  EXPECT_EQ(Consume(10), (PartitionList{0, 1, 2}));
  CommitOffset(1, 20);
  Reload();
  RestartMember();
  EXPECT_EQ(Consume(10).size(), 4u);
}

TEST_P(WithheldChildrenTest, ASubscriptionByRegularExpressionWaitsToo) {
  by_regex_ = true;
  EXPECT_EQ(Consume(), (PartitionList{0, 1}));
  Grow(2, "2>4");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  EXPECT_EQ(StoredOffsets(), (PositionsByPartition{{2, 0}, {3, 0}}));
  Grow(4, "2>4:10,20");
  CommitOffset(0, 10);
  EXPECT_EQ(Consume(10), (PartitionList{0, 1, 2}));
  EXPECT_EQ(Waits(), (PositionsByPartition{{3, 1}}));
  CommitOffset(1, 20);
  Reload();
  EXPECT_EQ(Consume(10).size(), 4u);
}

TEST_P(WithheldChildrenTest, AGroupThatCommitsAnywhereWaitsHoweverSlowItIs) {
  Grow(4, "2>4:10,20");
  Consume();
  CommitOffset(0, 1);
  EXPECT_EQ(Consume(600), (PartitionList{0, 1}));
  EXPECT_EQ(Waits(), (PositionsByPartition{{2, 0}, {3, 1}}));
}

TEST_P(WithheldChildrenTest, ANewLatestGroupStartsEachChildWhereItWasWhenTheGroupJoined) {
  Grow(4, "2>4:10,20");
  Consume();
  GroupStart& search = FetchOffsets();
  EXPECT_EQ(search.joined_ms, now_.wall_ms);
  EXPECT_EQ(search.clients.size(), 1u);
  CommitOffset(0, 15);
  EXPECT_EQ(Consume(10), (PartitionList{0, 1})) << "the member would start the child at its end";
  search.offsets = {12, 20, 7, 8};
  search.done = true;
  EXPECT_EQ(Consume().size(), 4u) << "the group never commits in the idle parent";
  EXPECT_EQ(StoredOffsets(), (PositionsByPartition{{0, 15}, {1, 20}, {2, 7}, {3, 8}}));
}

TEST_P(WithheldChildrenTest, AnyOtherNewGroupKeepsItsResetPolicy) {
  Grow(4, "2>4:10,20");
  Consume();
  FetchOffsets().done = true;
  CommitOffset(0, 15);
  EXPECT_EQ(Consume(10), (PartitionList{0, 1, 2}));
  EXPECT_EQ(StoredOffsets(), (PositionsByPartition{{0, 15}}));
}

TEST_P(WithheldChildrenTest, ASearchWithoutAResultDelaysAChildOnlyBriefly) {
  Grow(4, "2>4:10,20");
  Consume();
  FetchOffsets();
  CommitOffset(0, 15);
  CommitOffset(1, 25);
  EXPECT_EQ(Consume(30).size(), 4u);
}

TEST_P(WithheldChildrenTest, TheStoredStartOfAGroupIsNoCommit) {
  Grow(4, "2>4:10,20");
  Consume();
  GroupStart& search = FetchOffsets();
  search.offsets = {12, 20, 7, 8};
  search.done = true;
  EXPECT_EQ(Consume().size(), 4u);
  Grow(8, "2>4:10,20;4>8:50,50,50,50");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  EXPECT_EQ(Consume(85).size(), 4u);
  EXPECT_EQ(Consume(10).size(), 8u);
}

TEST_P(WithheldChildrenTest, AGroupThatNeverCommitsDoesNotReturnToItsStart) {
  Grow(4, "2>4:10,20");
  Consume();
  GroupStart& search = FetchOffsets();
  search.offsets = {12, 20, 7, 8};
  search.done = true;
  EXPECT_EQ(Consume(60).size(), 4u);
  EXPECT_EQ(StoredOffsets().size(), 4u);
  EXPECT_EQ(Consume(60).size(), 4u);
  EXPECT_EQ(StoredOffsets(), PositionsByPartition());
  CommitOffset(2, 9);
  EXPECT_EQ(StoredOffsets(), (PositionsByPartition{{2, 9}}));
}

TEST_P(WithheldChildrenTest, ARunningGroupNeedsNoCommitInAParentThatItEnteredAtTheEnd) {
  Consume();
  CommitOffset(0, 10);
  Grow(4, "2>4:?,?");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  Grow(4, "2>4:10,20");
  EXPECT_EQ(Consume(10), (PartitionList{0, 1, 2}));
  GroupStart& search = *topics_.searches.at(0);
  EXPECT_EQ(search.joined_ms, std::nullopt)
      << "the lookup of another client must not become a committed offset";
  search.lowest_lookups = {0, 20, 0, 0};
  search.done = true;
  EXPECT_EQ(Consume().size(), 4u);
}

TEST_P(WithheldChildrenTest, ACommitInAChildDoesNotTakeTheChildAway) {
  Grow(4, "2>4:10,20");
  EXPECT_EQ(Consume(100).size(), 4u);
  CommitOffset(2, 5);
  Grow(8, "2>4:10,20;4>8:50,50,50,50");
  Apply(shard_->OnTopicsGrowing({"orders"}, now_));
  CommitOffset(2, 50);
  EXPECT_EQ(Consume(10), (PartitionList{0, 1, 2, 3, 6}));
}

INSTANTIATE_TEST_SUITE_P(BothProtocols, WithheldChildrenTest, testing::Bool());

}  // namespace
}  // namespace dohle::coordinator
