#include "lib/kafka/client/cluster_client.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::kafka::client {
namespace {

constexpr absl::Duration kFirstReconnectDelay = absl::Milliseconds(100);
constexpr absl::Duration kMaxViewAge = absl::Minutes(1);
// A preferred address that accepts no connection must not cost every request a timeout.
constexpr absl::Duration kBootstrapAvoidance = absl::Seconds(10);
constexpr VersionRange kFindCoordinatorVersions{4, 6};  // These versions accept several groups.
constexpr VersionRange kSingleLookupVersions{0, 3};     // Kafka before 3.0 has only these.
constexpr VersionRange kViewVersions{4, 13};            // These versions can disable topic creation.
constexpr size_t kMaxGroupsPerLookup = 1000;
// A client keeps a link for each address that it has seen, and a broker can advertise any number of them.
constexpr size_t kMaxLinks = 2000, kMaxAdvertisedHostBytes = 255;

StatusOr<env::Endpoint> ParseEndpoint(std::string_view part) {
  const size_t colon = part.rfind(':');
  uint32_t port = 0;
  std::string_view host = part.substr(0, colon == std::string_view::npos ? 0 : colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  if (host.empty() || !absl::SimpleAtoi(std::string(part.substr(colon + 1)), &port) || port == 0 ||
      port > 65535) {
    return InvalidArgumentError("'{}' does not have the form host:port", part);
  }
  return env::Endpoint{std::string(host), static_cast<uint16_t>(port)};
}

Status CheckAddressCount(size_t advertised, size_t links) {
  if (advertised <= kMaxLinks / 2 && links <= kMaxLinks) return OkStatus();
  return UnavailableError("the cluster advertises more than {} different addresses", kMaxLinks / 2);
}

// `id` is the field with the id of a node, whose name depends on the response.
template <typename Response, typename Node>
ClusterView ViewOf(const Response& response, std::string_view cluster_id, int32_t Node::* id) {
  ClusterView view;
  view.cluster_id = cluster_id;
  view.controller = NodeId(response.controller_id);
  for (const auto& broker : response.brokers) {
    if (broker.port <= 0 || broker.port > 65535 || broker.host.view().size() > kMaxAdvertisedHostBytes)
      continue;
    view.brokers.push_back(
        {NodeId(broker.*id), {std::string(broker.host), static_cast<uint16_t>(broker.port)}});
  }
  return view;
}

}  // namespace

StatusOr<std::vector<env::Endpoint>> ParseBootstrapServers(std::string_view text) {
  std::vector<env::Endpoint> endpoints;
  for (const std::string_view part : NonEmptyParts(text)) {
    const std::string_view server = Trimmed(part);
    if (server.empty()) continue;
    DOHLE_ASSIGN_OR_RETURN(env::Endpoint endpoint, ParseEndpoint(server));
    endpoints.push_back(std::move(endpoint));
  }
  if (endpoints.empty()) return InvalidArgumentError("no bootstrap server is specified");
  return endpoints;
}

ClusterClient::ClusterClient(env::Transport& transport, env::Executor& executor,
                             std::vector<env::Endpoint> bootstrap, ClusterClientOptions options)
    : transport_(transport),
      executor_(executor),
      bootstrap_(std::move(bootstrap)),
      options_(std::move(options)) {}

std::unique_ptr<ClusterClient> ClusterClient::NewClient(ClusterClientOptions options,
                                                        std::vector<env::Endpoint> bootstrap) const {
  if (bootstrap.empty()) bootstrap = bootstrap_;
  options.connection.gate = options_.connection.gate;
  return std::make_unique<ClusterClient>(transport_, executor_, std::move(bootstrap), std::move(options));
}

void ClusterClient::Close() {
  closed_ = true;
  for (auto& [address, link] : links_) link.Close();
}

env::Task<StatusOr<RawResponse>> ClusterClient::CallRaw(Route route, AnyRequest request,
                                                        VersionRange versions) {
  StatusOr<Links> candidates = co_await Candidates(std::move(route));
  if (!candidates.ok()) co_return candidates.status();
  Status last;
  for (NodeClient* link : *candidates) {
    if (closed_) link->Close();  // The link may have been created after Close().
    const bool was_backing_off = link->backing_off();
    last = co_await link->Connect();
    if (last.ok()) {
      preferred_ = link;
      co_return co_await link->CallRaw(std::move(request), versions);
    }
    if (!was_backing_off) view_stale_at_ = env::MonotonicTime();  // The broker's address may have changed.
    if (preferred_ == link) preferred_ = nullptr;
    if (PrefersBootstrap() && link == LinkTo(bootstrap_.front()))
      avoid_bootstrap_until_ = executor_.clock().Now() + kBootstrapAvoidance;
  }
  co_return last;
}

env::Task<StatusOr<ClusterClient::Links>> ClusterClient::Candidates(Route route) {
  if (route.kind == Route::Kind::kReachable || (route.kind == Route::Kind::kAny && !options_.controllers))
    co_return AllLinks();
  if (route.kind == Route::Kind::kController && PrefersBootstrap()) co_return AllLinks();
  if (route.kind == Route::Kind::kCoordinator) {
    std::vector<std::string> groups = {std::move(route.group)};
    const std::vector<StatusOr<NodeId>> found = co_await FindCoordinators(std::move(groups));
    if (!found.front().ok()) co_return found.front().status();
    route = Route::Broker(*found.front());
  }
  StatusOr<ClusterView> view = co_await View();
  if (!view.ok()) co_return view.status();
  if (route.kind == Route::Kind::kBroker && FindBroker(route.broker) == nullptr) {
    view = co_await RefreshView();
    if (!view.ok()) co_return view.status();
  }
  if (route.kind == Route::Kind::kBroker) {
    if (const BrokerAddress* broker = FindBroker(route.broker)) co_return Links{LinkTo(broker->endpoint)};
    co_return UnavailableError("broker {} is currently unavailable", route.broker.value());
  }
  Links links;
  if (const BrokerAddress* controller = FindBroker(view->controller)) {
    links.push_back(LinkTo(controller->endpoint));
  }
  for (NodeClient* other : AllLinks()) {
    if (links.empty() || other != links.front()) links.push_back(other);
  }
  co_return links;
}

bool ClusterClient::PrefersBootstrap() const {
  return options_.prefer_bootstrap && executor_.clock().Now() >= avoid_bootstrap_until_;
}

ClusterClient::Links ClusterClient::AllLinks() {
  Links links;
  const auto add = [&links](NodeClient* link) {
    if (std::find(links.begin(), links.end(), link) == links.end()) links.push_back(link);
  };
  if (PrefersBootstrap()) add(LinkTo(bootstrap_.front()));
  if (preferred_ != nullptr) add(preferred_);
  for (const BrokerAddress& broker : view_.brokers) add(LinkTo(broker.endpoint));
  for (const env::Endpoint& endpoint : bootstrap_) add(LinkTo(endpoint));
  return links;
}

NodeClient* ClusterClient::LinkTo(const env::Endpoint& endpoint) {
  const NodeClientOptions options{.connection = options_.connection,
                                  .backoff = {kFirstReconnectDelay, options_.max_backoff},
                                  .max_in_flight = options_.max_in_flight};
  return &links_.try_emplace(env::ToString(endpoint), transport_, executor_, options, endpoint).first->second;
}

const BrokerAddress* ClusterClient::FindBroker(NodeId id) const {
  const auto found = std::find_if(view_.brokers.begin(), view_.brokers.end(),
                                  [id](const BrokerAddress& broker) { return broker.id == id; });
  return found == view_.brokers.end() ? nullptr : &*found;
}

// The view stays stale, so that each request finds the controller that is active at that time.
env::Task<StatusOr<ClusterView>> ClusterClient::RefreshControllers() {
  constexpr int8_t kControllerEndpoints = 2;
  constexpr VersionRange kWithEndpointType{1, 2};
  DescribeClusterRequest request;
  request.endpoint_type = kControllerEndpoints;
  auto result =
      co_await Call<DescribeClusterResponse>(Route::Reachable(), std::move(request), kWithEndpointType);
  if (!result.ok()) co_return result.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(result->message));
  DOHLE_CO_RETURN_IF_ERROR(CheckAddressCount(result->message.brokers.size(), links_.size()));
  view_ = ViewOf(result->message, result->message.cluster_id.view(),
                 &DescribeClusterResponse::DescribeClusterBroker::broker_id);
  co_return view_;
}

