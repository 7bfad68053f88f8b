// PendingRequests tracks the voters that still have to receive a request from this node, and retries failed
// requests with an exponential backoff. The node's role determines whether the request is Vote,
// BeginQuorumEpoch or EndQuorumEpoch, so there is at most one request for each voter.
//
// The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/raft/types.h"

namespace dohle::raft {

class PendingRequests {
 public:
  // `backoff_ms` is the delay before the first retry.
  explicit PendingRequests(int64_t backoff_ms) : backoff_ms_(backoff_ms) {}

  // Adds a request for `to` that is due now. Does nothing if `to` already has one.
  void Add(NodeId to, int64_t now_ms) { requests_.try_emplace(to, Request{0, now_ms}); }
  void Remove(NodeId to) { requests_.erase(to); }
  void RemoveNonVoters(const VoterSet& voters);
  void Clear() { requests_.clear(); }

  // Returns the recipients of the requests that are due, and marks these requests as in flight. A request
  // stays in flight until the caller removes it or calls OnFailure().
  std::vector<NodeId> TakeDue(int64_t now_ms);
  // Schedules a retry if the request for `to` is in flight.
  void OnFailure(NodeId to, int64_t now_ms);

  bool empty() const { return requests_.empty(); }
  // Returns the time at which the next request is due, or INT64_MAX if there is none.
  int64_t deadline_ms() const;

 private:
  static constexpr int64_t kInFlight = INT64_MAX;
  struct Request {
    int failures;
    int64_t due_ms;  // The time of the next attempt, or kInFlight.
  };

  int64_t backoff_ms_;
  std::map<NodeId, Request> requests_;
};

}  // namespace dohle::raft
