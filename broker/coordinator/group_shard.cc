#include "broker/coordinator/group_shard.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/consumer/consumer_describe.h"
#include "broker/coordinator/consumer/embedded_protocol.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/base/rule.h"

namespace dohle::coordinator {
namespace {

// The pause between two turns of an expiry that has more to delete than one turn allows.
constexpr absl::Duration kExpiryTurnPause = absl::Milliseconds(100);
// Handling a timer counts as this much work towards kMaxBytesPerTurn.
constexpr size_t kBytesPerTimer = 1024;

AssignedPartitions PartitionsAssignedIn(const ClassicGroup& group, const TopicLookup& topics) {
  AssignedPartitions all;
  for (const Member& member : group.members()) {
    if (const std::optional<EmbeddedAssignment> assignment =
            ReadEmbeddedAssignment(member.assignment, topics))
      all.insert(all.end(), assignment->partitions.begin(), assignment->partitions.end());
  }
  return all;
}

}  // namespace

GroupShard::GroupShard(const GroupConfig& config, env::Random& random, const TopicLookup* topics,
                       std::shared_ptr<GroupBudget> budget, const ConsumerMetadata* metadata)
    : core_(config, random,
            budget != nullptr
                ? std::move(budget)
                : std::make_shared<GroupBudget>(config.max_bytes, config.max_bytes_per_address)),
      growth_(core_, topics),
      children_(core_, topics),
      offsets_(core_, growth_, topics),
      share_(core_, metadata),
      consumers_(core_, membership_, children_, metadata),
      streams_(core_, metadata),
      share_states_(core_, share_, topics) {}

Effects GroupShard::SettleAndTakeEffects(std::string_view group_id) {
  core_.SettleGroup(group_id);
  return core_.TakeEffects();
}

void GroupShard::RestartWaits(std::string_view group_id) {
  Group* group = core_.FindGroup(group_id);
  if (group == nullptr || group->member_count() > 0) return;
  group->withheld = WithheldChildren();
  growth_.RemoveUnusedStart(*group);
}

Effects GroupShard::Join(const Call& call, const kafka::JoinGroupRequest& request, Instant now) {
  core_.now = now;
  const EpochKind::MetadataPin pin(consumers_);
  RestartWaits(request.group_id);
  if (auto* group = core_.Find<ConsumerGroup>(request.group_id);
      group != nullptr && group->member_count() > 0) {
    // The start offsets come first, so that the join fails if their write fails.
    growth_.OnJoin(call, request);
    mixed_.Join(call, request, *group);
  } else {
    join_.Join(call, request);
    growth_.OnJoin(call, request);
  }
  return SettleAndTakeEffects(request.group_id);
}

Effects GroupShard::Sync(const Call& call, const kafka::SyncGroupRequest& request, Instant now) {
  core_.now = now;
  if (auto* group = core_.Find<ConsumerGroup>(request.group_id)) {
    growth_.OnAssignment(call, *group);
    mixed_.Sync(call, request, *group);
  } else if (auto* classic = core_.Find<ClassicGroup>(request.group_id);
             classic != nullptr && classic->IsLeader(request.member_id)) {
    SyncLeader(call, request, *classic);
  } else {
    sync_.Sync(call, request);
  }
  return SettleAndTakeEffects(request.group_id);
}

void GroupShard::SyncLeader(const Call& call, const kafka::SyncGroupRequest& request, ClassicGroup& group) {
  growth_.OnSync(call, group);
  if (!group.Is(GroupState::kCompletingRebalance) || request.generation_id != group.generation())
    return sync_.Sync(call, request);
  ChildGate::Filter filter(children_, group);
  const auto is_withheld = [&filter](std::string_view topic, int32_t index) {
    return filter.Withholds(topic, index);
  };
  std::optional<kafka::SyncGroupRequest> edited;
  for (size_t i = 0; i < request.assignments.size() && group.WaitsForParents(); ++i) {
    std::optional<std::string> rest =
        RemoveFromEmbeddedAssignment(request.assignments[i].assignment.view(), is_withheld);
    if (!rest) continue;
    if (!edited) edited = request;
    edited->assignments[i].assignment = kafka::Text(*std::move(rest));
  }
  growth_.OnAssignment(call, group);
  sync_.Sync(call, edited ? *edited : request);
}

Effects GroupShard::Heartbeat(const Call& call, const kafka::HeartbeatRequest& request, Instant now) {
  core_.now = now;
  Group* any = core_.FindGroup(request.group_id);
  if (any != nullptr) growth_.RemoveUnusedStart(*any);
  if (auto* group = GroupAs<ConsumerGroup>(any)) {
    mixed_.Heartbeat(call, request, *group);
    return SettleAndTakeEffects(request.group_id);
  }
  auto* classic = GroupAs<ClassicGroup>(any);
  const auto assigned = [&] { return PartitionsAssignedIn(*classic, *consumers_.Topics()); };
  if (classic != nullptr && classic->Is(GroupState::kStable) && children_.HasReleased(*classic, assigned))
    membership_.Rebalance(*classic, "it can now read new partitions");
  membership_.Heartbeat(call, request);
  return core_.TakeEffects();
}

Effects GroupShard::Leave(const Call& call, const kafka::LeaveGroupRequest& request, Instant now) {
  core_.now = now;
  if (auto* group = core_.Find<ConsumerGroup>(request.group_id)) {
    mixed_.Leave(call, request, *group);
  } else {
    membership_.Leave(call, request);
  }
  return SettleAndTakeEffects(request.group_id);
}

Effects GroupShard::ConsumerHeartbeat(const Call& call, const kafka::ConsumerGroupHeartbeatRequest& request,
                                      Instant now, std::optional<RegexJob>* job) {
  core_.now = now;
  const EpochKind::MetadataPin pin(consumers_);
  if (request.member_epoch == kJoinEpoch) RestartWaits(request.group_id);
  if (Group* group = core_.FindGroup(request.group_id)) growth_.RemoveUnusedStart(*group);
  std::optional<RegexJob> claimed = heartbeats_.Heartbeat(call, request);
  if (job != nullptr) *job = std::move(claimed);
  // Most heartbeats change nothing.
  return core_.appended_bytes() == 0 ? core_.TakeEffects() : SettleAndTakeEffects(request.group_id);
}

Effects GroupShard::OnRegexResolved(RegexJob job, std::string_view address, Instant now, bool* changed) {
  core_.now = now;
  const std::string group_id = job.group_id;
  const bool stored = FinishRegexJob(core_, consumers_, std::move(job), address);
  if (changed != nullptr) *changed = stored;
  return SettleAndTakeEffects(group_id);
}

Effects GroupShard::StreamsHeartbeat(const Call& call, const ParsedStreamsHeartbeat& heartbeat, Instant now,
                                     MissingStreamsTopics* missing) {
  core_.now = now;
  const EpochKind::MetadataPin pin(streams_);
  MissingStreamsTopics topics = streams_heartbeats_.Heartbeat(call, heartbeat);
  if (missing != nullptr) *missing = std::move(topics);
  const bool changed = core_.appended_bytes() > 0 || heartbeat.offsets || heartbeat.end_offsets;
  return changed ? SettleAndTakeEffects(heartbeat.request->group_id) : core_.TakeEffects();
}

Effects GroupShard::ShareHeartbeat(const Call& call, const kafka::ShareGroupHeartbeatRequest& request,
                                   Instant now, std::optional<ShareStateJob>* job) {
  core_.now = now;
  const EpochKind::MetadataPin pin(share_);
  share_heartbeats_.Heartbeat(call, request, job);
  return core_.appended_bytes() == 0 ? core_.TakeEffects() : SettleAndTakeEffects(request.group_id);
}

Effects GroupShard::PlanShareAlteration(const Call& call, ShareStateJob* job, Instant now) {
  core_.now = now;
  const EpochKind::MetadataPin pin(share_);
  share_states_.PlanAlteration(call, job);
  return SettleAndTakeEffects(job->group_id);
}

Effects GroupShard::PlanShareDeletion(const Call& call, bool all_topics, ShareStateJob* job, Instant now) {
  core_.now = now;
  share_states_.PlanDeletion(call, all_topics, job);
  return SettleAndTakeEffects(job->group_id);
}

std::optional<ShareStateJob> GroupShard::TakeShareCheck(std::string_view group_id, Instant now) {
  core_.now = now;
  return share_states_.TakeCheck(group_id);
}

Effects GroupShard::PlanShareRepair(const Call& call, ShareStateJob* job, Instant now) {
  core_.now = now;
  share_states_.PlanRepair(call, job);
  return SettleAndTakeEffects(job->group_id);
}

Effects GroupShard::PlanShareRelease(const Call& call, const std::vector<std::string>& mirrors,
                                     ShareStateJob* job, Instant now) {
  core_.now = now;
  const EpochKind::MetadataPin pin(share_);
  share_states_.PlanRelease(call, mirrors, job);
  return SettleAndTakeEffects(job->group_id);
}

Effects GroupShard::FinishShareJob(const Call& call, const ShareStateJob& job, Instant now) {
  core_.now = now;
  share_states_.Finish(call, job);
  return SettleAndTakeEffects(job.group_id);
}

Effects GroupShard::Commit(const Call& call, const kafka::OffsetCommitRequest& request, Instant now,
                           std::shared_ptr<const TransactionalWrite> transaction) {
  core_.now = now;
  if (kafka::IsGrowthGroup(request.group_id)) {
    DOHLE_CHECK(transaction == nullptr);
    growth_.Announce(call, request);
  } else {
    offsets_.Commit(call, request, std::move(transaction));
  }
  // A classic assignment names its topics, so it may still have the children of the topic that a restore has replaced.
  ClassicGroup* classic = call.from_restore ? core_.Find<ClassicGroup>(request.group_id) : nullptr;
  if (classic != nullptr && classic->Is(GroupState::kStable) && !children_.WaitsOf(*classic).empty())
    membership_.Rebalance(*classic, "a restore has moved its offsets below a barrier");
  return SettleAndTakeEffects(request.group_id);
}

Effects GroupShard::Import(RequestId request, const MirrorOffsets& source, ImportResult* result,
                           Instant now) {
  core_.now = now;
  offsets_.Import(request, source, result);
  return SettleAndTakeEffects(source.group);
}

Effects GroupShard::WriteMarker(RequestId request, const kafka::TransactionMarker& marker, Instant now) {
  core_.now = now;
  auto transaction = std::make_shared<TransactionalWrite>();
  transaction->marker = marker;
  core_.AppendTransactional(std::move(transaction), std::vector<Record>(1), {}, request, MarkerResponse());
  return core_.TakeEffects();
}

Effects GroupShard::Fetch(const Call& call, const FetchGroupRequest& request, bool require_stable,
                          Instant now) {
  core_.now = now;
  offsets_.Fetch(call, request, require_stable);
  // A member names its partitions, whereas a monitoring tool usually asks for all offsets.
  Group* group = request.topics ? core_.FindGroup(request.group_id) : nullptr;
  if (group != nullptr) children_.OnOffsetFetch(*group);
  return core_.TakeEffects();
}

Effects GroupShard::Delete(const Call& call, const kafka::OffsetDeleteRequest& request, Instant now) {
  core_.now = now;
  offsets_.Delete(call, request);
  return core_.TakeEffects();
}

Effects GroupShard::DeleteGroups(const Call& call, const std::vector<std::string_view>& group_ids,
                                 Instant now) {
  core_.now = now;
  offsets_.DeleteGroups(call, group_ids);
  return core_.TakeEffects();
}

Effects GroupShard::OnTopicsDeleted(const std::vector<DeletedTopic>& topics, Instant now, bool* finished) {
  core_.now = now;
  std::vector<TopicId> ids;
  for (const DeletedTopic& topic : topics) ids.push_back(topic.id);
  const bool removed_all = offsets_.OnTopicsDeleted(topics) && share_states_.OnTopicsDeleted(ids);
  if (finished != nullptr) *finished = removed_all;
  return core_.TakeEffects();
}

Effects GroupShard::OnTopicsGrowing(const std::vector<std::string>& topics, Instant now) {
  core_.now = now;
  growth_.OnTopicsGrowing(topics);
  for (const std::string& id : core_.GroupIds()) {
    Group* group = core_.FindGroup(id);
    if (group == nullptr) continue;
    for (const std::string& topic : topics) children_.OnGrowth(*group, topic);
  }
  return core_.TakeEffects();
}

Effects GroupShard::Expire(Instant now) {
  core_.now = now;
  offsets_.Expire();
  return core_.TakeEffects();
}

Effects GroupShard::OnWritten(WritePosition position, Offset base_offset, Instant now) {
  core_.now = now;
  core_.OnWritten(position, base_offset.value());
  return core_.TakeEffects();
}

Effects GroupShard::OnTransactionalWrite(WritePosition position, PartitionLog::TransactionalResult result,
                                         Instant now) {
  core_.now = now;
  core_.OnWritten(position, result.base_offset.value(), result.rejection);
  return core_.TakeEffects();
}

Effects GroupShard::OnWritesRefused(WritePosition first, ErrorCode error, Instant now) {
  core_.now = now;
  for (const std::string& id : core_.OnWritesFailed(first, error)) Resume(id);
  return core_.TakeEffects();
}

Effects GroupShard::Advance(Instant now) {
  core_.now = now;
  core_.ExpireWrites();
  for (size_t work_bytes = 0; work_bytes < kMaxBytesPerTurn; work_bytes += kBytesPerTimer) {
    const std::optional<TimerQueue::Due> due = core_.timers.PopDue(now.monotonic);
    if (!due) break;
    if (due->id == expiry_timer_) {
      const bool finished = offsets_.Expire();
      ScheduleExpiry(finished ? absl::Milliseconds(core_.config.offsets_retention_check_interval_ms)
                              : kExpiryTurnPause);
      continue;
    }
    Group* group = core_.FindGroup(due->timer.group);
    if (group == nullptr) continue;
    work_bytes += core_.KindOf(group->type()).OnTimer(*group, *due);
    core_.SettleGroup(due->timer.group);  // The timer may have replaced the group.
  }
  return core_.TakeEffects();
}

void GroupShard::Resume(std::string_view group_id) {
  Group* group = core_.FindGroup(group_id);
  if (group == nullptr) return;
  group->withheld.known = false;
  core_.KindOf(group->type()).StartTimers(*group);
  core_.admission.Settle(*group);
}

void GroupShard::ScheduleExpiry(absl::Duration delay) {
  expiry_timer_ = core_.timers.Schedule(core_.now.monotonic + delay, {});
}

void GroupShard::StartLoading(Instant now) {
  core_.now = now;
  core_.set_loading(true);
}

Status GroupShard::Replay(Offset offset, ProducerId producer, std::string_view key,
                          std::optional<std::string_view> value) {
  return replay_.Replay(offset, producer, key, value);
}

void GroupShard::ReplayAddress(std::string_view key, std::string_view address) {
  replay_.ReplayAddress(key, address);
}

Effects GroupShard::OnLoaded(Instant now) {
  core_.now = now;
  std::vector<std::vector<Record>> repairs = replay_.Finish();
  core_.set_loading(false);
  for (std::vector<Record>& records : repairs) core_.AppendRecords(std::move(records));
  if (!DOHLE_RULE(load_pending_offsets)) core_.offsets.pending() = PendingOffsets();
  for (const std::string& id : core_.GroupIds()) Resume(id);
  replay_.ChargeAddresses();
  growth_.OnLoaded();
  ScheduleExpiry(absl::Milliseconds(core_.config.offsets_retention_check_interval_ms));
  return core_.TakeEffects();
}

Effects GroupShard::OnUnloaded() {
  for (const std::string& id : core_.GroupIds()) {
    if (Group* group = core_.FindGroup(id)) core_.DropGroup(*group, ErrorCode::kNotCoordinator);
  }
  core_.OnWritesFailed(core_.committed() + 1, ErrorCode::kNotCoordinator);
  Effects effects = core_.TakeEffects();
  effects.writes.clear();
  return effects;
}

kafka::DescribeGroupsResponse::DescribedGroup GroupShard::Describe(std::string_view group_id,
                                                                   int16_t version) const {
  return DescribeClassicGroup(group_id, core_.FindCommittedGroup(group_id), version);
}

kafka::ConsumerGroupDescribeResponse::DescribedGroup GroupShard::DescribeConsumerGroup(
    std::string_view group_id) const {
  return DescribeConsumers(group_id, core_.FindCommittedGroup(group_id), *consumers_.Topics(), core_.config);
}

void GroupShard::List(const GroupFilter& filter,
                      std::vector<kafka::ListGroupsResponse::ListedGroup>* groups) const {
  std::vector<const Group*> matching;
  for (const auto& [id, slot] : core_.groups()) {
    const std::unique_ptr<Group>* group = slot.Committed(core_.committed());
    if (group != nullptr && !kafka::IsGrowthGroup(id) && filter.Matches(**group))
      matching.push_back(group->get());
  }
  std::ranges::sort(matching, {}, &Group::id);
  for (const Group* group : matching) {
    auto& listed = groups->emplace_back();
    listed.group_id = Own(group->id());
    listed.protocol_type = Own(group->ListedProtocolType());
    listed.group_state = ToString(group->state());
    listed.group_type = ToString(group->type());
  }
}

std::vector<GroupView::Offset> GroupShard::ViewOffsets(std::string_view group_id) const {
  std::vector<GroupView::Offset> view;
  const OffsetStore::Topics* topics = core_.offsets.Find(group_id);
  if (topics == nullptr) return view;
  for (const auto& [topic, partitions] : *topics) {
    for (const auto& [index, slot] : partitions) {
      const CommittedOffset* offset = slot.Committed(core_.committed());
      if (offset != nullptr) view.push_back({topic, index, offset});
    }
  }
  return view;
}

}  // namespace dohle::coordinator
