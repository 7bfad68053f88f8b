// The requests and responses of the quorum protocol (KIP-595, KIP-853, KIP-996) as plain values. The driver
// converts them to and from the wire format, checks the cluster id, and fills in the topic and partition.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "broker/raft/types.h"

namespace dohle::raft {

// The reasons for which a request of the quorum protocol can fail. Each value stands for the Kafka error code
// with the same name. The table in broker/metadata/quorum/wire_format.cc is the only place that converts
// them.
enum class RaftError : uint8_t {
  kNone,
  kFencedLeaderEpoch,
  kUnknownLeaderEpoch,
  kNotLeaderOrFollower,
  kInvalidRequest,
  kInvalidVoterKey,
  kInconsistentClusterId,
  kUnknownTopicOrPartition,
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
// The response to a fetch, without its records. A leader sets at most one of `diverging` and `snapshot`. If
// neither is set and there is no error, the driver adds the records from the fetch offset on. Replicas may
// read up to the log end offset.
struct FetchResponse {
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

// Adds a voter, which must be an observer that has caught up. The driver must first check that it is
// reachable.
struct AddVoterRequest {
  Voter voter;
};
struct RemoveVoterRequest {
  ReplicaKey voter;
};
// Updates the endpoints and supported versions of a voter. With kraft.version 0 nothing is written to the
// log, and the leader only remembers the details for a RaiseKraftVersionRequest.
struct UpdateVoterRequest {
  Voter voter;
};
// Upgrades from kraft.version 0 (static voters) to 1 (voters stored in the log). Every other voter must first
// have sent an UpdateVoterRequest to this leader, or the response is kVoterNotFound. The response is
// kUnsupportedVersion if a voter does not support `level`, or if `level` is not a valid upgrade.
struct RaiseKraftVersionRequest {
  int16_t level = 1;
  bool validate_only = false;  // If true, only the checks are performed.
};
using VoterChange =
    std::variant<AddVoterRequest, RemoveVoterRequest, UpdateVoterRequest, RaiseKraftVersionRequest>;

}  // namespace dohle::raft
