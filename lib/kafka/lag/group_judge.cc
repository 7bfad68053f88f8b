#include "lib/kafka/lag/group_judge.h"

#include <algorithm>
#include <cmath>

#include "lib/base/check.h"

namespace dohle::kafka::lag {
namespace {

// Measurements that follow each other more closely add nothing but noise.
constexpr int64_t kMinIntervalMs = 900;
// A verdict is kept for this long while the lag cannot be measured.
constexpr int64_t kMaxBlindMs = 30'000;
constexpr double kMinPeriodSeconds = 14;
// The verdict on a group with a backlog changes only if the measurements disagree with it for this long.
constexpr int64_t kConfirmationMs = 9'000;
// A backlog that does not grow is not worth mentioning up to this delay.
constexpr double kHarmlessDelaySeconds = 15;
// The consumers are sized to work off a backlog in this time.
constexpr double kDrainSeconds = 300;
// The number of consumers falls only after it has been too high for this long.
constexpr int64_t kScaleInDelayMs = 300'000;
// A bottleneck downstream may be repaired, which shows only if more consumers are tried again.
constexpr int64_t kCeilingLifetimeMs = 3'600'000;
constexpr double kMaxConsumers = 1e6;
// The defaults of max.poll.records and max.poll.interval.ms in the Java consumer.
constexpr double kMaxPollRecords = 500, kMaxPollSeconds = 300;

int32_t CeilDiv(int32_t a, int32_t b) { return (a + b - 1) / b; }
int32_t Consumers(double count) {
  return static_cast<int32_t>(std::clamp(std::ceil(count), 1.0, kMaxConsumers));
}
bool IsShare(const GroupSize& group) { return group.type == GroupType::kShare; }

// Returns the number of members that have something to read.
int32_t ActiveMembers(const GroupSize& group, const GroupProgress& progress) {
  const int32_t active = std::max(group.members - group.idle_members, 0);
  return IsShare(group) ? active : std::min(active, progress.all.partitions);
}

// Returns the number of consumers that can have a partition. The default assignor gives each consumer the same
// partitions of all topics, so the largest topic decides unless the group shows otherwise.
int32_t Slots(const GroupSize& group, const GroupProgress& progress) {
  return std::max({progress.largest_topic, ActiveMembers(group, progress), 1});
}

// A busy consumer reads a large fetch of one partition to its end, while its other partitions wait. Returns the
// number of partitions that may be waiting for that reason.
int64_t PartitionsAwaitingTheirTurn(const GroupSize& group, const GroupProgress& progress) {
  const int32_t each = CeilDiv(progress.all.partitions, std::max(ActiveMembers(group, progress), 1));
  return int64_t{progress.moving_behind} * (each - 1);
}

// Returns the smallest number of consumers that can handle the multiple `headroom` of the writes and work off the
// backlog. If no number can, it returns the smallest one that does nearly as well as any other.
int32_t ConsumersFor(double headroom, double speed, const GroupSize& group, const GroupProgress& progress) {
  const double total = headroom * progress.all.written + progress.behind.records / kDrainSeconds;
  if (IsShare(group)) return Consumers(total / speed);
  const int32_t slots = Slots(group, progress);
  const double hottest =
      std::max({headroom * progress.hottest.written + progress.hottest.records / kDrainSeconds,
                progress.largest_backlog / kDrainSeconds, total / slots});
  const double bearable = std::max(speed, 1.05 * hottest);
  int32_t low = std::min(Consumers(total / std::max(speed, hottest) - 0.05), slots), high = slots;
  while (low < high) {
    const int32_t middle = (low + high) / 2;
    if (BusiestConsumerLoad(total, hottest, slots, middle) <= bearable) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}

}  // namespace

double BusiestConsumerLoad(double total, double hottest, int32_t partitions, int32_t consumers) {
  DOHLE_CHECK(partitions > 0 && consumers > 0);
  const double other = std::max(total - hottest, 0.0) / std::max(partitions - 1, 1);
  return hottest + other * (CeilDiv(partitions, consumers) - 1);
}

bool IsHotPartition(double total, double hottest, int32_t partitions) {
  constexpr double kHotFactor = 2.5;
  return partitions > 1 && hottest > kHotFactor * (total - hottest) / (partitions - 1);
}

// Returns kUnknown if the group commits, so that it is judged like any other.
std::optional<Verdict> GroupJudge::ClassifyWithoutMembers(const GroupProgress& progress) const {
  const bool is_silent = progress.silent_seconds > progress.patience_seconds;
  // A single commit can be the last one of a member, or a reset of the offsets.
  if (progress.commits > 1) return is_silent && progress.stalled > 0 ? Verdict::kStopped : Verdict::kUnknown;
  if (had_members_ && progress.silent_seconds >= kMinPeriodSeconds) return Verdict::kStopped;
  const bool awaits_commit =
      progress.oldest_seconds > 0 && progress.oldest_seconds <= progress.patience_seconds;
  if (is_silent || (progress.commits == 0 && !awaits_commit)) return Verdict::kStopped;
  return had_members_ || progress.commits == 0 ? std::nullopt : std::optional(Verdict::kUnknown);
}

bool GroupJudge::MayBeProcessingOnePoll(const GroupProgress& progress) const {
  // A consumer may need half as long again as it has so far. If its speed is unknown, it is the slowest one possible.
  const double known_speed = verdict_.consumer_records_per_second.value_or(proven_speed_) / 1.5;
  const double speed = std::max(known_speed, kMaxPollRecords / kMaxPollSeconds);
  return progress.longest_late_seconds * speed <
         std::min(static_cast<double>(progress.polled_records), kMaxPollRecords);
}

bool GroupJudge::IsRefuted(const GroupProgress& progress) const {
  switch (verdict_.verdict) {
    case Verdict::kKeepsUp:
      return progress.stalled > 0 || progress.oldest_seconds > 2 * progress.patience_seconds + 60;
    case Verdict::kStuck:
      return progress.stalled == 0;
    case Verdict::kStopped:
      return progress.commits > 0;
    default:
      return false;
  }
}

std::optional<Verdict> GroupJudge::Classify(const GroupSize& group, const GroupProgress& progress) const {
  if (progress.period_seconds < kMinPeriodSeconds) return std::nullopt;
  if (group.members == 0) {
    const std::optional<Verdict> verdict = ClassifyWithoutMembers(progress);
    if (verdict != Verdict::kUnknown) return verdict;
  }
  const int64_t waiting = PartitionsAwaitingTheirTurn(group, progress);
  if (progress.stalled > waiting && !MayBeProcessingOnePoll(progress)) return Verdict::kStuck;
  if (progress.overdue > waiting) return std::nullopt;
  const GroupProgress::Sum& behind = progress.behind;
  if (behind.partitions == 0) {
    // Until the interval between its commits is known, the backlog of a new group is mistaken for that interval.
    if (verdict_.verdict == Verdict::kUnknown && progress.commits > 1 && progress.oldest_seconds > 0 &&
        progress.all.read < 0.8 * progress.all.written)
      return std::nullopt;
    return progress.commits > 0 || progress.oldest_seconds == 0 ? std::optional(Verdict::kKeepsUp)
                                                                : std::nullopt;
  }
  if (2 * progress.measured_behind <= behind.partitions || behind.read <= 0) return std::nullopt;
  // The margins are larger for a change of the verdict, because the read rate is only accurate to one commit.
  const Verdict before = verdict_.verdict;
  if (progress.delay_seconds < kHarmlessDelaySeconds && before != Verdict::kFallsBehind &&
      before != Verdict::kCatchesUp && behind.written < 1.05 * behind.read)
    return Verdict::kKeepsUp;
  const double margin = before == Verdict::kCatchesUp ? 1.01 : before == Verdict::kFallsBehind ? 1.15 : 1.05;
  return behind.read > margin * behind.written ? Verdict::kCatchesUp : Verdict::kFallsBehind;
}

void GroupJudge::LearnSpeed(Verdict verdict, const GroupSize& group, const GroupProgress& progress) {
  std::optional<double>& speed = verdict_.consumer_records_per_second;
  const int32_t active = ActiveMembers(group, progress);
  if (ceiling_ && (now_ms_ - ceiling_->time_ms > kCeilingLifetimeMs ||
                   progress.all.read > 1.4 * ceiling_->read_per_second))
    ceiling_.reset();
  if (verdict != Verdict::kCatchesUp && verdict != Verdict::kFallsBehind) baseline_.reset();
  if (active == 0 || verdict == Verdict::kStuck) return;
  if (verdict == Verdict::kKeepsUp) {
    // The consumers are at least fast enough for their current load.
    if (progress.behind.partitions > 0) return;
    const double handled = std::min(progress.all.read, progress.all.written) / active;
    proven_speed_ = std::max(proven_speed_, handled);
    if (speed) speed = std::max(*speed, 0.9 * handled);
    return;
  }
  const int32_t busy = IsShare(group) ? active : std::min(active, progress.behind.partitions);
  const double measured = std::max(progress.all.read / active, progress.behind.read / busy);
  const bool all_are_busy = busy == active && 4 * progress.behind.partitions >= 3 * progress.in_use;
  if (all_are_busy && !ceiling_) {
    const double more = baseline_ ? static_cast<double>(active) / baseline_->consumers - 1 : 0;
    if (more >= 0.3 && progress.all.read < baseline_->read_per_second * (1 + more / 3)) {
      speed = baseline_->read_per_second / baseline_->consumers;
      const int32_t useful = std::max(baseline_->consumers, Consumers(progress.all.read / *speed - 0.25));
      ceiling_ = Saturation{useful, progress.all.read, now_ms_};
      baseline_.reset();
    } else if (more <= 0 || (more >= 0.3 && progress.period_seconds >= 60)) {
      baseline_ = Saturation{active, progress.all.read, now_ms_};
    }
  }
  if (ceiling_) return;
  // While some consumers have time to spare, the measured speed is only a lower bound.
  const bool is_exact = all_are_busy || active == progress.all.partitions || verdict == Verdict::kFallsBehind;
  speed = is_exact ? measured : std::max(speed.value_or(0), measured);
}

Bottleneck GroupJudge::FindBottleneck(const GroupSize& group, const GroupProgress& progress) const {
  const int32_t active = ActiveMembers(group, progress), slots = Slots(group, progress);
  if (ceiling_ && active >= ceiling_->consumers) return Bottleneck::kDownstream;
  if (IsShare(group)) return Bottleneck::kConsumers;
  const GroupProgress::Partition& hottest = progress.hottest;
  const double speed = verdict_.consumer_records_per_second.value_or(hottest.read);
  // A quiet topic of the same group must not make the partitions of a busy topic look hot.
  if (hottest.records > 0 && 1.05 * hottest.written > speed &&
      IsHotPartition(hottest.topic_written, hottest.written, hottest.topic_partitions))
    return Bottleneck::kHotPartition;
  if (active == 0) return Bottleneck::kConsumers;
  const bool lacks_partitions = active >= slots || progress.all.written > speed * slots ||
                                (hottest.records > 0 && hottest.written > 1.1 * speed);
  return lacks_partitions ? Bottleneck::kPartitions : Bottleneck::kConsumers;
}

void GroupJudge::Publish(Verdict verdict, const GroupSize& group, const GroupProgress& progress) {
  const Bottleneck bottleneck =
      verdict == Verdict::kFallsBehind ? FindBottleneck(group, progress) : Bottleneck::kNone;
  const auto has_backlog = [](Verdict v) { return v == Verdict::kCatchesUp || v == Verdict::kFallsBehind; };
  if (has_backlog(verdict) && has_backlog(verdict_.verdict) &&
      (verdict != verdict_.verdict || bottleneck != verdict_.bottleneck)) {
    if (!disputed_ms_) disputed_ms_ = now_ms_;
    if (now_ms_ - *disputed_ms_ < kConfirmationMs) return;
  }
  disputed_ms_.reset();
  verdict_.verdict = verdict;
  verdict_.bottleneck = bottleneck;
  verdict_.catch_up_seconds.reset();
  if (verdict == Verdict::kCatchesUp) {
    const GroupProgress::Sum& behind = progress.behind;
    DOHLE_CHECK(behind.read > behind.written);
    // A consumer with several partitions turns to the others when it has finished one.
    const bool one_each = ActiveMembers(group, progress) == progress.all.partitions;
    verdict_.catch_up_seconds = std::max(behind.records / (behind.read - behind.written),
                                         one_each ? progress.longest_catch_up_seconds : 0);
  }
  const GroupProgress::Partition named = verdict == Verdict::kStuck ? progress.longest_stalled
                                         : bottleneck == Bottleneck::kHotPartition
                                             ? progress.hottest
                                             : GroupProgress::Partition();
  verdict_.topic = named.topic;
  verdict_.partition = named.index;
  const GroupProgress::Partition busiest =
      verdict == Verdict::kFallsBehind ? progress.hottest : GroupProgress::Partition();
  verdict_.busiest = {std::string(busiest.topic), busiest.index, busiest.written, busiest.topic_written};
}

void GroupJudge::UpdateConsumersNeeded(const GroupSize& group, const GroupProgress& progress) {
  std::optional<int32_t>& needed = verdict_.consumers_needed;
  const std::optional<double>& speed = verdict_.consumer_records_per_second;
  const int32_t active = ActiveMembers(group, progress);
  if (group.members == 0 && verdict_.verdict != Verdict::kStopped) {
    needed.reset();  // The consumers assign the partitions themselves, so their number is unknown.
    return;
  }
  const bool is_proven = verdict_.verdict == Verdict::kKeepsUp && proven_speed_ > 0 && active > 0;
  if ((!speed && !is_proven) || verdict_.verdict == Verdict::kStuck) {
    if (!needed || (verdict_.verdict == Verdict::kKeepsUp && active > 0)) needed = std::max(active, 1);
    needed_ms_ = now_ms_;
    return;
  }
  int32_t wanted = ConsumersFor(kConsumerHeadroom, speed.value_or(proven_speed_), group, progress);
  int32_t least = ConsumersFor(speed ? 1.05 : 0.95, speed.value_or(proven_speed_), group, progress);
  if (!speed) {
    // A lower bound for the speed can show that fewer consumers suffice, but not that more are needed.
    wanted = std::min(wanted, active);
    least = std::min(least, active);
  }
  if (verdict_.bottleneck == Bottleneck::kConsumers) least = wanted = std::max(wanted, active + 1);
  // With fewer consumers, healthy partitions would share the overloaded consumer of a hot partition.
  if (verdict_.bottleneck == Bottleneck::kHotPartition) least = wanted = std::max(wanted, active);
  // The number rises only when the headroom is used up, so that a load near a threshold changes nothing.
  if (!needed || least > *needed) needed = wanted;
  if (wanted >= *needed) {
    needed_ms_ = now_ms_;
    recent_need_ = 0;
  } else {
    recent_need_ = std::max(recent_need_, wanted);
    if (now_ms_ - needed_ms_ >= kScaleInDelayMs) {
      needed = std::exchange(recent_need_, 0);
      needed_ms_ = now_ms_;
    }
  }
  const int32_t slots = Slots(group, progress);
  if (verdict_.bottleneck == Bottleneck::kPartitions) {
    // The idle members show the partition autoscaler that new partitions would be read. One growth doubles them at most.
    needed = std::clamp(Consumers(kConsumerHeadroom * progress.all.written / *speed), slots + 1, 2 * slots);
  } else if (!IsShare(group)) {
    needed = std::min(*needed, slots);
  }
  // A HorizontalPodAutoscaler ignores a difference of up to a tenth, which would leave the group behind forever.
  if (verdict_.bottleneck == Bottleneck::kConsumers && *needed > group.members)
    needed = std::max(*needed, group.members + group.members / 10 + 1);
  if (ceiling_) needed = std::min(*needed, ceiling_->consumers);
  DOHLE_CHECK(*needed >= 1);
}

void GroupJudge::ForgetVerdict() {
  verdict_ = {.consumer_records_per_second = verdict_.consumer_records_per_second,
              .consumers_needed = verdict_.consumers_needed};
  disputed_ms_.reset();
}

const GroupVerdict& GroupJudge::Judge(const LagSnapshot& snapshot, const GroupSize& group,
                                      std::span<const TopicLag> lags) {
  if (snapshot.time_ms < now_ms_) *this = GroupJudge();  // The wall clock was set back.
  if (snapshot.time_ms < now_ms_ + kMinIntervalMs) return verdict_;
  const std::optional<GroupProgress> progress = history_.Add(snapshot, group, lags);
  if (!progress) {
    if (snapshot.time_ms > now_ms_ + kMaxBlindMs) ForgetVerdict();
    return verdict_;
  }
  now_ms_ = snapshot.time_ms;
  if (progress->all.partitions == 0) return verdict_ = {};
  had_members_ = group.members > 0 || (had_members_ && progress->commits <= 1);
  if (progress->period_seconds == 0 && verdict_.verdict != Verdict::kKeepsUp) ForgetVerdict();
  if (const std::optional<Verdict> verdict = Classify(group, *progress)) {
    LearnSpeed(*verdict, group, *progress);
    Publish(*verdict, group, *progress);
    UpdateConsumersNeeded(group, *progress);
  } else if (IsRefuted(*progress)) {
    ForgetVerdict();
  }
  verdict_.has_backlog = progress->behind.partitions > 0;
  if (verdict_.verdict != Verdict::kUnknown && progress->period_seconds >= kMinPeriodSeconds) {
    verdict_.written_per_second = progress->all.written;
    verdict_.read_per_second = verdict_.verdict == Verdict::kStopped ? 0 : progress->all.read;
  }
  return verdict_;
}

void GroupJudges::Judge(LagSnapshot& snapshot) {
  auto known = std::exchange(judges_, {});
  judges_.reserve(snapshot.groups.size());
  auto before = known.begin();
  auto lag = snapshot.lags.cbegin();
  for (GroupSize& group : snapshot.groups) {
    const auto first = lag;
    while (lag != snapshot.lags.cend() && lag->group == group.group) ++lag;
    while (before != known.end() && before->first < group.group) ++before;
    const bool is_known = before != known.end() && before->first == group.group;
    if (first == lag && !is_known) continue;
    if (is_known) {
      judges_.push_back(std::move(*before++));
    } else {
      judges_.emplace_back(group.group, GroupJudge());
    }
    group.verdict = judges_.back().second.Judge(snapshot, group, {first, lag});
  }
}

}  // namespace dohle::kafka::lag
