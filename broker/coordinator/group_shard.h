// GroupShard is the state machine for all groups in one partition of __consumer_offsets. It performs no I/O.
// Its inputs are requests and the passage of time, and it returns Effects, which are records to append and
// responses to send. The class is not thread-safe. ShardDriver keeps it in a lane, appends the records and
// reports the result:
//
//   Effects effects = shard.Join(call, request, now);
//   // Append effects.writes in order, and then:
//   effects = shard.OnWritten(effects.writes.back().position, base_offset, now);
//
// As in Kafka's CoordinatorRuntime, an operation changes the state immediately, but a response that depends
// on records is held until they are committed. A failed write reverts its changes and those of all later
// writes.
//
// The driver must send only the first response to each Call, and ignore responses for which no request is
// waiting.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/classic/classic_join.h"
#include "broker/coordinator/classic/classic_sync.h"
#include "broker/coordinator/consumer/consumer_heartbeat.h"
#include "broker/coordinator/consumer/mixed_membership.h"
#include "broker/coordinator/group_filter.h"
#include "broker/coordinator/group_offsets.h"
#include "broker/coordinator/group_replay.h"
#include "broker/coordinator/runtime/shard_loader.h"
#include "broker/coordinator/share/share_heartbeat.h"
#include "broker/coordinator/streams/streams_describe.h"
#include "broker/coordinator/streams/streams_heartbeat.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/list_groups_response.h"

namespace dohle::coordinator {

// A read-only view of a group for metrics and tools. It is only valid during the visit.
struct GroupView {
  struct Offset {
    std::string_view topic;
    int32_t partition;
    const CommittedOffset* committed;
  };
  const Group& group;
  std::vector<Offset> offsets;
  std::vector<WaitingChild> waits = {};  // See ChildGate::WaitsOf().
};

class GroupShard final : public ReplayTarget {
 public:
  using Response = coordinator::Response;

  // `config`, `random` and `topics` must outlive the shard. `topics` is only needed for growths, restores and mirrors.
  // If `budget` is null, the shard has a budget of its own. `metadata` must outlive the shard too. If it is null,
  // consumer groups see no topics.
  GroupShard(const GroupConfig& config, env::Random& random, const TopicLookup* topics = nullptr,
             std::shared_ptr<GroupBudget> budget = nullptr, const ConsumerMetadata* metadata = nullptr);

  // `observer` receives the duration of each completed rebalance.
  void set_rebalance_observer(std::function<void(GroupType, absl::Duration)> observer) {
    core_.on_rebalance = std::move(observer);
  }

  // To load the shard, call StartLoading(), then Replay() for every record of the partition in order, and
  // then OnLoaded() once. group_replay.h describes what happens to unreadable records. The offsets of
  // transactions without a marker stay pending.
  void StartLoading(Instant now);
  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value) override;
  void ReplayAddress(std::string_view key, std::string_view address) override;
  Effects OnLoaded(Instant now);
  // Fails all waiting requests because this broker no longer leads the partition. The shard must not be used
  // afterwards.
  Effects OnUnloaded();

