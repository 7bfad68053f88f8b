#include "lib/kafka/lag/lag_series.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>

#include "lib/base/client_budget.h"
#include "lib/base/java_text.h"

namespace dohle::kafka::lag {
namespace {

constexpr LagFamily kLagFamilies[] = {
    {LagSeries::kCurrentOffset, "kafka_consumergroup_current_offset",
     "The offset that the group has committed."},
    {LagSeries::kCurrentOffsetSum, "kafka_consumergroup_current_offset_sum",
     "The sum of the group's committed offsets in the topic."},
    {LagSeries::kLag, "kafka_consumergroup_lag", "The number of records that the group has not read."},
    {LagSeries::kLagSeconds, "kafka_consumergroup_lag_seconds",
     "The time since the oldest record that the group has not read arrived."},
    {LagSeries::kLagSum, "kafka_consumergroup_lag_sum", "The group's lag in all partitions of the topic."},
    {LagSeries::kMembers, "kafka_consumergroup_members", "The number of members of the group."},
    {LagSeries::kIdleMembers, "dohle_consumergroup_idle_members",
     "The number of members of the group that have no partition and wait for none."},
    {LagSeries::kGroupInfo, "dohle_consumergroup_info",
     "1 for each group. The type is classic, consumer, share or streams."},
    {LagSeries::kVerdict, "dohle_consumergroup_verdict",
     "1 for each group. The labels hold its verdict, and its bottleneck if it falls behind."},
    {LagSeries::kConsumersNeeded, "dohle_consumergroup_consumers_needed",
     "The number of consumers with which the group would keep up. It does not rise if more would not help."},
    {LagSeries::kCatchUpSeconds, "dohle_consumergroup_catch_up_seconds",
     "The time until the group has read its backlog. It is infinite if the backlog does not shrink."},
    {LagSeries::kStalePartitions, "dohle_consumergroup_stale_partitions",
     "The number of partitions whose lag is unknown, a lower bound, or from an earlier measurement."},
    {LagSeries::kBeyondEnd, "dohle_consumergroup_partitions_beyond_end",
     "The number of partitions in which the committed offset lies beyond the end of the log."},
    {LagSeries::kRecordAge, "dohle_consumergroup_record_age_seconds",
     "The age of the oldest unread record according to its own timestamp, which retention uses."},
    {LagSeries::kStartOffset, "dohle_consumergroup_start_offset",
     "The offset from which the lag is counted while the group has not committed an offset."},
    {LagSeries::kWithheld, "dohle_consumergroup_withheld_partition",
     "The partition that the group must read up to its barrier before it gets this one."},
    {LagSeries::kReleasedWithoutOffset, "dohle_consumergroup_released_without_offset",
     "1 if the group has got the partition although it has committed no offset in the parent."},
    {LagSeries::kLeftOut, "dohle_cluster_lags_left_out",
     "The number of pairs of group and partition that exceed the limit on series."},
};

// Clients choose group ids, so the ids must not be able to make the metrics page arbitrarily large. Longer
// ids get no series, and the labels of one family's series are limited in total.
constexpr size_t kMaxGroupLabelBytes = 512;
// This estimates the bytes of a sample besides the values of its labels.
constexpr size_t kSampleOverheadBytes = 64;
// The sample of a partition counts as at least this size, so that one limit bounds both their number and their bytes.
constexpr size_t kMinPartitionSampleBytes = 168;
constexpr size_t kMaxLabelBytesPerFamily = kMaxPartitionSeries * kMinPartitionSampleBytes;

// The page would need five bytes for each byte that is not valid UTF-8.
bool IsPrintableGroup(std::string_view group) { return group.size() <= kMaxGroupLabelBytes && IsUtf8(group); }

size_t SampleBytes(std::string_view group, std::string_view topic) {
  return IsPrintableGroup(group) ? kSampleOverheadBytes + group.size() + topic.size() : 0;
}

// Returns which of `demands` fit into one family. Those without bytes have no samples.
std::vector<bool> FitOnPage(const std::vector<ClientDemand>& demands) {
  std::vector<bool> fits = GrantFairly(demands, kMaxLabelBytesPerFamily);
  for (size_t i = 0; i < demands.size(); ++i) {
    if (demands[i].amount == 0) fits[i] = false;
  }
  return fits;
}

template <typename Number>
double ValueOrNan(const std::optional<Number>& value) {
  return value ? static_cast<double>(*value) : std::numeric_limits<double>::quiet_NaN();
}

// Returns nothing if `series` has no sample for the partition.
std::optional<double> PartitionValue(const PartitionLag& lag, LagSeries series) {
  if (series == LagSeries::kLag) return ValueOrNan(lag.records);
  if (series == LagSeries::kLagSeconds) return ValueOrNan(lag.seconds);
  if (series == LagSeries::kRecordAge) return lag.record_age_seconds;
  if (series == LagSeries::kWithheld && lag.waits_for) return *lag.waits_for;
  if (series == LagSeries::kReleasedWithoutOffset && lag.released_without_offset) return 1;
  if (series == LagSeries::kStartOffset && !lag.committed && lag.records)
    return static_cast<double>(lag.position);
  if (series == LagSeries::kCurrentOffset && lag.committed) return static_cast<double>(*lag.committed);
  return std::nullopt;
}

// Returns nothing if `series` has no sample for the topic as a whole.
std::optional<double> TopicValue(const TopicLag& lag, LagSeries series) {
  if (series == LagSeries::kLagSum) return ValueOrNan(lag.Records());
  if (series == LagSeries::kStalePartitions) {
    return static_cast<double>(std::ranges::count_if(lag.partitions, &PartitionLag::stale));
  }
  if (series == LagSeries::kBeyondEnd) {
    return static_cast<double>(
        std::ranges::count_if(lag.partitions, [](const PartitionLag& one) { return one.beyond_end > 0; }));
  }
  if (series != LagSeries::kCurrentOffsetSum) return std::nullopt;
  double sum = 0;
  for (const PartitionLag& partition : lag.partitions)
    sum += static_cast<double>(partition.committed.value_or(0));
  return sum;
}

double CatchUpSeconds(const GroupVerdict& verdict) {
  if (verdict.verdict == Verdict::kKeepsUp) return 0;
  if (verdict.verdict == Verdict::kUnknown || verdict.verdict == Verdict::kCatchesUp)
    return ValueOrNan(verdict.catch_up_seconds);
  return std::numeric_limits<double>::infinity();
}

// Appends the labels that `series` has after "consumergroup". Returns nothing if it is not a series of whole groups.
std::optional<double> GroupValue(const GroupSize& group, LagSeries series, SampleLabels& labels) {
  switch (series) {
    case LagSeries::kMembers:
      return group.members;
    case LagSeries::kIdleMembers:
      return group.idle_members;
    case LagSeries::kGroupInfo:
      labels.emplace_back("type", GroupTypeName(group.type));
      return 1;
    case LagSeries::kVerdict:
      labels.emplace_back("verdict", VerdictName(group.verdict.verdict));
      labels.emplace_back("bottleneck", BottleneckName(group.verdict.bottleneck));
      return 1;
    case LagSeries::kConsumersNeeded:
      return ValueOrNan(group.verdict.consumers_needed);
    case LagSeries::kCatchUpSeconds:
      return CatchUpSeconds(group.verdict);
    default:
      return std::nullopt;
  }
}

bool DescribesWholeGroups(LagSeries series) {
  SampleLabels ignored;
  return GroupValue({}, series, ignored).has_value();
}

}  // namespace

std::span<const LagFamily> LagFamilies() { return kLagFamilies; }

void VisitSamples(const LagSnapshot& snapshot, LagSeries series, SampleLabels labels,
                  const SampleVisitor& visit) {
  const size_t common = labels.size();
  std::vector<ClientDemand> demands;
  if (DescribesWholeGroups(series)) {
    for (const GroupSize& group : snapshot.groups)
      demands.push_back({group.owner, SampleBytes(group.group, "")});
    const std::vector<bool> fits = FitOnPage(demands);
    for (size_t i = 0; i < fits.size(); ++i) {
      if (!fits[i]) continue;
      const GroupSize& group = snapshot.groups[i];
      labels.resize(common);
      labels.emplace_back("consumergroup", group.group);
      const double value = *GroupValue(group, series, labels);
      visit(labels, value);
    }
    return;
  }
  for (const TopicLag& lag : snapshot.lags) demands.push_back({lag.owner, SampleBytes(lag.group, lag.topic)});
  const std::vector<bool> has_sums = FitOnPage(demands);
  for (size_t i = 0; i < demands.size(); ++i) {
    const size_t samples = has_sums[i] ? snapshot.lags[i].partitions.size() : 0;
    demands[i].amount = samples * std::max(demands[i].amount, kMinPartitionSampleBytes);
  }
  const std::vector<bool> has_partitions = FitOnPage(demands);
  size_t left_out = snapshot.unmeasured_partitions;
  for (size_t i = 0; i < snapshot.lags.size(); ++i) {
    const TopicLag& lag = snapshot.lags[i];
    if (!has_sums[i]) {
      left_out += lag.partitions.size();
      continue;
    }
    labels.resize(common);
    labels.emplace_back("consumergroup", lag.group);
    labels.emplace_back("topic", lag.topic);
    if (const std::optional<double> value = TopicValue(lag, series)) visit(labels, *value);
    if (!has_partitions[i]) {
      left_out += lag.partitions.size();
      continue;
    }
    labels.emplace_back("partition", "");
    for (const PartitionLag& partition : lag.partitions) {
      const std::optional<double> value = PartitionValue(partition, series);
      if (!value) continue;
      const std::string index = std::to_string(partition.partition);
      labels.back().second = index;
      visit(labels, *value);
    }
  }
  labels.resize(common);
  if (series == LagSeries::kLeftOut) visit(labels, static_cast<double>(left_out));
}

}  // namespace dohle::kafka::lag
