// ShareHeartbeats serves ShareGroupHeartbeat (KIP-932). The errors and their messages match those of Kafka's
// GroupMetadataManager.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>

#include "broker/coordinator/share/share_states.h"
#include "lib/kafka/messages/share_group_heartbeat_request.h"

namespace dohle::coordinator {

// Returns the error for a request that is invalid whatever the state of its group is.
std::optional<MemberError> ValidateShareHeartbeat(const kafka::ShareGroupHeartbeatRequest& request);

class ShareHeartbeats {
 public:
  using Request = kafka::ShareGroupHeartbeatRequest;

  // All arguments must outlive this object.
  ShareHeartbeats(ShardCore& core, ShareMembership& membership, ShareStates& states)
      : core_(core), membership_(membership), states_(states) {}

  // Handles a request that has passed ValidateShareHeartbeat(). If it sets `job`, the caller must treat that as
  // share_states.h describes. A successful response shows that the job's write is committed.
  void Heartbeat(const Call& call, const Request& request, std::optional<ShareStateJob>* job);

 private:
  // Responds to the request unless it returns an error.
  std::optional<MemberError> Serve(const Call& call, const Request& request,
                                   std::optional<ShareStateJob>* job);
  // Stores `metadata` unless it is nullopt, moves the member to its target, and responds.
  void Advance(const Call& call, const Request& request, ShareGroupWriter& writer,
               std::optional<ShareMemberMetadata> metadata, std::optional<ShareStateJob>* job);

  ShardCore& core_;
  ShareMembership& membership_;
  ShareStates& states_;
};

}  // namespace dohle::coordinator
