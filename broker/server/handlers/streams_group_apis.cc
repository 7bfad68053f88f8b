#include "broker/server/handlers/streams_group_apis.h"

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/streams/streams_heartbeat.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/handlers/group_access.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/streams_group_describe_request.h"
#include "lib/kafka/messages/streams_group_describe_response.h"
#include "lib/kafka/messages/streams_group_topology_description_update_request.h"
#include "lib/kafka/messages/streams_group_topology_description_update_response.h"

namespace dohle::server {
namespace {

using coordinator::MemberError;
using kafka::ErrorCode;
using kafka::StreamsGroupHeartbeatResponse;

// A list of topics in a message ends after this length, because a string must be shorter than 32 KiB.
constexpr size_t kMaxTopicListBytes = 8 * 1024;
// Apache Kafka stores the descriptions of topologies only with a Java plugin (KIP-1331), and Dohle never does.
constexpr int8_t kDescriptionNotStored = 1;

void AppendToTopicList(std::string_view topic, std::string_view separator, std::string& list) {
  if (list.size() < kMaxTopicListBytes)
    list += fmt::format("{}{:.256}", list.empty() ? "" : separator, topic);
}

bool IsStreamsProtocolEnabled(StreamsGroupComponents components) {
  return components.config.group_protocols.streams.enabled &&
         components.metadata.Current()->features.Level(metadata::kStreamsVersion) >= 1;
}

// Returns all topics that the subtopologies of a request or a response name. The result borrows from them.
template <typename Subtopology>
std::vector<kafka::Text> TopicsOfTopology(const std::vector<Subtopology>& subtopologies) {
  std::vector<kafka::Text> names;
  for (const Subtopology& part : subtopologies) {
    for (const auto* topics : {&part.source_topics, &part.repartition_sink_topics}) {
      for (const kafka::Text& topic : *topics) names.emplace_back(topic.view());
    }
    for (const auto* topics : {&part.repartition_source_topics, &part.state_changelog_topics}) {
      for (const auto& topic : *topics) names.emplace_back(topic.name.view());
    }
  }
  return names;
}

// Checks the names of the topics, and that the client may describe them.
env::Task<MemberError> CheckTopicsOfTopology(RequestContext& context,
                                             const std::vector<kafka::Text>& topics) {
  std::string internal;
  std::string invalid;
  std::set<std::string_view> reported;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const kafka::Text& topic : topics) {
    if (slice.IsOver()) co_await slice.Pause();
    const bool is_internal = kafka::IsInternalTopic(topic);
    if ((is_internal || (invalid.size() < kMaxTopicListBytes && metadata::TopicNameProblem(topic))) &&
        reported.insert(topic).second) {
      AppendToTopicList(topic, ",", is_internal ? internal : invalid);
    }
  }
  if (!internal.empty()) {
    co_return MemberError{
        ErrorCode::kStreamsInvalidTopology,
        fmt::format("Use of Kafka internal topics {} in a Kafka Streams topology is prohibited.", internal)};
  }
  if (!reported.empty()) {
    co_return MemberError{ErrorCode::kStreamsInvalidTopology,
                          fmt::format("Topic names {} are not valid topic names.", invalid)};
  }
  co_return MemberError{co_await AuthorizeSubscription(context, topics)};
}

// The result borrows from `configured`.
std::vector<StreamsTopicCreator::Topic> StreamsTopicsToCreate(
    const coordinator::ConfiguredTopology& configured) {
  std::vector<StreamsTopicCreator::Topic> topics;
  for (const auto& [name, topic] : configured.internal_topics) {
    if (topic.exists) continue;
    const int16_t replication_factor = topic.definition->replication_factor;
    topics.push_back({name, topic.partitions, replication_factor == 0 ? int16_t{-1} : replication_factor});
    for (const auto& config : topic.definition->topic_configs)
      topics.back().configs.push_back({config.key, config.value});
  }
  return topics;
}

// The quota refuses the topics, but it does not mute the connection, because the member's session would then expire.
StreamsTopicCreator::ChargeQuota MutationQuotaOf(const RequestContext& context, ClientQuotas& quotas) {
  constexpr std::array kKinds = {QuotaKind::kMutations};
  std::shared_ptr<RequestQuota> quota =
      quotas.ForRequest(kKinds, context.connection.principal.name, context.client_id);
  if (quota == nullptr) return nullptr;
  return [quota](int64_t partitions) {
    if (partitions < 0) quota->SettleMutations(-partitions);
    return partitions < 0 || quota->ChargeMutation(partitions, /*strict=*/true);
  };
}

// Creates the topics for the client. Returns the text to append to the status MISSING_INTERNAL_TOPICS.
env::Task<std::string> CreateStreamsTopics(RequestContext& context,
                                           const coordinator::MissingStreamsTopics& missing,
                                           StreamsGroupComponents components) {
  const std::vector<StreamsTopicCreator::Topic> topics = StreamsTopicsToCreate(*missing.configured);
  std::string list;
  if (!IsAllowed(context, AclOperation::kCreate, AclResource::Cluster(), Audit::kIfAllowed)) {
    env::TimeSlice slice(env::TimeSlice::kCheapIterations);
    for (const StreamsTopicCreator::Topic& topic : topics) {
      if (slice.IsOver()) co_await slice.Pause();
      if (!IsAllowed(context, AclOperation::kCreate, AclResource::Topic(topic.name)))
        AppendToTopicList(topic.name, ", ", list);
    }
    if (!list.empty()) co_return fmt::format("; Unauthorized to CREATE on topics {}.", list);
  }
  context.AllowNext();
  const OriginalClient client = OriginalClientOf(context);
  const std::vector<StreamsTopicCreator::Failure> failures =
      co_await components.topic_creator.Create(topics, client, MutationQuotaOf(context, components.quotas),
                                               2 * absl::Milliseconds(missing.heartbeat_interval_ms));
  if (failures.empty()) co_return std::string();
  constexpr size_t kShown = 3;
  for (size_t i = 0; i < std::min(failures.size(), kShown); ++i)
    list += fmt::format("{}{} ({})", i == 0 ? "" : ", ", failures[i].topic, failures[i].reason);
  if (failures.size() > kShown) list += fmt::format(" and {} more", failures.size() - kShown);
  co_return fmt::format("; Creation failed: {}.", list);
}

// Serves StreamsGroupHeartbeat (key 88), with which a thread of Kafka Streams joins a streams group, receives its
// tasks, renews its session and leaves.
env::Task<StreamsGroupHeartbeatResponse> HandleStreamsGroupHeartbeat(
    RequestContext& context, const kafka::StreamsGroupHeartbeatRequest& request,
    StreamsGroupComponents components) {
  MemberError refusal{ErrorCode::kUnsupportedVersion};
  if (IsStreamsProtocolEnabled(components)) {
    refusal.code = Authorize(context, AclOperation::kRead, AclResource::Group(request.group_id));
  } else {
    log::LimitedWarning(
        "server",
        "Refused an application with group.protocol=streams from {}. The protocol needs the feature "
        "streams.version=1, and group.coordinator.rebalance.protocols must list it.",
        context.connection.client_host);
  }
  if (refusal.code == ErrorCode::kNone && request.topology) {
    const std::vector<kafka::Text> topics = TopicsOfTopology(request.topology->subtopologies);
    refusal = co_await CheckTopicsOfTopology(context, topics);
  }
  if (refusal.code != ErrorCode::kNone)
    co_return coordinator::ErrorResponse<StreamsGroupHeartbeatResponse>(refusal);

  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  coordinator::MissingStreamsTopics missing;
  StreamsGroupHeartbeatResponse response =
      co_await components.groups.StreamsGroupHeartbeat(origin, request, &missing);
  RejoinIfGroupWasLost(request.member_epoch, &response.error_code);
  // A client with version 0 does not know this status.
  if (context.api_version == 0 && response.status) {
    std::erase_if(*response.status, [](const auto& status) {
      return status.status_code == static_cast<int8_t>(coordinator::StreamsStatusCode::kMissingClientTags);
    });
  }
  if (response.error_code != 0 || missing.configured == nullptr) co_return response;
  const std::string explanation = co_await CreateStreamsTopics(context, missing, components);
  for (auto& status : *response.status) {
    if (status.status_code == static_cast<int8_t>(coordinator::StreamsStatusCode::kMissingInternalTopics))
      status.status_detail = std::string(status.status_detail.view()) + explanation;
  }
  co_return response;
}

// Serves StreamsGroupDescribe (key 89), which returns the state, the topology and the members of streams groups.
env::Task<kafka::StreamsGroupDescribeResponse> HandleStreamsGroupDescribe(
    RequestContext& context, const kafka::StreamsGroupDescribeRequest& request,
    StreamsGroupComponents components) {
  using DescribedGroup = kafka::StreamsGroupDescribeResponse::DescribedGroup;
  kafka::StreamsGroupDescribeResponse response;
  if (!AdmitEntries(context, request.group_ids.size())) co_return response;
  if (!IsStreamsProtocolEnabled(components)) {
    for (const kafka::Text& id : request.group_ids)
      response.groups.push_back({.error_code = Code(ErrorCode::kUnsupportedVersion), .group_id = id});
    co_return response;
  }
  std::vector<DescribedGroup> refused;
  std::vector<std::string_view> names =
      PermittedGroups(context, AclOperation::kDescribe, request.group_ids, &refused);
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  response = co_await components.groups.StreamsGroupDescribe(std::move(names), may_hold);
  env::TimeSlice slice;
  for (DescribedGroup& group : response.groups) {
    if (slice.IsOver()) co_await slice.Pause();
    if (group.error_code != 0) continue;
    if (request.include_topology_description) group.topology_description_status = kDescriptionNotStored;
    if (request.include_authorized_operations)
      group.authorized_operations = AuthorizedOperations(context, AclResource::Group(group.group_id));
    if (context.authorizer == nullptr) continue;
    const std::vector<kafka::Text> topics = TopicsOfTopology(*group.topology->subtopologies);
    if (co_await AuthorizeSubscription(context, topics) == ErrorCode::kNone) continue;
    group = {
        .error_code = Code(ErrorCode::kTopicAuthorizationFailed),
        .error_message = "The described group uses topics that the client is not authorized to describe.",
        .group_id = std::move(group.group_id)};
  }
  response.groups.insert(response.groups.begin(), refused.begin(), refused.end());
  co_return response;
}

// Serves StreamsGroupTopologyDescriptionUpdate (key 93). No heartbeat asks a member for this request.
env::Task<kafka::StreamsGroupTopologyDescriptionUpdateResponse> HandleTopologyDescriptionUpdate(
    RequestContext& context, const kafka::StreamsGroupTopologyDescriptionUpdateRequest& request,
    StreamsGroupComponents components) {
  kafka::StreamsGroupTopologyDescriptionUpdateResponse response;
  response.error_code = Code(ErrorCode::kUnsupportedVersion);
  if (!IsStreamsProtocolEnabled(components)) co_return response;
  const ErrorCode refusal = Authorize(context, AclOperation::kRead, AclResource::Group(request.group_id));
  if (refusal != ErrorCode::kNone) {
    response.error_code = Code(refusal);
  } else {
    response.error_message = "The broker has no streams group topology description plugin configured.";
  }
  co_return response;
}

}  // namespace

void AddStreamsGroupApis(ApiTable& table, StreamsGroupComponents components) {
  // As in Apache Kafka, the handlers check that the protocol is enabled before any permission.
  table.Add(Route::kLocal, {0, 1}, CheckedByHandler(), &HandleStreamsGroupHeartbeat, components);
  table.Add(Route::kLocal, {0, 1}, CheckedByHandler(), &HandleStreamsGroupDescribe, components);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleTopologyDescriptionUpdate, components);
}

}  // namespace dohle::server
