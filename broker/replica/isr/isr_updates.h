// Defines the interface through which a partition's leader asks the controller to change the ISR
// (AlterPartition; KIP-497, KIP-841, KIP-903). The server implements it with its channel to the active
// controller, and tests use a fake.
//
// It may be called from any executor, but not from within a lane.
#pragma once

#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::replica {

struct IsrMember {
  NodeId id;
  BrokerEpoch epoch{-1};  // The broker epoch in the replica's last fetch, or -1 if it is unknown.
};

struct IsrProposal {
  TopicPartition partition;
  TopicId topic_id;
  LeaderEpoch leader_epoch;
  PartitionEpoch partition_epoch{0};
  std::vector<IsrMember> in_sync_replicas;  // The new ISR. It omits the leader only in a handover.
  bool recovered = true;                    // The leader recovery state (KIP-704).
};

// The controller's response. If `error` is kNone, the other fields are the partition's new state.
struct IsrUpdateResult {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  PartitionEpoch partition_epoch{0};
  std::vector<NodeId> in_sync_replicas;
  bool recovered = true;
};

class IsrUpdates {
 public:
  virtual ~IsrUpdates() = default;
  // Sends `proposal` and waits for the controller's response without a timeout. It retries after temporary
  // failures, such as a missing controller, NOT_CONTROLLER or a lost connection. Several proposals may share
  // one request. Returns kCancelled if the broker is stopping.
  virtual env::Task<StatusOr<IsrUpdateResult>> Propose(IsrProposal proposal) = 0;
};

}  // namespace dohle::replica
