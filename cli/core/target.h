// A Target is the cluster on which a command acts, together with the way to reach it. It is either a list of
// addresses or a Cluster, which runs on Kubernetes or in local mode. Its methods block, and only the main thread
// may call them.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/transport.h"

namespace dohle::k8s {
class Client;
}

namespace dohle::cli {

// The transports belong to the target, and must be used on the first executor.
struct Access {
  std::vector<env::Endpoint> bootstrap;
  env::Transport* tcp = nullptr;        // Only connects.
  env::Transport* tls = nullptr;        // Also performs the TLS handshake. It is null without TLS.
  env::Transport* transport = nullptr;  // Performs all configured steps, including the login.
  std::string sasl_mechanism;           // It is empty without SASL.
  bool controllers = false;  // True if `bootstrap` has the addresses of controllers instead of brokers.
};

// The resources of a Cluster, such as the Cluster itself, its Topics and its events.
struct ClusterApi {
  // The client belongs to the target, and must be used on the first executor. In local mode, it supports only
  // Get(), List() and MergePatch(), so a caller polls instead of watching. Its requests fail with kUnavailable
  // while local mode is stopped.
  k8s::Client* client = nullptr;
  std::string ns;
  std::string cluster;          // The name of the Cluster.
  std::string local_directory;  // The directory of the manifests in local mode. It is empty on Kubernetes.
};

class Target {
 public:
  virtual ~Target() = default;

  // Loads the addresses and the credentials, but contacts no broker. Commands use Session::Open() instead,
  // because a target supports a second call only after a transient error.
  virtual StatusOr<Access> Open() = 0;
  // Selects the Cluster without contacting a broker, so it also works while no broker runs. It may be called
  // repeatedly, and before Open(). Returns kUnimplemented if the target is only a list of addresses.
  virtual StatusOr<ClusterApi> Api() { return absl::UnimplementedError("the target is not a Cluster"); }
  // Names the target for a person, including whatever has selected it implicitly. An example is "the cluster at
  // broker-1:9092 (profile staging)". It contacts no server.
  virtual std::string Describe() = 0;
  // Returns the properties of a Java client that Open() has read. A Cluster has none.
  virtual std::map<std::string, std::string, std::less<>> ClientProperties() const { return {}; }
  // Ends the background work while the executors still run. The target is destroyed after they have stopped.
  virtual void Close() {}
};

}  // namespace dohle::cli