env::Task<StatusOr<ClusterView>> ClusterClient::RefreshView() {
  if (options_.controllers) co_return co_await RefreshControllers();
  MetadataRequest request;  // An empty topic list requests only the brokers.
  request.allow_auto_topic_creation = false;
  auto result = co_await Call<MetadataResponse>(Route::Any(), std::move(request), kViewVersions);
  if (!result.ok()) co_return result.status();
  DOHLE_CO_RETURN_IF_ERROR(CheckAddressCount(result->message.brokers.size(), links_.size()));
  view_ = ViewOf(result->message, client::View(result->message.cluster_id),
                 &MetadataResponse::MetadataResponseBroker::node_id);
  view_stale_at_ = executor_.clock().Now() + kMaxViewAge;
  co_return view_;
}

env::Task<StatusOr<ClusterView>> ClusterClient::View() {
  if (executor_.clock().Now() < view_stale_at_) co_return view_;
  co_return co_await RefreshView();
}

env::Task<std::vector<StatusOr<NodeId>>> ClusterClient::FindCoordinators(std::vector<std::string> groups) {
  std::vector<std::string> unknown;
  for (const std::string& group : groups) {
    if (!coordinators_.contains(std::string_view(group))) unknown.push_back(group);
  }
  Status lookup;
  for (size_t begin = 0; begin < unknown.size() && lookup.ok(); begin += kMaxGroupsPerLookup) {
    const size_t end = std::min(begin + kMaxGroupsPerLookup, unknown.size());
    std::vector<std::string> part(unknown.begin() + static_cast<ptrdiff_t>(begin),
                                  unknown.begin() + static_cast<ptrdiff_t>(end));
    lookup = co_await FindCoordinatorsOf(std::move(part));
  }
  if (lookup.ok()) lookup = UnavailableError("the response does not include the group");
  std::vector<StatusOr<NodeId>> found;
  for (const std::string& group : groups) {
    const auto it = coordinators_.find(std::string_view(group));
    found.push_back(it == coordinators_.end() ? StatusOr<NodeId>(lookup) : it->second);
  }
  // Errors are returned but not cached, so the next call asks again.
  for (const std::string& group : groups) {
    const auto it = coordinators_.find(std::string_view(group));
    if (it != coordinators_.end() && !it->second.ok()) coordinators_.erase(it);
  }
  co_return found;
}

