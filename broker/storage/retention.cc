#include "broker/storage/retention.h"
#include <algorithm>

namespace dohle::storage {
namespace {

// Returns for each of the oldest segments whether retention.ms has expired it. Segments are deleted oldest
// first, so the list ends early at a segment that no rule can delete, and the later ones are not read.
StatusOr<std::vector<bool>> FindExpired(const SegmentList& segments, Offset log_start,
                                        const LogConfig& config, int64_t now_ms) {
  std::vector<bool> expired(segments.size());
  if (!config.expires_by_time(now_ms)) return expired;
  for (size_t i = 0; i < segments.size(); ++i) {
    Segment& segment = segments.at(i);
    if (segment.size() == 0) continue;
    DOHLE_ASSIGN_OR_RETURN(expired[i], segment.IsOlderThan(now_ms - config.retention_ms));
    if (expired[i] || config.retention_bytes >= 0 || segment.base_offset() <= log_start) continue;
    expired.resize(i);
    break;
  }
  return expired;
}

}  // namespace

StatusOr<RetentionPlan> PlanRetention(const SegmentList& segments, const LogOffsets& offsets,
                                      const LogConfig& config, int64_t now_ms, Offset high_watermark) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<bool> expired,
                         FindExpired(segments, offsets.local_start(), config, now_ms));
  const auto removable = [&](size_t i) {
    if (i >= expired.size() || (segments.is_active(i) && segments.at(i).size() == 0)) return false;
    return segments.EndOf(i, offsets.end()) <= high_watermark;
  };
  RetentionPlan plan;
  const auto propose = [&](size_t count, std::string_view reason) {
    if (count > plan.segments) plan = {count, reason};
  };

  for (size_t i = 0; removable(i) && !segments.is_active(i); ++i) {
    if (segments.at(i + 1).base_offset() > offsets.local_start()) break;
    propose(i + 1, "the log start offset");
  }
  if (!config.cleanup_delete) return plan;
  // A segment that compaction has emptied has no timestamp, so it is deleted together with the next segment
  // that expires. Until then, a consumer that fetches from it receives the records that follow.
  for (size_t i = 0; removable(i) && (expired[i] || segments.at(i).size() == 0); ++i) {
    if (expired[i]) propose(i + 1, "retention.ms");
  }
  if (config.retention_bytes < 0) return plan;
  uint64_t remaining = segments.bytes();
  for (size_t i = 0; removable(i); ++i) {
    remaining -= segments.at(i).size();
    if (remaining < static_cast<uint64_t>(config.retention_bytes)) break;
    propose(i + 1, "retention.bytes");
  }
  return plan;
}

RetentionHeadroom MeasureRetentionHeadroom(const SegmentList& segments, Offset log_start, Offset log_end,
                                           const LogConfig& config) {
  RetentionHeadroom headroom;
  if (!config.cleanup_delete || config.copied()) return headroom;
  if (config.retention_ms >= 0) headroom.limit_seconds = static_cast<double>(config.retention_ms) / 1000;
  if (log_start >= log_end || log_start < segments.at(0).base_offset()) return headroom;
  size_t index = segments.IndexOf(log_start);
  while (!segments.is_active(index) && segments.at(index).size() == 0) ++index;
  Segment& oldest = segments.at(index);
  if (oldest.size() == 0) return headroom;

  const std::optional<TimestampOffset>& newest_record = oldest.index().max_timestamp();
  if (headroom.limit_seconds && newest_record && newest_record->timestamp_ms >= 0) {
    headroom.expiry_time_seconds =
        std::max(static_cast<double>(newest_record->timestamp_ms) / 1000 + *headroom.limit_seconds,
                 static_cast<double>(config.dohle_retention_hold_until_ms) / 1000);
  }
  if (config.retention_bytes < 0) return headroom;

  double newer_bytes = 0;
  for (size_t i = index + 1; i < segments.size(); ++i)
    newer_bytes += static_cast<double>(segments.at(i).size());
  const bool has_newer = newer_bytes > 0;
  const int64_t records = log_end - (has_newer ? segments.EndOf(index, log_end) : oldest.base_offset());
  if (records <= 0) return headroom;
  const double record_bytes =
      (has_newer ? newer_bytes : static_cast<double>(oldest.size())) / static_cast<double>(records);
  const auto limit_bytes = static_cast<double>(config.retention_bytes);
  headroom.limit_records = limit_bytes / record_bytes;
  headroom.records = std::max(limit_bytes - newer_bytes, 0.0) / record_bytes;
  return headroom;
}

}  // namespace dohle::storage
