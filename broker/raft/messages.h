// The requests and responses of the quorum protocol (KIP-595, KIP-853, KIP-996) as plain values. The driver
// converts them to and from the wire format, checks the cluster id, and fills in the topic and partition.
#pragma once

#include <optional>
#include <vector>

#include "broker/raft/types.h"

namespace dohle::raft {

// The driver sends each value as the Kafka error code with the same name.
enum class RaftError : uint8_t {
  kNone,
  kFencedLeaderEpoch,
  kUnknownLeaderEpoch,
  kNotLeaderOrFollower,
  kInvalidRequest,
  kInvalidVoterKey,
  kOffsetOutOfRange,
  kSnapshotNotFound,
  kPositionOutOfRange,
  kUnsupportedVersion,  // For example, kraft.version is too low to change the voter set.
  kDuplicateVoter,
  kVoterNotFound,
  kRequestTimedOut,     // The new voter has not caught up, or another change is in progress.
  kBrokerNotAvailable,  // The leader is not ready to decide yet, or cannot be reached.
  kUnknownServerError,
};

// The current leader and epoch according to the sender. Every response carries one.
struct KnownLeader {
  NodeId id = kNoNode;
  LeaderEpoch epoch{0};
  std::vector<VoterEndpoint> endpoints;  // Empty if the sender did not include them.

  friend bool operator==(const KnownLeader&, const KnownLeader&) = default;
};

struct VoteRequest {
  ReplicaKey candidate;
  // The epoch of the election. In a pre-vote, it is the candidate's current epoch, which is not yet
  // incremented.
  LeaderEpoch epoch{0};
  OffsetAndEpoch log_end;
  bool pre_vote = false;
  // The voter that the request is addressed to. Version 0 of the Vote request does not have this field.
  std::optional<ReplicaKey> voter;
};
struct VoteResponse {
  RaftError error = RaftError::kNone;
  KnownLeader leader;
  bool granted = false;
};

struct BeginQuorumEpochRequest {
  KnownLeader leader;
  std::optional<ReplicaKey> voter;
};
struct EndQuorumEpochRequest {
  NodeId leader = kNoNode;
  LeaderEpoch epoch{0};
  std::vector<ReplicaKey> preferred_successors;  // The most preferred successor comes first.
  std::vector<VoterEndpoint> leader_endpoints;
};
// The response to both BeginQuorumEpoch and EndQuorumEpoch.
struct QuorumEpochResponse {
  RaftError error = RaftError::kNone;
  KnownLeader leader;
};

struct FetchRequest {
  ReplicaKey replica;                                 // The id is -1 for a reader that is not a replica.
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;  // -1 if the sender does not know the epoch.
  Offset fetch_offset{0};
  LeaderEpoch last_fetched_epoch{0};
};
// Tells the driver how to respond to a fetch. At most one of `diverging` and `snapshot` is set. If neither is
// set and there is no error, the driver returns the records from the fetch offset on. Replicas may read up to
// the log end offset.
struct FetchDecision {
  RaftError error = RaftError::kNone;
  KnownLeader leader;
  Offset high_watermark = kNoOffset;
  std::optional<OffsetAndEpoch> diverging;  // The common prefix of the two logs ends at or before this point.
  std::optional<OffsetAndEpoch> snapshot;   // The snapshot that the replica must fetch first.
};

struct FetchSnapshotRequest {
  ReplicaKey replica;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;
  OffsetAndEpoch snapshot;
};

// A response to this node's fetch, without its records.
struct FetchResponse {
  RaftError error = RaftError::kNone;
  KnownLeader leader;
  Offset high_watermark = kNoOffset;
  std::optional<OffsetAndEpoch> diverging;
  std::optional<OffsetAndEpoch> snapshot;
};

}  // namespace dohle::raft