  Effects Join(const Call& call, const kafka::JoinGroupRequest& request, Instant now);
  Effects Sync(const Call& call, const kafka::SyncGroupRequest& request, Instant now);
  Effects Heartbeat(const Call& call, const kafka::HeartbeatRequest& request, Instant now);
  // The caller must fill in `request.members`, even for versions that lack this field.
  Effects Leave(const Call& call, const kafka::LeaveGroupRequest& request, Instant now);
  // `request` must have passed ValidateConsumerHeartbeat(). If the method sets `job`, the caller should run it
  // with RunRegexJob() and pass it to OnRegexResolved(). `address` is the client that is charged for the result.
  // `changed` is set to whether the topics of the expression have changed.
  Effects ConsumerHeartbeat(const Call& call, const kafka::ConsumerGroupHeartbeatRequest& request,
                            Instant now, std::optional<RegexJob>* job = nullptr);
  Effects OnRegexResolved(RegexJob job, std::string_view address, Instant now, bool* changed = nullptr);
  // If the response has no error, the caller should create the topics that the method stores in `missing`.
  Effects StreamsHeartbeat(const Call& call, const ParsedStreamsHeartbeat& heartbeat, Instant now,
                           MissingStreamsTopics* missing = nullptr);
  // These methods serve share groups. share/share_heartbeat.h and share/share_states.h describe them.
  Effects ShareHeartbeat(const Call& call, const kafka::ShareGroupHeartbeatRequest& request, Instant now,
                         std::optional<ShareStateJob>* job);
  Effects PlanShareAlteration(const Call& call, ShareStateJob* job, Instant now);
  Effects PlanShareDeletion(const Call& call, bool all_topics, ShareStateJob* job, Instant now);
  std::optional<ShareStateJob> TakeShareCheck(std::string_view group_id, Instant now);
  Effects PlanShareRepair(const Call& call, ShareStateJob* job, Instant now);
  std::vector<AwaitedMirror> TakeAwaitedMirrors(std::string_view group_id) {
    return share_states_.TakeAwaitedMirrors(group_id);
  }
  Effects PlanShareRelease(const Call& call, const std::vector<std::string>& mirrors, ShareStateJob* job,
                           Instant now);
  Effects FinishShareJob(const Call& call, const ShareStateJob& job, Instant now);
  // Topics carry both their name and their id in every version. A commit for a reserved group is a growth
  // announcement (growth_announcements.h). With `transaction`, the offsets stay pending until its marker is
  // written, and the group must not be reserved.
  Effects Commit(const Call& call, const kafka::OffsetCommitRequest& request, Instant now,
                 std::shared_ptr<const TransactionalWrite> transaction = nullptr);
  // group_offsets.h describes these two methods.
  Effects Import(RequestId request, const MirrorOffsets& source, ImportResult* result, Instant now);
  std::vector<AwaitedMirror> FindAwaitedMirrors(const FetchGroupRequest& request) const {
    return offsets_.FindAwaitedMirrors(request);
  }
  // Writes `marker`, and responds with a MarkerResponse when it is committed and has taken effect.
  Effects WriteMarker(RequestId request, const kafka::TransactionMarker& marker, Instant now);
  Effects Fetch(const Call& call, const FetchGroupRequest& request, bool require_stable, Instant now);
  Effects Delete(const Call& call, const kafka::OffsetDeleteRequest& request, Instant now);
  // The response may cover only a prefix of `group_ids`. The caller then sends the other groups again.
  Effects DeleteGroups(const Call& call, const std::vector<std::string_view>& group_ids, Instant now);
  // Removes a limited number of offsets. If `finished` is set to false, the caller must call it again.
  Effects OnTopicsDeleted(const std::vector<DeletedTopic>& topics, Instant now, bool* finished = nullptr);
  // Adds start offsets and schedules rebalances, because partitions are being added to these topics.
  Effects OnTopicsGrowing(const std::vector<std::string>& topics, Instant now);
  // Deletes expired offsets and groups. One call stops after about kMaxBytesPerTurn of records. Advance()
  // also does this every offsets.retention.check.interval.ms, and continues until nothing is left to delete.
  Effects Expire(Instant now);

  // These methods report only groups whose creation is committed. List() appends to `groups` in the order of
  // the group IDs, and omits the groups that are reserved for growth announcements.
  kafka::DescribeGroupsResponse::DescribedGroup Describe(std::string_view group_id, int16_t version) const;
  kafka::ConsumerGroupDescribeResponse::DescribedGroup DescribeConsumerGroup(std::string_view group_id) const;
  kafka::StreamsGroupDescribeResponse::DescribedGroup DescribeStreamsGroup(std::string_view group_id) const {
    return DescribeStreams(group_id, core_.FindCommittedGroup(group_id));
  }
  kafka::ShareGroupDescribeResponse::DescribedGroup DescribeShareGroup(std::string_view group_id) const {
    return share_.Describe(group_id);
  }
  // Returns null unless the group is a share group.
  const ShareGroup* FindShareGroup(std::string_view group_id) const {
    return GroupAs<const ShareGroup>(core_.FindCommittedGroup(group_id));
  }
  void List(const GroupFilter& filter, std::vector<kafka::ListGroupsResponse::ListedGroup>* groups) const;

