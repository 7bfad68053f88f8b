// SimTransport gives one incarnation of a simulated node access to the network. The host names "", "0.0.0.0",
// "localhost" and "127.0.0.1" refer to the node itself. All other host names are node names.
#pragma once

#include <memory>
#include <vector>

#include "lib/env/sim/sim_executor.h"
#include "lib/env/sim/sim_network.h"
#include "lib/env/transport.h"

namespace dohle::env {

class SimTransport : public Transport {
 public:
  // The kind of crash. When a process dies, its connections are reset. After a power failure, peers get no
  // notification.
  enum class CrashKind { kProcess, kPower };

  SimTransport(SimNetwork& network, std::string host);
  ~SimTransport() override;

  // Stops all traffic of this incarnation, and ends its connections as `crash_kind` specifies. Its ports stay
  // bound until the caller marks the host as down with SimNetwork::SetHostUp().
  void Kill(CrashKind crash_kind);

  // Accepted connections are assigned to `executors` round-robin.
  StatusOr<std::unique_ptr<Listener>> Listen(const Endpoint& endpoint, std::span<Executor* const> executors,
                                             AcceptHandler handler) override;
  // Returns kUnavailable if the host is unknown or refuses the connection, and kDeadlineExceeded if the host
  // has no power or the route stays cut.
  Task<StatusOr<std::unique_ptr<Connection>>> Connect(Executor& executor, Endpoint endpoint,
                                                      absl::Duration timeout) override;

  // The state that is shared with connections and listeners, which may outlive the transport.
  struct NodeIncarnation;

 private:
  const std::shared_ptr<NodeIncarnation> incarnation_;
};

}  // namespace dohle::env
