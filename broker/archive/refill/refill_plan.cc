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
  const ArchivedRange backup{bucket.backup.start_offset, bucket.backup.end_offset, bucket.backup.epochs};
  if (CommonEndOf(chunks, backup) == std::min(chunks.end_offset, backup.end_offset)) {
    // The archive is trimmed late and only by whole chunks, whereas the backup has the exact log start offset.
    if (backup.start_offset < std::min(chunks.end_offset, backup.end_offset))
      start = std::max(start, backup.start_offset);
  } else if (LastEpochOf(backup) > LastEpochOf(chunks)) {
    // The previous leader has corrected the backup, but has not truncated the archive yet.
    chunks.end_offset = std::min(chunks.end_offset, bucket.backup.chunks_end);
    chunks.start_offset = std::min(chunks.start_offset, chunks.end_offset);
  }
  const bool backup_is_older =
      LastEpochOf(backup) != kNoLeaderEpoch && LastEpochOf(backup) < LastEpochOf(chunks);
  const bool backup_suffices = chunks.start_offset == chunks.end_offset
                                   ? backup.end_offset >= chunks.end_offset
                                   : backup.start_offset >= chunks.end_offset && !backup_is_older;
  if (log.config->remote_storage_enable && !backup_suffices) {
    if (const auto step = PlanForCopy(log, chunks, {RefillAction::kAdoptChunks, start, chunks.end_offset}))
      return *step;
  }
  const RefillStep copy{RefillAction::kCopyBackup, log.log_end, backup.end_offset};
  const RefillStep step = PlanForCopy(log, backup, copy).value_or(RefillStep());
  // The backup may lack the tombstone of a value that the log still has.
  const auto is_compacted = [&](const Extent& e) { return !e.dense && e.end_offset > log.log_end; };
  if (step == copy && !bucket.copying && log.local_start < log.log_end &&
      std::ranges::any_of(bucket.backup.extents, is_compacted))
    return {RefillAction::kRebuild};
  return step;
}

}  // namespace dohle::archive
