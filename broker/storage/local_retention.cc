#include "broker/storage/local_retention.h"

#include <algorithm>

#include "lib/kafka/settings/local_retention.h"

namespace dohle::storage {
namespace {

// The time of the last write limits the timestamps, so that one from the future cannot keep the segment on
// the disk.
StatusOr<int64_t> LocalAgeMs(Segment& segment, int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(const int64_t largest_ms, segment.LargestTimestampMs());
  DOHLE_ASSIGN_OR_RETURN(const int64_t modified_ms,
                         segment.place().file_system->ModifiedTimeMs(segment.place().Path(kLogSuffix)));
  return now_ms - std::min(largest_ms, modified_ms);
}

int64_t LocalLimit(int64_t local, int64_t total) {
  return local == kafka::kSameAsTotalRetention ? total : local;
}

}  // namespace

bool DelaysUploads(const LogConfig& config) {
  // A restore and a mirror rely on prompt uploads to make room for further records.
  return config.uploads() && !config.copied() && config.remote_copy_lag_ms != 0 &&
         config.remote_copy_lag_bytes != 0;
}

StatusOr<Offset> FirstDelayedOffset(const Log& log, int64_t now_ms) {
  const LogConfig& config = log.config();
  const int64_t lag_ms = kafka::ClampLocalRetention(
      config.remote_copy_lag_ms, LocalLimit(config.local_retention_ms, config.retention_ms));
  const int64_t lag_bytes = kafka::ClampLocalRetention(
      config.remote_copy_lag_bytes, LocalLimit(config.local_retention_bytes, config.retention_bytes));
  const SegmentList& segments = log.segments();
  uint64_t newer_bytes = segments.bytes();
  size_t i = 0;
  for (; !segments.is_active(i); ++i) {
    Segment& segment = segments.at(i);
    newer_bytes -= segment.size();
    if (segment.size() == 0 || segments.EndOf(i, log.log_end_offset()) <= log.archived_end()) continue;
    if (lag_bytes >= 0 && newer_bytes >= static_cast<uint64_t>(lag_bytes)) continue;
    if (lag_ms < 0) break;
    DOHLE_ASSIGN_OR_RETURN(const int64_t age_ms, LocalAgeMs(segment, now_ms));
    if (age_ms < lag_ms) break;
  }
  return segments.at(i).base_offset();
}

Offset DroppableEnd(const Log& log, Offset last_stable) {
  if (log.config().dohle_remote_log_recall) return log.local_start_offset();
  const size_t first_kept = log.segments().IndexOf(std::min(log.archived_end(), last_stable));
  return std::max(log.segments().at(first_kept).base_offset(), log.local_start_offset());
}

StatusOr<LocalRetentionPlan> PlanLocalRetention(const Log& log, Offset last_stable, int64_t now_ms) {
  const LogConfig& config = log.config();
  LocalRetentionPlan plan{log.local_start_offset()};
  if (!config.uploads()) return plan;
  const int64_t max_ms = LocalLimit(config.local_retention_ms, config.retention_ms);
  const int64_t max_bytes = LocalLimit(config.local_retention_bytes, config.retention_bytes);
  const Offset droppable = DroppableEnd(log, last_stable);
  const SegmentList& segments = log.segments();
  uint64_t remaining = segments.bytes();
  for (size_t i = 0; i < segments.size(); ++i) {
    Segment& segment = segments.at(i);
    const Offset end = segments.EndOf(i, log.log_end_offset());
    if (segments.is_active(i) ? segment.size() == 0 : end > droppable) break;
    remaining -= segment.size();
    if (segment.size() > 0 && (max_bytes < 0 || remaining < static_cast<uint64_t>(max_bytes))) {
      if (max_ms < 0) break;
      DOHLE_ASSIGN_OR_RETURN(const int64_t age_ms, LocalAgeMs(segment, now_ms));
      if (age_ms <= max_ms) break;
    }
    plan.roll = segments.is_active(i);
    if (!plan.roll) plan.drop_below = end;
  }
  return plan;
}

}  // namespace dohle::storage
