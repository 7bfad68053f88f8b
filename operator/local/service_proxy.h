// Implements Services in local mode as TCP proxies. The proxy listens on each nodePort of a Service, and on
// the port in its annotation dohle.dev/local-port. It forwards each connection to the targetPort of a ready
// Pod that the Service selects.
//
// If a port is in use, the proxy reports that in errors() and keeps retrying. Until it succeeds, clients
// reach the other program on that port. The ports that do lead to a Service are therefore published in its
// status.loadBalancer.ingress, and the operator offers only those to clients. The class is not thread-safe and must be used on one executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"
#include "operator/local/object_follower.h"

namespace dohle::local {

// An annotation on a Service. Its value is the local port on which the Service's first port is available.
inline constexpr const char* kLocalPortAnnotation = "dohle.dev/local-port";

// Connections beyond this limit are closed immediately.
inline constexpr int kMaxProxiedConnections = 1024;
inline constexpr size_t kProxyBufferBytes = size_t{32} << 10;  // The buffer size for each direction.
inline constexpr absl::Duration kProxyConnectTimeout = absl::Seconds(5);
inline constexpr absl::Duration kListenRetryDelay = absl::Seconds(1);

class ServiceProxy {
 public:
  // `env`, `executor` and `client` must outlive this object. It listens only on the addresses of localhost.
  ServiceProxy(env::Env& env, env::Executor& executor, k8s::Client& client);
  ~ServiceProxy();

  // Watches the Services until Stop(). Call it only once, on `executor`. This object must outlive the
  // coroutine.
  env::Task<void> Run();
  // Stops listening and closes all connections.
  void Stop();

  // Returns a message for each port of a Service that the proxy cannot listen on.
  const std::vector<std::string>& errors() const { return errors_; }

 private:
  struct Wanted {
    k8s::ObjectName service;
    std::shared_ptr<const k8s::Json> object;
    size_t port_index;
  };
  struct Relay;
  struct Listeners {
    std::unique_ptr<env::Listener> ipv4;
    std::unique_ptr<env::Listener> ipv6;  // It is null on a machine without IPv6.
  };

  void OnService();
  // Opens the listeners that are still missing.
  void Listen();
  StatusOr<Listeners> ListenOn(uint16_t port);
  env::Task<void> ListenAgain();
  env::Task<void> PublishPorts();
  std::map<uint16_t, Wanted> WantedPorts();
  // Chooses a ready Pod in round-robin order, or returns nothing if there is none.
  std::optional<env::Endpoint> Choose(const Wanted& wanted);
  void Accept(uint16_t port, std::unique_ptr<env::Connection> connection);
  env::Task<void> Serve(uint16_t port, std::shared_ptr<Relay> relay);
  static env::Task<void> Copy(std::shared_ptr<Relay> relay, bool to_pod);

  env::Env& env_;
  env::Executor& executor_;
  k8s::Client& client_;
  ObjectFollower services_;
  ObjectFollower pods_;
  std::map<uint16_t, Wanted> wanted_;
  std::map<uint16_t, Listeners> listeners_;
  std::vector<std::weak_ptr<Relay>> relays_;
  uint64_t turn_ = 0;
  std::vector<std::string> contended_;  // The errors about ports that another Service has claimed.
  std::vector<std::string> errors_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
