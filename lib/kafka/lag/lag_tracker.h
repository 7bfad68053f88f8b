// Computes consumer lag from committed offsets, log bounds and arrival times. The tracker performs no
// I/O: LagMeter asks it what must be read, and passes the responses back. It is not thread-safe.
//
// The tracker remembers the last response for each partition. A leader that does not respond therefore leaves
// the lag at its last known value, marked as stale, and never removes the partition from a sum.
//
// A Dohle leader reports when its records arrived. For other leaders, the tracker records how the end offset
// grows. The lag of records that existed before its first measurement is then a lower bound.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/kafka/lag/group_judge.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "lib/kafka/partition_history.h"

namespace dohle::kafka::lag {

struct TopicLeaders {
  std::string topic;
  TopicId id;
  std::vector<NodeId> leaders;  // Indexed by partition. kNoNode marks an offline partition.
};

// Maps topics to offsets by partition.
using TopicOffsets = std::map<std::string, std::map<int32_t, int64_t>, std::less<>>;

// The part of a share group's state in one partition that its start offset does not describe.
struct ShareProgress {
  // False if the state could not be read. The lag is then unknown.
  bool known = true;
  // The number of records after the start offset that are acknowledged or archived.
  int64_t delivery_complete_count = 0;
  // The lag that DescribeShareGroupOffsets has reported, which that API returns instead of the count.
  std::optional<int64_t> reported_lag = std::nullopt;
};

struct ConsumerGroup {
  std::string id;
  int32_t members = 0;
  // Maps each topic that the group consumes to the committed offsets by partition, which may be empty.
  TopicOffsets topics;
  // True if the coordinator did not respond, so that these values come from an earlier response.
  bool stale = false;
  // The members that have no partition and wait for none. It is 0 while a classic group rebalances.
  int32_t idle_members = 0;

  // The remaining fields are optional. They locate the group in partitions without a committed offset. Without
  // them, a new group is assumed to have joined when the tracker first saw it.
  std::optional<int64_t> assigned_ms = std::nullopt;  // The time of the latest rebalance.
  std::vector<uint32_t> clients =
      {};                           // OffsetLookups::HashClientId() of the members that have an assignment.
  TopicOffsets start_offsets = {};  // The positions that the group's coordinator has determined.

  GroupType type = GroupType::kClassic;
  // The progress of a share group by topic and partition. `topics` holds its start offsets.
  std::map<std::string, std::map<int32_t, ShareProgress>, std::less<>> share_progress = {};

  uint32_t address_hash = 0;  // Identifies the client that has created the group. It is 0 if that is unknown.
  // Returns the key under which the group gets its share of the limits on measurements and series. Groups with members
  // have a share of their own, because a client can leave any number of empty groups behind.
  uint64_t owner() const { return uint64_t{address_hash} * 2 + (members > 0 ? 1U : 0U); }

  // If false, the lag in a partition without a committed offset is unknown unless the partition is empty, or the
  // group has other offsets for the topic and no members. Set it if the coordinator's knowledge is unavailable.
  bool estimate_start = true;
  bool incomplete = false;  // See GroupSize::incomplete.

  // Maps each partition that the coordinator withholds to keep the order of keys to the partition that the group must
  // finish first.
  TopicOffsets withheld = {};
  // Has an entry for each such partition that the group has got only because it commits no offset in the parent.
  TopicOffsets released_without_offset = {};

  // The topics for which the group has offsets, although it has members and none of them consumes the topic. An example
  // is the changelog of a stream processor. They have a lag, but no effect on the verdict. In ascending order.
  std::vector<std::string> unassigned_topics = {};

  // Adds the topics to which the members are subscribed or assigned. Call it after the offsets have been added.
  template <typename Names>
  void AddMemberTopics(const Names& names) {
    const std::set<std::string_view> consumed(names.begin(), names.end());
    for (const auto& [topic, offsets] : topics) {
      if (members > 0 && !consumed.empty() && !consumed.contains(topic)) unassigned_topics.push_back(topic);
    }
    for (const std::string_view topic : consumed) topics.try_emplace(std::string(topic));
  }
};

// The search for the oldest record that a group has not read.
struct RecordSearch {
  TopicPartition partition;
  int64_t position = 0;  // The group's first unread offset.
  // The offset at which the search continues. There is no record between `position` and this offset.
  int64_t next_offset = 0;
  int64_t end = 0;                      // The search stops at this offset.
  std::optional<int64_t> timestamp_ms;  // Set when the record has been found.
  bool read_committed = false;          // If true, the records of aborted transactions are skipped.
  bool is_append_time = false;          // True if the broker has set `timestamp_ms`.
  // The offset of the record, if it was decoded. Compaction can leave a gap before it.
  int64_t record_offset = 0;
  bool guessed = false;  // True if `next_offset` has passed offsets that the leader did not return.

