// Asks the leaders of partitions for offsets. The functions block, and they follow a leader that has moved.
#pragma once

#include <functional>

#include "cli/core/session.h"
#include "cli/group/group.h"

namespace dohle::cli {

// Returns the ranges of the partitions of `topics`, or of those that `wanted` accepts if it is set. It omits topics
// that do not exist. It stops retrying after `patience`, and then returns the ranges that it could read.
LogRanges ReadLogRanges(Session& session, const std::set<std::string>& topics, absl::Duration patience,
                        const std::function<bool(const TopicPartition&)>& wanted = nullptr);

// Returns the offset of the first record at or after `time_ms` for each partition in `ranges`, or the end of its
// range if there is no such record.
StatusOr<GroupOffsets> ReadOffsetsAtTime(Session& session, const LogRanges& ranges, int64_t time_ms);

}  // namespace dohle::cli
