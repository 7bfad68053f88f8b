#include "broker/archive/journal/replay_checker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

constexpr int64_t kParallelCommitChecks = 8;
constexpr absl::Duration kMinReplayCheckPause = absl::Milliseconds(250);
constexpr absl::Duration kPauseAfterStoreError = absl::Seconds(10);
constexpr absl::Duration kMinListingInterval = absl::Seconds(10);
constexpr absl::Duration kMaxRecheckInterval = absl::Minutes(1);

env::Task<StatusOr<CommitHeader>> ReadHeader(object_store::ObjectStore& store, std::string_view prefix,
                                             int64_t sequence) {
  StatusOr<JournalObject> object = co_await ReadEitherCopy(store, prefix, sequence);
  if (!object.ok()) co_return object.status();
  co_return std::move(object->header);
}

env::Task<void> ReadCommitHeaderInto(object_store::ObjectStore& store, int64_t sequence,
                                     StatusOr<CommitHeader>* header) {
  *header = co_await ReadHeader(store, kCommitPrefix, sequence);
}

}  // namespace

void ReplayChecker::Suspect(int64_t sequence) {
  std::optional<int64_t> base;
  for (const auto& span : writer_.state().window.spans) {
    if (span->base < sequence) base = span->base;
  }
  if (base) suspects_.insert(*base);
}

void ReplayChecker::SuspectAll(bool full) {
  listing_requested_ |= !full;
  if (!full) return;
  reading_all_ = true;
  for (const auto& span : writer_.state().window.spans) suspects_.insert(span->base);
}

std::vector<SpanDamage> ReplayChecker::TakeFindings() {
  std::vector<SpanDamage> findings;
  for (const auto& [base, damage] : std::exchange(findings_, {})) findings.push_back(damage);
  return findings;
}

env::Task<env::MonotonicTime> ReplayChecker::Step(bool base_pending) {
  DOHLE_CHECK(writer_.state().last.sequence >= 0);
  const env::MonotonicTime began = clock_.Now();
  const absl::Duration interval = std::max(options_.delete_delay / 2, kMinListingInterval);
  if (writer_.state().window.spans.empty() || !DOHLE_RULE(complete_only_replayable))
    co_return began + interval;
  if (began < resume_at_) co_return resume_at_;
  Scope scope{writer_.state().window, writer_.state().last.sequence};
  if (base_pending) scope.pending_base = scope.window.spans.back()->base;
  if (std::exchange(noticed_damage_, writer_.damaged_sequence()) != writer_.damaged_sequence())
    SuspectAll(/*full=*/true);

  Status status;
  // While damage is recorded, the journal is listed even if background checks are disabled. A new base should
  // keep that damage from affecting later restore points, but an earlier controller may have failed before
  // writing that base.
  const bool lists_routinely = options_.check_in_background || !scope.window.damage.empty();
  if (std::exchange(listing_requested_, false) || (lists_routinely && began >= list_at_)) {
    status = co_await FindMissing(scope);
    listing_requested_ |= !status.ok();
    list_at_ = began + interval;
  }
  if (began >= recheck_at_) {
    co_await FindRestored(scope);
    recheck_at_ = clock_.Now() + std::min(interval, kMaxRecheckInterval);
  }
  // Check the newest suspect span first, because its restore points matter most. If that span began after
  // `scope` was taken, it waits for the next step.
  if (status.ok() && !suspects_.empty() && *suspects_.rbegin() <= scope.last) {
    const int64_t base = suspects_.extract(*suspects_.rbegin()).value();
    if (base >= scope.window.start()) status = co_await CheckSpan(scope, base);
    if (!status.ok()) suspects_.insert(base);
  }
  const env::MonotonicTime now = clock_.Now();
  resume_at_ = now + std::max(now - began, status.ok() ? kMinReplayCheckPause : kPauseAfterStoreError);
  reading_all_ &= !suspects_.empty();
  if (!suspects_.empty() || listing_requested_) co_return resume_at_;
  co_return lists_routinely ? std::min(list_at_, recheck_at_) : recheck_at_;
}

