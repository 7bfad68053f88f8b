#include "lib/kafka/lag/progress_history.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "lib/base/check.h"

namespace dohle::kafka::lag {
namespace {

// A value in a rate loses 63% of its weight in this time.
constexpr double kRateMemorySeconds = 30;
// A read rate needs this weight, which three commits at the default interval give it.
constexpr double kMinMeasuredSeconds = 11;
// A partition has a backlog if its records wait for this much longer than the commits explain.
constexpr double kMinDelaySeconds = 3;
// A commit is late after the usual interval and the first of these times. After the second, the partition has stalled.
constexpr double kOverdueSeconds = 4, kStalledSeconds = 20;
// No longer interval between commits is learned. Flink commits with its checkpoints, which can be minutes apart.
constexpr double kMaxCommitGapSeconds = 600;

double SecondsOf(int32_t tenths) { return tenths / 10.0; }

// Calls `visit(topic, lag, position, end)` for each partition that decides the verdict, until it returns false.
template <typename Visitor>
bool VisitPartitions(const LagSnapshot& snapshot, const GroupSize& group, std::span<const TopicLag> lags,
                     Visitor visit) {
  for (const TopicLag& topic : lags) {
    if (topic.unassigned) continue;
    const auto bounds = std::ranges::lower_bound(snapshot.topics, topic.topic, {}, &TopicBounds::topic);
    if (bounds == snapshot.topics.end() || bounds->topic != topic.topic ||
        bounds->partitions.size() < topic.partitions.size())
      return false;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const PartitionLag& lag = topic.partitions[i];
      if (!lag.records || lag.carried_over || !bounds->partitions[i]) return false;
      const int64_t end = bounds->partitions[i]->end;
      // One unfinished record holds back the start offset of a share group, so its finished records are counted.
      const int64_t position =
          group.type == GroupType::kShare ? end - *lag.records : lag.committed.value_or(lag.position);
      if (!visit(topic, lag, position, end)) return false;
    }
  }
  return true;
}

void AddTo(GroupProgress::Sum& sum, const GroupProgress::Partition& partition) {
  ++sum.partitions;
  sum.written += partition.written;
  sum.read += partition.read;
  sum.records += partition.records;
}

}  // namespace

// The values that all partitions of one measurement share.
struct ProgressHistory::Round {
  int32_t now = 0;  // In tenths of a second since `period_ms_`.
  double elapsed_seconds = 0, commit_gap_seconds = 0, longest_stall_seconds = 0;
  double topic_written = 0;  // The write rate of the current topic's partitions so far.
  bool has_commit = false;
  std::optional<double> shortest_gap_seconds = std::nullopt;
  GroupProgress progress = {};
};

void ProgressHistory::Rate::Add(int64_t records, double elapsed_seconds) {
  if (elapsed_seconds <= 0) return;
  const double weight = seconds * std::exp(-elapsed_seconds / kRateMemorySeconds) + elapsed_seconds;
  const double excess = static_cast<double>(std::max<int64_t>(records, 0)) - per_second * elapsed_seconds;
  per_second = static_cast<float>(std::max(per_second + excess / weight, 0.0));
  seconds = static_cast<float>(weight);
}

double ProgressHistory::CommitGapSeconds() const { return std::ranges::max(commit_gaps_); }

// On a quiet topic, commits are far apart only because there is nothing to commit. A long gap is therefore accepted
// only from a group without members, which would otherwise count as stopped between its commits.
void ProgressHistory::LearnCommitGap(double seconds, bool has_members) {
  std::shift_right(commit_gaps_.begin(), commit_gaps_.end(), 1);
  commit_gaps_[0] =
      static_cast<float>(std::min(seconds, has_members ? kSlowestCommitGapSeconds : kMaxCommitGapSeconds));
}

