// ClusterClient sends requests to a Kafka cluster. It discovers the brokers, keeps one connection to each
// broker that it needs, negotiates API versions, and routes every request to the right broker.
//
//   ClusterClient cluster(env.transport, executor, *ParseBootstrapServers("a:9092,b:9092"), options);
//   MetadataRequest request;
//   auto response = co_await cluster.Call<MetadataResponse>(Route::Any(), std::move(request), {10, 13});
//
// Connections are opened on demand and reopened after a failure, with exponential backoff. During the
// backoff, calls to that broker fail immediately with the error of the last attempt. Requests are never
// retried, because only the caller knows whether that is safe. For TLS, pass a tls::TlsTransport.
//
// The class is not thread-safe, and must be used on one executor. It must outlive all calls in progress.
// Close() makes those calls finish soon.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/base/string_map.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/node_client.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka::client {

// Parses a non-empty list such as "host:port,[::1]:port". Returns kInvalidArgument, which names the bad
// entry.
StatusOr<std::vector<env::Endpoint>> ParseBootstrapServers(std::string_view text);

struct ClusterClientOptions {
  ConnectionOptions connection;
  // The maximum number of requests in flight on one connection. Further requests wait, and the request
  // timeout does not include that wait.
  size_t max_in_flight = 5;
  // The maximum backoff between connection attempts.
  absl::Duration max_backoff = absl::Seconds(5);
  // If true, the bootstrap addresses are those of controllers (KIP-919). The view then lists the controllers as its
  // brokers, and Route::Any() prefers the active controller, because controllers forward nothing.
  bool controllers = false;
  // If true, Route::Any() and Route::Controller() use the first bootstrap address while it accepts connections. The
  // caller can then avoid a frozen broker by choosing the address.
  bool prefer_bootstrap = false;
};

// Selects the broker that receives a request.
struct Route {
  enum class Kind { kAny, kController, kBroker, kCoordinator, kReachable };

  static Route Any() { return {}; }
  // Selects any node that accepts a connection, and never needs the view.
  static Route Reachable() { return {.kind = Kind::kReachable}; }
  // Prefers the broker that the metadata names as the controller, and falls back to any other broker. With
  // KRaft, every broker forwards such requests to the active controller.
  static Route Controller() { return {.kind = Kind::kController}; }
  // Selects only this broker. The call fails with kUnavailable if the refreshed metadata does not list it.
  static Route Broker(NodeId id) { return {.kind = Kind::kBroker, .broker = id}; }
  // Selects the group's coordinator, which is cached. Call() does not notice that the coordinator has moved,
  // so the caller must use ForgetCoordinator().
  static Route Coordinator(std::string group) {
    return {.kind = Kind::kCoordinator, .broker = kNoNode, .group = std::move(group)};
  }

  Kind kind = Kind::kAny;
  NodeId broker = kNoNode;
  std::string group = {};
};

struct BrokerAddress {
  NodeId id;
  env::Endpoint endpoint;
};
struct ClusterView {
  std::string cluster_id;
  NodeId controller = kNoNode;
  std::vector<BrokerAddress> brokers;
};

class ClusterClient {
 public:
  // `transport` and `executor` must outlive this object. `bootstrap` must not be empty.
  ClusterClient(env::Transport& transport, env::Executor& executor, std::vector<env::Endpoint> bootstrap,
                ClusterClientOptions options);
  ClusterClient(const ClusterClient&) = delete;

  // Returns a client with the same transport and executor, but with its own connections. An empty `bootstrap`
  // stands for the bootstrap servers of this client.
  std::unique_ptr<ClusterClient> NewClient(ClusterClientOptions options,
                                           std::vector<env::Endpoint> bootstrap = {}) const;

  // Sends `request` in the highest version within `versions` that both sides support, and returns the
  // response. The caller must check the error codes in the response. The errors of this method are:
  //   kUnavailable, kDeadlineExceeded  No broker was reachable, or the request's outcome is unknown.
  //   kUnimplemented                   The broker supports none of `versions`.
  //   kCancelled                       Close() was called before this call.
  //   kInvalidArgument                 The request cannot be encoded, or the response is malformed.
  // The method also returns the Kafka error of a failed coordinator lookup, as kafka_status.h describes.
  template <typename Response, typename Request>
  env::Task<StatusOr<DecodedResponse<Response>>> Call(Route route, Request request,
                                                      VersionRange versions = Request::kVersions) {
    return AwaitResponse<Response>(CallRaw(std::move(route), AnyRequest(std::move(request)), versions));
  }

  // Fetches the current list of brokers and the controller.
  env::Task<StatusOr<ClusterView>> RefreshView();
  // Returns the cached list of brokers, and refreshes it first if it is stale.
  env::Task<StatusOr<ClusterView>> View();

  // Returns the coordinator of each group, in the order of `groups`. Successful lookups are cached.
  env::Task<std::vector<StatusOr<NodeId>>> FindCoordinators(std::vector<std::string> groups);
  // Evicts a group's cached coordinator. Call it when that broker is unreachable or is no longer the
  // coordinator.
  void ForgetCoordinator(std::string_view group);

  // Closes all connections. Calls in progress and all later calls fail. Safe to call more than once.
  void Close();

 private:
  using Links = std::vector<NodeClient*>;

  env::Task<StatusOr<RawResponse>> CallRaw(Route route, AnyRequest request, VersionRange versions);
  // Returns the brokers that can serve `route`, in order of preference.
  env::Task<StatusOr<Links>> Candidates(Route route);
  bool PrefersBootstrap() const;
  Links AllLinks();
  NodeClient* LinkTo(const env::Endpoint& endpoint);
  const BrokerAddress* FindBroker(NodeId id) const;
  env::Task<StatusOr<ClusterView>> RefreshControllers();
  env::Task<Status> FindCoordinatorsOf(std::vector<std::string> groups);

  env::Transport& transport_;
  env::Executor& executor_;
  const std::vector<env::Endpoint> bootstrap_;
  const ClusterClientOptions options_;
  std::map<std::string, NodeClient> links_;  // The key is "host:port".
  NodeClient* preferred_ = nullptr;          // The broker that was used most recently.
  env::MonotonicTime avoid_bootstrap_until_;
  ClusterView view_;
  env::MonotonicTime view_stale_at_;
  StringMap<StatusOr<NodeId>> coordinators_;
  bool closed_ = false;
};

}  // namespace dohle::kafka::client
