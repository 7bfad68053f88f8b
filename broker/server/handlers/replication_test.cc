// Tests the Produce, Fetch, ListOffsets and DeleteRecords handlers on a partition that has followers.
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/api/error_mapping.h"
#include "broker/server/handlers/log_offset_apis.h"
#include "broker/server/handlers/testing/test_replication.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::server {
namespace {

const CheckpointWriter kNoCheckpoints;  // The partitions of these tests have no log directory.

using kafka::ErrorCode;

TEST_F(ReplicationHandlersTest, ProducesOfOneConnectionWaitForReplicasTogether) {
  auto first = Produce(1);
  Settle();
  EXPECT_FALSE(first->response);
  EXPECT_TRUE(first->context->next_allowed()) << "The next request may be appended after this one.";
  auto second = Produce(2);
  Settle();
  EXPECT_FALSE(second->response);
  EXPECT_TRUE(second->context->next_allowed());
  EXPECT_EQ(waiting_.produces, 2);
  Fetch(NewFollowerFetch(2, 3));
  EXPECT_FALSE(first->response);
  Fetch(NewFollowerFetch(3, 3));
  ASSERT_TRUE(first->response && second->response) << "One fetch completes both requests.";
  EXPECT_EQ(waiting_.produces, 0);
  EXPECT_EQ(Only(*first).error_code, 0);
  EXPECT_EQ(Only(*first).base_offset, 0);
  EXPECT_EQ(Only(*second).error_code, 0);
  EXPECT_EQ(Only(*second).base_offset, 1);
}

TEST_F(ReplicationHandlersTest, AcksOneDoesNotWaitForFollowers) {
  auto call = Produce(1, 1);
  Settle();
  ASSERT_TRUE(call->response);
  EXPECT_EQ(Only(*call).error_code, 0);
}

TEST_F(ReplicationHandlersTest, TimedOutProduceReturnsBaseOffset) {
  auto call = Produce(1, -1, 2000);
  world_.RunFor(absl::Seconds(3));
  ASSERT_TRUE(call->response);
  EXPECT_EQ(Only(*call).error_code, Code(ErrorCode::kRequestTimedOut));
  EXPECT_EQ(Only(*call).base_offset, 0);
}

TEST_F(ReplicationHandlersTest, LostLeadershipReturnsNewLeaderEndpoint) {
  auto waiting = Produce(1);
  Settle();
  Elect(NodeId(2), {2, 3}, 1, 1);
  Settle();
  ASSERT_TRUE(waiting->response);
  auto later = Produce(1);
  auto fetch = Fetch(NewFollowerFetch(3, 0));
  ASSERT_TRUE(later->response && fetch->response);
  for (const auto& call : {waiting, later}) {
    EXPECT_EQ(Only(*call).error_code, Code(ErrorCode::kNotLeaderOrFollower));
    EXPECT_EQ(Only(*call).current_leader.leader_id, 2);
    EXPECT_EQ(Only(*call).current_leader.leader_epoch, 1);
    ASSERT_EQ(call->response->node_endpoints.size(), 1u);
    EXPECT_EQ(call->response->node_endpoints.front().host.view(), "host-2");
  }
  EXPECT_EQ(Only(*fetch).error_code, Code(ErrorCode::kFencedLeaderEpoch));
  EXPECT_EQ(Only(*fetch).current_leader.leader_id, 2);
  ASSERT_EQ(fetch->response->node_endpoints.size(), 1u);
  EXPECT_EQ(fetch->response->node_endpoints.front().port, 9092);
}

TEST_F(ReplicationHandlersTest, AFetchVersionWithoutEndpointsNamesNoNewLeader) {
  Elect(NodeId(2), {2, 3}, 1, 1);
  Settle();
  const auto fetch = Fetch(NewFollowerFetch(3, 0), /*version=*/15);
  ASSERT_TRUE(fetch->response);
  EXPECT_EQ(Only(*fetch).error_code, Code(ErrorCode::kFencedLeaderEpoch));
  EXPECT_EQ(Only(*fetch).current_leader.leader_id, -1);
  EXPECT_EQ(Only(*fetch).current_leader.leader_epoch, -1);
}

TEST_F(ReplicationHandlersTest, AnIsrBelowTheMinimumRefusesAcksAll) {
  auto config = std::make_shared<storage::LogConfig>();
  config->min_insync_replicas = 2;
  bool done = false;
  env::Spawn(*env_.executors.front(),
             [](std::shared_ptr<replica::Partition> partition, std::shared_ptr<const storage::LogConfig> to,
                bool* end) -> env::Task<void> {
               co_await partition->SetConfig(std::move(to));
               *end = true;
             }(partition_, config, &done));
  Elect(kNode, {1}, 0, 1);
  auto all = Produce(1);
  auto one = Produce(1, 1);
  Settle();
  ASSERT_TRUE(done && all->response && one->response);
  EXPECT_EQ(Only(*all).error_code, Code(ErrorCode::kNotEnoughReplicas));
  EXPECT_EQ(Only(*one).error_code, 0);
  EXPECT_EQ(Only(*one).base_offset, 0) << "The rejected batch was not appended.";
}

// Further appends cannot enlarge a response that partition_max_bytes has already cut off.
TEST_F(ReplicationHandlersTest, FetchLimitedByMaxBytesDoesNotWaitForMinBytes) {
  for (int i = 0; i < 5; ++i) Produce(10, 1);
  Settle();
  for (const int32_t follower : {2, 3}) Fetch(NewFollowerFetch(follower, 50));
  const auto behind = [&](int64_t offset) {
    auto call = NewFetch(offset, 10'000);
    call->request.min_bytes = 1 << 20;
    call->request.topics.front().partitions.front().partition_max_bytes = 300;
    return Fetch(std::move(call));
  };
  const auto first = behind(0);
  ASSERT_TRUE(first->response);
  EXPECT_GT(Only(*first).records->size(), 0U);
  EXPECT_FALSE(behind(40)->response) << "There are no records after the last batch yet.";
}

TEST_F(ReplicationHandlersTest, DeleteRecordsProcessesPartitionsConcurrently) {
  Produce(3, 1);
  Settle();
  for (const int32_t follower : {2, 3}) Fetch(NewFollowerFetch(follower, 3));
  const auto idle = Fetch(NewFollowerFetch(2, 3, 5000));
  ASSERT_FALSE(idle->response);
  auto call = std::make_shared<Call<kafka::DeleteRecordsRequest, kafka::DeleteRecordsResponse>>();
  call->request.timeout_ms = 30'000;
  auto& topic = call->request.topics.emplace_back();
  topic.name = std::string_view("t");
  for (const int64_t offset : {1, 2}) topic.partitions.emplace_back().offset = offset;
  Begin(call, 2, &HandleDeleteRecords, local_partitions_, env_.clock, kNoCheckpoints);
  Settle();
  EXPECT_TRUE(idle->response) << "The deletion must end the long poll.";
  EXPECT_FALSE(call->response) << "The followers have not confirmed the new log start offset.";
  EXPECT_EQ(Only(*Fetch(NewFetch(3))).log_start_offset, 2)
      << "The second request did not wait for the first.";
}

TEST_F(ReplicationHandlersTest, DeletionBetweenTwoFetchesShortensTheNextWait) {
  Produce(3, 1);
  Settle();
  Fetch(NewFollowerFetch(3, 3));
  const auto first = NewFollowerFetch(2, 3);
  first->request.session_epoch = 0;
  ASSERT_TRUE(Fetch(first)->response);
  env::Begin(*env_.executors.front(), partition_->DeleteRecordsBefore(Offset(2), absl::Seconds(2)));
  Settle();
  const auto unaware = NewFollowerFetch(2, 3, 5000);
  unaware->request.topics.clear();
  unaware->request.session_id = first->response->session_id;
  unaware->request.session_epoch = 1;
  Fetch(unaware);
  const auto confirming = NewFollowerFetch(3, 3, 5000);
  confirming->request.topics.front().partitions.front().log_start_offset = 2;
  Fetch(confirming);
  world_.RunFor(absl::Milliseconds(600));
  EXPECT_FALSE(confirming->response);
  ASSERT_TRUE(unaware->response);
  ASSERT_EQ(unaware->response->responses.size(), 1U);
  EXPECT_EQ(Only(*unaware).log_start_offset, 2);
  world_.RunFor(absl::Seconds(5));
}

TEST_F(ReplicationHandlersTest, OnlyAFollowerInTheIsrMayWaitLong) {
  Elect(kNode, {1, 2}, 0, 1);
  const auto in_sync = Fetch(NewFollowerFetch(2, 0, 5000));
  const auto joining = Fetch(NewFollowerFetch(3, 0, 5000));
  world_.RunFor(absl::Milliseconds(600));
  EXPECT_FALSE(in_sync->response);
  EXPECT_TRUE(joining->response);
  world_.RunFor(absl::Seconds(5));
}

TEST_F(ReplicationHandlersTest, UnfencingEndsALongPollThatBeganInTheIsr) {
  const auto idle = NewFollowerFetch(3, 0, 5000);
  idle->request.session_epoch = 0;
  Fetch(idle);
  Elect(kNode, {1, 2}, 0, 1);
  world_.RunFor(absl::Milliseconds(replica::Replication::kMaxFetchAgeMs + 1));
  ASSERT_FALSE(idle->response);
  ASSERT_TRUE(env::RunInWorld(world_, *env_.executors.front(), partition_->OnBrokerUnfenced(NodeId(3))));
  Settle();
  ASSERT_TRUE(idle->response) << "The follower needs a newer fetch to rejoin the ISR.";
  EXPECT_EQ(Only(*idle).error_code, 0);
}

TEST_F(ReplicationHandlersTest, AFollowersLongPollEndsWithTheNextAppend) {
  auto fetch = Fetch(NewFollowerFetch(2, 0, 10'000));
  EXPECT_FALSE(fetch->response);
  Produce(1);
  Settle();
  ASSERT_TRUE(fetch->response);
  EXPECT_TRUE(Only(*fetch).records && Only(*fetch).records->size() > 0);
  EXPECT_EQ(Only(*fetch).high_watermark, 0);
  auto consumer = Fetch(NewFetch(0, 10'000));
  EXPECT_FALSE(consumer->response);
  Fetch(NewFollowerFetch(2, 1));
  Fetch(NewFollowerFetch(3, 1));
  ASSERT_TRUE(consumer->response);
  EXPECT_EQ(Only(*consumer).high_watermark, 1);
}

TEST_F(ReplicationHandlersTest, FollowerFetchReturnsWhenHighWatermarkIsNewer) {
  Produce(1, 1);
  Fetch(NewFollowerFetch(3, 1));
  auto call = NewFollowerFetch(2, 1, 10'000);
  call->request.topics.front().partitions.front().high_watermark = 0;
  Fetch(call, 18);
  ASSERT_TRUE(call->response);
  EXPECT_EQ(Only(*call).high_watermark, 1);
  auto again = NewFollowerFetch(2, 1, 10'000);
  again->request.topics.front().partitions.front().high_watermark = 1;
  Fetch(again, 18);
  EXPECT_FALSE(again->response);
}

TEST_F(ReplicationHandlersTest, FollowersFetchInSessions) {
  Produce(1, 1);
  auto open = NewFollowerFetch(2, 0);
  open->request.session_epoch = 0;
  Fetch(open);
  ASSERT_TRUE(open->response);
  const int32_t session = open->response->session_id;
  ASSERT_NE(session, 0);
  // Only the fetch offset has changed, so this response is empty.
  auto next = NewFollowerFetch(2, 1);
  next->request.session_id = session;
  next->request.session_epoch = 1;
  Fetch(next);
  Fetch(NewFollowerFetch(3, 1));
  auto empty = std::make_shared<FetchCall>();
  empty->request = next->request;
  empty->request.topics.clear();
  empty->request.session_epoch = 2;
  Fetch(empty);
  ASSERT_TRUE(empty->response);
  ASSERT_EQ(empty->response->responses.size(), 1u) << "The high watermark has changed.";
  EXPECT_EQ(Only(*empty).high_watermark, 1);
}

// The follower names the partition only once, and the session must still report all later changes.
TEST_F(ReplicationHandlersTest, IdleFollowerSessionPartitionWakesOnChange) {
  auto open = NewFollowerFetch(2, 0);
  open->request.session_epoch = 0;
  Fetch(open);
  int32_t epoch = 0;
  const auto ask_on = [&](int32_t max_wait_ms) {
    auto call = std::make_shared<FetchCall>();
    call->request = open->request;
    call->request.topics.clear();
    call->request.session_id = open->response->session_id;
    call->request.session_epoch = ++epoch;
    call->request.max_wait_ms = max_wait_ms;
    return Fetch(std::move(call));
  };
  EXPECT_TRUE(ask_on(0)->response->responses.empty());
  auto waiting = ask_on(10'000);
  EXPECT_FALSE(waiting->response);
  Produce(1, 1);
  Settle();
  ASSERT_TRUE(waiting->response);
  ASSERT_EQ(waiting->response->responses.size(), 1U);
  EXPECT_GT(Only(*waiting).records->size(), 0U);

  waiting = ask_on(10'000);
  ASSERT_TRUE(waiting->response) << "The follower did not append the records, so they are sent again.";
  EXPECT_GT(Only(*waiting).records->size(), 0U);
  auto taken = NewFollowerFetch(2, 1, 10'000);
  taken->request.session_id = open->response->session_id;
  taken->request.session_epoch = ++epoch;
  Fetch(taken);
  EXPECT_FALSE(taken->response);
  Elect(NodeId(2), {1, 2, 3}, 1, 1);
  Settle();
  ASSERT_TRUE(taken->response) << "Another broker is now the leader.";
  EXPECT_EQ(Only(*taken).error_code, Code(ErrorCode::kFencedLeaderEpoch));
}

TEST_F(ReplicationHandlersTest, IdleConsumerSessionPartitionWakesOnCommit) {
  auto open = NewFetch(0);
  open->request.session_epoch = 0;
  Fetch(open);
  int32_t epoch = 0;
  const auto ask_on = [&](std::optional<int64_t> offset) {
    auto call = NewFetch(offset.value_or(0), 10'000);
    call->request.topics.front().partitions.front().current_leader_epoch = 0;
    if (!offset) call->request.topics.clear();
    call->request.session_id = open->response->session_id;
    call->request.session_epoch = ++epoch;
    return Fetch(std::move(call));
  };
  auto waiting = ask_on(std::nullopt);
  Produce(1, 1);
  Settle();
  EXPECT_FALSE(waiting->response) << "The followers have not replicated the record.";
  for (const int32_t follower : {2, 3}) Fetch(NewFollowerFetch(follower, 1));
  ASSERT_TRUE(waiting->response);
  EXPECT_GT(Only(*waiting).records->size(), 0U);
  EXPECT_EQ(Only(*waiting).high_watermark, 1);

  waiting = ask_on(1);
  EXPECT_FALSE(waiting->response);
  Produce(1, 1);
  Settle();
  for (const int32_t follower : {2, 3}) Fetch(NewFollowerFetch(follower, 2));
  ASSERT_TRUE(waiting->response);
  waiting = ask_on(2);
  Elect(NodeId(2), {1, 2, 3}, 1, 1);
  Settle();
  ASSERT_TRUE(waiting->response) << "Another broker is now the leader.";
  EXPECT_EQ(Only(*waiting).error_code, Code(ErrorCode::kFencedLeaderEpoch));
}

TEST_F(ReplicationHandlersTest, PartitionSkippedForSizeStaysActive) {
  AddPartition(1);
  Elect(kNode, {1, 2, 3}, 1, 1);
  for (const int32_t index : {0, 1}) Produce(5, 1, 30'000, 12, index);
  Settle();
  auto call = NewFollowerFetch(2, 0);
  call->request.session_epoch = 0;
  call->request.max_bytes = 1;  // The response then contains exactly one batch.
  auto& partitions = call->request.topics.front().partitions;
  partitions.front().current_leader_epoch = 1;
  partitions.push_back(partitions.front());
  partitions.back().partition = 1;
  Fetch(call);
  std::set<int32_t> got;
  for (int32_t epoch = 1; epoch < 4; ++epoch) {
    ASSERT_TRUE(call->response);
    for (const auto& partition : call->response->responses.front().partitions) {
      if (partition.records && partition.records->size() > 0) got.insert(partition.partition_index);
    }
    auto next = std::make_shared<FetchCall>();
    next->request = call->request;
    next->request.topics.clear();
    next->request.session_id = call->response->session_id;
    next->request.session_epoch = epoch;
    call = Fetch(std::move(next));
  }
  EXPECT_EQ(got, (std::set<int32_t>{0, 1}));
}

TEST_F(ReplicationHandlersTest, ForgottenPartitionDoesNotWakeSession) {
  auto open = NewFollowerFetch(2, 0);
  open->request.session_epoch = 0;
  Fetch(open);
  auto waiting = std::make_shared<FetchCall>();
  waiting->request = open->request;
  waiting->request.topics.clear();
  waiting->request.session_id = open->response->session_id;
  waiting->request.session_epoch = 1;
  waiting->request.max_wait_ms = 10'000;
  auto& forgotten = waiting->request.forgotten_topics_data.emplace_back();
  forgotten.topic_id = kTopic;
  forgotten.partitions = {0};
  Fetch(waiting);
  Produce(1, 1);
  Settle();
  EXPECT_FALSE(waiting->response);
}

TEST_F(ReplicationHandlersTest, AConnectionThatRepeatsASessionEpochGetsNoFurtherSession) {
  const auto fetch = [this](int32_t session, int32_t epoch) {
    auto call = NewFetch(0);
    call->request.session_id = session;
    call->request.session_epoch = epoch;
    return *Fetch(call)->response;
  };
  constexpr int16_t kInvalidEpoch = kafka::ToCode(kafka::ErrorCode::kInvalidFetchSessionEpoch);
  int32_t session = fetch(0, 0).session_id;
  EXPECT_EQ(fetch(session, 9).error_code, kInvalidEpoch);
  session = fetch(session, 0).session_id;
  EXPECT_EQ(fetch(session, 1).error_code, 0);
  EXPECT_EQ(fetch(session, 1).error_code, kInvalidEpoch);
  EXPECT_EQ(fetch(session, 0).session_id, 0);
}

TEST_F(ReplicationHandlersTest, FollowerGetsSessionWhenCacheIsFull) {
  for (int i = 0; i < 2; ++i) {
    auto consumer = NewFetch(0);
    consumer->request.session_epoch = 0;
    Fetch(consumer);
    EXPECT_NE(consumer->response->session_id, 0);
  }
  auto third = NewFetch(0);
  third->request.session_epoch = 0;
  Fetch(third);
  EXPECT_EQ(third->response->session_id, 0);
  auto follower = NewFollowerFetch(2, 0);
  follower->request.session_epoch = 0;
  Fetch(follower);
  EXPECT_NE(follower->response->session_id, 0);
}

TEST_F(ReplicationHandlersTest, AConsumerIsSentToTheReplicaInItsRack) {
  Produce(1, 1);
  Fetch(NewFollowerFetch(2, 1));
  Fetch(NewFollowerFetch(3, 0));
  const auto from_rack = [&](const std::string& rack) {
    auto call = NewFetch(1, 10'000);
    call->request.rack_id = kafka::Text::Copy(rack);
    return Fetch(std::move(call));
  };
  auto near = from_rack("rack-2");
  ASSERT_TRUE(near->response) << "The response is immediate.";
  EXPECT_EQ(Only(*near).preferred_read_replica, 2);
  EXPECT_EQ(Only(*near).error_code, 0);
  EXPECT_FALSE(from_rack("rack-3")->response) << "The replica in this rack does not have the offset.";
  EXPECT_FALSE(from_rack("rack-1")->response) << "The leader is in this rack.";
  EXPECT_FALSE(from_rack("")->response);
}

TEST_F(ReplicationHandlersTest, AFollowerThatMayBeOutOfSyncSendsItsConsumersBack) {
  const auto preferred = [&](const std::string& rack) {
    auto call = NewFetch(0, 0);
    call->request.rack_id = kafka::Text::Copy(rack);
    Fetch(call);
    EXPECT_EQ(Only(*call).error_code, 0);
    return Only(*call).preferred_read_replica;
  };
  bool outdated = false;
  context_.may_be_outdated = [&outdated] { return outdated; };
  Fetch(NewFollowerFetch(2, 0));
  EXPECT_EQ(preferred("rack-2"), 2);
  outdated = true;
  EXPECT_EQ(preferred("rack-2"), -1) << "A leader without a controller keeps its consumers.";
  Elect(NodeId(2), {1, 2, 3}, 1, 1);
  EXPECT_EQ(preferred("rack-1"), 2);
  outdated = false;
  EXPECT_EQ(preferred("rack-1"), -1);
  Elect(NodeId(2), {2, 3}, 1, 2);
  EXPECT_EQ(preferred("rack-1"), 2);
  EXPECT_EQ(preferred(""), -1);
}

TEST_F(ReplicationHandlersTest, CountsTheBytesThatLeaveTheRack) {
  const auto counted = [&](const std::string& reader, const std::string& location) {
    const std::string text = registry_.Collect(0);
    const std::string series =
        "dohle_rack_bytes_out_total{reader=\"" + reader + "\",location=\"" + location + "\"} ";
    EXPECT_NE(text.find(series), std::string::npos) << text;
    return text.find(series + "0\n") == std::string::npos;
  };
  Produce(1, 1);
  Fetch(NewFollowerFetch(2, 0));
  EXPECT_TRUE(counted("follower", "other"));
  EXPECT_FALSE(counted("follower", "same") || counted("follower", "unknown"));
  Fetch(NewFollowerFetch(2, 1));
  Fetch(NewFollowerFetch(3, 1));
  for (const auto& [rack, location] :
       {std::pair{"rack-1", "same"}, std::pair{"far", "other"}, std::pair{"", "unknown"}}) {
    EXPECT_FALSE(counted("consumer", location));
    auto call = NewFetch(0, 0);
    call->request.rack_id = kafka::Text::Copy(rack);
    Fetch(std::move(call));
    EXPECT_TRUE(counted("consumer", location));
  }
}

TEST_F(ReplicationHandlersTest, CountsReplicationBytesSeparately) {
  Produce(5, 1);
  Fetch(NewFollowerFetch(2, 0));
  const std::string text = registry_.Collect(0);
  EXPECT_NE(text.find("kafka_server_brokertopicmetrics_replicationbytesout_total "), std::string::npos);
  EXPECT_EQ(text.find("kafka_server_brokertopicmetrics_replicationbytesout_total 0\n"), std::string::npos);
  EXPECT_NE(text.find("kafka_server_brokertopicmetrics_bytesout_total 0\n"), std::string::npos) << text;
}

TEST_F(ReplicationHandlersTest, NewLeaderWithholdsLatestOffsetUntilHighWatermarkCatchesUp) {
  Produce(3, 1);
  Settle();
  Elect(NodeId(2), {1, 2, 3}, 1, 1);
  Elect(kNode, {1, 2, 3}, 2, 2);
  const auto list = [&](int64_t timestamp) {
    auto call = std::make_shared<Call<kafka::ListOffsetsRequest, kafka::ListOffsetsResponse>>();
    call->request.replica_id = -1;
    auto& topic = call->request.topics.emplace_back();
    topic.name = kafka::Text::Copy("t");
    topic.partitions.emplace_back().timestamp = timestamp;
    Begin(call, 7, &HandleListOffsets, local_partitions_, workers_, env_.clock, live_config_);
    Settle();
    return call->response->topics.front().partitions.front();
  };
  EXPECT_EQ(list(-1).error_code, Code(ErrorCode::kOffsetNotAvailable));
  EXPECT_EQ(list(-2).offset, 0);
  for (const int32_t follower : {2, 3}) {
    auto fetch = NewFollowerFetch(follower, 3);
    fetch->request.topics.front().partitions.front().current_leader_epoch = 2;
    Fetch(fetch);
  }
  EXPECT_EQ(list(-1).offset, 3);
}

// The simulated I/O pool has a delay, so a response that arrives earlier was computed on the event loop.
TEST_F(ReplicationHandlersTest, TimestampSearchRunsOnIoThread) {
  Produce(3, 1);
  Settle();
  node_.SetBlockingDelay(absl::Milliseconds(100), absl::Milliseconds(100));
  for (const int64_t timestamp : {-1, -2, -3, -4, 0}) {
    auto call = std::make_shared<Call<kafka::ListOffsetsRequest, kafka::ListOffsetsResponse>>();
    call->request.replica_id = 2;
    auto& topic = call->request.topics.emplace_back();
    topic.name = kafka::Text::Copy("t");
    topic.partitions.emplace_back().timestamp = timestamp;
    Begin(call, 8, &HandleListOffsets, local_partitions_, workers_, env_.clock, live_config_);
    Settle();
    const bool search = timestamp == -3 || timestamp == 0;
    EXPECT_EQ(call->response.has_value(), !search) << timestamp;
    world_.RunFor(absl::Seconds(1));
    EXPECT_GE(call->response->topics.front().partitions.front().offset, 0) << timestamp;
  }
}

TEST_F(ReplicationHandlersTest, DeleteRecordsWaitsForFollowersOrTimesOut) {
  Produce(3, 1);
  Settle();
  for (const int32_t follower : {2, 3}) Fetch(NewFollowerFetch(follower, 3));
  const auto remove = [&](int64_t offset, int32_t timeout_ms) {
    auto call = std::make_shared<Call<kafka::DeleteRecordsRequest, kafka::DeleteRecordsResponse>>();
    call->request.timeout_ms = timeout_ms;
    auto& topic = call->request.topics.emplace_back();
    topic.name = kafka::Text::Copy("t");
    topic.partitions.emplace_back().offset = offset;
    return Begin(call, 2, &HandleDeleteRecords, local_partitions_, env_.clock, kNoCheckpoints);
  };
  auto call = remove(2, 1000);
  world_.RunFor(absl::Seconds(2));
  ASSERT_TRUE(call->response);
  EXPECT_EQ(call->response->topics.front().partitions.front().error_code, Code(ErrorCode::kRequestTimedOut));
  auto again = remove(2, 30'000);
  Settle();
  EXPECT_FALSE(again->response);
  for (const int32_t follower : {2, 3}) {
    auto fetch = NewFollowerFetch(follower, 3);
    fetch->request.topics.front().partitions.front().log_start_offset = 2;
    Fetch(fetch);
  }
  ASSERT_TRUE(again->response);
  EXPECT_EQ(again->response->topics.front().partitions.front().low_watermark, 2);
}

}  // namespace
}  // namespace dohle::server