bool ProgressHistory::StartPeriodIfChanged(const LagSnapshot& snapshot, const GroupSize& group,
                                           std::span<const TopicLag> lags) {
  size_t layout_hash = 0, count = 0;
  for (const TopicLag& topic : lags) {
    if (topic.unassigned) continue;
    layout_hash = (layout_hash * 31 + std::hash<std::string>()(topic.topic)) * 31 + topic.partitions.size();
    layout_hash = layout_hash * 31 + static_cast<size_t>(snapshot.CountWrittenPartitions(topic.topic));
    count += topic.partitions.size();
  }
  size_t next = 0;
  const bool continues =
      layout_hash == layout_hash_ && count == partitions_.size() &&
      VisitPartitions(snapshot, group, lags, [&](auto&, const PartitionLag&, int64_t position, int64_t end) {
        const Partition& known = partitions_[next++];
        return end >= known.end && (position >= known.position || group.type == GroupType::kShare);
      });
  if (continues && group.members == members_ && group.idle_members == idle_members_) return false;
  if (!continues) {
    partitions_ = std::vector<Partition>(count);
    layout_hash_ = layout_hash;
  }
  members_ = group.members;
  idle_members_ = group.idle_members;
  commits_ = 0;
  period_ms_ = commit_ms_ = snapshot.time_ms;
  next = 0;
  VisitPartitions(snapshot, group, lags, [&](auto&, const PartitionLag&, int64_t position, int64_t end) {
    Partition& known = partitions_[next++];
    // The producers are not affected by a rebalance, so their rate remains valid.
    if (continues)
      known.written.Add(end - known.end, static_cast<double>(snapshot.time_ms - last_ms_) / 1000);
    known = {position,           end,   known.written, {known.read.per_second, 0}, 0, -1, 0, 0,
             known.readable_for, false, known.behind};
    return true;
  });
  return true;
}

void ProgressHistory::Advance(const PartitionLag& lag, int64_t position, int64_t end, Round& round,
                              Partition& partition) const {
  partition.written.Add(end - partition.end, round.elapsed_seconds);
  partition.end = end;
  const bool moved = position > partition.position && lag.committed;
  const double gap_seconds = SecondsOf(round.now - partition.moved_at);
  const double usual_seconds = std::max<double>(round.commit_gap_seconds, partition.backlog_gap_seconds);
  // Without a commit, the rate falls only once a commit is late.
  const double uncounted_seconds = SecondsOf(round.now - std::max(partition.counted_at, partition.moved_at));
  if (moved || uncounted_seconds > usual_seconds + interval_seconds_ + kOverdueSeconds) {
    if (partition.counted_at >= 0 || !moved)
      partition.read.Add(moved ? position - partition.position : 0, uncounted_seconds);
    partition.counted_at = round.now;
  }
  partition.position = position;
  if (moved) {
    round.has_commit = true;
    if (partition.has_moved)
      round.shortest_gap_seconds = std::min(round.shortest_gap_seconds.value_or(gap_seconds), gap_seconds);
    // A consumer that commits after each batch commits less often when a backlog fills its batches.
    partition.backlog_gap_seconds =
        static_cast<int16_t>(partition.behind ? std::min(gap_seconds, kMaxCommitGapSeconds) : 0);
  }
  if (moved || lag.waits_for) {
    partition.moved_at = round.now;
    partition.has_moved = moved;
  }
}

