// ClassicSync serves SyncGroup: it stores the leader's assignment, and then sends each member its part
// (KIP-559).
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not
// thread-safe.
#pragma once

#include "broker/coordinator/classic/classic_membership.h"
#include "lib/kafka/messages/sync_group_request.h"

namespace dohle::coordinator {

class ClassicSync {
 public:
  // Both arguments must outlive this object, and this object must outlive the writes that it starts.
  ClassicSync(ShardCore& core, ClassicMembership& membership) : core_(core), membership_(membership) {}

  // Responds immediately if the request fails or the group is stable, and otherwise when the assignment is
  // committed. If the assignment cannot be stored, all waiting members get an error and the group rebalances.
  void Sync(const Call& call, const kafka::SyncGroupRequest& request);

 private:
  void StoreAssignment(ClassicGroup& group, const Call& call, const kafka::SyncGroupRequest& request);
  void PropagateAssignment(ClassicGroup& group, const StringMap<std::string>& assignments);

  ShardCore& core_;
  ClassicMembership& membership_;
};

}  // namespace dohle::coordinator
