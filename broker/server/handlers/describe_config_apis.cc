#include "broker/server/handlers/describe_config_apis.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/dynamic_config/loggers.h"
#include "lib/base/parse_number.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/list_config_resources_request.h"
#include "lib/kafka/messages/list_config_resources_response.h"
#include "lib/kafka/registry_views.h"

namespace dohle::server {
namespace {

using kafka::DescribeConfigsRequest;
using kafka::DescribeConfigsResponse;
using kafka::ErrorCode;
using kafka::ListConfigResourcesRequest;
using kafka::ListConfigResourcesResponse;
using metadata::ConfigResourceType;
using metadata::MetadataImage;

using ResourceResult = DescribeConfigsResponse::DescribeConfigsResult;

constexpr size_t kDescribedEntriesPerTurn = 200;

// Tools describe all topics of a cluster in one request. This much memory holds about 50,000 topics.
constexpr size_t kMaxTopicDescriptionBytes = size_t{256} << 20;
// This limit applies to everything else, such as brokers, groups, errors and repeated topics. Their number
// does not depend on the size of the cluster, so the client alone would decide the size of the response.
constexpr size_t kMaxOtherDescriptionBytes = size_t{16} << 20;
// This limit applies to all results together. It leaves room for the errors of the remaining resources,
// because the connection is closed if the response exceeds kMaxEncodedResponseBytes.
constexpr size_t kMaxEncodedResultBytes = kMaxEncodedResponseBytes / 5 * 4;

void RefuseResource(ErrorCode error, const std::string& message, ResourceResult* result) {
  result->error_code = Code(error);
  result->error_message = kafka::Text(Abbreviate(message));
}

// Returns whether `name` is this broker's id, and otherwise stores an error in `result`. `or_what` is added
// to the error message to name the other valid values.
bool NamesThisBroker(NodeId node_id, std::string_view name, std::string_view or_what,
                     ResourceResult* result) {
  const auto id = ParseNumber<int32_t>(name);
  if (!id) {
    RefuseResource(ErrorCode::kInvalidRequest,
                   fmt::format("Broker id must be an integer, but it is: {}", name), result);
    return false;
  }
  if (NodeId(*id) == node_id) return true;
  RefuseResource(
      ErrorCode::kInvalidRequest,
      fmt::format("Unexpected broker id, expected {}{}, but received {}", node_id.value(), or_what, name),
      result);
  return false;
}

std::vector<ConfigEntry> DescribeBroker(NodeId node_id, const ConfigView& view, std::string_view name,
                                        bool names_keys, ResourceResult* result) {
  if (name.empty()) return view.DescribeClusterDefault();
  if (!NamesThisBroker(node_id, name, " or empty string", result)) return {};
  return view.DescribeBroker(/*with_unset_dohle_keys=*/names_keys);
}

std::vector<ConfigEntry> DescribeUserRegistry(const metadata::ConfigMap& records) {
  std::vector<ConfigEntry> entries;
  entries.reserve(records.size());
  for (const auto& [user, record] : records) entries.push_back({user, record, ConfigSource::kUnknown});
  return entries;
}

std::vector<ConfigEntry> DescribeRefills(const MetadataImage& image, std::string_view topic,
                                         const DescribeConfigsRequest::DescribeConfigsResource& requested) {
  std::vector<ConfigEntry> entries;
  if (!requested.configuration_keys) return entries;
  for (const kafka::Text& key : *requested.configuration_keys) {
    const auto* partition =
        image.topics.Partition(topic, PartitionIndex(ParseNumber<int32_t>(key.view()).value_or(-1)));
    if (partition != nullptr && metadata::AwaitsRefill(image, *partition))
      entries.push_back({std::string(key.view()), "true", ConfigSource::kUnknown});
  }
  return entries;
}

std::vector<ConfigEntry> DescribeMark(const MetadataImage& image, std::string_view name) {
  const metadata::ConfigMap& attachments =
      image.configs.Find(ConfigResourceType::kUserRegistry, kafka::kAttachmentsResourceName);
  const auto found = attachments.find(name);
  if (found == attachments.end()) return {};
  return {{found->first, found->second, ConfigSource::kUnknown}};
}

ErrorCode AuthorizeDescription(const RequestContext& context, const MetadataImage& image, int8_t type,
                               std::string_view name) {
  AclResource resource = AclResourceOfConfig(type, name);
  if (type == static_cast<int8_t>(ConfigResourceType::kUserRegistry)) {
    for (const std::string_view prefix : {kafka::kRefillsViewPrefix, kafka::kTopicMarkViewPrefix}) {
      if (name.starts_with(prefix)) resource = AclResource::Topic(name.substr(prefix.size()));
    }
    // Alter and Delete imply only Describe, and `dohle` refuses a change unless it learns that there is no mark.
    if (name.starts_with(kafka::kMarkViewPrefix) && DescribeMark(image, name).empty() &&
        IsAllowed(context, AclOperation::kDescribe, resource, Audit::kIfAllowed))
      return ErrorCode::kNone;
  }
  return Authorize(context, AclOperation::kDescribeConfigs, resource);
}

std::vector<ConfigEntry> Describe(NodeId node_id, const MetadataImage& image, const ConfigView& view,
                                  const DescribeConfigsRequest::DescribeConfigsResource& requested,
                                  ResourceResult* result) {
  const std::string_view name = requested.resource_name.view();
  switch (static_cast<ConfigResourceType>(requested.resource_type)) {
    case ConfigResourceType::kTopic:
      if (const auto problem = metadata::TopicNameProblem(name)) {
        RefuseResource(ErrorCode::kInvalidTopicException, *problem, result);
      } else if (image.topics.Find(name) == nullptr) {
        result->error_code = Code(ErrorCode::kUnknownTopicOrPartition);
      } else {
        // The operator polls single settings of all topics.
        const auto& keys = requested.configuration_keys;
        return view.DescribeTopic(image.configs.Topic(name),
                                  keys && keys->size() == 1 ? keys->front().view() : std::string_view());
      }
      return {};
    case ConfigResourceType::kBroker:
      return DescribeBroker(node_id, view, name,
                            requested.configuration_keys && !requested.configuration_keys->empty(), result);
    case ConfigResourceType::kBrokerLogger:
      if (name.empty()) {
        RefuseResource(ErrorCode::kInvalidRequest, "Broker id must not be empty", result);
        return {};
      }
      if (!NamesThisBroker(node_id, name, "", result)) return {};
      return ConfigView::DescribeLoggers(LoggerLevels());
    case ConfigResourceType::kClientMetrics:
      if (name.empty()) {
        RefuseResource(ErrorCode::kInvalidRequest, "Client metrics subscription name must not be empty",
                       result);
        return {};
      }
      return ConfigView::DescribeClientMetrics(image.configs.Find(ConfigResourceType::kClientMetrics, name));
    case ConfigResourceType::kGroup:
      if (name.empty()) {
        RefuseResource(ErrorCode::kInvalidRequest, "Group name must not be empty", result);
        return {};
      }
      return view.DescribeGroup(image.configs.Find(ConfigResourceType::kGroup, name));
    case ConfigResourceType::kUserRegistry:
      if (name.starts_with(kafka::kRefillsViewPrefix))
        return DescribeRefills(image, name.substr(kafka::kRefillsViewPrefix.size()), requested);
      if (name.starts_with(kafka::kMarkViewPrefix)) return DescribeMark(image, name);
      return DescribeUserRegistry(image.configs.Find(ConfigResourceType::kUserRegistry, name));
    default:
      RefuseResource(ErrorCode::kInvalidRequest, std::string(kInvalidRequestMessage), result);
      return {};
  }
}

// Removes the entries that the request does not name, unless it names none.
void KeepRequestedEntries(const DescribeConfigsRequest::DescribeConfigsResource& requested,
                          std::vector<ConfigEntry>* entries) {
  if (!requested.configuration_keys || requested.configuration_keys->empty()) return;
  std::map<std::string_view, bool> named;
  for (const ConfigEntry& entry : *entries) named.emplace(entry.name, false);
  for (const kafka::Text& key : *requested.configuration_keys) {
    if (const auto found = named.find(key.view()); found != named.end()) found->second = true;
  }
  std::vector<ConfigEntry> kept;
  for (const ConfigEntry& entry : *entries) {
    if (named.at(entry.name)) kept.push_back(entry);
  }
  *entries = std::move(kept);
}

// Estimates the memory that the entries take in the response before it is encoded.
size_t EntriesBytes(const std::vector<ConfigEntry>& entries, const DescribeConfigsRequest& request) {
  size_t bytes = 0;
  for (const ConfigEntry& entry : entries) {
    bytes += sizeof(DescribeConfigsResponse::DescribeConfigsResourceResult) + entry.name.size();
    if (entry.value) bytes += entry.value->size();
    if (request.include_documentation) bytes += entry.documentation.size();
    if (!request.include_synonyms) continue;
    for (const ConfigSynonym& synonym : entry.synonyms) {
      bytes += sizeof(DescribeConfigsResponse::DescribeConfigsSynonym) + synonym.name.size();
      if (synonym.value) bytes += synonym.value->size();
    }
  }
  return bytes;
}

// Estimates the encoded size of a result in any version.
size_t EncodedBytes(const ResourceResult& result) {
  // These constants cover the numbers and the length prefixes.
  constexpr size_t kFixedBytes = 14;
  constexpr size_t kFixedSynonymBytes = 5;
  const auto length = [](const auto& text) { return text ? text->size() : size_t{0}; };
  size_t bytes = kFixedBytes + result.resource_name.size() + length(result.error_message);
  for (const auto& config : result.configs) {
    bytes += kFixedBytes + config.name.size() + length(config.value) + length(config.documentation);
    for (const auto& synonym : config.synonyms) {
      bytes += kFixedSynonymBytes + synonym.name.size() + length(synonym.value);
    }
  }
  return bytes;
}

DescribeConfigsResponse::DescribeConfigsResourceResult ToConfigResult(ConfigEntry entry,
                                                                      const DescribeConfigsRequest& request) {
  DescribeConfigsResponse::DescribeConfigsResourceResult reply;
  reply.name = kafka::Text(std::move(entry.name));
  reply.value.reset();
  if (entry.value) reply.value = kafka::Text(std::move(*entry.value));
  reply.read_only = entry.read_only;
  reply.config_source = static_cast<int8_t>(entry.source);
  reply.is_sensitive = entry.sensitive;
  reply.config_type = static_cast<int8_t>(entry.type);
  reply.documentation.reset();
  if (request.include_documentation && !entry.documentation.empty()) {
    reply.documentation = kafka::Text(entry.documentation);  // The tables of keys are static.
  }
  if (!request.include_synonyms) return reply;
  for (ConfigSynonym& from : entry.synonyms) {
    DescribeConfigsResponse::DescribeConfigsSynonym synonym;
    synonym.name = kafka::Text(std::move(from.name));
    synonym.value.reset();
    if (from.value) synonym.value = kafka::Text(std::move(*from.value));
    synonym.source = static_cast<int8_t>(from.source);
    reply.synonyms.push_back(std::move(synonym));
  }
  return reply;
}

// Serves DescribeConfigs (key 32), which returns settings with their sources and synonyms (KIP-226).
env::Task<DescribeConfigsResponse> HandleDescribeConfigs(RequestContext& context,
                                                         const DescribeConfigsRequest& request,
                                                         const LiveConfig& live_config,
                                                         const metadata::MetadataCache& metadata) {
  DescribeConfigsResponse response;
  const metadata::ImagePtr image = metadata.Current();
  const auto view = live_config.ViewOf(*image);
  const NodeId node_id = live_config.startup_config().config.node_id;
  auto slice = env::TimeSlice::WithMaxWork(kDescribedEntriesPerTurn);
  std::set<std::string_view> described_topics;
  size_t topic_bytes = 0;
  size_t other_bytes = 0;
  size_t encoded_bytes = 0;
  size_t response_bytes = request.resources.size() * sizeof(ResourceResult);
  ResponseCharge charge(context);
  bool limit_reported = false;
  response.results.reserve(request.resources.size());
  for (const auto& requested : request.resources) {
    ResourceResult& result = response.results.emplace_back();
    result.resource_type = requested.resource_type;
    result.resource_name = requested.resource_name;
    const std::string_view name = requested.resource_name.view();
    const bool new_topic = requested.resource_type == static_cast<int8_t>(ConfigResourceType::kTopic) &&
                           image->topics.Find(name) != nullptr && described_topics.insert(name).second;
    size_t work = 1 + (requested.configuration_keys ? requested.configuration_keys->size() : 0);
    const ErrorCode refusal = AuthorizeDescription(context, *image, requested.resource_type, name);
    if (refusal != ErrorCode::kNone) {
      SetRefusal(refusal, &result);
    } else if (encoded_bytes >= kMaxEncodedResultBytes ||
               (new_topic ? topic_bytes >= kMaxTopicDescriptionBytes
                          : other_bytes >= kMaxOtherDescriptionBytes)) {
      // Only the first of these results has a message, so that the others are no larger than the request.
      result.error_code = Code(ErrorCode::kInvalidRequest);
      result.error_message.reset();
      if (!std::exchange(limit_reported, true)) {
        result.error_message = "The response is too large. Describe fewer resources in one request.";
      }
    } else {
      std::vector<ConfigEntry> entries = Describe(node_id, *image, *view, requested, &result);
      work += entries.size();
      // Entries that the request filters out count too, which also bounds the processor time.
      if (!new_topic) other_bytes += EntriesBytes(entries, request) + result.error_message->size();
      KeepRequestedEntries(requested, &entries);
      const size_t kept_bytes = EntriesBytes(entries, request);
      if (new_topic) topic_bytes += kept_bytes;
      response_bytes += kept_bytes + result.error_message->size();
      result.configs.reserve(entries.size());
      for (ConfigEntry& entry : entries) result.configs.push_back(ToConfigResult(std::move(entry), request));
      encoded_bytes += EncodedBytes(result);
    }
    if (!slice.IsOver(work)) continue;
    if (!charge.GrowTo(response_bytes)) co_return DescribeConfigsResponse();
    co_await slice.Pause();
  }
  co_return response;
}

// The resource types that can be listed. A request that names no type gets all of them, except that version 0
// lists only client metrics (KIP-714).
constexpr std::array kListable = {ConfigResourceType::kTopic, ConfigResourceType::kBroker,
                                  ConfigResourceType::kBrokerLogger, ConfigResourceType::kClientMetrics,
                                  ConfigResourceType::kGroup};

std::set<int8_t> WantedTypes(const ListConfigResourcesRequest& request, int16_t version) {
  if (version == 0) return {static_cast<int8_t>(ConfigResourceType::kClientMetrics)};
  std::set<int8_t> types(request.resource_types.begin(), request.resource_types.end());
  if (types.empty()) {
    for (const ConfigResourceType type : kListable) types.insert(static_cast<int8_t>(type));
  }
  return types;
}

void AddResource(std::string_view name, ConfigResourceType type, ListConfigResourcesResponse* response) {
  response->config_resources.push_back(
      {.resource_name = kafka::Text::Copy(name), .resource_type = static_cast<int8_t>(type)});
}

// Serves ListConfigResources (key 74), which lists the resources that have a configuration (KIP-1142).
env::Task<ListConfigResourcesResponse> HandleListConfigResources(RequestContext& context,
                                                                 const ListConfigResourcesRequest& request,
                                                                 const metadata::MetadataCache& metadata) {
  ListConfigResourcesResponse response;
  const std::set<int8_t> types = WantedTypes(request, context.api_version);
  for (const int8_t type : types) {
    const bool known = std::any_of(kListable.begin(), kListable.end(), [&](ConfigResourceType listable) {
      return static_cast<int8_t>(listable) == type;
    });
    if (!known) {
      response.error_code = Code(kafka::ErrorCode::kUnsupportedVersion);
      co_return response;
    }
  }
  const metadata::ImagePtr image = metadata.Current();
  const auto wanted = [&](ConfigResourceType type) { return types.contains(static_cast<int8_t>(type)); };
  // All existing topics and brokers are listed. Groups and client metrics are listed only if they have
  // settings.
  if (wanted(ConfigResourceType::kTopic)) {
    for (const auto& [id, topic] : image->topics.by_id)
      AddResource(topic.name, ConfigResourceType::kTopic, &response);
  }
  for (const ConfigResourceType type : {ConfigResourceType::kBroker, ConfigResourceType::kBrokerLogger}) {
    if (!wanted(type)) continue;
    for (const auto& [id, broker] : image->cluster.brokers)
      AddResource(std::to_string(id.value()), type, &response);
  }
  for (const auto& [key, configs] : image->configs.by_resource) {
    const metadata::ConfigResource resource = metadata::ConfigsImage::Resource(key);
    const bool by_setting =
        resource.type == ConfigResourceType::kClientMetrics || resource.type == ConfigResourceType::kGroup;
    if (by_setting && wanted(resource.type) && !configs.empty())
      AddResource(resource.name, resource.type, &response);
  }
  co_return response;
}

}  // namespace

AclResource AclResourceOfConfig(int8_t type, std::string_view name) {
  if (type == static_cast<int8_t>(ConfigResourceType::kTopic)) return AclResource::Topic(name);
  if (type == static_cast<int8_t>(ConfigResourceType::kGroup)) return AclResource::Group(name);
  return AclResource::Cluster();
}

void AddDescribeConfigApis(ApiTable& table, const LiveConfig& live_config,
                           const metadata::MetadataCache& metadata) {
  table.Add(Route::kLocal, {1, 4}, CheckedByHandler(), &HandleDescribeConfigs, live_config, metadata);
  table.Add(Route::kLocal, {0, 1}, OnCluster(AclOperation::kDescribeConfigs), &HandleListConfigResources,
            metadata);
}

}  // namespace dohle::server
