// ShardCore holds the state that the parts of a shard share: the groups, the offsets, the timers, and the
// list of writes that are not committed yet.
//
// It performs no I/O. The state changes immediately and is reverted if the write fails (see
// runtime/pending_writes.h). This class is not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/coordinator/runtime/pending_writes.h"
#include "broker/coordinator/state/group.h"
#include "broker/coordinator/state/group_admission.h"
#include "broker/coordinator/state/group_kind.h"
#include "broker/coordinator/state/group_records.h"
#include "broker/coordinator/state/responses.h"
#include "lib/env/random.h"

namespace dohle::coordinator {

class ShardCore {
 public:
  ShardCore(const GroupConfig& with_config, env::Random& with_random, std::shared_ptr<GroupBudget> budget)
      : config(with_config), random(with_random), admission(with_config, offsets, std::move(budget)) {}

  const GroupConfig& config;
  env::Random& random;
  Instant now;  // The time of the current operation.
  TimerQueue timers;
  OffsetStore offsets;
  GroupAdmission admission;
  // Receives the duration of each completed rebalance. It may be empty.
  std::function<void(GroupType, absl::Duration)> on_rebalance;

  // Returns the time `delay_ms` after the current operation.
  env::MonotonicTime After(int64_t delay_ms) const { return now.monotonic + absl::Milliseconds(delay_ms); }

  // Makes `kind` responsible for the groups of `type`. A kind calls this in its constructor. `record_types`
  // must be in the order in which Apache Kafka deletes them, because it fails to load a log in which the
  // tombstone of a member or a group precedes those of its parts.
  void AddKind(GroupType type, GroupKind* kind, std::initializer_list<int16_t> record_types);
  GroupKind& KindOf(GroupType type) const { return *kinds_.at(type); }
  // Returns the type of the groups that write records of `record_type`, or nullopt if there is none.
  std::optional<GroupType> OwnerOfRecord(int16_t record_type) const;
  // Returns the tombstones for all records of `group` except its offsets, in a valid order.
  std::vector<Record> TombstonesOf(const Group& group) const;

  // These methods return the newest version of a group, or null. A group's address is stable until its
  // removal is committed.
  Group* FindGroup(std::string_view id);
  template <typename T>
  T* Find(std::string_view id) {
    return GroupAs<T>(FindGroup(id));
  }
  // Returns the group as of the last committed write, or null. It does not find a group whose creation is
  // uncommitted, and it still finds a group whose removal is uncommitted.
  const Group* FindCommittedGroup(std::string_view id) const;
  // Creates a group regardless of the memory limits. Use it only while loading.
  Group& CreateGroup(GroupType type, std::string_view id);
  // Creates a group if memory can be reserved for it and for `growth`, and replaces any group with the same
  // ID, which must have no members. Returns the result of Reserve().
  ErrorCode TryCreateGroup(GroupType type, std::string_view id, const GroupGrowth& growth);
  // Returns the result of GroupAdmission::Reserve(), and reports a refusal in the metrics and the log.
  ErrorCode Reserve(Group& group, const GroupGrowth& growth);
  // Calls GroupAdmission::Settle() if the group exists.
  void SettleGroup(std::string_view id);
  // Inserts `group`, and replaces any group with the same ID.
  Group& PutGroup(std::unique_ptr<Group> group);
  // Makes the following changes of `group` part of the next AppendRecords() call.
  void BeginGroupWrite(Group& group);
  // Removes a group as part of the next AppendRecords() call. Except while loading, it must have no members.
  void RemoveGroup(std::string_view id);
  const StringMap<Versioned<std::unique_ptr<Group>>>& groups() const { return groups_; }
  // Returns the IDs of all groups. They are sorted, so that the order of processing does not depend on a
  // hash.
  std::vector<std::string> GroupIds() const;

  // These methods change an offset as part of the next AppendRecords() call. `record_index` is the index of
  // the offset's record in that write.
  void PutOffset(std::string_view group, std::string_view topic, int32_t partition, CommittedOffset offset,
                 size_t record_index);
  void EraseOffset(std::string_view group, std::string_view topic, int32_t partition);

