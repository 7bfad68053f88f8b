#include "broker/replica/partition/damage_tracker.h"

#include <algorithm>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/check.h"

namespace dohle::replica {
namespace {

using storage::Damage;

// Repeated fetches of one offset suggest corruption only if they span this time. Several consumer groups that
// follow the end of a log also fetch the same offset, but they do so at the same moment.
constexpr int64_t kRepeatedFetchDelayMs = 200;
constexpr int64_t kRepeatedFetchIntervalMs = 10'000;
// Clients can cause verifications, so a replica spends at most a tenth of its time on them.
constexpr int64_t kCheckPauseFactor = 9;
constexpr int64_t kMinCheckPauseMs = 500;
constexpr Backoff kRepairBackoff = Backoff::FromMs(500, 8000);

// Returns the request to verify the batch at `offset`.
VerificationRequest SuspicionAt(Offset offset) { return {.from = offset, .max_bytes = 1}; }

}  // namespace

void DamageTracker::Load(const storage::LoadFindings& findings) {
  Lists& lists = lists_.Mutable();
  for (const Damage& damage : findings.missing) {
    if (lists.entries.size() == kMaxEntries) {
      // The list is full, so the missing range is merged into the last entry. It must not be dropped, because
      // a gap in a compacted log looks normal, and no reader would report it again.
      Damage& last = lists.entries.back().damage;
      last = {damage.kind, std::min(last.first_offset, damage.first_offset),
              std::max(last.end_offset, damage.end_offset)};
    } else if (Add(damage)) {
      lists.entries.back().lost = true;
    }
  }
  for (const Offset offset : findings.suspects) RequestVerification(SuspicionAt(offset));
  for (const Damage& damage : findings.checkpointed) {
    // A checkpoint entry is kept only if its verification has fitted into the queue. Otherwise, the entry
    // would never be verified, and would stay in the checkpoint forever.
    if (std::ranges::count(lists.verification_requests, SuspicionAt(damage.first_offset)) > 0)
      lists.unverified.push_back(damage);
  }
  checkpoint_outdated_ = checkpoint_outdated_ || findings.has_damage_checkpoint;
}

void DamageTracker::RequestVerification(VerificationRequest verification) {
  Lists& lists = lists_.Mutable();
  if (lists.verification_requests.size() < kMaxEntries &&
      std::ranges::find(lists.verification_requests, verification) == lists.verification_requests.end())
    lists.verification_requests.push_back(verification);
}

bool DamageTracker::RecordRepeatedFetch(RecentFetch& recent, uint64_t bytes, int64_t now_ms) {
  if (recent.check_after_ms == kNever) recent.check_after_ms = now_ms + kRepeatedFetchDelayMs;
  if (now_ms < recent.check_after_ms) return false;
  recent.check_after_ms = now_ms + kRepeatedFetchIntervalMs;
  RequestVerification({.from = recent.offset, .max_bytes = bytes});
  return true;
}

bool DamageTracker::Add(const Damage& damage) {
  Lists& lists = lists_.Mutable();
  const bool known = std::ranges::any_of(lists.entries, [&](const Entry& entry) {
    return entry.damage.first_offset <= damage.first_offset && damage.first_offset < entry.damage.end_offset;
  });
  DOHLE_CHECK(lists.entries.size() <= kMaxEntries);
  if (known || lists.entries.size() == kMaxEntries) return false;
  const bool recurs =
      std::ranges::count(lists.repaired_offsets, damage.first_offset) >= kMaxRepairsOfOneOffset;
  lists.entries.push_back({.damage = damage, .state = recurs ? State::kAbandoned : State::kRepairPending});
  checkpoint_outdated_ = true;
  return true;
}

void DamageTracker::MarkLost(const Damage& damage) {
  Lists& lists = lists_.Mutable();
  DOHLE_CHECK(damage.kind == Damage::Kind::kMissing);
  const auto entry = std::ranges::find(lists.entries, damage, &Entry::damage);
  if (entry != lists.entries.end()) entry->lost = true;
}

void DamageTracker::Trim(Offset local_start_offset, Offset log_end_offset) {
  if (!damaged()) return;
  Lists& lists = lists_.Mutable();
  for (Entry& entry : lists.entries) {
    entry.damage.first_offset = std::max(entry.damage.first_offset, local_start_offset);
    entry.damage.end_offset = std::min(entry.damage.end_offset, log_end_offset);
  }
  const auto is_empty = [](const Entry& entry) {
    return entry.damage.first_offset >= entry.damage.end_offset;
  };
  if (std::erase_if(lists.entries, is_empty) > 0) checkpoint_outdated_ = true;
}

ReadDecision DamageTracker::DecideRead(Offset offset, bool can_wait, bool from_follower) const {
  ReadDecision decision;
  for (const Entry& entry : lists_->entries) {
    const bool keeps_waiting = entry.lost && entry.state == State::kOverdue && !from_follower;
    const bool repair_pending = can_wait && (entry.state == State::kRepairPending || keeps_waiting);
    // If no repair is pending, only unreadable batches block a fetch. A client can still use the records
    // after a gap, and the batches with a wrong leader epoch.
    if (offset >= entry.damage.end_offset ||
        (!repair_pending && entry.damage.kind != Damage::Kind::kUnreadable))
      continue;
    if (offset >= entry.damage.first_offset)
      return {repair_pending ? ReadDecision::Action::kRetry : ReadDecision::Action::kCorrupt};
    decision.upper_bound = std::min(decision.upper_bound, entry.damage.first_offset);
    // A fetch that is served must be able to make progress.
    DOHLE_CHECK(decision.upper_bound > offset);
  }
  return decision;
}

Offset DamageTracker::FirstDamagedOffset(Offset from) const {
  Offset first(INT64_MAX);
  for (const Entry& entry : lists_->entries) {
    if (entry.damage.end_offset > from) first = std::min(first, std::max(entry.damage.first_offset, from));
  }
  return first;
}

bool DamageTracker::ExpectsRepair() const {
  if (lists_->entries.empty()) return !unexplained_failure_;
  return std::ranges::any_of(lists_->entries,
                             [](const Entry& entry) { return entry.state == State::kRepairPending; });
}

bool DamageTracker::HasRepairableDamage() const { return FirstRepairableOffset() != Offset(INT64_MAX); }

Offset DamageTracker::FirstRepairableOffset() const {
  Offset first(INT64_MAX);
  for (const Entry& entry : lists_->entries) {
    if (entry.state != State::kAbandoned && !entry.needs_space)
      first = std::min(first, entry.damage.first_offset);
  }
  return first;
}

std::optional<VerificationRequest> DamageTracker::TakeVerificationRequest(int64_t now_ms) {
  Lists& lists = lists_.Mutable();
  if (lists.verification_requests.empty() || now_ms < next_check_ms_) return std::nullopt;
  const VerificationRequest first = lists.verification_requests.front();
  lists.verification_requests.erase(lists.verification_requests.begin());
  return first;
}

void DamageTracker::FinishVerification(const VerificationRequest& verification, int64_t started_ms,
                                       int64_t now_ms) {
  Lists& lists = lists_.Mutable();
  DOHLE_CHECK(started_ms <= now_ms);
  next_check_ms_ = now_ms + std::max(kMinCheckPauseMs, kCheckPauseFactor * (now_ms - started_ms));
  if (verification.read_failed) unexplained_failure_ = lists.entries.empty();
  const auto is_verified = [&](const Damage& damage) {
    return SuspicionAt(damage.first_offset) == verification;
  };
  if (std::erase_if(lists.unverified, is_verified) > 0) checkpoint_outdated_ = true;
}

std::optional<Damage> DamageTracker::NextRepair(int64_t now_ms) const {
  const Entry* next = nullptr;
  for (const Entry& entry : lists_->entries) {
    if (entry.state == State::kAbandoned || entry.next_attempt_ms > now_ms) continue;
    if (next == nullptr || entry.next_attempt_ms < next->next_attempt_ms) next = &entry;
  }
  return next == nullptr ? std::nullopt : std::optional(next->damage);
}

void DamageTracker::RecordRepair(const Damage& damage, Offset base_offset, Offset end_offset, bool changed) {
  Lists& lists = lists_.Mutable();
  for (Entry& entry : lists.entries) {
    // A gap can span several segments, and its remainder is repaired next.
    if (entry.damage.first_offset >= base_offset)
      entry.damage.first_offset = std::max(entry.damage.first_offset, end_offset);
  }
  Trim(Offset(0), Offset(INT64_MAX));
  std::erase_if(lists.verification_requests,
                [](const VerificationRequest& verification) { return verification.read_failed; });
  if (lists.repaired_offsets.size() >= kMaxEntries * kMaxRepairsOfOneOffset)
    lists.repaired_offsets.erase(lists.repaired_offsets.begin());
  lists.repaired_offsets.push_back(damage.first_offset);
  gaps_confirmed_ = gaps_confirmed_ || (!changed && damage.kind == Damage::Kind::kMissing);
  checkpoint_outdated_ = true;
  unexplained_failure_ = false;
  ++repair_count_;
}

bool DamageTracker::RecordFailure(const Damage& damage, Failure failure, int64_t now_ms) {
  Lists& lists = lists_.Mutable();
  const auto entry = std::ranges::find(lists.entries, damage, &Entry::damage);
  if (entry == lists.entries.end()) return false;
  DOHLE_CHECK(entry->failures < kMaxFailures || entry->state == State::kAbandoned);
  if (entry->first_attempt_ms == kNever || (entry->lost && failure == Failure::kBlocked))
    entry->first_attempt_ms = now_ms;
  entry->next_attempt_ms = now_ms + kRepairBackoff.DelayMs(entry->attempts++);
  if (failure == Failure::kFailed) ++entry->failures;
  entry->needs_space = failure == Failure::kNoSpace && entry->attempts >= kMaxFailures;
  if (now_ms - entry->first_attempt_ms >= kMaxRetriableMs) entry->state = State::kOverdue;
  if (failure == Failure::kImpossible || entry->failures >= kMaxFailures) entry->state = State::kAbandoned;
  return entry->state == State::kAbandoned;
}

std::vector<Damage> DamageTracker::TakeUnreported() {
  Lists& lists = lists_.Mutable();
  std::vector<Damage> unreported;
  for (Entry& entry : lists.entries) {
    if (!std::exchange(entry.reported, true)) unreported.push_back(entry.damage);
  }
  return unreported;
}

std::optional<std::vector<Damage>> DamageTracker::TakeCheckpoint() {
  // After a restart, the old entries must stay on disk until they have been verified.
  if (!checkpoint_outdated_ || (lists_->entries.empty() && !lists_->verification_requests.empty()))
    return std::nullopt;
  checkpoint_outdated_ = false;
  std::vector<Damage> all;
  for (const Entry& entry : lists_->entries) all.push_back(entry.damage);
  for (const Damage& damage : lists_->unverified) {
    if (std::ranges::count(all, damage.first_offset, &Damage::first_offset) == 0) all.push_back(damage);
  }
  return all;
}

bool DamageTracker::has_work() const {
  return checkpoint_outdated_ || !lists_->verification_requests.empty() ||
         std::ranges::any_of(lists_->entries,
                             [](const Entry& entry) { return entry.state != State::kAbandoned; });
}

}  // namespace dohle::replica
