#include "broker/archive/backup/planner.h"

#include <algorithm>

#include "broker/storage/tiered/archived_range.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

using RequestKind = UploadRequest::Kind;

// If the controller does not commit an upload, the planner normally discards it and uploads the records
// again, because the controller refuses some packs forever. A snapshot of several packs is expensive to
// repeat, so it is offered up to this many times.
constexpr int kReportsOfLargeSnapshot = 4;
// While no backup round succeeds, the planner stops uploading after this many uncommitted uploads, which
// bounds the size of its report. The remaining records are uploaded once a round has succeeded.
constexpr size_t kMaxUncommittedUploads = 32;

bool RefusesUpload(const RestorePoint& point, const PartitionId& id) {
  const auto stale = std::ranges::lower_bound(point.stale, id, {}, &StalePartition::partition);
  return stale != point.stale.end() && stale->partition == id && stale->cause == StaleCause::kUploadFailed;
}

// Returns the first offset that the extents must provide.
Offset FloorOf(const BackupLog& log) { return std::max(log.start_offset, log.chunks_end); }

bool HasExtent(const BackupLog& log, const Extent& extent) {
  const auto found = std::ranges::lower_bound(log.extents, extent.base_offset, {}, &Extent::base_offset);
  return found != log.extents.end() && *found == extent;
}

// Returns BackupLog::chunks_end for a backup that begins at `start`.
Offset UsableChunksEnd(const ArchivedLog& archived, const LogSample& sample, Offset start) {
  if (archived.start_offset > start) return Offset(0);
  // The backup may rely only on chunks below the last stable offset. A later chunk can record the outcome of
  // a transaction that was still open when the offsets were sampled.
  const Offset stable = std::min({std::max(sample.last_stable, sample.local_start), sample.high_watermark,
                                  sample.chunks_differ_from.value_or(sample.high_watermark)});
  const Offset agreed = storage::AgreedEnd({archived.start_offset, archived.end_offset(), archived.epochs},
                                           sample.epochs, sample.log_start, stable);
  const auto next = std::ranges::upper_bound(archived.chunks, agreed, {}, &Chunk::end_offset);
  return next == archived.chunks.begin() || next[-1].end_offset <= start ? Offset(0) : next[-1].end_offset;
}

// Returns the backup `log`, adapted to the leader's log in `sample`. The result omits the records that the
// leader has deleted or replaced, and those extents whose records are now in chunks. `archived` may be null.
BackupLog Reconcile(BackupLog log, const LogSample& sample, const ArchivedLog* archived) {
  const Offset end =
      std::min(sample.high_watermark, sample.extents_differ_from.value_or(sample.high_watermark));
  const Offset agreed = DOHLE_RULE(truncate_diverged_backup)
                            ? storage::AgreedEnd({log.start_offset, log.end_offset, log.epochs},
                                                 sample.epochs, sample.log_start, end)
                            : std::min(log.end_offset, end);
  // Move the start of the backup to the leader's log start offset. The start is normally only raised, because
  // a new leader can still have records that its predecessor has deleted, and those must stay out of the
  // backup. It is lowered only if the backup shares no records with the log, as after an unclean election.
  if (agreed <= log.start_offset || log.start_offset < sample.log_start) log.start_offset = sample.log_start;
  log.chunks_end = Offset(0);
  if (sample.tiered && archived != nullptr) {
    log.start_offset = std::max(log.start_offset, std::min(archived->start_offset, sample.local_start));
    log.chunks_end = UsableChunksEnd(*archived, sample, log.start_offset);
  }
  const Offset floor = FloorOf(log);
  std::erase_if(log.extents, [&](const Extent& e) { return e.end_offset <= floor || e.end_offset > agreed; });
  // If the end of a compacted backup is removed, the rest must be discarded too. Compaction may have removed
  // older values in favor of the records that are now lost.
  const bool incomplete = agreed < log.end_offset && !std::ranges::all_of(log.extents, &Extent::dense);
  if (incomplete || log.extents.empty() || log.extents.front().base_offset > floor) {
    log.extents.clear();
    log.epochs.clear();
  }
  log.end_offset = log.extents.empty() ? floor : log.extents.back().end_offset;
  DOHLE_CHECK(floor <= log.end_offset && log.end_offset <= std::max(floor, agreed));
  log.epochs = storage::EpochsBetween(log.epochs, log.start_offset, log.end_offset);
  return log;
}

