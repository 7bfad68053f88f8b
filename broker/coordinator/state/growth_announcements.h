// Makes existing consumer groups start at the beginning of partitions that are about to be added to a topic.
// lib/kafka/growth_announcement.h describes the request, and docs/architecture.md explains the design.
//
// When a growth is announced, every group of the shard that consumes the topic gets the committed offset 0
// for each future partition. The announcement itself is stored as an offset of a reserved group, so it moves
// with the shard. Until the partitions exist, groups that begin to consume the topic get the same offsets.
// Offsets are only added for partitions that do not exist yet, and an existing offset is never replaced.
//
// A topic that keeps the order of its keys needs no announcement, because its growths are in the metadata. Its groups
// get the offsets that ChildrenToStartAtZero() names, even after the partitions have been added. A new group that has
// started at the end of such a topic gets the offsets that ChildGate has found.
//
// A shard stores all announcements in one reserved group, with one entry for each topic. The entries and the
// start offsets are charged to the memory budget, and one request writes only a few megabytes of them.
//
// The class is part of a shard's state machine: it acts on a ShardCore and is not thread-safe.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/partition_log.h"
#include "broker/coordinator/state/shard_core.h"
#include "lib/kafka/messages/join_group_request.h"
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
  // growth than the controller accepts. It reports COORDINATOR_NOT_AVAILABLE if not all offsets could be
  // written, because of the memory budget or of their number. Repeating an announcement is harmless, and
  // continues with the missing offsets.
  void Announce(const Call& call, const kafka::OffsetCommitRequest& request);

  // These calls add the offsets for a group that consumes a topic whose growth is in progress. They do
  // nothing if the group does not exist. Call OnJoin after the join has been handled, because the join may
  // create the group. Call OnSync and OnCommit before the request's own record is appended, so that the
  // request cannot succeed if the write of the offsets fails. Offsets that exceed a limit are left out and
  // the request still succeeds, because any client can send an announcement and must not be able to stop
  // other groups that way.
  void OnJoin(const Call& call, const kafka::JoinGroupRequest& request);
  void OnSync(const Call& call, const Group& group);  // Only for the leader's request.
  void OnCommit(const Call& call, const kafka::OffsetCommitRequest& request);
  // Does the same for an assignment that has passed the ChildGate. Call it before a response with the assignment is
  // held until the shard's writes are committed.
  void OnAssignment(const Call& call, const Group& group);
  // Adds the offsets for all groups, because partitions are being added to these topics.
  void OnTopicsGrowing(const std::vector<std::string>& topics);

  // Deletes the stored start of `group` in each topic in which the group has committed nothing itself, once its members
  // no longer need it. A group that never commits would otherwise return there after each restart and rebalance. Call it
  // before each heartbeat, and before a member joins an empty group.
  void RemoveUnusedStart(Group& group);
  // Deletes the announcements of topics that have reached the announced number of partitions or no longer
  // exist.
  void RemoveCompleted();

 private:
  // The partitions from `first` to `end - 1` are announced and do not exist yet.
  struct FuturePartitions {
    Uuid topic_id;
    int32_t first = 0;
    int32_t end = 0;
  };

  using TopicNames = std::set<std::string_view>;

  ErrorCode Store(const Call& call, const std::string& reserved_group, std::string_view topic,
                  const Uuid& topic_id, int64_t partition_count);
  // Returns a filter that accepts only the topics whose growth is in progress.
  SubscriptionParser::Filter GrowingTopics() const;
  std::optional<FuturePartitions> FindFuturePartitions(std::string_view topic) const;
  bool HasOffset(std::string_view group_id, std::string_view topic, const Uuid& topic_id,
                 int32_t partition) const;
  // These functions return false if a limit kept them from adding all offsets.
  bool AddStartOffsetsToAllGroups(const Call& call, const TopicNames& growing);
  bool AddStartOffsets(const Call& call, std::string_view group_id, std::string_view topic);
  // Stores the offset 0, or the entry of `found` if that is not null, for those `partitions` that have no offset.
  bool PutStartOffsets(const Call& call, Group& group, std::string_view topic, const Uuid& topic_id,
                       const std::vector<int32_t>& partitions, const GroupStart* found = nullptr);
  void Erase(std::vector<OffsetKey> keys);
  void Put(std::string_view group_id, std::string_view topic, int32_t partition, const Uuid& topic_id,
           int64_t value, std::vector<Record>& records, std::string_view metadata = "");

  ShardCore& core_;
  const TopicLookup* topics_;
  // The reserved groups of this shard that may hold announcements. There are several only if the log has
  // several.
  std::set<std::string> reserved_groups_;
};

}  // namespace dohle::coordinator
