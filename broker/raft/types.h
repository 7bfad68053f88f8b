// The basic value types of the KRaft quorum (KIP-595, KIP-853).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::raft {

// Identifies the end of a prefix of the log. `offset` is exclusive, and `epoch` is the epoch of the last
// record before it.
struct OffsetAndEpoch {
  Offset offset{0};
  LeaderEpoch epoch{0};

  friend auto operator<=>(const OffsetAndEpoch&, const OffsetAndEpoch&) = default;
};

// Identifies a replica of the metadata log by its node and by the directory that holds the log (KIP-853). A
// zero directory id means that the directory is unknown, as with kraft.version 0.
struct ReplicaKey {
  NodeId id = kNoNode;
  DirectoryId directory_id;

  friend auto operator<=>(const ReplicaKey&, const ReplicaKey&) = default;
};

struct VoterEndpoint {
  std::string name;  // The listener name.
  std::string host;
  uint16_t port = 0;

  friend bool operator==(const VoterEndpoint&, const VoterEndpoint&) = default;
};

struct Voter {
  ReplicaKey key;
  std::vector<VoterEndpoint> endpoints;
  int16_t min_kraft_version = 0;  // The range of kraft.version levels that the voter supports.
  int16_t max_kraft_version = 1;

  NodeId id() const { return key.id; }

  friend bool operator==(const Voter&, const Voter&) = default;
};

// The voters of the quorum, sorted by node id. A KRaftVoters record stores this set.
struct VoterSet {
  std::vector<Voter> voters;

  // Restores the order after voters were added.
  void Sort();
  // Returns the voter with the node id `id`, or null.
  const Voter* Find(NodeId id) const;
  // Returns whether a voter has the node id and directory id of `key`. An unknown directory id on either side
  // matches any directory id.
  bool Contains(const ReplicaKey& key) const;
  bool IsOnlyVoter(const ReplicaKey& key) const { return voters.size() == 1 && Contains(key); }
  size_t majority() const { return voters.size() / 2 + 1; }

  friend bool operator==(const VoterSet&, const VoterSet&) = default;
};

// The state of one replica as DescribeQuorum reports it (KIP-836).
struct ReplicaProgress {
  ReplicaKey key;
  std::optional<Offset> log_end_offset;
  int64_t last_fetch_ms = -1;  // -1 if the replica has never fetched.
  int64_t last_caught_up_ms = -1;
};

// The election state that must survive a restart. It is stored in the file `quorum-state`.
struct ElectionState {
  LeaderEpoch epoch{0};
  NodeId leader_id = kNoNode;
  std::optional<ReplicaKey> voted;

  friend bool operator==(const ElectionState&, const ElectionState&) = default;
};

// Returns the content of the file `quorum-state`. The file has data_version 0 for kraft.version 0, and
// data_version 1 for kraft.version 1.
std::string FormatQuorumState(const ElectionState& state, int16_t kraft_version);
// Parses either version of the file `quorum-state`. Returns kDataLoss if the content is malformed.
StatusOr<ElectionState> ParseQuorumState(std::string_view content);

}  // namespace dohle::raft
