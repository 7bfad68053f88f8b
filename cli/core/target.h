// A Target is the cluster on which a command acts, together with the way to reach it. It is either a list of
// addresses or a Cluster on Kubernetes. Its methods block, and only the main thread may call them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/transport.h"

namespace dohle::cli {

// The parts of a Kafka cluster that a resource of the operator can manage.
enum class Managed {
  kTopic,    // A topic's existence, partitions and settings. The name is the topic's.
  kUser,     // Credentials, ACLs and quotas. The name is the principal without "User:".
  kCluster,  // The brokers' settings, the features and the quorum. The name is empty.
};

// The transports belong to the target, and must be used on the first executor.
struct Access {
  std::vector<env::Endpoint> bootstrap;
  env::Transport* tcp = nullptr;        // Only connects.
  env::Transport* tls = nullptr;        // Also performs the TLS handshake. It is null without TLS.
  env::Transport* transport = nullptr;  // Performs all configured steps, including the login.
  std::string sasl_mechanism;           // It is empty without SASL.
};

class Target {
 public:
  virtual ~Target() = default;

  // Loads the addresses and the credentials, but contacts no broker. Commands use Session::Open() instead,
  // because a target need not support a second call.
  virtual StatusOr<Access> Open() = 0;
  // Ends the background work while the executors still run. The target is destroyed after they have stopped.
  virtual void Close() {}

  // Returns a sentence that names the resource that manages an object and explains how to edit that
  // resource. It is empty if no such resource is known. If the lookup fails, the sentence may report that
  // instead. Open() must have succeeded.
  virtual std::string ManagerOf(Managed kind, std::string_view name) = 0;
};

}  // namespace dohle::cli
