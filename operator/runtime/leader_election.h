// Competes with other operator processes for a Lease. It performs the I/O for the decisions of election.h.
// The class is not thread-safe and must be used on one executor.
//
// Leadership can expire at any moment, merely because time passes. Writes therefore go through a GatedClient,
// which checks IsLeader() before each one. A process that loses leadership becomes a candidate again and does
// not need to restart.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "lib/env/random.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/runtime/election.h"

namespace dohle::runtime {

class LeaderElection {
 public:
  // `client` must not be a GatedClient. `client`, `clock` and `random` must outlive this object. `identity`
  // must be unique to this process. `on_change` is called when leadership is acquired, and when its loss is
  // noticed.
  LeaderElection(k8s::Client& client, const env::Clock& clock, env::Random& random, k8s::ObjectName lease,
                 std::string identity, ElectionTimeouts limits, std::function<void(bool leads)> on_change);

  // Takes part in the election until `stop` is signalled. Then releases the Lease, so that another candidate
  // need not wait for its expiry. Stopping takes at most five times ElectionTimeouts::request().
  env::Task<void> Run(env::StopSignal& stop);
  // Returns true if this process may act as the leader now.
  bool IsLeader() const { return election_.IsLeader(clock_.Now()); }

 private:
  env::Task<Status> TryAcquireOrRenew();
  env::Task<Status> Write(Election::Action action, k8s::Json stored);
  env::Task<void> Release();
  void NotifyIfChanged();

  k8s::Client& client_;
  const env::Clock& clock_;
  env::Random& random_;
  const k8s::ObjectName lease_;
  Election election_;
  std::shared_ptr<const k8s::Json> held_;  // The Lease as this process last wrote it, or null.
  const std::function<void(bool)> on_change_;
  // The value that was last passed to on_change_.
  bool reported_leader_ = false;
};

}  // namespace dohle::runtime