env::Task<Status> ClusterClient::FindCoordinatorsOf(std::vector<std::string> groups) {
  FindCoordinatorRequest request;
  for (const std::string& group : groups) request.coordinator_keys.emplace_back(group);
  auto result =
      co_await Call<FindCoordinatorResponse>(Route::Any(), std::move(request), kFindCoordinatorVersions);
  if (absl::IsUnimplemented(result.status())) {
    for (const std::string& group : groups) {
      FindCoordinatorRequest single;
      single.key = Text::Copy(group);
      result = co_await Call<FindCoordinatorResponse>(Route::Any(), std::move(single), kSingleLookupVersions);
      if (!result.ok()) co_return result.status();
      const Status status = StatusOfEntry(result->message);
      coordinators_.insert_or_assign(
          group, status.ok() ? StatusOr<NodeId>(NodeId(result->message.node_id)) : status);
    }
    co_return OkStatus();
  }
  if (!result.ok()) co_return result.status();
  std::ranges::sort(groups);
  for (const auto& item : result->message.coordinators) {
    if (!std::ranges::binary_search(groups, std::string(item.key))) continue;
    const Status status = StatusOfEntry(item);
    coordinators_.insert_or_assign(std::string(item.key),
                                   status.ok() ? StatusOr<NodeId>(NodeId(item.node_id)) : status);
  }
  co_return OkStatus();
}

void ClusterClient::ForgetCoordinator(std::string_view group) {
  const auto it = coordinators_.find(group);
  if (it != coordinators_.end()) coordinators_.erase(it);
}

}  // namespace dohle::kafka::client
