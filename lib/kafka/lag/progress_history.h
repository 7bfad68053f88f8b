// Follows the progress of one consumer group from one measurement of its lag to the next. The class is pure and not
// thread-safe. Its memory does not grow with time.
//
// A group's progress is visible only when the group commits, so even the lag of a healthy group is a sawtooth. The
// history learns how often the group commits, does not count that time as a backlog, and measures the read rate from
// one commit to another.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::kafka::lag {

// Summarises the current period, in which the group has had the same members and partitions. The views refer to the
// snapshot. All rates are in records per second.
struct GroupProgress {
  struct Partition {
    std::string_view topic;
    int32_t index = 0;
    double written = 0, read = 0;
    double records = 0;  // The unread records if the partition has a backlog, and otherwise 0.
    // The write rate and the size of the whole topic. They are set only for `hottest`.
    double topic_written = 0;
    int32_t topic_partitions = 0;
  };
  struct Sum {
    int32_t partitions = 0;
    double written = 0, read = 0, records = 0;
  };
  double period_seconds = 0;  // It is 0 for the first measurement of a period.
  int32_t largest_topic = 0;  // The number of partitions of the largest topic.
  Sum all;
  Sum behind;                   // The partitions that have a backlog.
  int32_t measured_behind = 0;  // The number of those whose read rate has been measured during the backlog.
  int32_t moving_behind = 0;    // The number of those in which the group commits as often as usual.
  int32_t in_use = 0;           // The number of partitions that have a backlog or get records.
  double delay_seconds =
      0;  // The longest wait of a record that the interval between commits does not explain.
  double oldest_seconds = 0;  // The longest wait of a record.
  double longest_catch_up_seconds =
      0;                       // The longest time that a shrinking backlog of one partition will last.
  double largest_backlog = 0;  // The most records in the backlog of one partition.
  Partition hottest;           // The partition that gets the most records.

  int32_t commits = 0;          // The number of measurements in this period that have found a new commit.
  double silent_seconds = 0;    // The time since the last of them, or since the start of the period.
  double patience_seconds = 0;  // A group that has unread records is expected to commit within this time.
  int32_t overdue = 0;          // The number of partitions in which a commit is late.
  int32_t stalled = 0;          // The number of those in which it is later than `patience_seconds`.
  Partition longest_stalled;
  double longest_late_seconds = 0;  // The longest time by which a commit is late.
  // The records that the overdue partitions had when a commit was last due. A consumer may still be processing them.
  int64_t polled_records = 0;
};

class ProgressHistory {
 public:
  static constexpr size_t kBytesPerPartition = 48;

  // Adds the measurement of `group`, whose entries in `snapshot` are `lags`. Returns nothing and ignores the
  // measurement if a lag is unknown or outdated. The time of the snapshots must increase.
  std::optional<GroupProgress> Add(const LagSnapshot& snapshot, const GroupSize& group,
                                   std::span<const TopicLag> lags);

 private:
  // A mean in which older values fade.
  struct Rate {
    float per_second = 0;
    float seconds = 0;  // The weight of the values. At 0, the next value replaces `per_second`.
    void Add(int64_t records, double elapsed_seconds);
  };
  // The times are in tenths of a second since `period_ms_`.
  struct Partition {
    int64_t position = 0, end = 0;
    Rate written, read;
    int32_t moved_at = 0;     // The time of the last commit, or the start of the period.
    int32_t counted_at = -1;  // `read` covers the time up to here. It is -1 until its measurement begins.
    int16_t backlog_gap_seconds = 0;  // The time between the last two commits, if there was a backlog.
    int16_t polled_records = 0;       // The unread records when a commit was last due.
    int16_t readable_for =
        INT16_MAX;           // The time since the group last had nothing to read. It stops at the maximum.
    bool has_moved = false;  // True if `moved_at` is the time of a commit.
    bool behind = false;
  };
  static_assert(sizeof(Partition) <= kBytesPerPartition);
  struct Round;

  // Starts a new period if the members or the partitions have changed, or if an offset has decreased. It also does so
  // when the producers find new partitions, because the earlier rates of the old ones are too high from then on.
  bool StartPeriodIfChanged(const LagSnapshot& snapshot, const GroupSize& group,
                            std::span<const TopicLag> lags);
  void Advance(const PartitionLag& lag, int64_t position, int64_t end, Round& round,
               Partition& partition) const;
  void Summarize(std::string_view topic, const PartitionLag& lag, Round& round, Partition& partition) const;
  void LearnCommitGap(double seconds, bool has_members);
  double CommitGapSeconds() const;

  std::vector<Partition> partitions_;  // In the order of the snapshot.
  size_t layout_hash_ = 0;             // Identifies the topics and their sizes.
  int32_t members_ = -1, idle_members_ = 0, commits_ = 0;
  int64_t period_ms_ = 0, last_ms_ = 0, commit_ms_ = 0;
  float interval_seconds_ = 0;  // The longest recent time between two measurements.
  // The latest times between two commits, newest first. Until they are known, the slowest usual client is assumed.
  static constexpr float kSlowestCommitGapSeconds = 60;
  std::array<float, 3> commit_gaps_ = {kSlowestCommitGapSeconds, kSlowestCommitGapSeconds,
                                       kSlowestCommitGapSeconds};
};

}  // namespace dohle::kafka::lag
