#include "broker/raft/election_delays.h"

#include <algorithm>

#include "lib/base/backoff.h"
#include "lib/base/check.h"

namespace dohle::raft {
namespace {

constexpr int64_t kSlotsInElectionTimeout = 50;
constexpr int64_t kPreVotesInElectionTimeout = 5;
// The first rounds often fail only because the other voters have not yet noticed that the leader has failed.
constexpr int64_t kShortPreVotes = 3;
// The longest round then lasts about as long as the longest election timeout.
constexpr int64_t kMaxPreVoteGrowth = 8;
constexpr int64_t kSlotsPerSuccessor = 5;
constexpr int64_t kMaxBackoffSlots = 1024;

}  // namespace

int64_t ElectionDelays::slot_ms() const {
  return std::max<int64_t>(timeouts_.election_timeout_ms / kSlotsInElectionTimeout, 1);
}

int64_t ElectionDelays::RandomTimeoutMs() {
  return timeouts_.election_timeout_ms + RandomMs(timeouts_.election_timeout_ms);
}

int64_t ElectionDelays::ShortPreVoteTimeoutMs() const {
  const int64_t first_ms = timeouts_.election_timeout_ms / kPreVotesInElectionTimeout + slot_ms();
  return Backoff::FromMs(first_ms, kMaxPreVoteGrowth * first_ms)
      .DelayMs(lost_elections_ + 1 - kShortPreVotes);
}

int64_t ElectionDelays::StaggeredDelayMs(const VoterSet& voters, NodeId leader) {
  const int64_t slot = std::ranges::count_if(voters.voters, [&](const Voter& voter) {
    return voter.key.id < local_ && voter.key.id != leader && !IsDead(voter.key.id);
  });
  return slot * slot_ms() + RandomMs(slot_ms());
}

// The first limit is Kafka's strict exponential backoff.
int64_t ElectionDelays::SuccessorDelayMs(size_t position, size_t count) const {
  DOHLE_CHECK(position <= count);
  if (position == 0) return 0;
  const size_t halvings = std::min<size_t>(count - position, 20);
  return std::min(timeouts_.election_backoff_max_ms >> halvings,
                  static_cast<int64_t>(position) * kSlotsPerSuccessor * slot_ms());
}

int64_t ElectionDelays::BackoffMs() {
  DOHLE_CHECK(has_lost_election());
  const int64_t range = Backoff::FromMs(slot_ms(), kMaxBackoffSlots * slot_ms()).DelayMs(lost_elections_);
  return slot_ms() / 2 + RandomMs(std::min(range, timeouts_.election_backoff_max_ms));
}

}  // namespace dohle::raft
