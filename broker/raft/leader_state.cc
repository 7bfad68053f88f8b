#include "broker/raft/leader_state.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {

LeaderState::LeaderState(const RaftConfig& config, const Membership& membership, int64_t now_ms)
    : config_(config),
      membership_(membership),
      epoch_start_(config.log->End().offset),
      replicas_(membership, CheckQuorumMs(config.timeouts.fetch_timeout_ms), now_ms),
      changes_(config, membership),
      next_silence_check_ms_(now_ms + silence_ms()) {}

std::optional<Offset> LeaderState::Commit(Offset flushed) {
  const Offset end = config_.log->End().offset;
  DOHLE_CHECK(end >= epoch_start_);  // A leader never truncates its log.
  const Offset own = DOHLE_RULE(count_own_flushed_only) ? std::min(flushed, end) : end;
  const Offset replicated = replicas_.ReplicatedTo(own);
  // Only a record of the leader's own epoch may be committed by counting replicas (Raft, section 5.4.2). A
  // record of an older epoch can still be overwritten by a later leader, even if a majority has stored it.
  if (replicated <= (DOHLE_RULE(commit_own_epoch) ? epoch_start_ : Offset(0))) return std::nullopt;
  established_ = true;
  return std::min(replicated, end);
}

std::vector<NodeId> LeaderState::TakeSilentVoters(int64_t now_ms) {
  std::vector<NodeId> silent;
  if (now_ms < next_silence_check_ms_) return silent;
  next_silence_check_ms_ = now_ms + silence_ms();
  for (const ReplicaProgress& voter : replicas_.DescribeVoters(kNoOffset, now_ms)) {
    if (voter.key.id == membership_.local().id) continue;
    if (voter.last_fetch_ms < 0 || voter.last_fetch_ms <= now_ms - silence_ms())
      silent.push_back(voter.key.id);
  }
  replicas_.RemoveInactiveObservers(now_ms);
  return silent;
}

// The checks and their order are those of Kafka's AddVoterHandler, RemoveVoterHandler and UpdateVoterHandler.
VoterChangeDecision LeaderState::ChangeVoters(const VoterChange& change, Offset high_watermark,
                                              int64_t now_ms) {
  // Until this epoch has a committed record, other logs may hold an uncommitted change of an earlier leader.
  const bool busy = changes_.in_progress() || !established_ || !membership_.IsCommitted(high_watermark);
  if (busy && DOHLE_RULE(one_change_at_a_time)) return {RaftError::kRequestTimedOut};
  return changes_.Begin(change, replicas_, now_ms);
}

int64_t LeaderState::deadline_ms() const {
  if (membership_.is_only_voter()) return changes_.deadline_ms();
  return std::min({replicas_.majority_deadline_ms(), next_silence_check_ms_, changes_.deadline_ms()});
}

}  // namespace dohle::raft