env::Task<Status> ReplayChecker::FindMissing(const Scope& scope) {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto bases, co_await ListSequences(store_, kBasePrefix));
  DOHLE_CO_ASSIGN_OR_RETURN(const auto commits, co_await ListSequences(store_, kCommitPrefix));
  for (const auto& span : scope.window.spans) {
    const SpanDamage known = scope.window.DamageOf(span->base);
    bool missing = !known.base_unreadable && span->base != scope.pending_base && !bases.contains(span->base);
    const int64_t last =
        std::min({scope.window.EndOfSpan(span->base), scope.last, known.unreadable_commit - 1});
    for (int64_t sequence = span->base + 1; sequence <= last && !missing; ++sequence)
      missing = !commits.contains(sequence);
    if (missing) suspects_.insert(span->base);
  }
  co_return OkStatus();
}

env::Task<void> ReplayChecker::FindRestored(const Scope& scope) {
  for (const SpanDamage& known : scope.window.damage) {
    DOHLE_CHECK(!known.intact());
    StatusOr<JournalObject> object;
    if (known.base_unreadable) object = co_await ReadEitherCopy(store_, kBasePrefix, known.base);
    if (!object.ok() && known.unreadable_commit != kEndlessSequence)
      object = co_await ReadEitherCopy(store_, kCommitPrefix, known.unreadable_commit);
    if (object.ok()) suspects_.insert(known.base);
  }
}

env::Task<StatusOr<SpanDamage>> ReplayChecker::ReadSpan(const Scope& scope, int64_t base) {
  SpanDamage damage{.base = base};
  std::optional<uint64_t> previous_id;
  if (base != scope.pending_base) {
    const StatusOr<CommitHeader> header = co_await ReadHeader(store_, kBasePrefix, base);
    damage.base_unreadable = IsUnreadable(header.status());
    if (!header.ok() && !damage.base_unreadable) co_return header.status();
    if (header.ok()) previous_id = header->id;
  }
  const int64_t last = std::min(scope.window.EndOfSpan(base), scope.last);
  for (int64_t first = base + 1; first <= last; first += kParallelCommitChecks) {
    std::vector<StatusOr<CommitHeader>> headers(std::min(last - first + 1, kParallelCommitChecks));
    const auto read = [&](size_t i) {
      return ReadCommitHeaderInto(store_, first + static_cast<int64_t>(i), &headers[i]);
    };
    co_await env::ForEachBounded(headers.size(), headers.size(), read);
    for (size_t i = 0; i < headers.size(); ++i) {
      const StatusOr<CommitHeader>& header = headers[i];
      if (!header.ok() && !IsUnreadable(header.status())) co_return header.status();
      // A readable commit also counts as damage if it does not follow the previous one. After a commit is
      // lost, a deposed controller can create its own commit under the same key.
      if (!header.ok() || (previous_id && *previous_id != header->previous_id)) {
        damage.unreadable_commit = first + static_cast<int64_t>(i);
        co_return damage;
      }
      previous_id = header->id;
    }
  }
  co_return damage;
}

env::Task<Status> ReplayChecker::CheckSpan(const Scope& scope, int64_t base) {
  DOHLE_CO_ASSIGN_OR_RETURN(const SpanDamage found, co_await ReadSpan(scope, base));
  DOHLE_CHECK(found.base == base && found.unreadable_commit > base);
  findings_.erase(base);
  const SpanDamage known = writer_.staged_state().window.DamageOf(base);
  if (found == known) co_return OkStatus();
  // Record nothing unless the end of the journal is readable. If this node cannot read its encryption keys,
  // or if the bucket has been replaced, every object seems unreadable.
  DOHLE_CO_RETURN_IF_ERROR(co_await writer_.CheckOwnership());
  // If the span has expired during the check, the garbage collector may have deleted its objects, which is no
  // damage.
  if (base < writer_.state().window.start()) co_return OkStatus();
  findings_[base] = found;
  if (found.unreadable_commit >= known.unreadable_commit) co_return OkStatus();
  log::LimitedWarning("archive",
                      "The commit {} in {} is missing or damaged, so the restore points that need it are no "
                      "longer complete. Restore it from an earlier version in the bucket if you need them.",
                      JournalKey(kCommitPrefix, found.unreadable_commit), options_.url);
  // If the unreadable commit is newer than the last checkpoint, the next controller could not load the
  // journal. Make the writer store a new checkpoint.
  if (found.unreadable_commit > writer_.checkpoint())
    writer_.OnDamage(DataLossError("A commit is unreadable."));
  noticed_damage_ = writer_.damaged_sequence();
  if (!reading_all_) SuspectAll(/*full=*/true);
  co_return OkStatus();
}

}  // namespace dohle::archive
