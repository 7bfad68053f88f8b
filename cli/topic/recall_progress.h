// Finds out how many records of a tiered topic its replicas still have to download.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/configs/topic_client.h"

namespace dohle::cli {

struct OffsetSpan {
  int64_t start = 0;
  int64_t end = 0;  // It is exclusive.
};

struct RecallReplica {
  // Returns the number of offsets that precede the replica's local log, or 0 if that log is unknown.
  int64_t RemoteOffsets() const;

  int32_t partition = 0;
  NodeId broker = kNoNode;
  bool in_sync = false;
  OffsetSpan committed;             // The leader's log start offset and high watermark.
  std::optional<OffsetSpan> local;  // The replica's own files. It is absent if the replica has not responded.
};

// Returns an entry for every assigned replica of `topic`, which must be open. Fails if a leader does not respond
// or if the topic was recreated. The function blocks.
StatusOr<std::vector<RecallReplica>> ObserveReplicas(Session& session, TopicClient& topic);

// Returns a sentence that states what the recall is waiting for, or nullopt if every replica has all committed
// records on its disk. The function is pure.
std::optional<std::string> RecallObstacle(const std::vector<RecallReplica>& replicas);

// Reads some remote records, and returns their average size in bytes for each offset. Returns 0 if no record is
// remote. The function blocks.
StatusOr<double> SampleBytesPerOffset(Session& session, TopicClient& topic,
                                      const std::vector<RecallReplica>& replicas);

}  // namespace dohle::cli
