// Detects brokers whose process has died, long before their session times out.
//
// The active controller tracks the connections that carry each broker's heartbeats. When the last one closes,
// the detector connects to the broker's registered endpoint. If the connection is refused, the broker is
// fenced immediately. Any other failure, such as a timeout or a DNS error, proves nothing and is left to the
// session timeout. A newly active controller has no heartbeat connections yet, so it probes every unfenced
// broker once.
//
// The probe only opens a TCP connection, so it needs no credentials for a listener that uses TLS or SASL.
//
// The state belongs to the environment's first executor. Each function documents where it may be called.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/metadata/publisher.h"
#include "lib/base/ids.h"
#include "lib/env/env.h"
#include "lib/env/task.h"

namespace dohle::controller {
class Controller;
}

namespace dohle::server {

class FailureDetector {
 public:
  // `own_id` is this node's id, which ProbeAllBrokers() skips. `listener` is the name of the broker listener
  // to probe. A broker that lacks this listener is probed on its first one.
  //
  // `controller`, `metadata` and `env` must outlive this object, which must outlive all connections that are
  // passed to WatchConnection().
  FailureDetector(NodeId own_id, std::string listener, controller::Controller& controller,
                  const metadata::MetadataCache& metadata, env::Env& env)
      : own_id_(own_id),
        listener_(std::move(listener)),
        controller_(controller),
        metadata_(metadata),
        env_(env) {}

  // Records that a connection has carried a heartbeat of `broker`. Sets `on_end`, which the connection must
  // call when it closes. Does nothing if `on_end` is already set. Must be called on the connection's
  // executor.
  void WatchConnection(NodeId broker, std::function<void()>& on_end);
  // Forgets earlier disconnections, and probes all unfenced brokers in the background. Must be called on the
  // first executor when the local controller has become active.
  void ProbeAllBrokers();
  // Fences `broker` if all of its heartbeat connections have closed, and returns whether it did. The function
  // does not probe the broker. It returns false if this node has never seen a heartbeat connection of the
  // broker. The caller uses this when a new process registers with the same id, so that the new process need
  // not wait for the old session to expire. May be called on any executor.
  env::Task<bool> FenceIfDisconnected(NodeId broker);

 private:
  // Probes the listener of `broker`, and fences the broker if the connection is refused.
  env::Task<void> ProbeBroker(NodeId broker);
  env::Task<void> OnConnected(NodeId broker);
  env::Task<void> OnDisconnected(NodeId broker);
  env::Task<bool> Fence(NodeId broker);

  const NodeId own_id_;
  const std::string listener_;
  controller::Controller& controller_;
  const metadata::MetadataCache& metadata_;
  env::Env& env_;
  std::map<NodeId, int> connections_;  // The number of open heartbeat connections of each broker.
  std::set<NodeId> lost_;              // The brokers whose heartbeat connections have all closed.
};

}  // namespace dohle::server
