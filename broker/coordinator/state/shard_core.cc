#include "broker/coordinator/state/shard_core.h"

#include <algorithm>

#include "broker/coordinator/state/group_records.h"
#include "lib/kafka/codec.h"

namespace dohle::coordinator {
namespace {

// Reverts the writes after `last_kept`, and cancels the timers of the members that those writes had added.
void RevertGroup(Group& group, WritePosition last_kept, TimerQueue& timers) {
  const std::set<TimerId> before = group.Timers();
  group.Revert(last_kept);
  const std::set<TimerId> after = group.Timers();
  for (const TimerId timer : before) {
    if (!after.contains(timer)) timers.Cancel(timer);
  }
}

}  // namespace

Group* ShardCore::FindGroup(std::string_view id) {
  const auto found = groups_.find(id);
  if (found == groups_.end()) return nullptr;
  const std::unique_ptr<Group>* group = found->second.Latest();
  return group == nullptr ? nullptr : group->get();
}

std::vector<std::string> ShardCore::GroupIds() const {
  std::vector<std::string> ids;
  ids.reserve(groups_.size());
  for (const auto& [id, slot] : groups_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  return ids;
}

void ShardCore::AddKind(GroupType type, GroupKind* kind, std::initializer_list<int16_t> record_types) {
  DOHLE_CHECK(!kinds_.contains(type));
  kinds_[type] = kind;
  for (const int16_t record_type : record_types) {
    DOHLE_CHECK(!record_owners_.contains(record_type));
    record_owners_[record_type] = type;
  }
  // Classic groups are added first. Their tombstone removes a group of any kind in Apache Kafka, so it is
  // last.
  tombstone_order_.insert(tombstone_order_.begin(), record_types);
}

std::optional<GroupType> ShardCore::OwnerOfRecord(int16_t record_type) const {
  const auto found = record_owners_.find(record_type);
  return found == record_owners_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<Record> ShardCore::TombstonesOf(const Group& group) const {
  std::vector<Record> tombstones = group.Tombstones();
  for (const std::string& key : group.other_record_keys) tombstones.push_back({key, std::nullopt});
  std::ranges::stable_sort(tombstones, {}, [this](const Record& record) {
    return std::ranges::find(tombstone_order_, kafka::CoordinatorRecordType(record.key));
  });
  return tombstones;
}

ErrorCode ShardCore::Reserve(Group& group, const GroupGrowth& growth) {
  return admission.Report(admission.Reserve(group, growth), group.id(), growth.address, now.monotonic);
}

const Group* ShardCore::FindCommittedGroup(std::string_view id) const {
  const auto found = groups_.find(id);
  if (found == groups_.end()) return nullptr;
  const std::unique_ptr<Group>* group = found->second.Committed(committed());
  return group == nullptr ? nullptr : group->get();
}

Group& ShardCore::CreateGroup(GroupType type, std::string_view id) {
  DOHLE_CHECK(loading_);
  return PutGroup(KindOf(type).NewGroup(std::string(id)));
}

ErrorCode ShardCore::TryCreateGroup(GroupType type, std::string_view id, const GroupGrowth& growth) {
  // Replacing a group with members would leave their waiting requests without a response.
  DOHLE_CHECK(FindGroup(id) == nullptr || FindGroup(id)->member_count() == 0);
  auto group = KindOf(type).NewGroup(std::string(id));
  const ErrorCode error = Reserve(*group, growth);
  if (error != ErrorCode::kNone) return error;
  if (Group* replaced = FindGroup(id)) DropGroup(*replaced, ErrorCode::kRebalanceInProgress);
  PutGroup(std::move(group));
  return ErrorCode::kNone;
}

void ShardCore::SettleGroup(std::string_view id) {
  if (Group* group = FindGroup(id)) admission.Settle(*group);
}

void ShardCore::SettleGroupsOf(const std::vector<TouchedOffset>& touched) {
  for (size_t i = 0; i < touched.size(); ++i) {
    if (i == 0 || touched[i].key.group != touched[i - 1].key.group) SettleGroup(touched[i].key.group);
  }
}

Group& ShardCore::PutGroup(std::unique_ptr<Group> group) {
  Group& added = *group;
  groups_[added.id()].Set(std::move(group), next_position());
  if (!loading_) touched_.groups.push_back(added.id());
  return added;
}

void ShardCore::BeginGroupWrite(Group& group) {
  DOHLE_CHECK(!loading_);
  group.BeginWrite(next_position());
  touched_.groups.push_back(group.id());
}

void ShardCore::RemoveGroup(std::string_view id) {
  const auto found = groups_.find(id);
  if (found == groups_.end() || found->second.Latest() == nullptr) return;
  if (loading_) {
    groups_.erase(found);
    return;
  }
  DOHLE_CHECK((*found->second.Latest())->member_count() == 0);
  found->second.Set(std::nullopt, next_position());
  touched_.groups.emplace_back(id);
}

void ShardCore::PutOffset(std::string_view group, std::string_view topic, int32_t partition,
                          CommittedOffset offset, size_t record_index) {
  offsets.Put(group, topic, partition, std::move(offset), next_position());
  if (!loading_) {
    touched_.offsets.push_back({{std::string(group), std::string(topic), partition}, record_index});
  }
}

void ShardCore::EraseOffset(std::string_view group, std::string_view topic, int32_t partition) {
  offsets.Erase(group, topic, partition, next_position());
  if (!loading_) touched_.offsets.push_back({{std::string(group), std::string(topic), partition}, 0});
}

void ShardCore::RespondWhenCommitted(RequestId request, Response response) {
  writes_.RespondWhenCommitted(request, std::move(response), WriteDeadline());
}

// One record suffices, because compaction keeps the group's newest write. Large commits therefore do not grow.
void ShardCore::SetAddress(std::vector<Record>& records) {
  if (records.empty()) return;
  const StatusOr<std::string_view> group_id = GroupIdInKey(records.front().key);
  const Group* group = group_id.ok() ? FindGroup(*group_id) : nullptr;
  if (group != nullptr) records.front().address = group->reservation.first_address();
}

void ShardCore::AppendRecords(std::vector<Record> records, Continuation continuation) {
  DOHLE_CHECK(!loading_);
  DOHLE_CHECK(touched_.offsets.size() <= records.size());  // Each changed offset has a record.
  for (const TouchedOffset& offset : touched_.offsets) DOHLE_CHECK(offset.record_index < records.size());
  SetAddress(records);
  writes_.Append(std::move(records), std::exchange(touched_, {}), std::move(continuation), WriteDeadline());
}

void ShardCore::AppendTransactional(std::shared_ptr<const TransactionalWrite> transaction,
                                    std::vector<Record> records, KeyedOffsets staged, RequestId request,
                                    Response response) {
  DOHLE_CHECK(!loading_ && touched_.offsets.empty());
  DOHLE_CHECK(records.size() == (transaction->marker ? 1 : staged.size()));
  for (const auto& [key, offset] : staged) offsets.pending().BeginWrite(key, offset);
  if (!transaction->marker) SetAddress(records);
  touched_.transaction = transaction;
  touched_.staged = std::move(staged);
  // Other responses may wait for the same write, and a rejection must not fail them.
  Continuation respond = [this, request, reply = std::move(response)](ErrorCode error) mutable {
    if (error == ErrorCode::kNone) error = rejection_;
    if (error != ErrorCode::kNone) MakeError(reply, error);
    Respond(request, std::move(reply));
  };
  writes_.Append(std::move(records), std::exchange(touched_, {}), std::move(respond), WriteDeadline(),
                 std::move(transaction));
}

void ShardCore::EndTransaction(ProducerId producer, bool commit) {
  for (const std::string& id : offsets.EndTransaction(producer, commit)) {
    if (!loading_) SettleGroup(id);
  }
}

void ShardCore::EndTransactionalWrite(const Touched& touched, std::optional<int64_t> first_offset) {
  const TransactionalWrite& transaction = *touched.transaction;
  if (transaction.marker && first_offset)
    EndTransaction(transaction.marker->producer_id, transaction.marker->commit);
  for (size_t i = 0; i < touched.staged.size(); ++i) {
    const auto& [key, offset] = touched.staged[i];
    if (first_offset) {
      CommittedOffset written = offset;
      written.record_offset = *first_offset + static_cast<int64_t>(i);
      offsets.pending().Put(transaction.producer_id, key, std::move(written));
    }
    offsets.pending().EndWrite(key, offset);
  }
  if (!touched.staged.empty()) SettleGroup(touched.staged.front().first.group);
}

void ShardCore::OnWritten(WritePosition position, int64_t base_offset, ErrorCode rejection) {
  DOHLE_CHECK(touched_.offsets.empty());  // Earlier operations have written every offset that they changed.
  rejection_ = rejection;
  writes_.OnWritten(position, base_offset, [this](const Touched& touched, int64_t first_offset) {
    const bool accepted = rejection_ == ErrorCode::kNone;
    // A rejection also reaches the empty entries that hold the responses which arrived after the write had
    // timed out.
    DOHLE_CHECK(accepted || touched.offsets.empty());
    // A group that a rejected write has created stays, because later writes may use it. It expires if it is unused.
    if (touched.transaction != nullptr)
      EndTransactionalWrite(touched, accepted ? std::optional(first_offset) : std::nullopt);
    for (const TouchedOffset& offset : touched.offsets) {
      offsets.Commit(offset.key, committed(), first_offset + static_cast<int64_t>(offset.record_index));
    }
    for (const std::string& id : touched.groups) {
      const auto found = groups_.find(id);
      if (found == groups_.end()) continue;
      found->second.Commit(committed());
      // The oldest version is the one that this write has changed, even if a later write replaces it.
      const std::optional<std::unique_ptr<Group>>& group = found->second.Oldest();
      if (group) (*group)->Commit(committed());
      if (found->second.vacant()) groups_.erase(found);
    }
    SettleGroupsOf(touched.offsets);
  });
  rejection_ = ErrorCode::kNone;
}

std::set<std::string> ShardCore::OnWritesFailed(WritePosition first, ErrorCode error) {
  const WritePosition last = first - 1;
  std::set<std::string> reverted;
  writes_.Fail(first, error, [&](const Touched& touched) {
    if (touched.transaction != nullptr) EndTransactionalWrite(touched, std::nullopt);
    for (const TouchedOffset& offset : touched.offsets) offsets.Revert(offset.key, last);
    for (const std::string& id : touched.groups) {
      const auto found = groups_.find(id);
      if (found == groups_.end()) continue;
      found->second.Revert(
          last, [this, error](std::unique_ptr<Group>& group) { DropGroup(*group, ToGroupError(error)); });
      if (found->second.vacant()) groups_.erase(found);
      // The first visit of a group reverts all of its failed writes.
      if (!reverted.insert(id).second) continue;
      if (Group* group = FindGroup(id)) RevertGroup(*group, last, timers);
    }
    SettleGroupsOf(touched.offsets);
  });
  return reverted;
}

void ShardCore::DropGroup(Group& group, ErrorCode error) {
  // A timer holds copies of IDs for as long as the client chooses, and the budget stops counting them with the group.
  for (const TimerId timer : group.Timers()) timers.Cancel(timer);
  KindOf(group.type()).FailWaitingRequests(group, error);
}

}  // namespace dohle::coordinator
