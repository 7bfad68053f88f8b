// GroupShard: all groups of one partition of __consumer_offsets, as a pure state machine. Operations and
// timers go in; records to append and answers come out (Effects). Not thread-safe; the driver
// (GroupCoordinator) keeps it in a lane, appends the records and tells how that went:
//
//   Effects effects = shard.Join(call, request, now);
//   … append effects.writes in order, then shard.OnWritten(position of the last, its base offset, now) …
//
// An operation's state counts from when it is decided; answers that depend on records wait until those are
// committed; a failed write takes the state back, with everything that was decided on it (after Kafka's
// CoordinatorRuntime). Every Call gets one answer or none; an answer to an id that nobody waits for is to be
// ignored.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/group_filter.h"
#include "broker/coordinator/group_offsets.h"
#include "broker/coordinator/growth_announcements.h"
#include "broker/coordinator/membership.h"
#include "broker/coordinator/shard_core.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"

namespace dohle::coordinator {

// What metrics and tools see of a group; borrowed, valid during the visit.
struct GroupView {
  struct Offset {
    std::string_view topic;
    int32_t partition;
    const CommittedOffset* committed;
  };
  const Group& group;
  std::vector<Offset> offsets;
};

class GroupShard {
 public:
  // `config`, `random` and `topics` must outlive the shard. `topics` is only needed for growth announcements.
  // If `budget` is null, the shard has a budget of its own.
  GroupShard(const GroupConfig& config, env::Random& random, const TopicLookup* topics = nullptr,
             std::shared_ptr<GroupBudget> budget = nullptr);

  // To load the shard, call StartLoading(), then Replay() for every record of the partition in order, and
  // then OnLoaded() once.
  //
  // Replay() returns an error for a record that is malformed or has an unknown type or version. The shard
  // remains consistent, and the caller continues with the next record. After an unreadable offset record, the
  // previous offset of that partition stays in effect. After an unreadable group record, the group has no
  // members and keeps its offsets.
  void StartLoading(Instant now);
  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value);
  Effects OnLoaded(Instant now);
  // The shard's partition has another leader now: answers all who wait. The shard is of no use afterwards.
  Effects OnUnloaded();

  Effects Join(const Call& call, const kafka::JoinGroupRequest& request, Instant now);
  Effects Sync(const Call& call, const kafka::SyncGroupRequest& request, Instant now);
  Effects Heartbeat(const Call& call, const kafka::HeartbeatRequest& request, Instant now);
  // `members` is filled whatever the version.
  Effects Leave(const Call& call, const kafka::LeaveGroupRequest& request, Instant now);
  // Topics carry both their name and their id in every version. A commit for a reserved group is a growth
  // announcement (growth_announcements.h).
  Effects Commit(const Call& call, const kafka::OffsetCommitRequest& request, Instant now);
  Effects Fetch(const Call& call, const FetchGroupRequest& request, bool require_stable, Instant now);
  Effects Delete(const Call& call, const kafka::OffsetDeleteRequest& request, Instant now);
  // The response may cover only a prefix of `group_ids`. The caller then sends the other groups again.
  Effects DeleteGroups(const Call& call, const std::vector<std::string_view>& group_ids, Instant now);
  // Removes a limited number of offsets. If `finished` is set to false, the caller must call it again.
  Effects OnTopicsDeleted(const std::vector<DeletedTopic>& topics, Instant now, bool* finished = nullptr);
  Effects Expire(Instant now);  // also done by itself every offsets.retention.check.interval.ms

  // Of what is committed.
  kafka::DescribeGroupsResponse::DescribedGroup Describe(std::string_view group_id, int16_t version) const;
  void List(const GroupFilter& filter, std::vector<kafka::ListGroupsResponse::ListedGroup>* groups) const;

  // A transaction's marker has been written to the partition, or is replayed.
  void EndTransaction(ProducerId producer, bool commit) { core_.offsets.EndTransaction(producer, commit); }

  // All writes up to `position` are committed; the first record that wasn't yet lies at `base_offset`.
  Effects OnWritten(WritePosition position, Offset base_offset, Instant now);
  // The writes that are not committed failed, all of them.
  Effects OnWriteFailed(kafka::ErrorCode error, Instant now);
  // Those from `first` on, all of the last operation, can't be written. They fail alone: nothing was decided
  // on them yet.
  Effects OnWritesRefused(WritePosition first, kafka::ErrorCode error, Instant now);

  // When Advance is due at the latest.
  env::MonotonicTime NextDeadline() const { return core_.NextDeadline(); }
  // Handles due timers, but only a limited number. NextDeadline() is in the past if more of them are due.
  Effects Advance(Instant now);

  std::vector<std::string> GroupIds() const;
  // Calls `visitor` with the group and its committed offsets, which are in no particular order. Returns false
  // if the group does not exist or is reserved for growth announcements.
  template <typename Visitor>
  bool Visit(std::string_view group_id, Visitor&& visitor) const {
    const Group* group = core_.FindCommittedGroup(group_id);
    if (group == nullptr || kafka::IsGrowthGroup(group_id)) return false;
    visitor(GroupView{*group, ViewOffsets(group_id)});
    return true;
  }
  size_t group_count() const { return core_.groups().size(); }
  size_t offset_count() const { return core_.offsets.size(); }
  // For tests: what a replay of the records must bring back, as text. Groups that are between two generations
  // show by their names only.
  std::string DumpDurable() const;

 private:
  std::vector<GroupView::Offset> ViewOffsets(std::string_view group_id) const;
  Status ReplayGroup(std::string_view key, std::optional<std::string_view> value);
  // Replaces the group with one that has no members.
  void ResetUnreadableGroup(std::string_view group_id);
  Status ReplayOffset(Offset offset, ProducerId producer, std::string_view key,
                      std::optional<std::string_view> value);
  Status ReplayLegacyOffset(Offset offset, ProducerId producer, std::string_view key,
                            std::optional<std::string_view> value);
  Status ReplayForeign(GroupType type, std::string_view key, bool tombstone);
  struct OffsetPlace {
    std::string_view group;
    std::string_view topic;
    int32_t partition;
  };
  void StoreReplayed(ProducerId producer, const OffsetPlace& place, CommittedOffset offset);
  void ScheduleExpiry(absl::Duration delay);
  // Ends an operation that may have changed the memory of a group.
  Effects SettleAndTakeEffects(std::string_view group_id);

  ShardCore core_;
  Membership membership_;
  GrowthAnnouncements growth_;
  GroupOffsets offsets_;
};

}  // namespace dohle::coordinator
