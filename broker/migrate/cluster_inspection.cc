#include "broker/migrate/cluster_inspection.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "broker/metadata/image.h"
#include "lib/env/sleep.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/list_config_resources_request.h"
#include "lib/kafka/messages/list_config_resources_response.h"

namespace dohle::migrate {
namespace {

namespace client = kafka::client;

// The values of DescribeConfigsResponse.ConfigSource.
constexpr int8_t kDynamicBrokerSource = 2;
constexpr int8_t kDynamicDefaultSource = 3;
constexpr int8_t kStaticSource = 4;

constexpr int kListGroupsAttempts = 40;
constexpr absl::Duration kListGroupsPause = absl::Milliseconds(500);

Status InspectionError(std::string_view action, const Status& cause) {
  const std::optional<kafka::ErrorCode> code = client::KafkaError(cause);
  std::string_view advice =
      "Check that all brokers are reachable, and that --command-config has the TLS and SASL settings of the "
      "listener.";
  if (code) advice = "Run the check again when the cluster is healthy.";
  if (code == kafka::ErrorCode::kClusterAuthorizationFailed ||
      code == kafka::ErrorCode::kTopicAuthorizationFailed) {
    advice = "Use a principal that has Describe and DescribeConfigs on the cluster and on all topics.";
  }
  if (code == kafka::ErrorCode::kMismatchedEndpointType)
    advice = "--bootstrap-server names the listener of a controller. Use the listener of a broker instead.";
  std::string_view message = Message(cause);
  if (message.ends_with('.')) message.remove_suffix(1);
  return UnavailableError("Failed to {}: {}. {}", action, message, advice);
}

env::Task<Status> InspectFeatures(client::ClusterClient& cluster, Inventory& inventory) {
  client::ClusterAdmin admin(cluster);
  const auto features = co_await admin.DescribeFeatures();
  if (!features.ok()) co_return InspectionError("read the feature levels", features.status());
  for (const client::FeatureDescription& feature : *features) {
    if (feature.finalized > 0) inventory.features[feature.name] = feature.finalized;
    if (feature.name == metadata::kMetadataVersion) inventory.max_metadata_version = feature.max_supported;
  }
  co_return OkStatus();
}

env::Task<Status> InspectSettings(client::ClusterClient& cluster, NodeId id, Inventory& inventory) {
  kafka::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = static_cast<int8_t>(server::ConfigResource::kBroker);
  resource.resource_name = std::to_string(id.value());
  resource.configuration_keys.reset();
  // Only the synonyms show a static value that a dynamic one overrides.
  request.include_synonyms = true;
  const auto response = co_await cluster.Call<kafka::DescribeConfigsResponse>(
      client::Route::Broker(id), std::move(request), kafka::DescribeConfigsRequest::kVersions);
  const std::string action = fmt::format("read the settings of broker {}", id.value());
  if (!response.ok()) co_return InspectionError(action, response.status());
  if (response->message.results.size() != 1)
    co_return InspectionError(action, absl::UnavailableError("the response does not describe the broker"));
  const auto& result = response->message.results.front();
  const Status status = client::StatusFromKafka(result.error_code, client::View(result.error_message));
  if (!status.ok()) co_return InspectionError(action, status);
  NodeSettings& node = inventory.brokers[id];
  for (const auto& entry : result.configs) {
    for (const auto& synonym : entry.synonyms) {
      Settings* settings = nullptr;
      if (synonym.source == kStaticSource) settings = &node.file;
      if (synonym.source == kDynamicBrokerSource) settings = &node.dynamic;
      if (synonym.source == kDynamicDefaultSource) settings = &inventory.cluster_defaults;
      if (settings == nullptr || synonym.name.view() != entry.name.view()) continue;
      std::optional<std::string>& value = (*settings)[std::string(entry.name.view())];
      if (synonym.value) value = std::string(synonym.value->view());
    }
  }
  co_return OkStatus();
}

env::Task<Status> InspectBrokers(client::ClusterClient& cluster, Inventory& inventory) {
  client::ClusterAdmin admin(cluster);
  // Without Describe on the cluster, ListGroups silently omits groups. This request fails instead.
  const auto quorum = co_await admin.DescribeQuorum();
  if (!quorum.ok()) co_return InspectionError("describe the metadata quorum", quorum.status());
  const auto described = co_await admin.DescribeCluster();
  if (!described.ok()) co_return InspectionError("list the brokers", described.status());
  inventory.cluster_id = described->cluster_id;
  for (const client::BrokerDescription& broker : described->brokers) {
    if (broker.fenced) {
      inventory.fenced_brokers.push_back(broker.id);
      continue;
    }
    DOHLE_CO_RETURN_IF_ERROR(co_await InspectSettings(cluster, broker.id, inventory));
  }
  co_return OkStatus();
}

env::Task<Status> InspectGroups(client::ClusterClient& cluster, Inventory& inventory) {
  client::GroupAdmin admin(cluster);
  client::GroupListings listings = co_await admin.ListGroups();
  // Coordinators are still loading if a node has just been restarted.
  for (int attempt = 1; attempt < kListGroupsAttempts && client::KafkaError(listings.status); ++attempt) {
    co_await env::Sleep(kListGroupsPause);
    listings = co_await admin.ListGroups();
  }
  if (!listings.status.ok()) co_return InspectionError("list the groups", listings.status);
  for (const client::GroupListing& group : listings.groups)
    inventory.group_types[group.id] = absl::AsciiStrToLower(group.type);
  co_return OkStatus();
}

env::Task<Status> InspectTopics(client::ClusterClient& cluster, Inventory& inventory) {
  client::TopicAdmin admin(cluster);
  const auto topics = co_await admin.ListTopics();
  if (!topics.ok()) co_return InspectionError("list the topics", topics.status());
  std::vector<std::string> names;
  for (const client::TopicDescription& topic : *topics) names.push_back(topic.name);
  auto configs = co_await admin.DescribeTopicConfigs(names);
  for (size_t i = 0; i < names.size(); ++i) {
    if (absl::IsNotFound(configs[i].status())) continue;  // The topic has just been deleted.
    if (!configs[i].ok())
      co_return InspectionError("read the settings of the topic " + names[i], configs[i].status());
    inventory.topics[names[i]] = *std::move(configs[i]);
  }
  co_return OkStatus();
}

env::Task<Status> InspectMetricsSubscriptions(client::ClusterClient& cluster, Inventory& inventory) {
  kafka::ListConfigResourcesRequest request;
  const kafka::VersionRange only_client_metrics{0, 0};
  const auto response = co_await cluster.Call<kafka::ListConfigResourcesResponse>(
      client::Route::Any(), std::move(request), only_client_metrics);
  const Status status =
      response.ok() ? client::StatusFromKafka(response->message.error_code) : response.status();
  if (absl::IsUnimplemented(status)) co_return OkStatus();
  if (!status.ok()) co_return InspectionError("list the client metrics subscriptions", status);
  for (const auto& resource : response->message.config_resources)
    inventory.metrics_subscriptions.emplace_back(resource.resource_name.view());
  co_return OkStatus();
}

}  // namespace

env::Task<StatusOr<Inventory>> InspectCluster(kafka::client::ClusterClient& client) {
  Inventory inventory;
  DOHLE_CO_RETURN_IF_ERROR(co_await InspectFeatures(client, inventory));
  if (!inventory.features.contains(std::string(metadata::kMetadataVersion))) co_return inventory;
  DOHLE_CO_RETURN_IF_ERROR(co_await InspectBrokers(client, inventory));
  DOHLE_CO_RETURN_IF_ERROR(co_await InspectGroups(client, inventory));
  DOHLE_CO_RETURN_IF_ERROR(co_await InspectTopics(client, inventory));
  DOHLE_CO_RETURN_IF_ERROR(co_await InspectMetricsSubscriptions(client, inventory));
  co_return inventory;
}

}  // namespace dohle::migrate
