// Makes existing consumer groups start at the beginning of partitions that are about to be added to a topic.
// lib/kafka/growth_announcement.h describes the request, and docs/architecture.md explains the design.
//
// When a growth is announced, every group of the shard that consumes the topic gets the committed offset 0
// for each future partition. The announcement itself is stored as an offset of a reserved group, so it moves
// with the shard. Until the partitions exist, groups that begin to consume the topic get the same offsets.
// Offsets are only added for partitions that do not exist yet, and an existing offset is never replaced.
//
// The class is part of a shard's state machine: it acts on a ShardCore and is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/membership.h"
#include "broker/coordinator/partition_log.h"
#include "broker/coordinator/shard_core.h"
#include "lib/base/string_map.h"
#include "lib/kafka/messages/offset_commit_request.h"

namespace dohle::coordinator {

class GrowthAnnouncements {
 public:
  // Both arguments must outlive this object. If `topics` is null, no topic is known.
  GrowthAnnouncements(ShardCore& core, const TopicLookup* topics) : core_(core), topics_(topics) {}

  // Finds the stored announcements after the shard's log has been replayed.
  void OnLoaded();

  // Handles an announcement. The response is sent when all offsets are replicated. It reports
  // UNKNOWN_TOPIC_ID for a topic that this broker does not know yet, and INVALID_PARTITIONS for a larger
  // growth than the controller accepts. Repeating an announcement is harmless.
  void Announce(const Call& call, const kafka::OffsetCommitRequest& request);

  // These calls add the offsets for a group that consumes a topic whose growth is in progress. The group must
  // exist. Call OnSync and OnCommit before the request's own record is appended, so that the request cannot
  // succeed unless the offsets are stored.
  void OnJoin(const kafka::JoinGroupRequest& request);
  void OnSync(const kafka::SyncGroupRequest& request);
  void OnCommit(const kafka::OffsetCommitRequest& request);

  // Deletes the announcements of topics that have reached the announced number of partitions.
  void RemoveCompleted();

 private:
  // The partitions from `first` to `end - 1` are announced and do not exist yet.
  struct FuturePartitions {
    Uuid topic_id;
    int32_t first = 0;
    int32_t end = 0;
  };

  kafka::ErrorCode Store(std::string_view reserved_group, std::string_view topic, const Uuid& topic_id,
                         int64_t partition_count);
  std::optional<FuturePartitions> FindFuturePartitions(std::string_view topic) const;
  bool HasOffset(std::string_view group_id, std::string_view topic, const Uuid& topic_id,
                 int32_t partition) const;
  void AddStartOffsetsToAllGroups();
  void AddStartOffsets(std::string_view group_id, std::string_view topic);
  void Put(std::string_view group_id, std::string_view topic, int32_t partition, const Uuid& topic_id,
           int64_t value, std::vector<Record>& records);

  ShardCore& core_;
  const TopicLookup* topics_;
  // The reserved groups of this shard that may hold announcements. The operator uses one for each shard.
  StringSet reserved_groups_;
};

}  // namespace dohle::coordinator
