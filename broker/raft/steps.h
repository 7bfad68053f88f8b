// The inputs and the effects through which a driver runs the state machine in raft.h. They are plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "broker/raft/messages.h"
#include "broker/raft/types.h"

namespace dohle::raft {

// ---- Inputs, which the driver passes to Raft::Step()

// The log has been recovered. This must be the first input, and it must be passed only once.
struct Started {
  int64_t wait_for_all_voters_ms = 0;  // See restart_wait.h.
};
// The time that deadline_ms() returned has been reached.
struct TimerExpired {};
// Records were appended to the local log, either as the leader or as a follower. They may not be on disk yet.
struct Appended {};
// All records below `offset` are on disk.
struct Flushed {
  Offset offset;
};
// The log was truncated as TruncateTo requested, or was replaced by a fetched snapshot.
struct Truncated {};
// The latest voter set in the log has changed, because a voters record was appended or truncated, or because
// a snapshot was installed.
struct VotersChanged {
  VoterSet voters;
  // The offset of the voters record, or kNoOffset if the voters come from a snapshot or from the
  // configuration.
  Offset offset = kNoOffset;
  int16_t kraft_version = 1;
};
// A voter has responded to `request`, which was sent for a SendVote effect. The error kUnsupportedVersion
// means that the voter does not support pre-votes (KIP-996).
struct VoteResponseReceived {
  ReplicaKey from;
  VoteRequest request;
  VoteResponse response;
};
struct BeginQuorumEpochResponseReceived {
  ReplicaKey from;
  QuorumEpochResponse response;
};
struct EndQuorumEpochResponseReceived {
  ReplicaKey from;
  QuorumEpochResponse response;
};
// A fetch response has arrived. The driver may append its records only after an AcceptRecords effect. `from`
// is kNoNode if the response came from a bootstrap server with an unknown id. The driver must discard the
// response instead if the log no longer ends at the fetch offset.
struct FetchResponseReceived {
  NodeId from;
  FetchResponse response;
};
// A chunk of the snapshot that FetchSnapshot requested has arrived, or an error instead of it. Each chunk
// shows that the leader is alive and resets the fetch timeout.
struct FetchSnapshotResponseReceived {
  NodeId from;
  RaftError error = RaftError::kNone;
  KnownLeader leader;
};
// A request to the node `to` failed or timed out. The state machine may send it again after a backoff.
struct RequestFailed {
  NodeId to;
};
// Node `id` has failed: it refuses connections, or its pings have stopped. If that node was the leader, a
// follower starts an election without waiting for the fetch timeout. A false report does not affect safety.
struct PeerDied {
  NodeId id;
};
// This node is shutting down. A leader resigns with EndQuorumEpoch, and the node starts no further elections.
struct Resign {};
// The leader currently cannot append to its log. It resigns, and may run again after an election timeout.
struct StepDown {};

using Input =
    std::variant<Started, TimerExpired, Appended, Flushed, Truncated, VotersChanged, VoteResponseReceived,
                 BeginQuorumEpochResponseReceived, EndQuorumEpochResponseReceived, FetchResponseReceived,
                 FetchSnapshotResponseReceived, RequestFailed, PeerDied, Resign, StepDown>;

// ---- Effects, which the driver must perform

// Write `state` to the file `quorum-state`, and sync it before performing any later effect.
struct PersistElection {
  ElectionState state;
};
// This node is now the leader of `epoch`. An AppendLeaderChange effect follows.
struct BecomeLeader {
  LeaderEpoch epoch;
};
// This node is not the leader of `epoch`. `leader` is the new leader, or kNoNode if none is known. The driver
// must notify callers that wait for an uncommitted write that its outcome is unknown.
struct LeaderChanged {
  NodeId leader;
  LeaderEpoch epoch;
};
// Append a control batch with a LeaderChange record in `epoch`. If `with_voters` is true, add KRaftVersion
// and KRaftVoters records for voters(). That is needed for the first leader of a newly formatted cluster, and
// for a leader whose endpoints have changed (KIP-853).
//
// Afterwards, pass VotersChanged (only if `with_voters` is true), Appended and Flushed. If the append fails,
// pass StepDown, and VotersChanged with the voter set that the log contains.
struct AppendLeaderChange {
  LeaderEpoch epoch;
  std::vector<NodeId> voters;
  std::vector<NodeId> granting_voters;
  bool with_voters = false;
};
// Append a control batch with a KRaftVoters record, then pass VotersChanged, Appended and Flushed.
struct AppendVoters {
  VoterSet voters;
  std::optional<int16_t> kraft_version;  // If set, a KRaftVersion record precedes the voters record.
};
// All records below `offset` are committed.
struct AdvanceHighWatermark {
  Offset offset;
};
// The next three effects send `request` to the voter `to`, whose endpoints are in voters(). Report the
// outcome with the matching response input or with RequestFailed.
struct SendVote {
  ReplicaKey to;
  VoteRequest request;
};
struct SendBeginQuorumEpoch {
  ReplicaKey to;
  BeginQuorumEpochRequest request;
};
struct SendEndQuorumEpoch {
  ReplicaKey to;
  EndQuorumEpochRequest request;
};
// Append the records of the fetch response that was just passed in, then pass VotersChanged for each voter
// set among them, Appended and Flushed.
struct AcceptRecords {};
// Truncate the log to `offset`, which is never below the high watermark. Then pass Truncated, and also
// VotersChanged if a voters record was removed.
struct TruncateTo {
  Offset offset;
};
// Fetch the snapshot `id` from the leader, and replace the log with an empty one that starts at the end of
// the snapshot. Then pass Truncated and VotersChanged.
struct FetchSnapshot {
  OffsetAndEpoch id;
};
// The change that ChangeVoters() started has ended. `error` is kNone on success, kNotLeaderOrFollower if this
// node lost its leadership, and kRequestTimedOut if the change was not committed within the request timeout.
// After an error, the change may still be committed.
struct VoterChangeDone {
  RaftError error = RaftError::kNone;
};
using Effect = std::variant<PersistElection, BecomeLeader, LeaderChanged, AppendLeaderChange, AppendVoters,
                            AdvanceHighWatermark, SendVote, SendBeginQuorumEpoch, SendEndQuorumEpoch,
                            AcceptRecords, TruncateTo, FetchSnapshot, VoterChangeDone>;
using Effects = std::vector<Effect>;

// The result of handling a request.
template <typename Response>
struct ResponseWithEffects {
  Response response;
  Effects effects;  // The driver must perform these before it sends the response.
};

// The node from which the driver should currently fetch.
struct FetchTarget {
  // A fetch from a bootstrap server only serves to discover the leader.
  enum class Kind : uint8_t { kNoTarget, kLeader, kBootstrapServer };
  Kind kind = Kind::kNoTarget;
  NodeId leader = kNoNode;
  LeaderEpoch epoch{0};
  std::vector<VoterEndpoint> endpoints;  // The endpoints of the leader.

  friend bool operator==(const FetchTarget&, const FetchTarget&) = default;
};

}  // namespace dohle::raft
