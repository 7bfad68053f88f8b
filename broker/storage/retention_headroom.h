// Measures how close a log is to its next deletion by retention. The recording rules in dashboards/rules
// combine the result with the consumer lag to estimate when a group will lose unread records.
#pragma once

#include <optional>

#include "lib/base/ids.h"

namespace dohle::storage {

struct LogConfig;
class SegmentList;

// Retention deletes whole segments, so the headroom describes the oldest segment that has readable records. A
// field is empty if its limit does not apply to the log. All fields but `limit_seconds` are also empty if the
// log has no records.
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
