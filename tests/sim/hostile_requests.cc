#include "tests/sim/hostile_requests.h"

#include <initializer_list>
#include <limits>
#include <string_view>
#include <utility>

#include "lib/kafka/client/any_message.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/begin_quorum_epoch_request.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/delete_groups_request.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_share_group_offsets_request.h"
#include "lib/kafka/messages/delete_share_group_state_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/end_quorum_epoch_request.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_snapshot_request.h"
#include "lib/kafka/messages/get_telemetry_subscriptions_request.h"
#include "lib/kafka/messages/initialize_share_group_state_request.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/push_telemetry_request.h"
#include "lib/kafka/messages/read_share_group_state_request.h"
#include "lib/kafka/messages/read_share_group_state_summary_request.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/kafka/messages/share_acknowledge_request.h"
#include "lib/kafka/messages/share_fetch_request.h"
#include "lib/kafka/messages/share_group_describe_request.h"
#include "lib/kafka/messages/share_group_heartbeat_request.h"
#include "lib/kafka/messages/streams_group_describe_request.h"
#include "lib/kafka/messages/streams_group_heartbeat_request.h"
#include "lib/kafka/messages/vote_request.h"
#include "lib/kafka/messages/write_share_group_state_request.h"
#include "tests/sim/producer.h"

