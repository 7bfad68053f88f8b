#include "broker/metadata/quorum/quorum_peers.h"

#include <algorithm>
#include <optional>

#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle::metadata {
namespace {

// This is the first version that reports features whose minimum level is 0 (KAFKA-17011).
constexpr int16_t kApiVersionsVersion = 4;

using Opened = StatusOr<std::unique_ptr<kafka::client::BrokerConnection>>;

// This task does not refer to the QuorumPeers, which may be destroyed before the connection attempt ends.
env::Task<void> DialFor(env::Transport* transport, env::Executor* executor, env::Endpoint to,
                        kafka::client::ConnectionOptions options,
                        std::shared_ptr<env::OneShot<Opened>> dialled) {
  Opened opened = co_await kafka::client::BrokerConnection::Open(*transport, *executor, std::move(to),
                                                                 std::move(options));
  dialled->Set(std::move(opened));
}

Status Closed() { return MakeStatus(StatusCode::kUnavailable, "this node is stopping"); }

}  // namespace

env::Task<StatusOr<kafka::client::RawResponse>> QuorumPeers::CallRaw(env::Endpoint to, Traffic traffic,
                                                                     kafka::client::AnyRequest request,
                                                                     kafka::VersionRange versions) {
  DOHLE_CO_ASSIGN_OR_RETURN(const LinkPtr link, co_await Connect(std::move(to), traffic));
  DOHLE_CO_ASSIGN_OR_RETURN(const int16_t version, Choose(*link, request.key(), versions));
  auto response = co_await link->connection->CallRaw(std::move(request), version);
  if (absl::IsUnavailable(response.status())) co_return Broken(response.status());
  co_return response;
}

StatusOr<int16_t> QuorumPeers::Choose(const Link& link, kafka::ApiKey key, kafka::VersionRange wanted) {
  const auto advertised = link.versions.find(static_cast<int16_t>(key));
  const kafka::VersionRange peer_versions =
      advertised == link.versions.end() ? kafka::VersionRange() : advertised->second;
  const int16_t best = std::min(wanted.max, peer_versions.max);
  if (best >= std::max(wanted.min, peer_versions.min)) return best;
  return MakeStatus(
      StatusCode::kUnimplemented,
      "the peer supports versions {}-{} of API {}, but this node needs one of the versions {}-{}",
      peer_versions.min, peer_versions.max, static_cast<int>(key), wanted.min, wanted.max);
}

env::Task<QuorumPeers::Opened> QuorumPeers::Dial(env::Endpoint to) {
  if (closed_) co_return Closed();
  kafka::client::ConnectionOptions options;
  options.client_id = "raft-client";
  options.connect_timeout = request_timeout_;
  options.request_timeout = request_timeout_;
  auto dialled = std::make_shared<env::OneShot<Opened>>();
  dialling_.push_back(dialled);
  env::Spawn(executor_, DialFor(&transport_, &executor_, std::move(to), std::move(options), dialled));
  std::optional<Opened> opened = co_await dialled->WaitForever();
  std::erase(dialling_, dialled);
  co_return *std::move(opened);
}

env::Task<StatusOr<QuorumPeers::LinkPtr>> QuorumPeers::Open(env::Endpoint to) {
  auto link = std::make_shared<Link>();
  DOHLE_CO_ASSIGN_OR_RETURN(link->connection, co_await Dial(to));
  if (closed_) co_return Closed();
  negotiating_.push_back(link);
  kafka::ApiVersionsRequest request;
  request.client_software_name = "dohle";
  request.client_software_version = "1";
  auto reply =
      co_await link->connection->Call<kafka::ApiVersionsResponse>(std::move(request), kApiVersionsVersion);
  std::erase(negotiating_, link);
  if (absl::IsUnavailable(reply.status())) co_return Broken(reply.status());
  if (!reply.ok()) co_return reply.status();
  if (reply->message.error_code != 0) {
    co_return MakeStatus(StatusCode::kUnimplemented, "{} refused ApiVersions with {}", env::ToString(to),
                         kafka::Name(kafka::ErrorFromCode(reply->message.error_code)));
  }
  for (const auto& api : reply->message.api_keys)
    link->versions[api.api_key] = {api.min_version, api.max_version};
  for (const auto& feature : reply->message.supported_features)
    link->features[std::string(feature.name.view())] = {feature.min_version, feature.max_version};
  co_return link;
}

env::Task<StatusOr<QuorumPeers::LinkPtr>> QuorumPeers::Connect(env::Endpoint to, Traffic traffic) {
  const Key key(env::ToString(to), traffic);
  const auto found = links_.find(key);
  if (found != links_.end() && !found->second->connection->closed()) co_return found->second;
  DOHLE_CO_ASSIGN_OR_RETURN(const LinkPtr link, co_await Open(std::move(to)));
  // Another call may have opened a connection in the meantime. Its callers keep that connection alive.
  links_[key] = link;
  co_return link;
}

env::Task<StatusOr<kafka::VersionRange>> QuorumPeers::SupportedFeature(env::Endpoint of,
                                                                       std::string feature) {
  // A new connection is opened, because the result must come from the process that listens there now.
  DOHLE_CO_ASSIGN_OR_RETURN(const LinkPtr link, co_await Open(std::move(of)));
  const auto found = link->features.find(feature);
  co_return found == link->features.end() ? kafka::VersionRange{0, 0} : found->second;
}

env::Task<bool> QuorumPeers::RefusesConnections(env::Endpoint endpoint, Traffic traffic) {
  links_.erase({env::ToString(endpoint), traffic});
  const StatusOr<LinkPtr> link = co_await Connect(std::move(endpoint), traffic);
  co_return !closed_ && absl::IsUnavailable(link.status());
}

void QuorumPeers::Close() {
  closed_ = true;
  for (const Dialled& dialled : std::exchange(dialling_, {})) dialled->Set(Closed());
  for (auto& [key, link] : links_) link->connection->Close();
  for (const LinkPtr& link : std::vector<LinkPtr>(negotiating_)) link->connection->Close();
}

}  // namespace dohle::metadata
