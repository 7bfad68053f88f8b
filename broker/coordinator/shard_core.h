// ShardCore holds the state that the parts of a shard share: the groups, the offsets, the timers, and the
// list of writes that are not committed yet.
//
// It performs no I/O. Writes and responses are collected in Effects, which the driver takes after each
// operation. The state changes immediately and is reverted if the write fails. This class is not thread-safe.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/coordinator/group.h"
#include "broker/coordinator/group_admission.h"
#include "broker/coordinator/group_config.h"
#include "broker/coordinator/group_records.h"
#include "broker/coordinator/offset_store.h"
#include "broker/coordinator/responses.h"
#include "broker/coordinator/timer_queue.h"
#include "broker/coordinator/versioned.h"
#include "lib/base/string_map.h"
#include "lib/env/clock.h"
#include "lib/env/random.h"

namespace dohle::coordinator {

struct Instant {
  int64_t wall_ms = 0;
  env::MonotonicTime monotonic;
};

// Records that must be appended atomically, in one batch.
struct Write {
  WritePosition position = 0;
  std::vector<Record> records;
};

struct Effects {
  std::vector<Write> writes;   // To be appended in order, after the writes of earlier operations.
  std::vector<Reply> replies;  // To be sent immediately.
};

class ShardCore {
 public:
  // A callback that receives the result of a write: kNone, or the error of the append.
  using Continuation = absl::AnyInvocable<void(kafka::ErrorCode)>;

  ShardCore(const GroupConfig& with_config, env::Random& with_random, std::shared_ptr<GroupBudget> budget)
      : config(with_config), random(with_random), admission(with_config, offsets, std::move(budget)) {}

  const GroupConfig& config;
  env::Random& random;
  Instant now;  // The time of the current operation.
  TimerQueue timers;
  OffsetStore offsets;
  GroupAdmission admission;

  // These methods return the newest version of a group, or null. A group's address is stable until its
  // removal is committed.
  Group* FindGroup(std::string_view id);
  Group* FindClassicGroup(std::string_view id);
  // Returns the group as of the last committed write, or null. It does not find a group whose creation is
  // uncommitted, and it still finds a group whose removal is uncommitted.
  const Group* FindCommittedGroup(std::string_view id) const;
  // Creates a group regardless of the memory limits. Use it only while loading.
  Group& CreateGroup(std::string_view id);
  // Creates a group if memory can be reserved for it and for `growth`. It replaces any group of the same id.
  Admission TryCreateGroup(std::string_view id, const GroupGrowth& growth);
  // Calls GroupAdmission::Settle() if the group exists.
  void SettleGroup(std::string_view id);
  // Inserts `group`, and replaces any group with the same ID.
  Group& PutGroup(std::unique_ptr<Group> group);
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
  void Respond(RequestId request, Response response);
  // Sends `response` when all writes so far are committed. If one of them fails, it sends an error instead.
  void RespondWhenCommitted(RequestId request, Response response);
  // Starts a write of `records`, which must not be empty. All changes since the previous call belong to this
  // write, and are reverted if it fails.
  void AppendRecords(std::vector<Record> records, Continuation continuation = nullptr);

  // While the shard is loading, every change counts as committed.
  void set_loading(bool loading) { loading_ = loading; }
  bool has_pending_writes() const { return !pending_.empty(); }
  WritePosition committed() const { return committed_; }

  void OnWritten(WritePosition position, int64_t base_offset);
  void OnWriteFailed(kafka::ErrorCode error);
  // Reverts and fails the writes from `first` onwards, which must come from the last operation. Earlier
  // writes are not affected.
  void OnWritesRefused(WritePosition first, kafka::ErrorCode error);
  // Fails the requests that wait for writes older than offsets.commit.timeout.ms. The writes are not
  // reverted, because they may still be committed.
  void ExpireWrites();
  env::MonotonicTime NextDeadline() const;

  // Fails the waiting JoinGroup and SyncGroup requests of a group that is being discarded.
  void DropGroup(Group& group, kafka::ErrorCode error);

  // Returns the size of the records that the running operation has appended so far.
  size_t appended_bytes() const { return appended_bytes_; }
  // Ends the running operation.
  Effects TakeEffects() {
    appended_bytes_ = 0;
    return std::exchange(effects_, {});
  }

 private:
  struct TouchedOffset {
    OffsetKey key;
    size_t record_index;  // The index of the offset's record within its write.
  };
  struct Touched {
    std::vector<std::string> groups;
    std::vector<TouchedOffset> offsets;
  };
  struct PendingWrite {
    WritePosition position;
    size_t record_count;
    Touched touched;
    Continuation continuation;
    std::vector<Reply> replies;
    env::MonotonicTime deadline;
    bool expired = false;
  };

  WritePosition next_position() const { return loading_ ? kLoaded : last_position_ + 1; }
  void CompleteWrite(PendingWrite& write, kafka::ErrorCode error);
  void SettleGroupsOf(const std::vector<TouchedOffset>& touched);
  // Reverts the `touched` groups and offsets to their state after the write `last`.
  void Revert(const Touched& touched, WritePosition last, kafka::ErrorCode error);
  env::MonotonicTime WriteDeadline() const {
    return now.monotonic + absl::Milliseconds(config.offsets_commit_timeout_ms);
  }

  bool loading_ = false;
  StringMap<Versioned<std::unique_ptr<Group>>> groups_;
  std::deque<PendingWrite> pending_;  // Ordered by position, and therefore by deadline.
  size_t expired_count_ = 0;          // The number of expired writes at the front of `pending_`.
  Touched touched_;                   // The changes since the last AppendRecords() call.
  WritePosition last_position_ = 0;
  WritePosition committed_ = 0;
  Effects effects_;
  size_t appended_bytes_ = 0;
};

}  // namespace dohle::coordinator
