#include "lib/link/source.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::link {
namespace {

// Returns whether `text` could be the name of a topic. Such a text is safe in messages and in the metadata.
bool IsPlainSourceText(std::string_view text) {
  return !text.empty() && text.size() < 250 &&
         std::ranges::all_of(
             text,
             [](unsigned char c) { return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-'; });
}

SourceTopic ToSourceTopic(const kafka::MetadataResponse::MetadataResponseTopic& described) {
  SourceTopic topic{.status = {}, .id = described.topic_id, .partitions = {}};
  if (described.partitions.empty()) {
    topic.status = kafka::client::StatusFromKafka(described.error_code);
    topic.status.Update(UnavailableError("the source lists no partitions"));
  }
  topic.partitions.resize(described.partitions.size());
  for (const auto& partition : described.partitions) {
    const auto index = static_cast<size_t>(partition.partition_index);
    if (index >= topic.partitions.size())
      return {.status = UnavailableError("the source omits a partition"), .id = topic.id, .partitions = {}};
    const int32_t leader = partition.leader_id;
    topic.partitions[index] = {NodeId(std::max(leader, -1)), std::max(partition.leader_epoch, -1)};
    std::vector<NodeId>& followers = topic.partitions[index].followers;
    for (const int32_t node : partition.isr_nodes) {
      if (node != leader && followers.size() < kMaxSourceFollowers) followers.push_back(NodeId(node));
    }
    topic.partitions[index].all_in_sync = followers.size() + 1 == partition.replica_nodes.size();
  }
  return topic;
}

}  // namespace

env::Task<StatusOr<SourceListing>> ListSource(kafka::client::ClusterClient& source,
                                              std::optional<std::vector<std::string>> names, NodeId broker) {
  constexpr kafka::VersionRange kWithoutCreation{4, 13};
  SourceListing listing;
  kafka::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  if (!names) request.topics.reset();
  for (size_t i = 0; names && i < names->size(); ++i) {
    request.topics->emplace_back().name = (*names)[i];
    listing.topics[(*names)[i]].status = UnavailableError("the source's response omits the topic");
  }
  const auto route = broker == kNoNode ? kafka::client::Route::Any() : kafka::client::Route::Broker(broker);
  const auto response =
      co_await source.Call<kafka::MetadataResponse>(route, std::move(request), kWithoutCreation);
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(response->message.error_code));
  listing.cluster_id = kafka::client::CopyTopicName(kafka::client::View(response->message.cluster_id));
  if (listing.cluster_id.empty() || listing.cluster_id.size() >= 250 ||
      !std::ranges::all_of(listing.cluster_id, absl::ascii_isprint))
    co_return InvalidArgumentError("the source reports no usable cluster id");
  size_t partitions = 0;
  for (const auto& topic : response->message.topics) {
    partitions += topic.partitions.size();
    if (listing.topics.size() > kMaxSourceTopics || partitions > kMaxSourcePartitions) {
      co_return InvalidArgumentError("the source lists more than {} topics or {} partitions",
                                     kMaxSourceTopics, kMaxSourcePartitions);
    }
    const std::string_view name = kafka::client::View(topic.name);
    if (names ? listing.topics.contains(name) : IsPlainSourceText(name))
      listing.topics[std::string(name)] = ToSourceTopic(topic);
  }
  co_return listing;
}

env::Task<std::vector<StatusOr<kafka::ConfigMap>>> DescribeSourceSettings(
    kafka::client::ClusterClient& source, std::vector<std::string> topics) {
  constexpr size_t kMaxSettings = 200, kMaxValueBytes = 250;
  std::vector<StatusOr<kafka::ConfigMap>> results(topics.size());
  kafka::client::ConfigQuery query{.type = static_cast<int8_t>(kafka::ConfigResource::kTopic),
                                   .names = std::move(topics)};
  kafka::client::ConfigVisitor visit = [&results](size_t index,
                                                  const kafka::client::DescribedConfigs& found) {
    kafka::ConfigMap& settings = results[index].emplace();
    for (const auto& config : found.configs) {
      if (config.value && IsPlainSourceText(config.name.view()) && settings.size() < kMaxSettings)
        settings.emplace(config.name.view(), config.value->view().substr(0, kMaxValueBytes));
    }
  };
  const std::vector<Status> statuses =
      co_await kafka::client::DescribeResourceConfigs(source, std::move(query), std::move(visit));
  for (size_t i = 0; i < statuses.size(); ++i) {
    if (!statuses[i].ok()) results[i] = statuses[i];
  }
  co_return results;
}

}  // namespace dohle::link
