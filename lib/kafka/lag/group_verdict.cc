#include "lib/kafka/lag/group_verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "lib/base/count_text.h"

namespace dohle::kafka::lag {
namespace {

std::string DurationText(double seconds) {
  if (seconds < 90) return fmt::format("{:.0f} s", std::max(seconds, 1.0));
  if (seconds < 90 * 60) return fmt::format("{:.0f} min", seconds / 60);
  if (seconds < 48 * 3600) return fmt::format("{:.0f} h", seconds / 3600);
  return fmt::format("{:.0f} days", seconds / 86'400);
}

std::string AdviceText(const GroupVerdict& verdict) {
  switch (verdict.bottleneck) {
    case Bottleneck::kNone:
      return "";
    case Bottleneck::kConsumers:
      if (!verdict.consumers_needed) return " Add consumers.";
      return fmt::format(" It needs {}.", CountText(*verdict.consumers_needed, "consumer"));
    case Bottleneck::kPartitions:
      return fmt::format(" It needs at least {}, and a partition for each of them.",
                         CountText(verdict.consumers_needed.value_or(1), "consumer"));
    case Bottleneck::kHotPartition:
      return fmt::format(
          " Partition {}-{} gets more than one consumer can read, so more consumers would not help. Spread "
          "its "
          "keys, or make the consumer faster. If the topic has just grown, the producers may not have found "
          "the "
          "new partitions yet.",
          verdict.topic, verdict.partition);
    case Bottleneck::kDownstream:
      return " More consumers have not raised its rate, so further ones would not help. Check what they "
             "share, such as a database.";
  }
  return "";
}

}  // namespace

std::string_view VerdictName(Verdict verdict) {
  constexpr std::string_view kNames[] = {"Unknown",     "KeepsUp", "CatchesUp",
                                         "FallsBehind", "Stuck",   "Stopped"};
  return kNames[static_cast<size_t>(verdict)];
}

std::string_view BottleneckName(Bottleneck bottleneck) {
  constexpr std::string_view kNames[] = {"None", "Consumers", "Partitions", "HotPartition", "Downstream"};
  return kNames[static_cast<size_t>(bottleneck)];
}

std::string RecordRateText(double per_second) {
  return fmt::format("{:.{}f} records/s", per_second, per_second >= 0.05 && per_second < 9.95 ? 1 : 0);
}

std::string VerdictSummary(const GroupVerdict& verdict) {
  switch (verdict.verdict) {
    case Verdict::kUnknown:
      return "unknown";
    case Verdict::kKeepsUp:
      return "keeps up";
    case Verdict::kCatchesUp:
      return "catches up in " + DurationText(verdict.catch_up_seconds.value_or(0));
    case Verdict::kStuck:
      return fmt::format("stuck on {}-{}", verdict.topic, verdict.partition);
    case Verdict::kStopped:
      return "stopped";
    case Verdict::kFallsBehind:
      break;
  }
  switch (verdict.bottleneck) {
    case Bottleneck::kPartitions:
      return "falls behind, needs partitions";
    case Bottleneck::kHotPartition:
      return fmt::format("falls behind, {}-{} is hot", verdict.topic, verdict.partition);
    case Bottleneck::kDownstream:
      return "falls behind, more consumers do not help";
    case Bottleneck::kNone:
    case Bottleneck::kConsumers:
      break;
  }
  return verdict.consumers_needed ? "falls behind, needs " + CountText(*verdict.consumers_needed, "consumer")
                                  : "falls behind";
}

std::string VerdictText(std::string_view group, const GroupVerdict& verdict) {
  const std::string rates =
      fmt::format("It reads {}, and producers write {}.", RecordRateText(verdict.read_per_second),
                  RecordRateText(verdict.written_per_second));
  switch (verdict.verdict) {
    case Verdict::kUnknown:
      break;
    case Verdict::kKeepsUp:
      // The read rate of a group that rarely commits would seem to contradict the verdict.
      return fmt::format("Group {} keeps up. Producers write {}.", group,
                         RecordRateText(verdict.written_per_second));
    case Verdict::kCatchesUp:
      return fmt::format("Group {} {}. {}", group, VerdictSummary(verdict), rates);
    case Verdict::kFallsBehind:
      return fmt::format("Group {} falls behind. {}{}", group, rates, AdviceText(verdict));
    case Verdict::kStuck:
      return fmt::format(
          "Group {} is {}. That partition has unread records, but the group commits no progress in it, so "
          "more consumers would not help. Check the log of the member that has the partition.",
          group, VerdictSummary(verdict));
    case Verdict::kStopped:
      return fmt::format(
          "Group {} is stopped. It has no members and commits nothing. Producers have recently written {}. "
          "Start its consumers, or delete the group if it is no longer used.",
          group, RecordRateText(verdict.written_per_second));
  }
  return fmt::format(
      "There is no verdict on group {} yet. The brokers first have to observe its lag for a while with its "
      "current members and partitions.",
      group);
}

}  // namespace dohle::kafka::lag