std::optional<BackupChange> Difference(const BackupLog& committed, const BackupLog& draft, PartitionId id,
                                       LeaderEpoch leader_epoch) {
  if (draft == committed) return std::nullopt;
  BackupChange change{
      id, leader_epoch, committed.sequence, draft.start_offset, draft.chunks_end, draft.end_offset};
  for (auto it = std::ranges::mismatch(draft.extents, committed.extents).in1; it != draft.extents.end();
       ++it) {
    if (!HasExtent(committed, *it)) change.extents.push_back(*it);
  }
  if (draft.epochs != committed.epochs) change.epochs = draft.epochs;
  return change;
}

}  // namespace

std::optional<kafka::Loss> LossOfBackup(const BackupLog& backup, const LogSample& sample) {
  if (sample.unusable || backup.epochs.empty()) return std::nullopt;
  const LeaderEpoch last_epoch = backup.epochs.back().epoch;
  // If the backup has reached this leader's epoch or a later one, its additional records are no loss, because
  // this broker may be a deposed leader whose successor has extended the backup. The exception is a
  // comparison that has found different records in the same epoch.
  if (last_epoch >= sample.leader_epoch && !sample.extents_differ_from) return std::nullopt;
  // Find the offset from which the log certainly lacks the backup's records. A missing older epoch proves
  // nothing, because a replica that has copied a compacted log may never have seen that epoch. Only the start
  // of an epoch that is newer than the backup's last one counts as evidence.
  Offset older_end =
      std::min(sample.high_watermark, sample.extents_differ_from.value_or(sample.high_watermark));
  for (const storage::EpochStart& entry : sample.epochs) {
    if (entry.epoch > last_epoch) older_end = std::min(older_end, entry.start_offset);
  }
  if (std::max(older_end, backup.start_offset) >= backup.end_offset) return std::nullopt;
  const Offset agreed = storage::AgreedEnd({backup.start_offset, backup.end_offset, backup.epochs},
                                           sample.epochs, sample.log_start, sample.high_watermark);
  return kafka::Loss{.cause = kafka::LossCause::kBackupTruncated,
                     .first_offset = std::max(std::min(agreed, older_end), backup.start_offset).value(),
                     .end_offset = backup.end_offset.value(),
                     .leader_epoch = last_epoch.value()};
}

bool BackupPlanner::BeginRound(const Catalog& catalog) {
  bool refused = false;
  if (reported_) {
    const auto backup = catalog.FindBackup(id_);
    const bool accepted = (backup == nullptr ? -1 : backup->sequence) != reported_->backup_sequence;
    refused = !accepted && catalog.point != nullptr &&
              catalog.point->sequence > reported_->catalog_sequence && RefusesUpload(*catalog.point, id_);
    if (!accepted && !refused) return false;
    refusals_ = refused ? refusals_ + 1 : 0;
    reported_.reset();
  }
  std::erase_if(uncommitted_, [&](const Uncommitted& each) {
    if (!each.snapshot || each.upload.extents.size() == 1) return each.reports > 0;
    const auto committed = catalog.FindBackup(id_);
    return each.reports >= kReportsOfLargeSnapshot ||
           (committed != nullptr && HasExtent(*committed, each.upload.extents.back()));
  });
  return refused;
}

void BackupPlanner::OnReported() {
  reported_ = planned_;
  for (Uncommitted& each : uncommitted_) each.reports += each.waits ? 0 : 1;
}

void BackupPlanner::OnUploaded(const UploadRequest& request, UploadResult result) {
  const bool append = request.kind == RequestKind::kAppend;
  if (append || request.end == kNoOffset) failure_ = result.failure;
  if (append && result.sparse)
    sparse_at_ = result.extents.empty() ? request.from : result.extents.back().end_offset;
  if (request.kind == RequestKind::kMerge && (result.sparse || result.failure == StaleCause::kDamaged))
    mergeable_from_ = request.end;
  if (result.extents.empty() || (!append && (result.sparse || result.failure))) return;
  uncommitted_.push_back({std::move(result), request.kind == RequestKind::kSnapshot});
}

