// Group is the state that every kind of group has, and the questions that the shared code asks about a
// group. A derived class only keeps the books. Its protocol, with the timers and responses, is a GroupKind.
//
// The class is part of a shard's state machine and is not thread-safe.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>
#include "absl/functional/any_invocable.h"
#include "broker/coordinator/runtime/effects.h"
#include "broker/coordinator/state/group_budget.h"
#include "broker/coordinator/state/timer_queue.h"
#include "lib/base/uuid.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/subscribed_topics.h"

namespace dohle::coordinator {

using kafka::ErrorCode;
using kafka::SubscriptionParser;

enum class GroupState : uint8_t {
  kEmpty,
  kPreparingRebalance,   // Only for classic groups.
  kCompletingRebalance,  // Only for classic groups.
  kStable,
  kDead,
  kAssigning,    // The target assignment is outdated.
  kReconciling,  // A member has not reached the target assignment.
  kNotReady,     // Only for streams groups: a topic of the topology is missing.
  kLast = kNotReady,
};
// Returns the name that DescribeGroups reports, such as "PreparingRebalance".
std::string_view ToString(GroupState state);

// The kinds of group that the Kafka protocol defines.
enum class GroupType : uint8_t { kClassic, kConsumer, kShare, kStreams, kLast = kStreams };
std::string_view ToString(GroupType type);

// Describes the members for the lag metrics. The views are valid until the group changes.
struct MemberSummary {
  std::vector<std::string_view> topics;      // The topics that the members consume.
  std::vector<std::string_view> client_ids;  // One entry for each member whose assignment is known.
  int32_t idle_members = 0;                  // The members that have no partition and wait for none.
  int64_t assigned_ms = 0;                   // The wall-clock time of the last rebalance, if it is positive.
  // The partitions for which a share group has a state in a share coordinator, in ascending order.
  std::vector<std::pair<TopicId, int32_t>> share_partitions;
  std::string_view client_host;  // The address of one of the members.
};

struct GroupStart;

// The partitions that were removed from a group's assignment. ChildGate maintains it, and it is not written to the log.
struct WithheldChildren {
  struct Topic {
    Uuid id;
    std::set<int32_t> partitions;
    int64_t tracked_since_ms = 0;  // The wall-clock time of the first decision for the running members.
    // For each child, the time since which the group may read its parent and has committed nothing in the topic.
    std::map<int32_t, env::MonotonicTime> without_offset_since;
    // The children that the running members were denied first, and the wall-clock and monotonic times of that decision.
    std::set<int32_t> first_withheld;
    int64_t first_withheld_ms = 0;
    env::MonotonicTime first_withheld_at;
    std::shared_ptr<const GroupStart> start;  // The latest search for the group's start, or null.
    bool start_removed = false;               // True if the result of that search must not be stored again.
  };
  // The topics that keep the order of their keys, even those of which nothing is withheld.
  std::map<std::string, Topic, std::less<>> topics;
  bool known = false;  // False if the partitions must be derived from the assignment again.
  env::MonotonicTime assigned_at;
  env::MonotonicTime next_check;
  std::optional<env::MonotonicTime> free_since;  // The time at which the first of the partitions became free.
};

// The default implementations of the virtual methods are right for a group without members.
class Group {
 public:
  Group(GroupType type, std::string id) : type_(type), id_(std::move(id)) {}
  virtual ~Group() = default;

  GroupType type() const { return type_; }
  const std::string& id() const { return id_; }
  bool Is(GroupState wanted) const { return state() == wanted; }

  virtual GroupState state() const { return GroupState::kEmpty; }
  virtual size_t member_count() const { return 0; }
  // Returns the estimated memory of everything but the offsets. It must take constant time.
  virtual size_t member_bytes() const { return 0; }
  // Returns the protocol type that ListGroups reports.
  virtual std::string_view ListedProtocolType() const { return ToString(type_); }
  // The summary includes only the topics that the filter accepts.
  virtual MemberSummary SummarizeMembers(const SubscriptionParser::Filter&) const { return {}; }

  // Returns whether the group can have committed offsets. The progress of a share group is stored elsewhere.
  virtual bool StoresOffsets() const { return true; }
  // Returns whether a member may be consuming the topic. Its offsets then neither expire nor can be deleted.
  virtual bool IsSubscribedTo(std::string_view /*topic*/) const { return false; }
  // Returns the subscribed topics that the filter accepts, including those of members that are still joining.
  virtual std::vector<std::string_view> Subscriptions(const SubscriptionParser::Filter&) const { return {}; }
  // Returns whether the group gets a new partition only after its parent, if the topic keeps the order of its keys.
  virtual bool WaitsForParents() const { return false; }
  // Returns kNone, or the error for an OffsetFetch request. Tools send no member ID and a negative epoch.
  virtual ErrorCode ValidateFetch(std::string_view /*member_id*/, int32_t /*epoch*/) const {
    return ErrorCode::kNone;
  }
  // Returns whether OffsetDelete may remove the offsets of the topics that no member subscribes to.
  virtual bool AllowsOffsetDeletion() const { return true; }
  // Returns whether those offsets may expire now. An empty group expires with its last offset.
  virtual bool AllowsExpiry() const { return true; }
  // Returns the start of the retention period of an offset that was committed at `commit_ms`.
  virtual int64_t RetentionStartMs(int64_t commit_ms) const { return commit_ms; }
  // Returns whether members may be running, so that the group must be neither deleted nor replaced.
  virtual bool IsInUse(int64_t /*now_ms*/) const { return !Is(GroupState::kEmpty); }
  // Returns whether JoinGroup may replace the unused group with a classic group, which keeps the offsets.
  virtual bool MayBecomeClassic() const { return true; }

  // Returns the timers of the group and its members. They may include kNoTimer and timers that have fired.
  virtual std::set<TimerId> Timers() const { return {}; }
  // Returns tombstones for the records that describe the derived class's state, in any order.
  virtual std::vector<Record> Tombstones() const { return {}; }

  // Attributes the following calls of Remember() to the write at `position`. The initial position is kLoaded,
  // whose changes cannot be reverted.
  void BeginWrite(WritePosition position) { position_ = position; }
  // Forgets the replaced values of the writes up to `committed`.
  void Commit(WritePosition committed);
  // Reverts the changes of all writes after `last_kept`. An override must call this method too.
  virtual void Revert(WritePosition last_kept);
  bool HasUncommittedChanges() const { return !undo_.empty(); }

  GroupReservation reservation;  // GroupAdmission maintains it.
  WithheldChildren withheld;
  // The keys of records in the log that Tombstones() omits, such as those of an earlier kind of the group.
  std::set<std::string> other_record_keys;
  // True if the log has records of an unknown type for this group. A newer broker may need its offsets.
  bool has_unknown_records = false;

 protected:
  // A setter passes the function that restores the value which it has replaced. A failed write is then
  // reverted without a copy of the group. `restore` may call the setters.
  void Remember(absl::AnyInvocable<void()> restore);

 private:
  struct Undo {
    WritePosition position;
    absl::AnyInvocable<void()> restore;
  };

  const GroupType type_;
  const std::string id_;
  WritePosition position_ = kLoaded;
  std::list<Undo> undo_;  // In the order of the changes.
};

// Returns `group` as the derived class T, which may be const. Returns null if it is null or of another kind.
template <typename T, typename Base>
T* GroupAs(Base* group) {
  return group != nullptr && group->type() == T::kType ? static_cast<T*>(group) : nullptr;
}

}  // namespace dohle::coordinator