  // Commits or aborts the offsets of `producer`, because the replay has found its marker.
  void EndTransaction(ProducerId producer, bool commit) override { core_.EndTransaction(producer, commit); }

  // Reports that all writes up to `position` are committed. `base_offset` is the log offset of the first
  // record that was not committed before.
  Effects OnWritten(WritePosition position, Offset base_offset, Instant now);
  // Reports that the oldest uncommitted write, which is transactional, is committed or was rejected. A rejection
  // affects no other write.
  Effects OnTransactionalWrite(WritePosition position, PartitionLog::TransactionalResult result, Instant now);
  // Reports that all uncommitted writes have failed, and reverts their changes.
  Effects OnWriteFailed(ErrorCode error, Instant now) {
    return OnWritesRefused(core_.committed() + 1, error, now);
  }
  // Reports that the writes from `first` onwards will not be attempted. They must all come from the last
  // operation. Earlier writes are not affected, because nothing depends on the refused ones yet.
  Effects OnWritesRefused(WritePosition first, ErrorCode error, Instant now);

  // Returns the time at which Advance() must be called next.
  env::MonotonicTime NextDeadline() const { return core_.NextDeadline(); }
  // Handles due timers, but only a limited number. NextDeadline() is in the past if more of them are due.
  Effects Advance(Instant now);

  // Returns the IDs of all groups in ascending order, including those with an uncommitted creation or
  // removal.
  std::vector<std::string> GroupIds() const { return core_.GroupIds(); }
  // Calls `visitor` with the group and its committed offsets, which are in no particular order. Returns false
  // if the group does not exist or is reserved for growth announcements.
  template <typename Visitor>
  bool Visit(std::string_view group_id, Visitor&& visitor) const {
    const Group* group = core_.FindCommittedGroup(group_id);
    if (group == nullptr || kafka::IsGrowthGroup(group_id)) return false;
    visitor(GroupView{*group, ViewOffsets(group_id), children_.WaitsOf(*group)});
    return true;
  }
  size_t group_count() const { return core_.groups().size(); }
  size_t offset_count() const { return core_.offsets.size(); }
  // Describes the size of the shard for the log message after loading.
  std::string Summary() const {
    return fmt::format("{} groups and {} offsets", group_count(), offset_count());
  }

 private:
  std::vector<GroupView::Offset> ViewOffsets(std::string_view group_id) const;
  // Serves the SyncGroup request with which the leader of `group` assigns the partitions.
  void SyncLeader(const Call& call, const kafka::SyncGroupRequest& request, ClassicGroup& group);
  // Makes a group without members forget how long it has waited for children, because a new member starts again.
  void RestartWaits(std::string_view group_id);
  // Starts the timers and settles the memory of a group that was loaded or reverted, if it exists.
  void Resume(std::string_view group_id);
  void ScheduleExpiry(absl::Duration delay);
  // Ends an operation that may have changed the memory of a group.
  Effects SettleAndTakeEffects(std::string_view group_id);

  ShardCore core_;
  GrowthAnnouncements growth_;
  ChildGate children_;
  GroupOffsets offsets_;
  GroupReplay replay_{core_};
  TimerId expiry_timer_ = kNoTimer;

  // The kinds of group. Each registers itself with `core_`, and the classic kind must be the first.
  ClassicMembership membership_{core_};
  ShareMembership share_;
  ConsumerMembership consumers_;
  StreamsMembership streams_;

  // These parts serve the requests of one kind.
  ClassicJoin join_{core_, membership_};
  ClassicSync sync_{core_, membership_};
  ConsumerHeartbeats heartbeats_{core_, consumers_, growth_};
  MixedMembership mixed_{core_, consumers_};
  ShareStates share_states_;
  ShareHeartbeats share_heartbeats_{core_, share_, share_states_};
  StreamsHeartbeats streams_heartbeats_{core_, streams_, growth_};
};

}  // namespace dohle::coordinator
