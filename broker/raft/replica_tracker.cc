#include "broker/raft/replica_tracker.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::raft {
namespace {

constexpr int64_t kObserverSessionMs = 5 * 60 * 1000;
// Any client can fetch under a new replica id, so the number of observers that are tracked must be bounded.
constexpr size_t kMaxTrackedReplicas = 2000;
constexpr int64_t kCaughtUpWithinMs = 60 * 60 * 1000;

}  // namespace

const Voter* ReplicaTracker::FindVoter(const ReplicaKey& key) const {
  const Voter* voter = membership_.voters().Find(key.id);
  const bool matches = voter != nullptr && (voter->key.directory_id.is_zero() || voter->key == key);
  return matches ? voter : nullptr;
}

bool ReplicaTracker::IsLeader(const Voter& voter) const {
  return voter.key.id == membership_.local().id && membership_.is_voter();
}

ReplicaTracker::Progress ReplicaTracker::ProgressOf(const ReplicaKey& key) const {
  const auto found = progress_.find(key);
  return found == progress_.end() ? Progress() : found->second;
}

void ReplicaTracker::RecordContact(const ReplicaKey& key, int64_t now_ms) {
  if (key.id < NodeId(0) || key.id == membership_.local().id || IsObserver(key)) return;
  fetched_voters_.insert(key.id);
  const size_t contacts = fetched_voters_.size() + (membership_.is_voter() ? 1 : 0);
  if (contacts >= membership_.voters().majority()) ResetCheckQuorumTimer(now_ms);
}

void ReplicaTracker::ResetCheckQuorumTimer(int64_t now_ms) {
  fetched_voters_.clear();
  majority_deadline_ms_ = now_ms + timeout_ms_;
}

void ReplicaTracker::AssignDirectoryIds() {
  for (const Voter& voter : membership_.voters().voters) {
    if (voter.key.directory_id.is_zero()) continue;
    auto entry = progress_.extract(ReplicaKey{voter.key.id, {}});
    if (entry.empty()) continue;
    entry.key() = voter.key;
    progress_.insert(std::move(entry));
  }
}

void ReplicaTracker::MakeRoomForObserver(NodeId id) {
  // The node has a new directory id, and the progress of its old disk must not qualify it as a voter.
  std::erase_if(progress_,
                [&](const auto& entry) { return entry.first.id == id && IsObserver(entry.first); });
  if (progress_.size() < kMaxTrackedReplicas) return;
  const auto eviction_order = [this](const auto& entry) {
    return IsObserver(entry.first) ? entry.second.last_fetch_ms : INT64_MAX;
  };
  progress_.erase(std::ranges::min_element(progress_, {}, eviction_order));
}

void ReplicaTracker::RecordFetch(const ReplicaKey& key, Offset offset, Offset leader_end, int64_t now_ms) {
  DOHLE_CHECK(key.id != membership_.local().id && offset >= Offset(0));
  if (key.id < NodeId(0)) return;
  const Voter* voter = FindVoter(key);
  if (voter == nullptr && !progress_.contains(key)) MakeRoomForObserver(key.id);
  Progress& progress = progress_[voter == nullptr ? key : voter->key];
  DOHLE_CHECK(leader_end >= progress.leader_end_at_last_fetch);  // A leader never truncates its log.
  if (offset >= leader_end) {
    progress.last_caught_up_ms = now_ms;
  } else if (progress.leader_end_at_last_fetch > Offset(0) && offset >= progress.leader_end_at_last_fetch) {
    // The replica has reached the log end offset of its previous fetch, so it was caught up as of that time.
    progress.last_caught_up_ms = std::max(progress.last_caught_up_ms, progress.last_fetch_ms);
  }
  progress.leader_end_at_last_fetch = leader_end;
  progress.last_fetch_ms = std::max(progress.last_fetch_ms, now_ms);
  DOHLE_CHECK(progress.last_caught_up_ms <= progress.last_fetch_ms);
  // The offset can decrease if the replica crashed before it had flushed all of its records.
  progress.end = offset;
  RecordContact(key, now_ms);
}

Offset ReplicaTracker::ReplicatedTo(Offset local_end) const {
  std::vector<Offset> ends;
  for (const Voter& voter : membership_.voters().voters) {
    ends.push_back(IsLeader(voter) ? local_end : ProgressOf(voter.key).end);
  }
  if (membership_.needed() > ends.size()) return kNoOffset;
  std::ranges::sort(ends, std::greater<>());
  return ends[membership_.needed() - 1];
}

bool ReplicaTracker::IsCaughtUpObserver(const ReplicaKey& key, int64_t now_ms) const {
  const Progress progress = ProgressOf(key);
  return IsObserver(key) && progress.last_caught_up_ms >= 0 &&
         progress.last_fetch_ms > now_ms - kCaughtUpWithinMs;
}

std::vector<ReplicaKey> ReplicaTracker::Successors() const {
  std::vector<ReplicaKey> others;
  for (const Voter& voter : membership_.voters().voters) {
    if (!IsLeader(voter)) others.push_back(voter.key);
  }
  std::ranges::sort(others, {},
                    [this](const ReplicaKey& key) { return std::pair(-ProgressOf(key).end.value(), key); });
  return others;
}

std::vector<ReplicaProgress> ReplicaTracker::DescribeVoters(Offset log_end, int64_t now_ms) const {
  std::vector<ReplicaProgress> described;
  for (const Voter& voter : membership_.voters().voters) {
    const Progress progress = IsLeader(voter) ? Progress{log_end, now_ms, now_ms} : ProgressOf(voter.key);
    described.push_back({voter.key, std::nullopt, progress.last_fetch_ms, progress.last_caught_up_ms});
    if (progress.end != kNoOffset) described.back().log_end_offset = progress.end;
  }
  return described;
}

std::vector<ReplicaProgress> ReplicaTracker::DescribeObservers(int64_t now_ms) const {
  std::vector<ReplicaProgress> described;
  for (const auto& [key, progress] : progress_) {
    if (!IsObserver(key) || now_ms - progress.last_fetch_ms >= kObserverSessionMs) continue;
    described.push_back({key, progress.end, progress.last_fetch_ms, progress.last_caught_up_ms});
  }
  return described;
}

void ReplicaTracker::RemoveInactiveObservers(int64_t now_ms) {
  std::erase_if(progress_, [&](const auto& entry) {
    return IsObserver(entry.first) && now_ms - entry.second.last_fetch_ms >= kObserverSessionMs;
  });
}

}  // namespace dohle::raft
