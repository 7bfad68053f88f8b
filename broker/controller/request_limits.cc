#include "broker/controller/request_limits.h"

#include <algorithm>

#include "broker/controller/decision.h"
#include "broker/metadata/endpoint_limits.h"
#include "lib/base/java_text.h"
#include "lib/kafka/messages/alter_client_quotas_request.h"
#include "lib/kafka/messages/alter_configs_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_user_scram_credentials_request.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/create_acls_request.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/delete_acls_request.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"

namespace dohle::controller {
namespace {

constexpr int16_t kLastSecurityProtocol = 3;  // SASL_SSL
constexpr size_t kMaxQuotedNameBytes = 255;
constexpr size_t kElementsPerRecord = kMaxRequestElements / kMaxRecordsPerRequest;

template <typename Request>
ApiError CheckNode(int32_t node_id, const Request& request) {
  if (node_id < 0) return InvalidRegistration("The node id is negative.");
  if (!metadata::AreValidListeners(request.listeners)) {
    return InvalidRegistration(fmt::format(
        "A node can have at most {} listeners. Their names must differ, and a name or host can have "
        "at most {} bytes.",
        metadata::kMaxListeners, metadata::kMaxEndpointNameBytes));
  }
  for (const auto& listener : request.listeners) {
    // Apache Kafka cannot load a record with such a listener.
    if (listener.name.empty() || listener.security_protocol < 0 ||
        listener.security_protocol > kLastSecurityProtocol) {
      return InvalidRegistration("A listener has no name or an unknown security protocol.");
    }
  }
  if (request.features.size() > kMaxFeatures) {
    return InvalidRegistration(fmt::format("A node can support at most {} features.", kMaxFeatures));
  }
  for (const auto& feature : request.features) {
    if (feature.name.size() > kMaxFeatureNameBytes || feature.min_supported_version < 0 ||
        feature.min_supported_version > feature.max_supported_version) {
      return InvalidRegistration("A feature has a name that is too long or an invalid range of versions.");
    }
  }
  return ApiError();
}

// A long value counts as several elements, because it may be a list whose items are validated one by one.
template <typename Configs>
size_t CountSettings(const Configs& configs) {
  constexpr size_t kBytesPerElement = 32;
  size_t count = configs.size();
  for (const auto& config : configs) count += config.value ? config.value->size() / kBytesPerElement : 0;
  return count;
}

template <typename Request>
size_t CountConfigs(const Request& request) {
  size_t count = request.resources.size();
  for (const auto& resource : request.resources) count += CountSettings(resource.configs);
  return count;
}

bool IsAbsentOrUtf8(const std::optional<kafka::Text>& text) { return !text || IsUtf8(text->view()); }

template <typename Registration>
bool HasValidNodeText(const Registration& node) {
  return std::ranges::all_of(node.end_points,
                             [](const auto& point) { return IsUtf8(point.name) && IsUtf8(point.host); }) &&
         std::ranges::all_of(node.features, [](const auto& feature) { return IsUtf8(feature.name); });
}

}  // namespace

bool HasValidText(const metadata::VersionedRecord& record) {
  if (const auto* config = std::get_if<kafka::ConfigRecord>(&record.record))
    return IsUtf8(config->resource_name) && IsUtf8(config->name) && IsAbsentOrUtf8(config->value);
  if (const auto* quota = std::get_if<kafka::ClientQuotaRecord>(&record.record))
    return std::ranges::all_of(quota->entity,
                               [](const auto& part) { return IsAbsentOrUtf8(part.entity_name); });
  if (const auto* credential = std::get_if<kafka::UserScramCredentialRecord>(&record.record))
    return IsUtf8(credential->name);
  if (const auto* token = std::get_if<kafka::DelegationTokenRecord>(&record.record))
    return IsUtf8(token->owner) && IsUtf8(token->requester) && std::ranges::all_of(token->renewers, IsUtf8);
  if (const auto* broker = std::get_if<kafka::RegisterBrokerRecord>(&record.record))
    return HasValidNodeText(*broker) && IsAbsentOrUtf8(broker->rack);
  if (const auto* controller = std::get_if<kafka::RegisterControllerRecord>(&record.record))
    return HasValidNodeText(*controller);
  return true;
}

size_t CountElements(const kafka::AlterClientQuotasRequest& request) {
  size_t count = 0;
  for (const auto& entry : request.entries)
    count += std::max(entry.entity.size(), kElementsPerRecord * std::max<size_t>(1, entry.ops.size()));
  return count;
}

size_t CountElements(const kafka::AlterUserScramCredentialsRequest& request) {
  return kElementsPerRecord * (request.deletions.size() + request.upsertions.size());
}

size_t CountElements(const kafka::AlterConfigsRequest& request) { return CountConfigs(request); }

size_t CountElements(const kafka::AlterPartitionReassignmentsRequest& request) {
  size_t count = request.topics.size();
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions)
      count += 1 + (partition.replicas ? partition.replicas->size() : 0);
  }
  return count;
}

