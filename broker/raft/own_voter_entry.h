// OwnVoterEntry decides when a follower asks its leader to change the follower's own entry in the voter set
// (KIP-853):
//   - A voter requests an update if its endpoints or supported versions differ from the stored ones. With
//     kraft.version 0, it sends this request to every new leader.
//   - An observer with `auto_join` asks to be added. If a voter has the same node id but another directory
//     id, that directory is lost, and the observer first asks for the removal of that voter.
//
// The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <optional>

#include "broker/raft/membership.h"
#include "broker/raft/messages.h"

namespace dohle::raft {

class OwnVoterEntry {
 public:
  // `config` and `membership` must outlive this object.
  OwnVoterEntry(const RaftConfig& config, const Membership& membership)
      : config_(config), membership_(membership) {}

  // Returns the request to send to the leader of `epoch`, if any. A request is returned again after each
  // fetch timeout for as long as it is needed.
  std::optional<VoterChange> TakeRequest(LeaderEpoch epoch, int64_t now_ms);
  // Holds back the next request for one fetch timeout.
  void Delay(int64_t now_ms) { next_request_ms_ = now_ms + config_.timeouts.fetch_timeout_ms; }
  // Reports that the leader of `epoch` has accepted an update or does not need it.
  void OnUpdateAccepted(LeaderEpoch epoch) { accepted_epoch_ = epoch; }

 private:
  const RaftConfig& config_;
  const Membership& membership_;
  int64_t next_request_ms_ = 0;
  LeaderEpoch accepted_epoch_ = kNoLeaderEpoch;
};

}  // namespace dohle::raft
