#include "broker/server/adapters/marker_channel.h"

#include <tuple>
#include <utility>

#include "broker/metadata/endpoint_of.h"
#include "broker/server/adapters/coordinator_route.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/one_shot.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::server {
namespace {

using coordinator::MarkerJob;
using coordinator::MarkerTarget;

constexpr size_t kMaxConcurrentLocalMarkers = 1000;
// A request takes no further transactions once it has this many partitions.
constexpr size_t kMaxMarkersPerRequest = 5000;
// The timeout can be short, because the coordinator retries.
constexpr absl::Duration kMarkerConnectTimeout = absl::Seconds(3);

// Identifies a result in a response by the producer id, the topic and the partition.
using MarkerKey = std::tuple<int64_t, std::string_view, int32_t>;

kafka::WriteTxnMarkersRequest::WritableTxnMarker ToWritableMarker(const MarkerJob& job,
                                                                  std::span<const MarkerTarget> targets) {
  kafka::WriteTxnMarkersRequest::WritableTxnMarker writable;
  writable.producer_id = job.marker.producer_id.value();
  writable.producer_epoch = job.marker.producer_epoch.value();
  writable.transaction_result = job.marker.commit;
  writable.coordinator_epoch = job.marker.coordinator_epoch;
  writable.transaction_version = job.marker.transaction_version;
  for (const MarkerTarget& target : targets) {
    if (writable.topics.empty() || writable.topics.back().name.view() != target.topic)
      writable.topics.emplace_back().name = target.topic;
    writable.topics.back().partition_indexes.push_back(target.partition.value());
  }
  return writable;
}

std::map<MarkerKey, kafka::ErrorCode> IndexMarkerResults(const kafka::WriteTxnMarkersResponse& response) {
  std::map<MarkerKey, kafka::ErrorCode> results;
  for (const auto& marker : response.markers) {
    for (const auto& topic : marker.topics) {
      for (const auto& partition : topic.partitions) {
        results[{marker.producer_id, topic.name.view(), partition.partition_index}] =
            kafka::ErrorFromCode(partition.error_code);
      }
    }
  }
  return results;
}

kafka::client::BatchQueueOptions MarkerQueueOptions(const MarkerChannel::Options& options) {
  const std::string client_id = fmt::format("broker-{}-txn-marker-sender", options.node_id.value());
  return {.client = {.connection = {client_id, kMarkerConnectTimeout, options.request_timeout}},
          .connections_per_node = kafka::client::kMaxRequestsPerNode,
          .subject = "transaction markers"};
}

}  // namespace

MarkerChannel::MarkerChannel(Options options, env::Env& env, const metadata::MetadataCache& metadata)
    : options_(std::move(options)),
      metadata_(metadata),
      queue_(env.transport, *env.executors.front(), MarkerQueueOptions(options_), &SendQueued) {}

std::optional<NodeId> MarkerChannel::LeaderOf(std::string_view topic, PartitionIndex partition) const {
  const metadata::ImagePtr image = metadata_.Current();
  const auto* registration = image->topics.Partition(topic, partition);
  if (registration == nullptr) return std::nullopt;
  return registration->leader;
}

env::Task<void> MarkerChannel::Write(const MarkerJob& job, std::span<MarkerTarget> targets) {
  // This error remains unless the leader reports a result for the partition.
  for (MarkerTarget& target : targets) target.error = kafka::ErrorCode::kNetworkException;
  const NodeId leader = targets.front().leader;
  if (leader == options_.node_id) {
    const auto write = [this, &job, targets](size_t i) { return WriteLocally(job, &targets[i]); };
    co_await env::ForEachBounded(targets.size(), kMaxConcurrentLocalMarkers, write);
    co_return;
  }
  const QueuedMarker marker{&job, targets, std::make_shared<env::OneShot<bool>>()};
  queue_.Push(leader, metadata::EndpointOf(*metadata_.Current(), leader, options_.listener), marker);
  co_await marker.done->WaitForever();
}

env::Task<void> MarkerChannel::WriteLocally(const MarkerJob& job, MarkerTarget* target) const {
  if (*job.unloaded) co_return;
  target->error = co_await options_.write_locally(target->topic, target->partition, job.marker);
}

env::Task<Status> MarkerChannel::SendQueued(kafka::client::NodeClient& client,
                                            std::deque<QueuedMarker>& waiting) {
  std::vector<QueuedMarker> sent;
  kafka::WriteTxnMarkersRequest request;
  for (size_t count = 0; !waiting.empty() && count < kMaxMarkersPerRequest; waiting.pop_front()) {
    QueuedMarker& marker = waiting.front();
    if (*marker.job->unloaded) {
      marker.done->Set(true);
      continue;
    }
    count += marker.targets.size();
    request.markers.push_back(ToWritableMarker(*marker.job, marker.targets));
    sent.push_back(std::move(marker));
  }
  if (sent.empty()) co_return OkStatus();
  const auto response = co_await client.Call<kafka::WriteTxnMarkersResponse>(std::move(request));
  std::map<MarkerKey, kafka::ErrorCode> results;
  if (response.ok()) results = IndexMarkerResults(response->message);
  for (const QueuedMarker& marker : sent) {
    for (MarkerTarget& target : marker.targets) {
      const auto result =
          results.find({marker.job->marker.producer_id.value(), target.topic, target.partition.value()});
      if (result != results.end()) target.error = result->second;
    }
    marker.done->Set(true);
  }
  co_return response.status();
}

void MarkerChannel::DisconnectFencedBrokers(const metadata::MetadataImage& image) {
  queue_.DisconnectIf([&image](NodeId broker) { return IsFencedOrGone(image, broker); });
}

env::Task<void> MarkerChannel::Stop() { return queue_.Stop(); }

}  // namespace dohle::server
