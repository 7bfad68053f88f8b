// The settings and the recovered state from which a Raft object is created.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/raft/log_view.h"
#include "broker/raft/types.h"

namespace dohle::raft {

// Each field corresponds to the Kafka property that its comment names.
struct RaftTimeouts {
  int64_t election_timeout_ms = 1000;      // controller.quorum.election.timeout.ms
  int64_t election_backoff_max_ms = 1000;  // controller.quorum.election.backoff.max.ms
  int64_t fetch_timeout_ms = 2000;         // controller.quorum.fetch.timeout.ms
  int64_t request_timeout_ms = 2000;       // controller.quorum.request.timeout.ms
  int64_t retry_backoff_ms = 20;           // controller.quorum.retry.backoff.ms
  // If true, the fetch and election timeouts grow while voters are slow (voter_delays.h). No property sets this.
  bool patient = false;
};

struct RaftConfig {
  // The identity of this node.
  ReplicaKey local;
  VoterSet voters;
  // False if `voters` comes from the bootstrap snapshot that `storage format` wrote.
  bool voters_in_log = true;
  // With kraft.version 0, the voter set is static and cannot change until the version is raised.
  int16_t kraft_version = 1;
  // The content of the file `quorum-state`. Its epoch must not be older than the last epoch in the log.
  ElectionState persisted;
  // The controller endpoints of this node. The list is empty for a node that cannot become a voter.
  std::vector<VoterEndpoint> local_endpoints;
  bool auto_join = false;        // controller.quorum.auto.join.enable
  const LogView* log = nullptr;  // The log must outlive the Raft object.
  uint64_t random_seed = 0;
  RaftTimeouts timeouts;
};

}  // namespace dohle::raft
