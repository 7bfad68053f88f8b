#include "broker/server/handlers/describe_configs.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/publisher.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/api/services.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/dynamic_config/broker_config_view.h"
#include "broker/server/dynamic_config/loggers.h"
#include "broker/server/network/request_context.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"

namespace dohle::server {
namespace {

using kafka::DescribeConfigsRequest;
using kafka::DescribeConfigsResponse;
using kafka::ErrorCode;
using metadata::ConfigResourceType;
using metadata::MetadataImage;
using Result = DescribeConfigsResponse::DescribeConfigsResult;

constexpr size_t kDescribedEntriesPerTurn = 200;

// Tools describe all topics of a cluster in one request. This much memory holds about 50,000 topics.
constexpr size_t kMaxTopicDescriptionBytes = size_t{256} << 20;
// This limit applies to everything else, such as brokers, groups, errors and repeated topics. Their number
// does not depend on the size of the cluster, so the client alone would decide the size of the response.
constexpr size_t kMaxOtherDescriptionBytes = size_t{16} << 20;
// This limit applies to all results together. It leaves room for the errors of the remaining resources,
// because the connection is closed if the response exceeds kMaxEncodedResponseBytes.
constexpr size_t kMaxEncodedResultBytes = kMaxEncodedResponseBytes / 5 * 4;

void Refuse(ErrorCode error, const std::string& message, Result* result) {
  result->error_code = Code(error);
  result->error_message = kafka::Text(Abbreviate(message));
}

// Parses the name of a BROKER resource. Returns nullopt if it is not an integer.
std::optional<int32_t> BrokerId(std::string_view name) {
  int32_t id = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), id);
  if (error != std::errc() || end != name.data() + name.size()) return std::nullopt;
  return id;
}

// Returns whether `name` is this broker's id, and otherwise stores an error in `result`. `or_what` is added
// to the error message to name the other valid values.
bool NamesThisBroker(const RequestContext& context, std::string_view name, std::string_view or_what,
                     Result* result) {
  const auto id = BrokerId(name);
  if (!id) {
    Refuse(ErrorCode::kInvalidRequest, fmt::format("Broker id must be an integer, but it is: {}", name),
           result);
    return false;
  }
  if (NodeId(*id) == context.services.node_id) return true;
  Refuse(ErrorCode::kInvalidRequest,
         fmt::format("Unexpected broker id, expected {}{}, but received {}", context.services.node_id.value(),
                     or_what, name),
         result);
  return false;
}

std::vector<ConfigEntry> DescribeBroker(const RequestContext& context, const ConfigView& view,
                                        std::string_view name, bool names_keys, Result* result) {
  if (name.empty()) return view.DescribeClusterDefault();
  if (!NamesThisBroker(context, name, " or empty string", result)) return {};
  return view.DescribeBroker(/*with_unset_dohle_keys=*/names_keys);
}

std::vector<ConfigEntry> Describe(const RequestContext& context, const MetadataImage& image,
                                  const ConfigView& view,
                                  const DescribeConfigsRequest::DescribeConfigsResource& asked,
                                  Result* result) {
  const std::string_view name = asked.resource_name.view();
  switch (static_cast<ConfigResourceType>(asked.resource_type)) {
    case ConfigResourceType::kTopic:
      if (const auto problem = metadata::TopicNameProblem(name)) {
        Refuse(ErrorCode::kInvalidTopicException, *problem, result);
      } else if (image.topics.Find(name) == nullptr) {
        result->error_code = Code(ErrorCode::kUnknownTopicOrPartition);
      } else {
        return view.DescribeTopic(image.configs.Topic(name));
      }
      return {};
    case ConfigResourceType::kBroker:
      return DescribeBroker(context, view, name,
                            asked.configuration_keys && !asked.configuration_keys->empty(), result);
    case ConfigResourceType::kBrokerLogger:
      if (name.empty()) {
        Refuse(ErrorCode::kInvalidRequest, "Broker id must not be empty", result);
        return {};
      }
      if (!NamesThisBroker(context, name, "", result)) return {};
      return ConfigView::DescribeLoggers(LoggerLevels());
    case ConfigResourceType::kClientMetrics:
      if (name.empty()) {
        Refuse(ErrorCode::kInvalidRequest, "Client metrics subscription name must not be empty", result);
        return {};
      }
      return ConfigView::DescribeClientMetrics(image.configs.Find(ConfigResourceType::kClientMetrics, name));
    case ConfigResourceType::kGroup:
      if (name.empty()) {
        Refuse(ErrorCode::kInvalidRequest, "Group name must not be empty", result);
        return {};
      }
      return view.DescribeGroup(image.configs.Find(ConfigResourceType::kGroup, name));
    default:
      Refuse(ErrorCode::kInvalidRequest, std::string(kInvalidRequestMessage), result);
      return {};
  }
}