  bool finished() const { return timestamp_ms.has_value() || next_offset >= end; }
};

class LagTracker {
 public:
  // A measurement covers about this many pairs of group and partition. A subscription of a few bytes gives a
  // group a lag in every partition of a topic, so clients could otherwise exhaust the memory. Above the
  // limit, the tracker omits whole topics from a group's lag, never single partitions. The owners with
  // the most pairs lose the topics that cost the most memory, which depends on the number of partitions and on
  // the length of the group id.
  static constexpr size_t kMaxMeasuredPartitions = 2'000'000;
  // PendingSearches() returns at most this many searches for one partition. Each of them needs its own Fetch
  // request.
  static constexpr size_t kMaxSearchesPerPartition = 256;

  // Starts a measurement of `topics` and `groups`. Forgets all other topics and groups, and topics whose id
  // has changed. Offsets that a group has committed for a topic outside of `topics` are ignored.
  void Begin(std::vector<TopicLeaders> topics, std::vector<ConsumerGroup> groups);

  // Returns the partitions whose bounds must be read, by leader.
  std::map<NodeId, std::vector<TopicPartition>> PartitionsByLeader() const;
  void SetBounds(const TopicPartition& partition, LogBounds bounds, int64_t now_ms);

  // Returns whether the history of `partition`, whose bounds have been set, must be read.
  bool NeedsHistory(const TopicPartition& partition);
  // Stores the leader's response. `history` is empty if the leader keeps none.
  void SetHistory(const TopicPartition& partition, std::optional<PartitionHistory> history);

  // Returns the searches that are needed in `partitions`, whose bounds have been set. The partitions that
  // have waited longest come first, so that a caller with a limited budget serves all of them in turn.
  std::vector<RecordSearch> PendingSearches(const std::vector<TopicPartition>& partitions, int64_t now_ms);
  // Stores the result of a finished search. All times are in milliseconds since the epoch.
  void SetResult(const RecordSearch& search, int64_t now_ms);

  // Returns the lag according to everything that is known at this moment, with the verdict on each group.
  std::shared_ptr<const LagSnapshot> Finish(int64_t now_ms);

 private:
  struct SearchResult {
    int64_t next_offset = 0;
    std::optional<int64_t> timestamp_ms;
    int64_t searched_ms = 0;
    bool is_append_time = false;
    int64_t record_offset = 0;
    bool guessed = false;
  };
  // The position of one group in one partition.
  struct Position {
    const ConsumerGroup* group = nullptr;
    int64_t offset = 0;
    PositionSource source = PositionSource::kUnknown;
    // True if the state of a share group could not be read, so `source` stays unknown.
    bool unreadable = false;
  };
  struct Partition {
    NodeId leader = kNoNode;
    std::optional<LogBounds> bounds;
    bool bounds_are_current = false;
    int64_t bounds_ms = 0;            // The time when `bounds` was read.
    bool truncated = false;           // True if the log has become shorter since the previous snapshot.
    ArrivalTimes arrivals;            // It is kept only while a group consumes the partition.
    NodeId arrivals_from = kNoNode;   // The last leader whose arrival times were adopted.
    std::vector<Position> positions;  // One entry for each consuming group, in the order of `groups_`.
    std::map<int64_t, SearchResult> results;  // The key is the position at which the search began.
    int64_t searched_ms = 0;
  };
  struct Topic {
    TopicId id;
    std::vector<Partition> partitions;
    bool measured = false;  // True if the previous snapshot describes this topic, and not a deleted one.
  };

  // Removes topics from `groups_` until the rest fits into kMaxMeasuredPartitions.
  void DropExcessTopics();
  // Adds the position of `group` to each partition of the topic `name`.
  void AddPositions(const ConsumerGroup& group, const std::string& name, Topic& topic) const;
  Partition* Find(const TopicPartition& partition);
  const TopicLag* PreviousLag(const std::string& group, const std::string& topic) const;
  // `end` is the offset up to which the group is expected to read.
  void FillLag(const Partition& partition, int64_t end, const PartitionLag* previous, int64_t now_ms,
               PartitionLag* lag) const;
  // Sets the lag in seconds from the arrival of the record at `offset`. `carried` is the lag that follows from
  // the previous snapshot if the group has not moved.
  static void FillSeconds(const Partition& partition, int64_t offset, std::optional<double> carried,
                          int64_t now_ms, PartitionLag* lag);

  std::map<std::string, Topic, std::less<>> topics_;
  std::vector<ConsumerGroup> groups_;  // Sorted by id.
  size_t unmeasured_partitions_ = 0;
  std::shared_ptr<const LagSnapshot> previous_;
  GroupJudges judges_;
};

}  // namespace dohle::kafka::lag
