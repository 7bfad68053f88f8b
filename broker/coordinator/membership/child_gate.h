// ChildGate withholds the children of a topic that keeps the order of its keys from a consumer group, until
// AdmitChild() admits them. The kinds of group pass every new assignment through a Filter, and start a new
// assignment when HasReleased() returns true.
//
// A new group with auto.offset.reset=latest would skip what a child receives while it is withheld, and would never pass
// the barrier of an idle parent. No request reveals that setting, so the gate asks the leaders where the members have
// started. If that was the end, the group gets the offsets of the moment at which it joined (see GrowthAnnouncements).
// For a running group, the offset that a member has looked up replaces a missing commit in a parent.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/assignors/assignor.h"
#include "broker/coordinator/state/child_admission.h"
#include "broker/coordinator/state/partition_log.h"
#include "broker/coordinator/state/shard_core.h"

namespace dohle::coordinator {

// A child that a group cannot read yet, or that it reads without the guarantee.
struct WaitingChild {
  std::string topic;
  int32_t partition = 0;
  ChildAdmission admission;
};

class ChildGate {
 public:
  // A group that commits nothing in a topic gets a child after this time.
  static constexpr absl::Duration kCommitPatience = absl::Seconds(90);

  // Both arguments must outlive this object. If `topics` is null, nothing is withheld.
  ChildGate(const ShardCore& core, const TopicLookup* topics) : core_(core), topics_(topics) {}

  // Checks the partitions of one assignment, and replaces the group's list of withheld partitions.
  class Filter {
   public:
    // Both arguments must outlive this object.
    Filter(const ChildGate& gate, Group& group);
    // Returns true if the partition must be removed from the assignment. That includes the partitions of such a topic
    // that this broker does not know yet.
    bool Withholds(std::string_view topic, int32_t partition);

   private:
    const ChildGate& gate_;
    Group& group_;
    // The decisions by topic and partition. The list is empty for a topic that does not keep the order of its keys.
    std::map<std::string, std::vector<ChildAdmission>, std::less<>> decisions_;
  };

  // Returns true if withheld children have become free, in which case the caller must start a new assignment. It
  // waits briefly for the other children, so that one rebalance serves all of them. Call it for every heartbeat.
  // `assigned` returns all partitions of the group's assignment, and is only called after a load or a failed write.
  bool HasReleased(Group& group, absl::FunctionRef<AssignedPartitions()> assigned) const;

  // Makes HasReleased() start a new assignment when `group` may read the partitions that were just added to `topic`,
  // whether or not the topic keeps the order of its keys. The leaders of some classic clients would otherwise notice
  // those partitions only minutes later.
  void OnGrowth(Group& group, const std::string& topic) const;

  // Starts the search for the start of `group` in each topic in which it waits and lacks an offset. Call it when a member
  // fetches its offsets, because the member looks up the missing ones next.
  void OnOffsetFetch(Group& group) const;

  // Returns the children of the subscribed topics for which the group waits, or which it reads without an offset in
  // the parent. For a group without members, it returns those for which a new member would wait.
  std::vector<WaitingChild> WaitsOf(const Group& group) const;

 private:
  bool Covers(const Group& group) const;
  bool KeepsKeyOrder(std::string_view topic) const;
  // Returns true if the group itself has committed an offset in the topic.
  bool HasCommitted(const Group& group, std::string_view name, const TopicLookup::OrderedTopic& topic) const;
  // Returns the decision for each partition. `tracked` gets the waits that begin now.
  std::vector<ChildAdmission> Decide(const Group& group, std::string_view name,
                                     const TopicLookup::OrderedTopic& topic,
                                     WithheldChildren::Topic& tracked) const;
  // Returns the decisions for the topic `name` and starts the waits. It returns none if the topic keeps no order.
  std::vector<ChildAdmission> DecideAndTrack(Group& group, std::string_view name) const;
  // Starts a search if the group lacks an offset in the topic `name`. See GroupStart for `joined_ms`.
  void FindStart(const Group& group, const std::string& name, WithheldChildren::Topic& tracked,
                 std::optional<int64_t> joined_ms) const;
  // Derives the withheld children from the assignment.
  void Recover(Group& group, absl::FunctionRef<AssignedPartitions()> assigned) const;

  const ShardCore& core_;
  const TopicLookup* topics_;
};

}  // namespace dohle::coordinator
