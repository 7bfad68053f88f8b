#include "broker/raft/pending_requests.h"

#include <algorithm>
#include "lib/base/backoff.h"

namespace dohle::raft {

void PendingRequests::RemoveNonVoters(const VoterSet& voters) {
  std::erase_if(requests_, [&](const auto& entry) { return voters.Find(entry.first) == nullptr; });
}

std::vector<NodeId> PendingRequests::TakeDue(int64_t now_ms) {
  std::vector<NodeId> due;
  for (auto& [to, request] : requests_) {
    if (request.due_ms > now_ms) continue;
    request.due_ms = kInFlight;
    due.push_back(to);
  }
  return due;
}

void PendingRequests::OnFailure(NodeId to, int64_t now_ms) {
  const Backoff backoff = Backoff::FromMs(backoff_ms_, 32 * backoff_ms_);
  const auto found = requests_.find(to);
  if (found == requests_.end() || found->second.due_ms != kInFlight) return;
  found->second.due_ms = now_ms + backoff.DelayMs(found->second.failures++);
}

int64_t PendingRequests::deadline_ms() const {
  int64_t deadline = INT64_MAX;
  for (const auto& [to, request] : requests_) deadline = std::min(deadline, request.due_ms);
  return deadline;
}

}  // namespace dohle::raft
