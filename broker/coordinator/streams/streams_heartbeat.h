// StreamsHeartbeats serves StreamsGroupHeartbeat (KIP-1071). The errors, the statuses and their messages match those
// of Kafka's GroupMetadataManager.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>

#include "broker/coordinator/state/growth_announcements.h"
#include "broker/coordinator/streams/streams_membership.h"
#include "broker/coordinator/streams/streams_request.h"

namespace dohle::coordinator {

// Asks the caller to create the internal topics that do not exist.
struct MissingStreamsTopics {
  std::shared_ptr<const ConfiguredTopology> configured;  // It is null if there is nothing to create.
  int32_t heartbeat_interval_ms = 0;                     // The normal interval of the group.
};

class StreamsHeartbeats {
 public:
  // All arguments must outlive this object.
  StreamsHeartbeats(ShardCore& core, StreamsMembership& membership, GrowthAnnouncements& growth)
      : core_(core), membership_(membership), growth_(growth) {}

  // Responds to the request. The result counts only if the response has no error.
  MissingStreamsTopics Heartbeat(const Call& call, const ParsedStreamsHeartbeat& heartbeat);

 private:
  // These methods either respond or return an error.
  std::optional<MemberError> Join(const Call& call, const ParsedStreamsHeartbeat& heartbeat);
  std::optional<MemberError> ServeMember(const Call& call, const ParsedStreamsHeartbeat& heartbeat,
                                         StreamsGroup& group);
  std::optional<MemberError> Leave(const Call& call, const kafka::StreamsGroupHeartbeatRequest& request,
                                   StreamsGroup& group);

  // Makes room for a member with `metadata`, which replaces `existing` unless that is null. Creates the group if it
  // does not exist, and then returns the tombstones of its predecessor in `records`.
  std::optional<MemberError> AdmitJoin(const Call& call, const ParsedStreamsHeartbeat& heartbeat,
                                       const StreamsMember* existing, const StreamsMemberMetadata& metadata,
                                       std::vector<Record>* records);
  // Remembers the task offsets in the request. If the memory limits refuse them, the member has none.
  void StoreOffsets(const Call& call, const ParsedStreamsHeartbeat& heartbeat, StreamsGroup& group,
                    const StreamsMember& member);
  // Renews the member's session, and responds once the state that the response reports is committed. The response
  // lists `tasks` unless that is null.
  void Accept(const Call& call, const kafka::StreamsGroupHeartbeatRequest& request, StreamsGroup& group,
              const StreamsMember& member, const StreamsMembership::OwnedUnits* tasks);
  void AddStatuses(StreamsGroup& group, const StreamsMember& member,
                   kafka::StreamsGroupHeartbeatResponse& response);

  ShardCore& core_;
  StreamsMembership& membership_;
  GrowthAnnouncements& growth_;
};

}  // namespace dohle::coordinator
