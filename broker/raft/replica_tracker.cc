#include "broker/raft/replica_tracker.h"

#include <algorithm>

namespace dohle::raft {
namespace {

constexpr int64_t kObserverSessionMs = 5 * 60 * 1000;
// Any client can fetch under a new replica id, so the number of observers that are tracked must be bounded.
constexpr size_t kMaxTrackedReplicas = 2000;
constexpr int64_t kCaughtUpWithinMs = 60 * 60 * 1000;

// Returns the voter that `key` identifies, or null. With kraft.version 0, voters have no directory id and the
// node id is sufficient.
const Voter* VoterOf(const VoterSet& voters, const ReplicaKey& key) {
  const Voter* voter = voters.Find(key.id);
  if (voter == nullptr) return nullptr;
  if (!voter->key.directory_id.is_zero() && voter->key.directory_id != key.directory_id) return nullptr;
  return voter;
}

}  // namespace

ReplicaTracker::ReplicaTracker(ReplicaKey local, int64_t timeout_ms, int64_t now_ms)
    : local_(local), timeout_ms_(timeout_ms), majority_deadline_ms_(now_ms + timeout_ms) {}

const ReplicaTracker::Progress* ReplicaTracker::Find(const ReplicaKey& key) const {
  const auto found = progress_.find(key);
  return found == progress_.end() ? nullptr : &found->second;
}

void ReplicaTracker::CountForMajority(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms) {
  if (VoterOf(voters, key) == nullptr) return;
  fetched_voters_.insert(key.id);
  const size_t needed = voters.majority() - (voters.Contains(local_) ? 1 : 0);
  if (fetched_voters_.size() < needed) return;
  fetched_voters_.clear();
  majority_deadline_ms_ = now_ms + timeout_ms_;
}

void ReplicaTracker::RecordContact(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms) {
  if (key.id.value() < 0 || key.id == local_.id) return;
  CountForMajority(voters, key, now_ms);
}

void ReplicaTracker::AssignDirectoryIds(const VoterSet& voters) {
  for (const Voter& voter : voters.voters) {
    if (voter.key.directory_id.is_zero()) continue;
    auto nameless = progress_.extract(ReplicaKey{voter.key.id, {}});
    if (nameless.empty()) continue;
    nameless.key() = voter.key;
    progress_.insert(std::move(nameless));
  }
}

void ReplicaTracker::ResetCheckQuorumTimer(int64_t now_ms) {
  fetched_voters_.clear();
  majority_deadline_ms_ = now_ms + timeout_ms_;
}

void ReplicaTracker::Fetched(const VoterSet& voters, const ReplicaKey& key, Offset offset, Offset leader_end,
                             int64_t now_ms) {
  if (key.id.value() < 0 || key.id == local_.id) return;
  const Voter* voter = VoterOf(voters, key);
  if (voter == nullptr && !progress_.contains(key)) {
    RemoveObserversWithId(voters, key.id);
    if (progress_.size() >= kMaxTrackedReplicas) {
      const auto eviction_order = [&voters](const auto& entry) {
        return VoterOf(voters, entry.first) == nullptr ? entry.second.last_fetch_ms : INT64_MAX;
      };
      progress_.erase(std::ranges::min_element(progress_, {}, eviction_order));
    }
  }
  Progress& progress = progress_[voter == nullptr ? key : voter->key];
  if (offset >= leader_end) {
    progress.last_caught_up_ms = now_ms;
  } else if (progress.leader_end_then > Offset(0) && offset >= progress.leader_end_then) {
    // The replica has reached the log end offset of its previous fetch, so it was caught up as of that time.
    progress.last_caught_up_ms = std::max(progress.last_caught_up_ms, progress.last_fetch_ms);
  }
  progress.leader_end_then = leader_end;
  progress.last_fetch_ms = std::max(progress.last_fetch_ms, now_ms);
  // The offset can decrease if the replica crashed before it had flushed all of its records.
  progress.end = offset;
  CountForMajority(voters, key, now_ms);
}

Offset ReplicaTracker::ReplicatedTo(const VoterSet& voters, size_t needed, Offset local_end) const {
  std::vector<Offset> ends;
  for (const Voter& voter : voters.voters) {
    const bool is_local = voter.key.id == local_.id && voters.Contains(local_);
    const Progress* progress = Find(voter.key);
    ends.push_back(is_local ? local_end : progress == nullptr ? kNoOffset : progress->end);
  }
  if (needed == 0 || needed > ends.size()) return kNoOffset;
  std::sort(ends.begin(), ends.end(), std::greater<>());
  return ends[needed - 1];
}

bool ReplicaTracker::IsCaughtUpObserver(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms) const {
  const Progress* progress = Find(key);
  if (progress == nullptr || VoterOf(voters, key) != nullptr) return false;
  return progress->last_caught_up_ms >= 0 && progress->last_fetch_ms > now_ms - kCaughtUpWithinMs;
}

int64_t ReplicaTracker::majority_deadline_ms(const VoterSet& voters) const {
  return voters.IsOnlyVoter(local_) ? INT64_MAX : majority_deadline_ms_;
}

int64_t ReplicaTracker::LastFetchMs(const VoterSet& voters, const ReplicaKey& key) const {
  const Voter* voter = VoterOf(voters, key);
  const Progress* progress = voter == nullptr ? nullptr : Find(voter->key);
  return progress == nullptr ? -1 : progress->last_fetch_ms;
}

std::vector<ReplicaKey> ReplicaTracker::Successors(const VoterSet& voters) const {
  std::vector<std::pair<Offset, ReplicaKey>> others;
  for (const Voter& voter : voters.voters) {
    if (voter.key.id == local_.id && voters.Contains(local_)) continue;
    const Progress* progress = Find(voter.key);
    others.emplace_back(progress == nullptr ? kNoOffset : progress->end, voter.key);
  }
  std::sort(others.begin(), others.end(), [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first > b.first : a.second < b.second;
  });
  std::vector<ReplicaKey> keys;
  for (const auto& [end, key] : others) keys.push_back(key);
  return keys;
}

std::vector<ReplicaProgress> ReplicaTracker::DescribeVoters(const VoterSet& voters, Offset log_end,
                                                            int64_t now_ms) const {
  std::vector<ReplicaProgress> described;
  for (const Voter& voter : voters.voters) {
    ReplicaProgress replica{voter.key, std::nullopt, -1, -1};
    if (const Progress* progress = Find(voter.key); progress != nullptr) {
      replica = {voter.key, progress->end, progress->last_fetch_ms, progress->last_caught_up_ms};
    }
    const bool is_local = voter.key.id == local_.id && voters.Contains(local_);
    if (is_local) replica = {voter.key, log_end, now_ms, now_ms};
    described.push_back(replica);
  }
  return described;
}

std::vector<ReplicaProgress> ReplicaTracker::DescribeObservers(const VoterSet& voters, int64_t now_ms) const {
  std::vector<ReplicaProgress> described;
  for (const auto& [key, progress] : progress_) {
    if (VoterOf(voters, key) != nullptr || now_ms - progress.last_fetch_ms >= kObserverSessionMs) continue;
    described.push_back({key, progress.end, progress.last_fetch_ms, progress.last_caught_up_ms});
  }
  return described;
}

void ReplicaTracker::RemoveObserversWithId(const VoterSet& voters, NodeId id) {
  std::erase_if(progress_, [&](const auto& entry) {
    return entry.first.id == id && VoterOf(voters, entry.first) == nullptr;
  });
}

void ReplicaTracker::RemoveInactiveObservers(const VoterSet& voters, int64_t now_ms) {
  std::erase_if(progress_, [&](const auto& entry) {
    return VoterOf(voters, entry.first) == nullptr &&
           now_ms - entry.second.last_fetch_ms >= kObserverSessionMs;
  });
}

}  // namespace dohle::raft
