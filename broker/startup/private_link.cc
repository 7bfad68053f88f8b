#include "broker/startup/private_link.h"

#include <utility>

#include "broker/startup/component_options.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle {
namespace {

// It exceeds the time for which the controller lets a request wait.
constexpr absl::Duration kPrivateRequestTimeout = absl::Seconds(15);

}  // namespace

PrivateLink::PrivateLink(kafka::PrivateApi api, const server::PrivateServices& local,
                         const server::BrokerConfig& config, env::Env& env)
    : api_(api), local_(local), node_id_(config.node_id), channel_(ToChannelOptions(config), nullptr, env) {}

env::Task<void> PrivateLink::OnLeaderChange(metadata::QuorumLeader leader) {
  is_local_ = leader.is_local;
  return channel_.OnLeaderChange(std::move(leader));
}

env::Task<StatusOr<std::string>> PrivateLink::Send(std::string request) {
  if (is_local_) {
    server::PrivateCall call{api_, std::move(request)};
    co_return co_await local_.Serve(std::move(call));
  }
  kafka::AlterPartitionRequest carrier;
  carrier.broker_id = node_id_.value();
  carrier.private_request = kafka::FramePrivateRequest(api_, std::move(request));
  // The channel must not retry, because this node may become the active controller between attempts.
  const auto response = co_await channel_.Call<kafka::AlterPartitionResponse>(carrier, absl::ZeroDuration(),
                                                                              kPrivateRequestTimeout);
  if (!response.ok()) co_return response.status();
  const kafka::ErrorCode error = kafka::ErrorFromCode(response->message.error_code);
  if (error == kafka::ErrorCode::kClusterAuthorizationFailed)
    co_return UnavailableError("This broker lacks the permission CLUSTER_ACTION.");
  // Apache Kafka may object to the carrier's broker epoch. Other errors do not show that the request is unknown.
  if (error != kafka::ErrorCode::kNone && error != kafka::ErrorCode::kStaleBrokerEpoch)
    co_return UnavailableError("It has refused the request with {}.", kafka::Name(error));
  co_return kafka::PrivateResultOf(api_, response->message);
}

}  // namespace dohle
