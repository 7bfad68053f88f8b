#include "broker/startup/archive_link.h"

#include <utility>

#include "broker/startup/component_options.h"
#include "lib/env/run_on.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle {
namespace {

// It exceeds the time for which the controller lets a request wait.
constexpr absl::Duration kArchiveRequestTimeout = absl::Seconds(15);

}  // namespace

env::Task<std::string> ArchiveServices::Serve(std::string field) const {
  const auto found = field.empty() ? handlers_.end() : handlers_.find(ArchiveService{field.front()});
  if (found == handlers_.end()) co_return "";
  env::Task<std::string> handle = found->second(field.substr(1));
  co_return co_await env::RunOn(*env_.executors.front(), std::move(handle));
}

ArchiveLink::ArchiveLink(ArchiveService service, const ArchiveServices& local,
                         const server::BrokerConfig& config, env::Env& env)
    : service_(service),
      local_(local),
      node_id_(config.node_id),
      channel_(ToChannelOptions(config), nullptr, env) {}

env::Task<void> ArchiveLink::OnLeaderChange(metadata::QuorumLeader leader) {
  is_local_ = leader.is_local;
  return channel_.OnLeaderChange(std::move(leader));
}

env::Task<StatusOr<std::string>> ArchiveLink::Send(std::string request) {
  request.insert(request.begin(), static_cast<char>(service_));
  std::string bytes;
  if (is_local_) {
    bytes = co_await local_.Serve(std::move(request));
  } else {
    kafka::AlterPartitionRequest carrier;
    carrier.broker_id = node_id_.value();
    carrier.catalog_request = kafka::Text(request);
    // The channel must not retry, because this node may become the active controller between attempts.
    const auto response = co_await channel_.Call<kafka::AlterPartitionResponse>(carrier, absl::ZeroDuration(),
                                                                                kArchiveRequestTimeout);
    if (!response.ok()) co_return response.status();
    if (kafka::ErrorFromCode(response->message.error_code) == kafka::ErrorCode::kClusterAuthorizationFailed)
      co_return UnavailableError("This broker lacks the permission CLUSTER_ACTION.");
    if (response->message.catalog_response) bytes = response->message.catalog_response->view();
  }
  if (!bytes.empty()) co_return bytes;
  if (service_ == ArchiveService::kRounds) {
    co_return MakeStatus(StatusCode::kUnimplemented,
                         "It makes no backup. Run Dohle with dohle.backup.enable on all controllers.");
  }
  co_return MakeStatus(
      StatusCode::kUnimplemented,
      "It has no object storage. Run Dohle with dohle.object.storage.url on all controllers.");
}

}  // namespace dohle
