#include "tests/sim/client.h"

#include "lib/base/log.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::sim {

env::Task<StatusOr<Client::ConnectionPtr>> Client::Open(env::Endpoint endpoint) {
  const std::string key = ToString(endpoint);
  const auto found = connections_.find(key);
  if (found != connections_.end() && !found->second->closed()) co_return found->second;
  kafka::client::ConnectionOptions options;
  options.client_id = id_;
  if (kind_ == ClientKind::kImpatient) {
    options.connect_timeout = absl::Seconds(2);
    options.request_timeout = absl::Seconds(5);
  }
  auto opened = co_await kafka::client::BrokerConnection::Open(env_.transport, executor(),
                                                               std::move(endpoint), std::move(options));
  if (!opened.ok()) {
    log::Debug("sim", "{} cannot connect to {}: {}", id_, key, Message(opened.status()));
    co_return opened.status();
  }
  ConnectionPtr connection = std::move(*opened);
  if (!software_name_.empty()) {
    kafka::ApiVersionsRequest request;
    request.client_software_name = software_name_;
    request.client_software_version = "4";
    const auto answer = co_await connection->Call<kafka::ApiVersionsResponse>(std::move(request), 3);
    if (!answer.ok()) co_return answer.status();
  }
  connections_[key] = connection;
  co_return connection;
}

env::Task<StatusOr<Client::ConnectionPtr>> Client::ConnectToAny() {
  const env::Endpoint endpoint = brokers_[next_ % brokers_.size()];
  // Real clients spread these requests over the brokers, so one outdated broker cannot mislead them for long.
  if (kind_ == ClientKind::kDefault) connections_.erase(ToString(endpoint));
  auto connection = co_await Open(endpoint);
  if (!connection.ok()) ++next_;
  co_return connection;
}

env::Task<StatusOr<Client::ConnectionPtr>> Client::Connect(RequestTarget request_target) {
  // A single broker is every leader and every coordinator.
  const bool any =
      (kind_ == ClientKind::kImpatient && brokers_.size() == 1) || request_target == RequestTarget::Any();
  if (any) co_return co_await ConnectToAny();
  if (!known_.contains(request_target)) {
    StatusOr<env::Endpoint> endpoint;
    if (request_target.partition) {
      endpoint = co_await LookUpLeader(*request_target.partition);
    } else {
      endpoint = co_await LookUpCoordinator(request_target);
    }
    if (!endpoint.ok()) co_return endpoint.status();
    known_[request_target] = *endpoint;
  }
  const env::Endpoint known = known_[request_target];
  auto connection = co_await Open(known);
  if (!connection.ok()) Forget(request_target);
  co_return connection;
}

env::Task<StatusOr<env::Endpoint>> Client::LookUpLeader(TopicPartition partition) {
  kafka::MetadataRequest request;
  request.topics.emplace();
  request.topics->emplace_back().name = kafka::Text::Copy(partition.topic);
  request.allow_auto_topic_creation = false;
  auto answer = co_await Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!answer.ok()) co_return answer.status();
  for (const auto& topic : answer->message.topics) {
    for (const auto& one : topic.partitions) {
      if (one.partition_index != partition.partition.value()) continue;
      for (const auto& broker : answer->message.brokers) {
        if (broker.node_id != one.leader_id) continue;
        co_return env::Endpoint{std::string(broker.host.view()), static_cast<uint16_t>(broker.port)};
      }
    }
  }
  ++next_;  // Another broker may have newer metadata.
  co_return MakeStatus(StatusCode::kUnavailable, "partition {} has no leader", ToString(partition));
}

env::Task<StatusOr<env::Endpoint>> Client::LookUpCoordinator(RequestTarget coordinator) {
  const std::string key = coordinator.group ? *coordinator.group : *coordinator.transactional_id;
  kafka::FindCoordinatorRequest request;
  request.key_type = coordinator.group ? 0 : 1;
  request.coordinator_keys.push_back(kafka::Text::Copy(key));
  auto answer = co_await Call<kafka::FindCoordinatorResponse>(RequestTarget::Any(), std::move(request), 4);
  if (!answer.ok()) co_return answer.status();
  const auto& found = answer->message.coordinators.at(0);
  if (found.error_code == 0) {
    co_return env::Endpoint{std::string(found.host.view()), static_cast<uint16_t>(found.port)};
  }
  ++next_;
  co_return MakeStatus(StatusCode::kUnavailable, "{} has no coordinator", key);
}

void Client::Lost(const RequestTarget& request_target, const ConnectionPtr& connection, const Status& error) {
  log::Debug("sim", "A request of {} has failed: {}", id_, Message(error));
  std::erase_if(connections_, [&](const auto& entry) { return entry.second == connection; });
  has_lost_connection_ = true;
  Forget(request_target);
  if (request_target == RequestTarget::Any()) ++next_;
}

void Client::Disconnect() {
  connections_.clear();
  known_.clear();
}

bool Client::DropClosedConnections() {
  const bool any_closed =
      std::erase_if(connections_, [](const auto& entry) { return entry.second->closed(); }) > 0;
  return std::exchange(has_lost_connection_, false) || any_closed;
}

}  // namespace dohle::sim
