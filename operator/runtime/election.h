// The decisions of leader election with a Lease (coordination.k8s.io), as a state machine without I/O.
// leader_election.h reads and writes the Lease. The class is not thread-safe.
//
// As in client-go, each process relies only on its own clock. A candidate considers the Lease expired when it
// has seen no change for the Lease's duration. The leader stops acting `renew_deadline` after the *start* of
// its last successful renewal, which is before any other process may take the Lease.
#pragma once

#include <optional>
#include <string>

#include "lib/env/clock.h"

namespace dohle::runtime {

// The timing of the election, with the defaults of Kubernetes' own controllers. After the leader dies,
// another candidate leads within `lease` plus twice `retry`. If the API server does not respond for
// `renew_deadline`, the leader pauses until it can renew the Lease again.
struct ElectionTimeouts {
  // The duration of the Lease. It must be a whole number of seconds and must exceed `renew_deadline`.
  absl::Duration lease = absl::Seconds(15);
  // The time for which a renewal entitles the leader to act. It must exceed twice `retry`.
  absl::Duration renew_deadline = absl::Seconds(10);
  // The interval between the starts of two attempts to acquire or renew the Lease.
  absl::Duration retry = absl::Seconds(2);

  // Returns the timeout of one request, which leaves time for a retry on another API server.
  absl::Duration request() const { return renew_deadline / 2; }
};

class Election {
 public:
  Election(std::string identity, ElectionTimeouts limits) : identity_(std::move(identity)), limits_(limits) {}

  // The relevant fields of a Lease that was read.
  struct ObservedLease {
    std::string holder;    // Empty if the Lease was released.
    std::string version;   // The metadata.resourceVersion, which changes with every renewal.
    absl::Duration lease;  // The duration that the holder wrote into the Lease.
  };
  enum class Action { kCreate, kTake, kRenew, kWait };

  // Returns the action to take for the Lease that was read at `now`. `seen` is empty if no Lease exists.
  // Leadership ends immediately unless this process is the holder.
  Action Decide(const std::optional<ObservedLease>& seen, env::MonotonicTime now);
  // Records that the write for the last action, which started at `began`, has succeeded.
  void Succeeded(env::MonotonicTime began) { renewed_ = began; }
  // Ends this process's leadership, because the Lease was released or has another holder.
  void Lost() { renewed_.reset(); }

  // Returns true if this process may act as the leader at `now`.
  bool IsLeader(env::MonotonicTime now) const { return renewed_ && now < *renewed_ + limits_.renew_deadline; }
  const std::string& identity() const { return identity_; }
  const ElectionTimeouts& limits() const { return limits_; }

 private:
  const std::string identity_;
  const ElectionTimeouts limits_;
  // The start of the last successful write. Unset if this process does not hold the Lease.
  std::optional<env::MonotonicTime> renewed_;
  std::string version_;  // The resource version that was read last.
  // The time at which version_ was first seen.
  env::MonotonicTime changed_;
};

}  // namespace dohle::runtime
