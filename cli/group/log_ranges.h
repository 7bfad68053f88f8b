// Asks the leaders of partitions for offsets. The functions block, and they follow a leader that has moved.
#pragma once

#include <functional>

#include "cli/core/session.h"
#include "cli/group/group.h"
#include "lib/kafka/client/topic_admin.h"

namespace dohle::cli {

struct ExistingTopics {
  std::vector<kafka::client::TopicDescription> topics;
  std::set<std::string> unreadable;  // These topics may exist, but their partitions are unknown.
  Status status;                     // The reason for the first of them.
};
// Describes those of `names` that exist. It does not retry.
ExistingTopics ReadExistingTopics(Session& session, const std::set<std::string>& names);

// Returns the ranges of the partitions of `topics`, or of those that `wanted` accepts if it is set. It omits topics
// that do not exist. It stops retrying after `patience`, and then returns the ranges that it could read.
LogRanges ReadLogRanges(Session& session, const std::set<std::string>& topics, absl::Duration patience,
                        const std::function<bool(const TopicPartition&)>& wanted = nullptr);

// Returns the offset of the first record at or after `time_ms` for each partition in `ranges`, or the end of its
// range if there is no such record.
StatusOr<GroupOffsets> ReadOffsetsAtTime(Session& session, const LogRanges& ranges, int64_t time_ms);

}  // namespace dohle::cli
