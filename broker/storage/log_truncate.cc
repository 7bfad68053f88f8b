// Implements the methods of Log that remove records: truncation, the log start offset and retention.
#include <algorithm>

#include "broker/storage/batch_scanner.h"
#include "broker/storage/leader_epoch_cache.h"
#include "broker/storage/log.h"
#include "broker/storage/log_internal.h"
#include "broker/storage/log_loader.h"
#include "broker/storage/producer_snapshot_files.h"
#include "broker/storage/retention.h"
#include "broker/storage/segment_list.h"
#include "broker/storage/transaction_index.h"
#include "lib/base/log.h"

namespace dohle::storage {

// Renames the segment's files to *.deleted. The log file comes first, because after a crash the next start
// removes indexes that have no log file.
Status Log::RemoveSegment(size_t index) {
  Segment& segment = segments_->at(index);
  segment.CloseFiles();
  for (const std::string_view suffix :
       {kLogSuffix, kIndexSuffix, kTimeIndexSuffix, kTransactionIndexSuffix}) {
    const std::string path = segment.place().Path(suffix);
    std::string deleted = path + std::string(kDeletedSuffix);
    const Status renamed = file_system_->Rename(path, deleted);
    if (renamed.code() == StatusCode::kNotFound) continue;
    DOHLE_RETURN_IF_ERROR(renamed);
    deleted_files_.push_back(std::move(deleted));
  }
  segments_->Remove(index);
  directory_entries_.Add();
  return OkStatus();
}

Status Log::TruncateTo(Offset offset) {
  if (offset >= log_end_offset_) {
    // This replica may have started an epoch as leader without appending any record. The next leader does not
    // know that epoch, so it is removed.
    if (epochs_->TruncateFromEnd(offset)) SaveEpochsSoon();
    return OkStatus();
  }
  if (offset < segments_->at(0).base_offset()) return TruncateFullyAndStartAt(offset);
  log::Info("storage", "Truncating {} from offset {} to offset {}.", ToString(partition_),
            log_end_offset_.value(), offset.value());
  segments_->recent().Clear();
  ++generation_;
  // The segments are removed from the end, so that a crash in between leaves no gap.
  while (segments_->size() > 1 && segments_->active().base_offset() > offset)
    DOHLE_RETURN_IF_ERROR(RemoveSegment(segments_->size() - 1));
  Segment& active = segments_->active();
  DOHLE_ASSIGN_OR_RETURN(const Offset kept_to, active.TruncateTo(offset));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, active.file());
  DOHLE_RETURN_IF_ERROR(file->Sync());
  DOHLE_RETURN_IF_ERROR(active.SyncIndexes());
  DOHLE_RETURN_IF_ERROR(active.TruncateAbortedTransactions(kept_to));
  log_start_offset_ = std::min(log_start_offset_, offset);
  // Only whole batches can be removed, so the log may end below `offset`. Kafka sets its log end to `offset`
  // anyway, and so claims records that it does not have. As a leader it would then append after a gap, and as
  // a follower it could not append the batches of a leader that has no such gap.
  log_end_offset_ = std::max(kept_to, log_start_offset_);
  recovery_point_ = std::min(recovery_point_, log_end_offset_);
  if (epochs_->TruncateFromEnd(log_end_offset_)) SaveEpochsSoon();
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset newest, active.MaxTimestamp());
  DOHLE_RETURN_IF_ERROR(ReloadProducers(log_end_offset_, newest.timestamp_ms));
  return file_system_->SyncDirectory(directory_);
}

Status Log::ReloadProducers(Offset end_offset, int64_t now_ms) {
  LogLoader loader(*this, {});
  return loader.LoadProducers(end_offset, now_ms);
}

Status Log::TruncateFullyAndStartAt(Offset offset) {
  if (pending_topic_id_) DOHLE_RETURN_IF_ERROR(CreateFiles());
  log::Info("storage", "Removing all records of {} and starting an empty log at offset {}.",
            ToString(partition_), offset.value());
  segments_->recent().Clear();
  ++generation_;
  while (!segments_->empty()) DOHLE_RETURN_IF_ERROR(RemoveSegment(segments_->size() - 1));
  // The segment is added in memory first, so that the log has an active segment even if the disk is too full
  // to create its files.
  segments_->Add(Segment::Begin({file_system_, &directory_, offset, ""}, last_flush_ms_));
  producers_->Clear();
  producers_->set_end_offset(offset);
  log_start_offset_ = offset;
  log_end_offset_ = offset;
  recovery_point_ = offset;
  const bool had_epochs = epochs_->Clear();
  epochs_unsaved_ = epochs_unsaved_ || had_epochs;
  DOHLE_RETURN_IF_ERROR(snapshots_->RemoveAll(*file_system_, directory_));
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(file_system_->SyncDirectory(directory_));
  if (epochs_unsaved_) SaveEpochsSoon();
  return OkStatus();
}

Status Log::AdvanceLogStartOffset(Offset offset) {
  if (offset > log_end_offset_)
    return MakeStatus(StatusCode::kOutOfRange,
                      "the log start offset {} of {} is beyond the log end offset {}", offset.value(),
                      ToString(partition_), log_end_offset_.value());
  if (offset <= log_start_offset_) return OkStatus();
  log_start_offset_ = offset;
  if (epochs_->TruncateFromStart(offset)) SaveEpochsSoon();
  producers_->OnHighWatermark(offset);
  return OkStatus();
}

StatusOr<int> Log::ApplyRetention(int64_t now_ms, Offset high_watermark) {
  ExpireProducers(now_ms);
  std::vector<SegmentRetentionInfo> facts;
  for (size_t i = 0; i < segments_->size(); ++i) {
    Segment& segment = segments_->at(i);
    SegmentRetentionInfo fact{segment.base_offset(), segment.size(), INT64_MAX};
    const bool time_matters = config_->cleanup_delete && config_->retention_ms >= 0 && segment.size() > 0;
    if (time_matters) {
      DOHLE_ASSIGN_OR_RETURN(fact.largest_timestamp_ms, segment.LargestTimestampMs());
    }
    facts.push_back(fact);
    // Segments are deleted oldest first, so the timestamps after a segment that is retained need not be read.
    if (time_matters && now_ms - fact.largest_timestamp_ms <= config_->retention_ms &&
        config_->retention_bytes < 0 && segment.base_offset() > log_start_offset_) {
      break;
    }
  }
  const RetentionPlan plan = PlanRetention(facts, segments_->size(), *config_, now_ms, high_watermark,
                                           log_start_offset_, log_end_offset_, size_bytes());
  if (plan.segments == 0) return 0;
  int removed = 0;
  Status done;
  while (done.ok() && removed < plan.segments) {
    // Kafka rolls before it deletes anything. Here the roll comes last, because on a full disk it may succeed
    // only after the other segments have been deleted.
    if (segments_->size() == 1) done = Roll(log_end_offset_, now_ms, /*dropping=*/true);
    if (!done.ok()) break;
    log::Info("storage", "Deleting the segment at offset {1} of {0} because of {2}.", ToString(partition_),
              segments_->at(0).base_offset().value(), plan.reason);
    done = RemoveSegment(0);
    if (done.ok()) ++removed;
  }
  if (removed == 0) return done;
  const Offset first = segments_->at(0).base_offset();
  DOHLE_RETURN_IF_ERROR(snapshots_->RemoveBelow(*file_system_, directory_, first));
  DOHLE_RETURN_IF_ERROR(AdvanceLogStartOffset(first));
  recovery_point_ = std::max(recovery_point_, first);
  if (!done.ok()) return done;
  return removed;
}

}  // namespace dohle::storage