namespace dohle::sim {
namespace {

using env::Random;

// A few changed bytes cannot turn these names into the name of another client's topic or group.
constexpr std::string_view kOwnTopic = "zz-hostile-topic";
constexpr std::string_view kOwnGroup = "zz-hostile-group";
constexpr std::string_view kOwnMember = "zz-hostile-member";
constexpr std::string_view kMetadataTopic = "__cluster_metadata";
constexpr int32_t kMaxInt32 = std::numeric_limits<int32_t>::max();
constexpr size_t kSizePrefixBytes = 4;

struct Request {
  kafka::client::AnyRequest message;
  int16_t version;
  // False if a changed byte could produce a legitimate request that breaks a guarantee for the other clients.
  // An example is a node id that becomes the id of a voter.
  bool may_change_bytes;
};

template <typename Message>
Request MakeRequest(Message message, int16_t version, bool may_change_bytes) {
  return {kafka::client::AnyRequest(std::move(message)), version, may_change_bytes};
}

template <typename T>
T OneOf(Random& random, std::initializer_list<T> values) {
  return values.begin()[random.Below(values.size())];
}

// Returns a small number or an extreme one.
template <typename T>
T AnyNumber(Random& random) {
  using Limits = std::numeric_limits<T>;
  return OneOf<T>(random, {0, 0, 1, static_cast<T>(random.Below(100)), -1, -2, Limits::min(),
                           Limits::max() - 1, Limits::max()});
}

int32_t UnknownNodeId(Random& random) { return OneOf<int32_t>(random, {-1, 0, 77, kMaxInt32}); }

// The node id and the epoch that a message between voters claims.
struct Claim {
  int32_t node_id;
  int32_t epoch;
};

Claim ImplausibleClaim(Random& random) {
  if (random.Below(2) == 0) return {UnknownNodeId(random), AnyNumber<int32_t>(random)};
  return {1 + static_cast<int32_t>(random.Below(3)), kMaxInt32 - static_cast<int32_t>(random.Below(2))};
}

// Adds one topic with one partition to `topics`, and returns the partition. `name` is the topic's member for
// its name.
template <typename Topic>
auto& AddPartition(std::vector<Topic>& topics, kafka::Text Topic::* name, std::string_view value) {
  Topic& topic = topics.emplace_back();
  topic.*name = value;
  return topic.partitions.emplace_back();
}

Request CreateOwnTopic() {
  kafka::CreateTopicsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = kOwnTopic;
  topic.num_partitions = 1;
  topic.replication_factor = -1;
  return MakeRequest(std::move(request), 7, false);
}

Request Produce(Random& random, int64_t now_ms) {
  SentBatch batch;
  batch.partition = {std::string(kOwnTopic), PartitionIndex(0)};
  batch.count = 1 + static_cast<int32_t>(random.Below(3));
  kafka::ProduceRequest request =
      random.Below(2) == 0
          ? ProduceRequestOf(batch, -1, -1, -1, now_ms)
          : ProduceRequestOf(batch, AnyNumber<int64_t>(random), AnyNumber<int16_t>(random),
                             AnyNumber<int32_t>(random), OneOf<int64_t>(random, {now_ms, 0, -1}));
  request.timeout_ms = AnyNumber<int32_t>(random);
  return MakeRequest(std::move(request), 12, true);
}

Request Fetch(Random& random, std::string_view topic) {
  kafka::FetchRequest request;
  request.replica_id = UnknownNodeId(random);
  request.max_wait_ms = AnyNumber<int32_t>(random);
  request.min_bytes = AnyNumber<int32_t>(random);
  request.max_bytes = AnyNumber<int32_t>(random);
  request.session_epoch = OneOf<int32_t>(random, {-1, 0});
  auto& partition = AddPartition(request.topics, &decltype(request.topics)::value_type::topic, topic);
  partition.current_leader_epoch = AnyNumber<int32_t>(random);
  partition.fetch_offset = AnyNumber<int64_t>(random);
  partition.last_fetched_epoch = AnyNumber<int32_t>(random);
  partition.partition_max_bytes = AnyNumber<int32_t>(random);
  return MakeRequest(std::move(request), 12, topic == kOwnTopic);
}

Request ListOffsets(Random& random) {
  kafka::ListOffsetsRequest request;
  request.replica_id = UnknownNodeId(random);
  auto& partition = AddPartition(request.topics, &decltype(request.topics)::value_type::name, kOwnTopic);
  partition.timestamp = OneOf<int64_t>(random, {-3, AnyNumber<int64_t>(random)});
  return MakeRequest(std::move(request), 7, true);
}

Request DeleteRecords(Random& random) {
  kafka::DeleteRecordsRequest request;
  request.timeout_ms = AnyNumber<int32_t>(random);
  AddPartition(request.topics, &decltype(request.topics)::value_type::name, kOwnTopic).offset =
      AnyNumber<int64_t>(random);
  return MakeRequest(std::move(request), 2, true);
}

Request JoinGroup(Random& random) {
  kafka::JoinGroupRequest request;
  request.group_id = kOwnGroup;
  request.session_timeout_ms = OneOf<int32_t>(random, {6000, AnyNumber<int32_t>(random)});
  request.rebalance_timeout_ms = AnyNumber<int32_t>(random);
  request.protocol_type = std::string_view("consumer");
  request.protocols.emplace_back().name = std::string_view("range");
  // From version 4 on, the first request only reserves a member id.
  return MakeRequest(std::move(request), OneOf<int16_t>(random, {3, 9}), true);
}

Request OffsetCommit(Random& random) {
  kafka::OffsetCommitRequest request;
  request.group_id = kOwnGroup;
  request.retention_time_ms = AnyNumber<int64_t>(random);
  auto& partition = AddPartition(request.topics, &decltype(request.topics)::value_type::name, kOwnTopic);
  partition.partition_index = AnyNumber<int32_t>(random);
  partition.committed_offset = AnyNumber<int64_t>(random);
  return MakeRequest(std::move(request), OneOf<int16_t>(random, {4, 9}), true);
}

Request Vote(Random& random) {
  kafka::VoteRequest request;
  auto& partition =
      AddPartition(request.topics, &decltype(request.topics)::value_type::topic_name, kMetadataTopic);
  const Claim claim = ImplausibleClaim(random);
  partition.replica_id = claim.node_id;
  partition.replica_epoch = claim.epoch;
  partition.last_offset_epoch = AnyNumber<int32_t>(random);
  partition.last_offset = AnyNumber<int64_t>(random);
  return MakeRequest(std::move(request), OneOf<int16_t>(random, {0, 2}), false);
}

// `Message` is BeginQuorumEpochRequest or EndQuorumEpochRequest.
template <typename Message>
Request LeadershipMessage(Random& random) {
  Message request;
  auto& partition =
      AddPartition(request.topics, &decltype(request.topics)::value_type::topic_name, kMetadataTopic);
  const Claim claim = ImplausibleClaim(random);
  partition.leader_id = claim.node_id;
  partition.leader_epoch = claim.epoch;
  return MakeRequest(std::move(request), OneOf<int16_t>(random, {0, 1}), false);
}

Request FetchSnapshot(Random& random) {
  kafka::FetchSnapshotRequest request;
  request.replica_id = UnknownNodeId(random);
  request.max_bytes = AnyNumber<int32_t>(random);
  auto& partition = AddPartition(request.topics, &decltype(request.topics)::value_type::name, kMetadataTopic);
  partition.current_leader_epoch = AnyNumber<int32_t>(random);
  partition.snapshot_id.end_offset = AnyNumber<int64_t>(random);
  partition.position = AnyNumber<int64_t>(random);
  return MakeRequest(std::move(request), 1, false);
}

Request BrokerHeartbeat(Random& random) {
  kafka::BrokerHeartbeatRequest request;
  request.broker_id = static_cast<int32_t>(random.Below(5));
  request.broker_epoch = OneOf<int64_t>(random, {-1, -2, std::numeric_limits<int64_t>::max()});
  request.current_metadata_offset = AnyNumber<int64_t>(random);
  request.want_fence = true;
  request.want_shut_down = true;
  return MakeRequest(std::move(request), 1, false);
}

Request ShareHeartbeat(Random& random, const ShareTarget& target) {
  kafka::ShareGroupHeartbeatRequest request;
  request.group_id = kOwnGroup;
  request.member_id = kOwnMember;
  request.member_epoch = OneOf<int32_t>(random, {0, -1, AnyNumber<int32_t>(random)});
  request.subscribed_topic_names.emplace().push_back(kafka::Text::Copy(target.topic));
  return MakeRequest(std::move(request), 1, true);
}

// `Message` is ShareFetchRequest or ShareAcknowledgeRequest. In the target's group, the session has no
// partitions, so it acquires no records.
template <typename Message>
Request SessionRequest(Random& random, const ShareTarget& target, bool own_group, int32_t epoch) {
  Message request;
  request.group_id = kafka::Text::Copy(own_group ? kOwnGroup : target.group);
  request.member_id = kOwnMember;
  request.share_session_epoch = epoch;
  if constexpr (requires { request.max_records; }) {
    if (!own_group) return MakeRequest(std::move(request), 2, false);
    for (int32_t* number : {&request.max_wait_ms, &request.min_bytes, &request.max_bytes,
                            &request.max_records, &request.batch_size})
      *number = OneOf<int32_t>(random, {100, AnyNumber<int32_t>(random)});
    request.share_acquire_mode = OneOf<int8_t>(random, {0, 1, AnyNumber<int8_t>(random)});
  }
  request.is_renew_ack = random.Below(6) == 0;
  request.topics.emplace_back().topic_id = target.topic_id;
  auto& partition = request.topics.back().partitions.emplace_back();
  partition.partition_index = OneOf<int32_t>(random, {0, 0, AnyNumber<int32_t>(random)});
  if (epoch != 0) {
    const auto plausible = static_cast<int64_t>(random.Below(300));
    partition.acknowledgement_batches.push_back(
        {.first_offset = OneOf<int64_t>(random, {plausible, AnyNumber<int64_t>(random)}),
         .last_offset = OneOf<int64_t>(random, {plausible, AnyNumber<int64_t>(random)}),
         .acknowledge_types = {OneOf<int8_t>(random, {0, 1, 2, 3, 4, AnyNumber<int8_t>(random)})}});
  }
  return MakeRequest(std::move(request), 2, own_group);
}

// `Message` is one of the five requests of the share coordinator.
template <typename Message>
Request ShareState(Random& random, const ShareTarget& target) {
  Message request;
  request.group_id = kOwnGroup;
  request.topics.emplace_back().topic_id = target.topic_id;
  auto& partition = request.topics.back().partitions.emplace_back();
  partition.partition = OneOf<int32_t>(random, {0, 0, AnyNumber<int32_t>(random)});
  if constexpr (requires { partition.leader_epoch; }) partition.leader_epoch = AnyNumber<int32_t>(random);
  if constexpr (requires { partition.state_epoch; }) {
    partition.state_epoch = AnyNumber<int32_t>(random);
    partition.start_offset = AnyNumber<int64_t>(random);
  }
  if constexpr (requires { partition.state_batches; }) {
    partition.delivery_complete_count = AnyNumber<int32_t>(random);
    partition.state_batches.push_back({AnyNumber<int64_t>(random), AnyNumber<int64_t>(random),
                                       OneOf<int8_t>(random, {2, 4, AnyNumber<int8_t>(random)}),
                                       AnyNumber<int16_t>(random)});
  }
  return MakeRequest(std::move(request), Message::kVersions.max, true);
}

// `Message` is AlterShareGroupOffsetsRequest or DeleteShareGroupOffsetsRequest.
template <typename Message>
Request ChangeShareOffsets(Random& random, const ShareTarget& target) {
  Message request;
  request.group_id = kOwnGroup;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = kafka::Text::Copy(target.topic);
  if constexpr (requires { topic.partitions; })
    topic.partitions.push_back(
        {OneOf<int32_t>(random, {0, AnyNumber<int32_t>(random)}), AnyNumber<int64_t>(random)});
  return MakeRequest(std::move(request), 0, true);
}

Request DescribeShareOffsets(Random& random, const ShareTarget& target) {
  kafka::DescribeShareGroupOffsetsRequest request;
  request.groups.emplace_back().group_id = kOwnGroup;
  auto& topics = request.groups.back().topics;
  topics->push_back(
      {.topic_name = kafka::Text::Copy(target.topic), .partitions = {0, AnyNumber<int32_t>(random)}});
  if (random.Below(2) == 0) topics.reset();
  return MakeRequest(std::move(request), 1, true);
}

// `groups` is the message's member for its list of groups.
template <typename Message>
Request NameOwnGroup(std::vector<kafka::Text> Message::* groups) {
  Message request;
  (request.*groups).emplace_back() = kOwnGroup;
  return MakeRequest(std::move(request), Message::kVersions.max, true);
}

Request StreamsHeartbeat(Random& random, const ShareTarget& target) {
  kafka::StreamsGroupHeartbeatRequest request;
  request.group_id = std::string_view("zz-hostile-streams");
  request.member_id = kOwnMember;
  request.member_epoch = OneOf<int32_t>(random, {0, 0, AnyNumber<int32_t>(random)});
  request.rebalance_timeout_ms = OneOf<int32_t>(random, {5000, AnyNumber<int32_t>(random)});
  request.process_id = kOwnMember;
  request.active_tasks = request.standby_tasks = request.warmup_tasks.emplace();
  if (request.member_epoch == 0) {
    request.topology.emplace().epoch = AnyNumber<int32_t>(random);
    auto& subtopology = request.topology->subtopologies.emplace_back();
    subtopology.source_topics.push_back(kafka::Text::Copy(target.topic));
    subtopology.copartition_groups.push_back({.source_topics = {AnyNumber<int16_t>(random)}});
  } else {
    request.active_tasks->push_back({.partitions = {AnyNumber<int32_t>(random)}});
  }
  return MakeRequest(std::move(request), 0, true);
}

Request Telemetry(Random& random) {
  const Uuid instance(random.Below(2), random.Below(4));
  if (random.Below(2) == 0)
    return MakeRequest(kafka::GetTelemetrySubscriptionsRequest{.client_instance_id = instance}, 0, true);
  kafka::PushTelemetryRequest request;
  request.client_instance_id = instance;
  request.subscription_id = AnyNumber<int32_t>(random);
  request.compression_type = AnyNumber<int8_t>(random);
  request.metrics = kOwnTopic;
  return MakeRequest(std::move(request), 0, true);
}

// Returns a request of the newer protocols that does not belong to a share session.
Request SessionlessRequest(Random& random, const ShareTarget& target) {
  switch (random.Below(16)) {
    case 0:
      return ShareState<kafka::InitializeShareGroupStateRequest>(random, target);
    case 1:
      return ShareState<kafka::ReadShareGroupStateRequest>(random, target);
    case 2:
    case 3:
      return ShareState<kafka::WriteShareGroupStateRequest>(random, target);
    case 4:
      return ShareState<kafka::DeleteShareGroupStateRequest>(random, target);
    case 5:
      return ShareState<kafka::ReadShareGroupStateSummaryRequest>(random, target);
    case 6:
      return ChangeShareOffsets<kafka::AlterShareGroupOffsetsRequest>(random, target);
    case 7:
      return ChangeShareOffsets<kafka::DeleteShareGroupOffsetsRequest>(random, target);
    case 8:
      return DescribeShareOffsets(random, target);
    case 9:
      return random.Below(2) == 0 ? NameOwnGroup(&kafka::ShareGroupDescribeRequest::group_ids)
                                  : NameOwnGroup(&kafka::StreamsGroupDescribeRequest::group_ids);
    case 10:
      return NameOwnGroup(&kafka::DeleteGroupsRequest::groups_names);
    case 11:
      return StreamsHeartbeat(random, target);
    case 12:
      return Telemetry(random);
    default:
      return ShareHeartbeat(random, target);
  }
}

// Encodes the request, and sometimes damages it.
std::string Frame(Random& random, const Request& request) {
  const std::string client_id(random.Below(50) == 0 ? std::numeric_limits<int16_t>::max() : 7, 'h');
  kafka::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(request.message.key());
  header.request_api_version = request.version;
  header.client_id = std::string_view(client_id);
  std::string bytes =
      kafka::EncodeToBytes(header, kafka::RequestHeaderVersion(request.message.key(), request.version));

  kafka::Writer writer;
  request.message.Write(request.version, writer);
  std::string body = writer.Finish().bytes;
  const uint64_t damage = random.Below(10);
  if (damage == 0) body.resize(random.Below(body.size()));
  if (damage > 7 && request.may_change_bytes)
    body[random.Below(body.size())] = static_cast<char>(random.Next());
  bytes += body;

  kafka::Writer frame(kSizePrefixBytes + bytes.size());
  frame.Int32(damage == 1 ? OneOf<int32_t>(random, {-1, 0, 100 << 20, kMaxInt32})
                          : static_cast<int32_t>(bytes.size()));
  frame.Raw(bytes.data(), bytes.size());
  return frame.Finish().bytes;
}

}  // namespace

std::string HostileRequests::ForBroker() {
  switch (random_.Below(8)) {
    case 0:
      return Frame(random_, CreateOwnTopic());
    case 1:
      return Frame(random_, Fetch(random_, kOwnTopic));
    case 2:
      return Frame(random_, ListOffsets(random_));
    case 3:
      return Frame(random_, DeleteRecords(random_));
    case 4:
      return Frame(random_, JoinGroup(random_));
    case 5:
      return Frame(random_, OffsetCommit(random_));
    default:
      return Frame(random_, Produce(random_, clock_.WallTimeMs()));
  }
}

std::string HostileRequests::ForShareGroups(const ShareTarget& target) {
  if (random_.Below(5) < 3) return Frame(random_, SessionlessRequest(random_, target));
  const bool own_group = random_.Below(3) != 0;
  std::string bytes = Frame(random_, SessionRequest<kafka::ShareFetchRequest>(random_, target, own_group, 0));
  bytes += Frame(random_, SessionRequest<kafka::ShareAcknowledgeRequest>(random_, target, own_group, 1));
  const auto epoch = OneOf<int32_t>(random_, {2, -1, AnyNumber<int32_t>(random_)});
  return bytes + Frame(random_, SessionRequest<kafka::ShareFetchRequest>(random_, target, own_group, epoch));
}

std::string HostileRequests::ForController() {
  switch (random_.Below(6)) {
    case 0:
      return Frame(random_, Vote(random_));
    case 1:
      return Frame(random_, LeadershipMessage<kafka::BeginQuorumEpochRequest>(random_));
    case 2:
      return Frame(random_, LeadershipMessage<kafka::EndQuorumEpochRequest>(random_));
    case 3:
      return Frame(random_, Fetch(random_, kMetadataTopic));
    case 4:
      return Frame(random_, FetchSnapshot(random_));
    default:
      return Frame(random_, BrokerHeartbeat(random_));
  }
}

}  // namespace dohle::sim
