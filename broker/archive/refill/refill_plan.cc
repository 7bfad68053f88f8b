#include "broker/archive/refill/refill_plan.h"

#include <algorithm>
#include <optional>

namespace dohle::archive {
namespace {

using RefillAction = RefillStep::Action;
using storage::ArchivedRange;

Offset CommonEndOf(const ArchivedRange& one, const ArchivedRange& other) {
  return storage::AgreedEnd(one, other.epochs, other.start_offset, other.end_offset);
}

// Returns `extend` if `copy` continues the log, and an earlier step if the log is in the way. Returns nothing if the
// log needs no record of `copy`.
std::optional<RefillStep> PlanForCopy(const replica::ObservedLog& log, const ArchivedRange& copy,
                                      RefillStep extend) {
  const ArchivedRange own{log.log_start, log.log_end, log.epochs};
  const LeaderEpoch ours = LastEpochOf(own);
  const LeaderEpoch theirs = LastEpochOf(copy);
  // Records of a future epoch belong to metadata that this cluster does not have, and no replica would accept them.
  if (theirs > log.leader_epoch || (theirs != kNoLeaderEpoch && ours > theirs)) return std::nullopt;
  if (ours != kNoLeaderEpoch && ours < theirs) {
    const Offset agreed = CommonEndOf(copy, own);
    if (agreed < log.log_end && (agreed <= log.log_start || agreed < log.local_start))
      return RefillStep{RefillAction::kDiscard};
    if (agreed < log.log_end) return RefillStep{RefillAction::kTruncate, agreed};
  }
  if (copy.end_offset <= log.log_end) return std::nullopt;
  // A copy without records cannot prove that the local ones have expired. A log without records may owe its start
  // offset to lost files.
  const bool empty = log.log_start == log.log_end;
  if (empty ? log.log_start > copy.start_offset : copy.start_offset == copy.end_offset)
    return RefillStep{RefillAction::kDiscard};
  return extend;
}

}  // namespace

LeaderEpoch LastEpochOf(const ArchivedRange& copy) {
  const auto epochs = storage::EpochsBetween(copy.epochs, copy.start_offset, copy.end_offset);
  return epochs.empty() ? kNoLeaderEpoch : epochs.back().epoch;
}

RefillStep PlanRefill(const replica::ObservedLog& log, const BucketCopies& bucket) {
  ArchivedRange chunks{bucket.archived.start_offset, bucket.archived.end_offset(), bucket.archived.epochs};
  Offset start = std::max(chunks.start_offset, log.start_is_certain ? log.log_start : Offset(0));
  if (!log.config->remote_storage_enable) return {};
  return PlanForCopy(log, chunks, {RefillAction::kAdoptChunks, start, chunks.end_offset})
      .value_or(RefillStep());
}

}  // namespace dohle::archive
