// Decides how many of a log's oldest segments may be deleted, like Kafka's UnifiedLog.deleteOldSegments.
#pragma once

#include <string_view>

#include <optional>
#include "broker/storage/log_config.h"
#include "broker/storage/segment/log_offsets.h"
#include "broker/storage/segment/segment_list.h"
#include "lib/base/ids.h"

namespace dohle::storage {

struct RetentionPlan {
  // The number of oldest segments to delete. If this includes the active segment, the caller must roll it
  // first.
  size_t segments = 0;
  std::string_view reason;  // A static string for the log message.
};

// Plans the deletion according to retention.ms, retention.bytes and the log start offset. The first two apply
// only if cleanup.policy includes "delete". `now_ms` is the time on the wall clock. The plan never includes
// an empty active segment or a segment with records at or above `high_watermark`. The function deletes
// nothing, but it reads the timestamps of the segments and may block.
StatusOr<RetentionPlan> PlanRetention(const SegmentList& segments, const LogOffsets& offsets,
                                      const LogConfig& config, int64_t now_ms, Offset high_watermark);

// The headroom shows how close a log is to its next deletion by retention. The recording rules in dashboards/rules
// combine the result with the consumer lag to estimate when a group will lose unread records.

// Retention deletes whole segments, so the headroom describes the oldest segment that has readable records. A
// field is empty if its limit does not apply to the log. All fields but `limit_seconds` are also empty if the
// log has no records, or if its oldest records are remote.
struct RetentionHeadroom {
  std::optional<double> limit_seconds;  // The value of retention.ms, in seconds.
  // The Unix time in seconds after which retention.ms allows the deletion of the oldest segment. It is empty
  // if the segment has no timestamps, or while its greatest timestamp is not in memory, which can last until
  // the first retention check after a restart.
  std::optional<double> expiry_time_seconds;
  // The value of retention.bytes, divided by the mean size of the records after the oldest segment. If there
  // are none, the mean size of the records in that segment is used.
  std::optional<double> limit_records;
  // The number of such records that can be appended before retention.bytes allows the deletion of the oldest
  // segment. If that segment is still active, this is a lower bound, because it assumes an immediate roll.
  std::optional<double> records;
};

// Returns the headroom under the rules of PlanRetention(). The function reads no files and never blocks. The
// caller must have exclusive access to `segments`.
RetentionHeadroom MeasureRetentionHeadroom(const SegmentList& segments, Offset log_start, Offset log_end,
                                           const LogConfig& config);

}  // namespace dohle::storage