// Removes the entries that the request does not name, unless it names none.
void KeepRequestedEntries(const DescribeConfigsRequest::DescribeConfigsResource& asked,
                          std::vector<ConfigEntry>* entries) {
  if (!asked.configuration_keys || asked.configuration_keys->empty()) return;
  std::map<std::string_view, bool> requested;
  for (const ConfigEntry& entry : *entries) requested.emplace(entry.name, false);
  for (const kafka::Text& key : *asked.configuration_keys) {
    if (const auto found = requested.find(key.view()); found != requested.end()) found->second = true;
  }
  std::vector<ConfigEntry> kept;
  for (const ConfigEntry& entry : *entries) {
    if (requested.at(entry.name)) kept.push_back(entry);
  }
  *entries = std::move(kept);
}

// Estimates the memory that the entries take in the response before it is encoded.
size_t DescriptionBytes(const std::vector<ConfigEntry>& entries, const DescribeConfigsRequest& request) {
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
size_t EncodedBytes(const Result& result) {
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

DescribeConfigsResponse::DescribeConfigsResourceResult ToResponse(ConfigEntry entry,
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

}  // namespace

env::Task<DescribeConfigsResponse> DescribeConfigsHandler::Handle(RequestContext& context,
                                                                  const DescribeConfigsRequest& request) {
  DescribeConfigsResponse response;
  const metadata::ImagePtr image = context.services.metadata.Current();
  const ConfigView view = BrokerView(context.services, *image);
  env::Pace pace(kDescribedEntriesPerTurn);
  std::set<std::string_view> described_topics;
  size_t topic_bytes = 0;
  size_t other_bytes = 0;
  size_t encoded_bytes = 0;
  size_t response_bytes = request.resources.size() * sizeof(Result);
  ResponseCharge charge(context);
  bool limit_reported = false;
  response.results.reserve(request.resources.size());
  for (const auto& asked : request.resources) {
    Result& result = response.results.emplace_back();
    result.resource_type = asked.resource_type;
    result.resource_name = asked.resource_name;
    const std::string_view name = asked.resource_name.view();
    const bool new_topic = asked.resource_type == static_cast<int8_t>(ConfigResourceType::kTopic) &&
                           image->topics.Find(name) != nullptr && described_topics.insert(name).second;
    size_t work = 1 + (asked.configuration_keys ? asked.configuration_keys->size() : 0);
    if (encoded_bytes >= kMaxEncodedResultBytes ||
        (new_topic ? topic_bytes >= kMaxTopicDescriptionBytes : other_bytes >= kMaxOtherDescriptionBytes)) {
      // Only the first of these results has a message, so that the others are no larger than the request.
      result.error_code = Code(ErrorCode::kInvalidRequest);
      result.error_message.reset();
      if (!std::exchange(limit_reported, true)) {
        result.error_message = "The response is too large. Describe fewer resources in one request.";
      }
    } else {
      std::vector<ConfigEntry> entries = Describe(context, *image, view, asked, &result);
      work += entries.size();
      // Entries that the request filters out count too, which also bounds the processor time.
      if (!new_topic) other_bytes += DescriptionBytes(entries, request) + result.error_message->size();
      KeepRequestedEntries(asked, &entries);
      const size_t kept_bytes = DescriptionBytes(entries, request);
      if (new_topic) topic_bytes += kept_bytes;
      response_bytes += kept_bytes + result.error_message->size();
      result.configs.reserve(entries.size());
      for (ConfigEntry& entry : entries) result.configs.push_back(ToResponse(std::move(entry), request));
      encoded_bytes += EncodedBytes(result);
    }
    if (!pace.IsPauseDue(work)) continue;
    if (!charge.GrowTo(response_bytes)) co_return DescribeConfigsResponse();
    co_await env::Yield();
  }
  co_return response;
}

}  // namespace dohle::server
