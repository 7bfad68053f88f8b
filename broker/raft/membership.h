// Membership holds the voter set that is in effect on this node, and answers questions about this node's
// place in it (KIP-853). A voter set takes effect as soon as its record is in the log, even if the record is
// not committed.
//
// The class is not thread-safe.
#pragma once

#include <optional>
#include <vector>

#include "broker/raft/config.h"

namespace dohle::raft {

class Membership {
 public:
  // Starts with the voters of `config`, which must outlive this object.
  explicit Membership(const RaftConfig& config) : config_(config) {}

  // Replaces the voter set with `voters`, which must be sorted by id. `offset` is the offset of its record,
  // or kNoOffset if it has none.
  void Update(VoterSet voters, Offset offset, int16_t kraft_version);
  // Puts this node's configured endpoints into the voter set, unless the voters are static. A new leader
  // calls this. Returns whether the leader must write the voter set to the log.
  bool UpdateOwnEndpoints();

  const ReplicaKey& local() const { return config_.local; }
  const VoterSet& voters() const { return voters_; }
  int16_t kraft_version() const { return kraft_version_; }
  bool is_voter() const { return voters_.Contains(local()); }
  bool is_only_voter() const { return voters_.IsOnlyVoter(local()); }
  // Returns the number of voters that must agree to elect a leader or to commit a record.
  size_t needed() const;
  // Returns whether the record of the voter set is committed. A voter set without a record counts as
  // committed.
  bool IsCommitted(Offset high_watermark) const { return offset_ == kNoOffset || high_watermark > offset_; }
  // Returns the endpoints of the voter `id`, or an empty list if it is not a voter.
  std::vector<VoterEndpoint> EndpointsOf(NodeId id) const;
  // Returns whether a message for `recipient` is meant for this node. A missing recipient and an unknown
  // directory id both match.
  bool IsAddressedToSelf(const std::optional<ReplicaKey>& recipient) const;

 private:
  const RaftConfig& config_;
  VoterSet voters_ = config_.voters;
  Offset offset_ = kNoOffset;
  int16_t kraft_version_ = config_.kraft_version;
  bool in_log_ = config_.voters_in_log;
};

}  // namespace dohle::raft