void ProgressHistory::Summarize(std::string_view topic, const PartitionLag& lag, Round& round,
                                Partition& partition) const {
  GroupProgress& progress = round.progress;
  const double readable_for = *lag.records == 0 ? 0 : partition.readable_for + 10 * round.elapsed_seconds;
  partition.readable_for = static_cast<int16_t>(std::min<double>(std::ceil(readable_for), INT16_MAX));
  // The group is not allowed to read a withheld partition, and it cannot read the records of an open transaction.
  double age_seconds = lag.waits_for ? 0 : lag.seconds.value_or(0);
  if (partition.readable_for < INT16_MAX)
    age_seconds = std::min(age_seconds, SecondsOf(partition.readable_for));
  const double unmoved_seconds = SecondsOf(round.now - partition.moved_at);
  const double gap_seconds = round.commit_gap_seconds;
  const double delay_seconds = age_seconds - std::min<double>(interval_seconds_, gap_seconds) -
                               (partition.has_moved ? std::min(unmoved_seconds, gap_seconds) : gap_seconds);
  const bool age_is_known = lag.seconds || lag.waits_for;
  if (age_is_known && !partition.behind && delay_seconds > kMinDelaySeconds + gap_seconds / 10) {
    // From now on the consumer is busy, so the read rate shows its speed.
    partition.behind = true;
    partition.written.seconds = partition.read.seconds = 0;
  } else if (age_is_known && delay_seconds <= 0 && (partition.has_moved || age_seconds == 0)) {
    partition.behind = false;
  }
  const GroupProgress::Partition summary{topic, lag.partition, partition.written.per_second,
                                         partition.read.per_second,
                                         partition.behind ? static_cast<double>(*lag.records) : 0};
  AddTo(progress.all, summary);
  if (progress.all.partitions == 1 || summary.written > progress.hottest.written) progress.hottest = summary;
  round.topic_written = (lag.partition == 0 ? 0 : round.topic_written) + summary.written;
  if (progress.hottest.topic.data() == topic.data()) {
    progress.hottest.topic_written = round.topic_written;
    progress.hottest.topic_partitions = lag.partition + 1;
  }
  progress.in_use += partition.behind || summary.written * kRateMemorySeconds >= 1;
  progress.oldest_seconds = std::max(progress.oldest_seconds, age_seconds);

  const double late_seconds =
      std::min(unmoved_seconds, age_seconds) - std::max<double>(gap_seconds, partition.backlog_gap_seconds);
  if (late_seconds <= interval_seconds_)
    partition.polled_records = static_cast<int16_t>(std::min<int64_t>(*lag.records, INT16_MAX));
  if (late_seconds > kOverdueSeconds) {
    ++progress.overdue;
    progress.polled_records += partition.polled_records;
  }
  progress.longest_late_seconds = std::max(progress.longest_late_seconds, late_seconds);
  progress.stalled += late_seconds > kStalledSeconds;
  if (late_seconds > kStalledSeconds && age_seconds > round.longest_stall_seconds) {
    round.longest_stall_seconds = age_seconds;
    progress.longest_stalled = summary;
  }
  if (!partition.behind) return;
  AddTo(progress.behind, summary);
  progress.measured_behind += partition.read.seconds >= kMinMeasuredSeconds;
  progress.moving_behind += partition.has_moved && late_seconds <= kOverdueSeconds;
  progress.delay_seconds = std::max(progress.delay_seconds, delay_seconds);
  progress.largest_backlog = std::max(progress.largest_backlog, summary.records);
  if (summary.read > 1.1 * summary.written) {
    progress.longest_catch_up_seconds =
        std::max(progress.longest_catch_up_seconds, summary.records / (summary.read - summary.written));
  }
}

std::optional<GroupProgress> ProgressHistory::Add(const LagSnapshot& snapshot, const GroupSize& group,
                                                  std::span<const TopicLag> lags) {
  DOHLE_CHECK(members_ < 0 || snapshot.time_ms > last_ms_);
  if (group.incomplete || !VisitPartitions(snapshot, group, lags, [](auto&&...) { return true; }))
    return std::nullopt;
  Round round{.commit_gap_seconds = CommitGapSeconds()};
  if (members_ >= 0) {
    round.elapsed_seconds = static_cast<double>(snapshot.time_ms - last_ms_) / 1000;
    const double faded = interval_seconds_ * std::exp(-round.elapsed_seconds / kRateMemorySeconds);
    interval_seconds_ = static_cast<float>(
        std::min<double>(std::max(round.elapsed_seconds, faded), kSlowestCommitGapSeconds));
  }
  const bool is_new_period = StartPeriodIfChanged(snapshot, group, lags);
  last_ms_ = snapshot.time_ms;
  round.now = static_cast<int32_t>(std::min<int64_t>((last_ms_ - period_ms_) / 100, INT32_MAX));
  GroupProgress& progress = round.progress;
  size_t next = 0;
  VisitPartitions(snapshot, group, lags,
                  [&](const TopicLag& topic, const PartitionLag& lag, int64_t position, int64_t end) {
                    Partition& partition = partitions_[next++];
                    if (!is_new_period) Advance(lag, position, end, round, partition);
                    Summarize(topic.topic, lag, round, partition);
                    progress.largest_topic = std::max(progress.largest_topic, lag.partition + 1);
                    return true;
                  });
  DOHLE_CHECK(next == partitions_.size());
  if (round.shortest_gap_seconds) LearnCommitGap(*round.shortest_gap_seconds, group.members > 0);
  if (round.has_commit) {
    commits_ += commits_ < INT32_MAX;
    commit_ms_ = last_ms_;
  }
  progress.period_seconds = SecondsOf(round.now);
  progress.commits = commits_;
  progress.silent_seconds = static_cast<double>(last_ms_ - commit_ms_) / 1000;
  progress.patience_seconds = round.commit_gap_seconds + kStalledSeconds;
  return progress;
}

}  // namespace dohle::kafka::lag
