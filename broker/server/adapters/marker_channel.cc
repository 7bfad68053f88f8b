#include "broker/server/adapters/marker_channel.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/metadata/endpoint_of.h"
#include "lib/env/for_each_in_slices.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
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

}  // namespace

std::optional<NodeId> MarkerChannel::LeaderOf(std::string_view topic, PartitionIndex partition) const {
  const metadata::ImagePtr image = metadata_.Current();
  const auto* registration = image->topics.Partition(topic, partition);
  if (registration == nullptr) return std::nullopt;
  return registration->leader;
}

env::Task<void> MarkerChannel::Write(const MarkerJob& job, std::span<MarkerTarget> targets) {
  // This error remains unless the leader reports a result for the partition.
  for (MarkerTarget& target : targets) target.error = kafka::ErrorCode::kNetworkException;
  if (targets.front().leader == options_.node_id) {
    const auto write = [this, &job, targets](size_t i) { return WriteLocally(job, &targets[i]); };
    co_await env::ForEachInSlices(targets.size(), kMaxConcurrentLocalMarkers, write);
    co_return;
  }
  const QueuedMarker marker{&job, targets, std::make_shared<env::OneShot<bool>>()};
  env_.executors.front()->Post([this, marker] { Enqueue(marker); });
  co_await marker.done->WaitForever();
}

env::Task<void> MarkerChannel::WriteLocally(const MarkerJob& job, MarkerTarget* target) const {
  if (*job.unloaded) co_return;
  target->error = co_await options_.write_locally(target->topic, target->partition, job.marker);
}

void MarkerChannel::Enqueue(QueuedMarker marker) {
  if (stopped_) {
    marker.done->Set(true);
    return;
  }
  const NodeId broker = marker.targets.front().leader;
  Peer& peer = peers_[broker];
  peer.queue.push_back(std::move(marker));
  const auto idle = std::ranges::find(peer.links, false, &Link::busy);
  if (idle == peer.links.end()) return;
  idle->busy = true;
  env::Spawn(*env_.executors.front(), Drain(broker, peer, *idle, running_.Take()));
}

env::Task<void> MarkerChannel::Drain(NodeId broker, Peer& peer, Link& link, env::RunningTasks::Hold) {
  while (!peer.queue.empty()) {
    Status status;
    if (link.connection == nullptr || link.connection->closed()) {
      status = co_await Connect(broker, link);
    } else {
      status = co_await SendQueued(peer, link);
    }
    if (status.ok()) continue;
    if (!stopped_) {
      log::LimitedWarning("coordinator",
                          "Cannot send transaction markers to broker {}: {}. They will be sent again.",
                          broker.value(), Message(status));
    }
    link.connection.reset();
    // The coordinator looks up the leaders again, which may have changed.
    for (const QueuedMarker& marker : std::exchange(peer.queue, {})) marker.done->Set(true);
  }
  link.busy = false;
}

env::Task<Status> MarkerChannel::Connect(NodeId broker, Link& link) {
  std::optional<env::Endpoint> endpoint =
      metadata::EndpointOf(*metadata_.Current(), broker, options_.listener);
  if (!endpoint) co_return MakeStatus(StatusCode::kUnavailable, "it has no listener {}", options_.listener);
  kafka::client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-txn-marker-sender", options_.node_id.value());
  options.connect_timeout = kMarkerConnectTimeout;
  options.request_timeout = options_.request_timeout;
  auto opened = co_await kafka::client::BrokerConnection::Open(env_.transport, *env_.executors.front(),
                                                               *std::move(endpoint), std::move(options));
  if (!opened.ok()) co_return opened.status();
  if (stopped_) co_return MakeStatus(StatusCode::kCancelled, "this broker is stopping");
  link.connection = *std::move(opened);
  // Apache Kafka before 4.2 supports only version 1.
  auto call = link.connection->Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), 0);
  const auto versions = co_await std::move(call);
  if (!versions.ok()) co_return versions.status();
  constexpr kafka::VersionRange kOurs = kafka::WriteTxnMarkersRequest::kVersions;
  for (const auto& api : versions->message.api_keys) {
    if (api.api_key != static_cast<int16_t>(kafka::WriteTxnMarkersRequest::kApiKey)) continue;
    link.version = std::min(api.max_version, kOurs.max);
    if (link.version >= std::max(api.min_version, kOurs.min)) co_return OkStatus();
  }
  co_return MakeStatus(StatusCode::kUnimplemented, "it supports no known version of WriteTxnMarkers");
}

env::Task<Status> MarkerChannel::SendQueued(Peer& peer, Link& link) {
  std::vector<QueuedMarker> sent;
  kafka::WriteTxnMarkersRequest request;
  for (size_t count = 0; !peer.queue.empty() && count < kMaxMarkersPerRequest; peer.queue.pop_front()) {
    QueuedMarker& marker = peer.queue.front();
    if (*marker.job->unloaded) {
      marker.done->Set(true);
      continue;
    }
    count += marker.targets.size();
    request.markers.push_back(ToWritableMarker(*marker.job, marker.targets));
    sent.push_back(std::move(marker));
  }
  if (sent.empty()) co_return OkStatus();
  const auto response =
      co_await link.connection->Call<kafka::WriteTxnMarkersResponse>(std::move(request), link.version);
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

void MarkerChannel::Disconnect(Peer& peer) {
  for (const QueuedMarker& marker : std::exchange(peer.queue, {})) marker.done->Set(true);
  for (const Link& link : peer.links) {
    if (link.connection != nullptr) link.connection->Close();
  }
}

void MarkerChannel::DisconnectFencedBrokers(const metadata::MetadataImage& image) {
  for (auto& [id, peer] : peers_) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(id);
    if (broker == nullptr || broker->fenced) Disconnect(peer);
  }
}

env::Task<void> MarkerChannel::Stop() {
  stopped_ = true;
  for (auto& entry : peers_) Disconnect(entry.second);
  co_await running_.WaitUntilIdle();
}

}  // namespace dohle::server