  // Sends `response` at the end of the current operation.
  void Respond(RequestId request, Response response) { writes_.Respond(request, std::move(response)); }
  // Sends `response` when all writes so far are committed. If one of them fails or takes longer than
  // offsets.commit.timeout.ms, it sends an error instead.
  void RespondWhenCommitted(RequestId request, Response response);
  // Starts a write of `records`, which must not be empty. All changes since the previous call belong to this
  // write, and are reverted if it fails.
  void AppendRecords(std::vector<Record> records, Continuation continuation = nullptr);

  using KeyedOffsets = std::vector<std::pair<OffsetKey, CommittedOffset>>;
  // Starts a write in a producer's transaction, and sends `response` or an error when the write has ended. The
  // offsets become pending, or the marker takes effect, only when the write is committed. `records` has one
  // record for each of `staged`, or one placeholder for a marker.
  void AppendTransactional(std::shared_ptr<const TransactionalWrite> transaction, std::vector<Record> records,
                           KeyedOffsets staged, RequestId request, Response response);
  // Commits or discards the pending offsets of `producer`, whose marker is in the log.
  void EndTransaction(ProducerId producer, bool commit);

  // While the shard is loading, every change counts as committed.
  void set_loading(bool loading) { loading_ = loading; }
  WritePosition committed() const { return writes_.committed(); }

  // These methods commit the writes up to `position`, or revert and fail those from `first` onwards.
  // `rejection` is the reason why the log has rejected the write, which must then be a single transactional one.
  void OnWritten(WritePosition position, int64_t base_offset, ErrorCode rejection = ErrorCode::kNone);
  // Returns the IDs of the groups that the failed writes had created, replaced, removed or changed.
  // Their timers may be missing.
  std::set<std::string> OnWritesFailed(WritePosition first, ErrorCode error);
  void ExpireWrites() { writes_.Expire(now.monotonic); }
  env::MonotonicTime NextDeadline() const { return std::min(timers.Next(), writes_.NextDeadline()); }

  // Fails the waiting requests of a group that is being discarded, and cancels its
  // timers. The group itself is not removed.
  void DropGroup(Group& group, ErrorCode error);

  // Returns the size of the records that the running operation has appended so far.
  size_t appended_bytes() const { return writes_.appended_bytes(); }
  // Ends the running operation.
  Effects TakeEffects() { return writes_.TakeEffects(); }

 private:
  struct TouchedOffset {
    OffsetKey key;
    size_t record_index;  // The index of the offset's record within its write.
  };
  struct Touched {
    std::vector<std::string> groups;
    std::vector<TouchedOffset> offsets;
    std::shared_ptr<const TransactionalWrite> transaction;  // Null for an ordinary write.
    KeyedOffsets staged;  // The offsets of a transactional write, in the order of their records.
  };

  WritePosition next_position() const { return loading_ ? kLoaded : writes_.next_position(); }
  // Names the address of the group in the first record of a write.
  void SetAddress(std::vector<Record>& records);
  void SettleGroupsOf(const std::vector<TouchedOffset>& touched);
  // Ends a transactional write. `first_offset` is the offset of its first record, or nullopt if it has failed.
  void EndTransactionalWrite(const Touched& touched, std::optional<int64_t> first_offset);
  env::MonotonicTime WriteDeadline() const { return After(config.offsets_commit_timeout_ms); }

  std::map<GroupType, GroupKind*> kinds_;
  std::map<int16_t, GroupType> record_owners_;
  std::vector<int16_t> tombstone_order_;
  bool loading_ = false;
  ErrorCode rejection_ = ErrorCode::kNone;  // The argument of OnWritten() while that method runs.
  StringMap<Versioned<std::unique_ptr<Group>>> groups_;
  PendingWrites<Response, Touched> writes_{MakeError};
  Touched touched_;  // The changes since the last AppendRecords() call.
};

}  // namespace dohle::coordinator
