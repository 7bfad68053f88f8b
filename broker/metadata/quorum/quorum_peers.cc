#include "broker/metadata/quorum/quorum_peers.h"

namespace dohle::metadata {

env::Task<StatusOr<kafka::client::RawResponse>> QuorumPeers::CallRaw(env::Endpoint to, Traffic traffic,
                                                                     kafka::client::AnyRequest request,
                                                                     kafka::VersionRange versions) {
  DOHLE_CO_ASSIGN_OR_RETURN(const LinkPtr link, co_await Connect(std::move(to), traffic));
  co_return co_await link->CallRaw(std::move(request), versions);
}

QuorumPeers::LinkPtr QuorumPeers::NewLink(env::Endpoint to) {
  // There is no backoff here, because a remembered refusal would report a restarted peer as dead.
  const kafka::client::NodeClientOptions options{
      .connection = {"raft-client", request_timeout_, request_timeout_},
      .negotiation = kafka::client::Negotiation::kVersionsAndFeatures,
      .lost_connection_code = StatusCode::kAborted};
  const auto link =
      std::make_shared<kafka::client::NodeClient>(transport_, executor_, options, std::move(to));
  std::erase_if(all_links_, [](const auto& weak) { return weak.expired(); });
  all_links_.push_back(link);
  return link;
}

env::Task<StatusOr<QuorumPeers::LinkPtr>> QuorumPeers::Connect(env::Endpoint to, Traffic traffic) {
  if (closed_) co_return UnavailableError("this node is stopping");
  const Key key(env::ToString(to), traffic);
  LinkPtr link = links_[key];
  if (link == nullptr) link = links_[key] = NewLink(to);
  // A call makes its own attempt, so that an election does not wait for one that began during a partition. A peer that
  // is only slow must not get further handshakes, however.
  if (link->connecting() && !link->connecting_patiently()) link = NewLink(std::move(to));
  const Status connected = co_await link->Connect();
  if (!connected.ok()) co_return connected;
  // Another call may have opened a connection in the meantime. Its callers keep that connection alive.
  links_[key] = link;
  co_return link;
}

env::Task<StatusOr<kafka::VersionRange>> QuorumPeers::SupportedFeature(env::Endpoint of,
                                                                       std::string feature) {
  if (closed_) co_return UnavailableError("this node is stopping");
  // A new connection is opened, because the result must come from the process that listens there now.
  const LinkPtr link = NewLink(std::move(of));
  const Status connected = co_await link->Connect();
  if (!connected.ok()) co_return connected;
  co_return link->SupportedFeature(feature);
}

env::Task<bool> QuorumPeers::RefusesConnections(env::Endpoint endpoint, Traffic traffic) {
  links_.erase({env::ToString(endpoint), traffic});
  const StatusOr<LinkPtr> link = co_await Connect(std::move(endpoint), traffic);
  co_return !closed_ && absl::IsUnavailable(link.status());
}

void QuorumPeers::Disconnect(const env::Endpoint& endpoint, Traffic traffic) {
  const auto found = links_.find(Key(env::ToString(endpoint), traffic));
  if (found != links_.end()) found->second->Disconnect();
}

void QuorumPeers::Close() {
  closed_ = true;
  for (const auto& weak : all_links_) {
    if (const LinkPtr link = weak.lock()) link->Close();
  }
}

}  // namespace dohle::metadata
