// Validates a StreamsGroupHeartbeat request (KIP-1071) and converts its fields. The errors and their messages match
// those of Apache Kafka, except that Apache Kafka has no limits on sizes. The functions are pure.
#pragma once

#include <memory>
#include <optional>

#include "broker/coordinator/state/group_kind.h"
#include "broker/coordinator/state/partition_log.h"
#include "broker/coordinator/streams/streams_group.h"

namespace dohle::coordinator {

// A valid request.
struct ParsedStreamsHeartbeat {
  const kafka::StreamsGroupHeartbeatRequest* request = nullptr;
  std::shared_ptr<const Topology> topology;  // It is set only for a join.
  std::optional<StreamsTasks> owned;         // It is nullopt if the request does not list the tasks.
  // These lists are nullopt if they have not changed since the member's last request.
  std::optional<TaskOffsets> offsets;
  std::optional<TaskOffsets> end_offsets;
};

// Fills in `parsed`, which then refers to `request`. Returns the error for a request that is invalid whatever the
// state of its group is. The time is O(n log n) for a request of size n, so the function should be called outside
// the shard's lane. The caller must check the names of the topics.
std::optional<MemberError> ParseStreamsHeartbeat(const kafka::StreamsGroupHeartbeatRequest& request,
                                                 const TopicLookup& topics, ParsedStreamsHeartbeat* parsed);

// Returns STREAMS_INVALID_TOPOLOGY with the message of `status`.
MemberError InvalidTopologyError(const Status& status);

// Returns a copy of `old` with the fields that the request sets, or nullopt if the copy would equal `old`.
std::optional<StreamsMemberMetadata> UpdatedMetadata(const StreamsMemberMetadata& old, const Call& call,
                                                     const kafka::StreamsGroupHeartbeatRequest& request);

}  // namespace dohle::coordinator