size_t CountElements(const kafka::CreateAclsRequest& request) {
  return kElementsPerRecord * request.creations.size();
}

size_t CountElements(const kafka::DeleteAclsRequest& request) {
  return kElementsPerRecord * request.filters.size();
}

size_t CountElements(const kafka::CreatePartitionsRequest& request) {
  size_t count = request.topics.size();
  for (const auto& topic : request.topics) {
    if (!topic.assignments) continue;
    for (const auto& assignment : *topic.assignments) count += 1 + assignment.broker_ids.size();
  }
  return count;
}

size_t CountElements(const kafka::CreateTopicsRequest& request) {
  size_t count = request.topics.size();
  for (const auto& topic : request.topics) {
    count += CountSettings(topic.configs);
    for (const auto& assignment : topic.assignments) count += 1 + assignment.broker_ids.size();
  }
  return count;
}

size_t CountElements(const kafka::DeleteTopicsRequest& request) {
  return request.topics.size() + request.topic_names.size();
}

size_t CountElements(const kafka::DescribeQuorumRequest& request) {
  size_t count = request.topics.size();
  for (const auto& topic : request.topics) count += topic.partitions.size();
  return count;
}

size_t CountElements(const kafka::ElectLeadersRequest& request) {
  if (!request.topic_partitions) return 0;
  size_t count = request.topic_partitions->size();
  for (const auto& topic : *request.topic_partitions) count += topic.partitions.size();
  return count;
}

size_t CountElements(const kafka::IncrementalAlterConfigsRequest& request) { return CountConfigs(request); }

size_t CountElements(const kafka::ListPartitionReassignmentsRequest& request) {
  if (!request.topics) return 0;
  size_t partitions = 0;
  for (const auto& topic : *request.topics) partitions += topic.partition_indexes.size();
  // Tools list all partitions of a large cluster by name, and a partition costs only one lookup here.
  constexpr size_t kPartitionsPerElement = 10;
  return request.topics->size() + partitions / kPartitionsPerElement;
}

ApiError CheckLimits(const kafka::BrokerRegistrationRequest& request) {
  if (request.rack.has_value() && request.rack->size() > kMaxRackBytes) {
    return InvalidRegistration(fmt::format("broker.rack can have at most {} bytes.", kMaxRackBytes));
  }
  if (request.log_dirs.size() > kMaxLogDirectories) {
    return InvalidRegistration(
        fmt::format("A broker can have at most {} log directories.", kMaxLogDirectories));
  }
  return CheckNode(request.broker_id, request);
}

ApiError CheckLimits(const kafka::ControllerRegistrationRequest& request) {
  return CheckNode(request.controller_id, request);
}

ApiError InvalidRegistration(std::string message) {
  return ApiError(ErrorCode::kInvalidRegistration, std::move(message));
}

ApiError TooManyRecords() {
  return ApiError(ErrorCode::kPolicyViolation, "Unable to perform excessively large batch operation.");
}

ApiError TooManySecurityRecords() {
  return MakeApiError(ErrorCode::kPolicyViolation,
                      "A cluster can store {} client quotas and SCRAM credentials. Remove some first.",
                      kMaxSecurityRecords);
}

std::string AbbreviateTopicName(std::string_view name) {
  if (name.size() <= kMaxQuotedNameBytes) return std::string(name);
  return fmt::format("<a name of {} bytes>", name.size());
}

}  // namespace dohle::controller