BackupPlan BackupPlanner::Plan(const LogSample& sample, const Catalog& catalog, int64_t now_ms) {
  planned_.reset();
  if (sample.unusable) return {.stale = sample.unusable};
  const auto found = catalog.FindBackup(id_);
  const BackupLog none;
  const BackupLog& committed = found == nullptr ? none : *found;
  BackupLog draft = Reconcile(committed, sample, catalog.Find(id_).get());
  const Offset kept_end = draft.end_offset;
  bool has_snapshot = false;
  bool awaits_next_cut = false;
  for (Uncommitted& each : uncommitted_) {
    Apply(each, sample, draft);
    has_snapshot |= each.snapshot;
    awaits_next_cut |= each.upload.extents.back().end_offset > sample.high_watermark;
  }
  // Take the leader epochs from the log only for the newly added records. The existing extents keep their
  // recorded epochs, because a replica that has copied a compacted log may know fewer of them.
  const Offset epochs_from = draft.epochs.empty() ? draft.start_offset : kept_end;
  for (const storage::EpochStart& entry :
       storage::EpochsBetween(sample.epochs, epochs_from, draft.end_offset)) {
    if (draft.epochs.empty() || draft.epochs.back().epoch < entry.epoch) draft.epochs.push_back(entry);
  }

  BackupPlan plan{Difference(committed, draft, id_, sample.leader_epoch)};
  if (plan.change && !plan.change->extents.empty()) planned_ = Basis{catalog.sequence, committed.sequence};
  if (draft.end_offset < sample.high_watermark) {
    // The backup can only continue with records that are in the local log. If the next records are neither
    // local nor in a chunk that the backup can use, it must wait until tiered storage has repaired the
    // archive.
    const bool readable = draft.end_offset >= sample.local_start;
    plan.stale = readable ? failure_.value_or(StaleCause::kUploading) : StaleCause::kDamaged;
    if (!readable || awaits_next_cut || uncommitted_.size() >= kMaxUncommittedUploads) return plan;
    if (draft.end_offset == sparse_at_) {
      plan.rewrite = UploadRequest{RequestKind::kSnapshot, FloorOf(draft), kNoOffset};
    } else {
      plan.append = UploadRequest{RequestKind::kAppend, draft.end_offset, sample.high_watermark};
    }
  }
  // A restore point may count the partition as complete only if its backup reaches the sampled high
  // watermark.
  DOHLE_CHECK(plan.stale || draft.end_offset >= sample.high_watermark);
  if (has_snapshot || plan.rewrite) return plan;
  plan.rewrite = PlanMerge(draft, sample, now_ms);
  if (!plan.rewrite && !plan.stale && SnapshotIsDue(draft, sample, now_ms))
    plan.rewrite = UploadRequest{RequestKind::kSnapshot, FloorOf(draft), draft.end_offset};
  return plan;
}

void BackupPlanner::Apply(Uncommitted& uncommitted, const LogSample& sample, BackupLog& draft) const {
  const std::vector<Extent>& added = uncommitted.upload.extents;
  DOHLE_CHECK(!added.empty());
  const Offset floor = FloorOf(draft);
  const Offset base = added.front().base_offset;
  const Offset end = added.back().end_offset;
  const Offset new_end = std::max(end, draft.end_offset);
  uncommitted.waits =
      end > sample.high_watermark || (uncommitted.snapshot && DOHLE_RULE(snapshot_waits_for_cut) &&
                                      new_end < uncommitted.upload.high_watermark);
  if (uncommitted.waits || end <= floor) return;

  std::vector<Extent>& extents = draft.extents;
  const auto first = std::ranges::upper_bound(extents, base, {}, &Extent::end_offset);
  const auto last = std::ranges::upper_bound(extents, end, {}, &Extent::end_offset);
  DOHLE_CHECK(first <= last);
  if (base > floor && base != (first == extents.end() ? draft.end_offset : first->base_offset)) return;
  if (last != extents.end() && last->base_offset != end) return;
  const bool unmixed = uncommitted.snapshot
                           ? base <= floor && std::ranges::all_of(last, extents.end(), &Extent::dense)
                           : std::ranges::all_of(first, last, &Extent::dense);
  if (!unmixed) return;
  extents.insert(extents.erase(first, last), std::ranges::upper_bound(added, floor, {}, &Extent::end_offset),
                 added.end());
  draft.end_offset = new_end;
  DOHLE_CHECK(!extents.empty() && extents.back().end_offset == draft.end_offset);
  if (uncommitted.snapshot) draft.epochs.clear();
}

std::optional<UploadRequest> BackupPlanner::PlanMerge(const BackupLog& draft, const LogSample& sample,
                                                      int64_t now_ms) const {
  const std::vector<Extent>& extents = draft.extents;
  const Offset floor = FloorOf(draft);
  const auto mergeable = [&](const Extent& extent) {
    return extent.dense && !options_.IsLarge(extent.range.bytes) &&
           std::max(extent.base_offset, floor) >= std::max(mergeable_from_, sample.local_start);
  };
  auto first = std::ranges::find_if(extents, [&](const Extent& e) { return e.shared && mergeable(e); });
  if (first == extents.end()) return std::nullopt;
  auto last = first;
  uint64_t bytes = 0;
  const auto fits = [&](const Extent& e) {
    return mergeable(e) && bytes + e.range.bytes <= options_.pack_bytes;
  };
  while (last != extents.end() && fits(*last)) bytes += (last++)->range.bytes;
  DOHLE_CHECK(last != first);
  // Merge at once if no further extent can join the merge, for example because the pack would be full. A
  // tiered log does not do that, because the chunk of its next uploaded segment will soon replace these
  // extents anyway.
  const bool full = last != extents.end() && !sample.tiered;
  const auto shared = static_cast<double>(std::ranges::count_if(first, extents.end(), &Extent::shared));
  if (!full && shared < options_.max_shared_extents * jitter_ &&
      !IsOlder(*first, options_.max_shared_age, now_ms))
    return std::nullopt;
  // Also include each preceding extent that is at most twice as large as the merged bytes so far. Every small
  // extent thus stays more than twice as large as the next one. The number of small extents, and the number
  // of times that a record is uploaded, therefore grow only logarithmically.
  while (first != extents.begin() && fits(first[-1]) && first[-1].range.bytes <= 2 * bytes)
    bytes += (--first)->range.bytes;
  return UploadRequest{RequestKind::kMerge, std::max(first->base_offset, floor), last[-1].end_offset};
}

bool BackupPlanner::SnapshotIsDue(const BackupLog& draft, const LogSample& sample, int64_t now_ms) const {
  if (!sample.compacted_bytes && mergeable_from_ <= FloorOf(draft)) return false;
  if (draft.extents.empty() || FloorOf(draft) < sample.local_start) return false;
  uint64_t bytes = 0;
  uint64_t unmergeable = 0;
  for (const Extent& extent : draft.extents) {
    // The sizes of the backup and the log are compared to find out how much compaction has removed. An extent
    // that begins below the local log is left out, because retention has removed those records.
    if (extent.base_offset >= sample.local_start) bytes += extent.range.bytes;
    if (extent.shared && extent.base_offset < mergeable_from_) ++unmergeable;
  }
  const uint64_t local_bytes = sample.compacted_bytes.value_or(bytes);
  // Allow one more unmergeable extent for each full pack in the backup. A large log has many extents anyway,
  // and uploading it again is expensive.
  const uint64_t tolerated = static_cast<uint64_t>(options_.max_shared_extents) + bytes / options_.pack_bytes;
  return bytes > 2 * local_bytes || unmergeable > tolerated ||
         ((bytes > local_bytes || unmergeable > 0) &&
          IsOlder(draft.extents.front(), options_.max_prefix_age, now_ms));
}

}  // namespace dohle::archive
