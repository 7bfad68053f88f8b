#include "lib/kafka/lag/verdict_codec.h"

#include <algorithm>
#include <cmath>
#include <optional>

namespace dohle::kafka::lag {
namespace {

// A larger rate or time cannot be real, and could overflow the integers to which it is rounded.
constexpr double kMaxReportedFigure = 1e15;
constexpr size_t kMaxReportedTopicBytes = 249;

template <typename Enum>
std::optional<Enum> FindByName(std::string_view name, std::string_view (*name_of)(Enum), Enum last) {
  for (int value = 0; value <= static_cast<int>(last); ++value) {
    if (name_of(static_cast<Enum>(value)) == name) return static_cast<Enum>(value);
  }
  return std::nullopt;
}

template <typename Number>
std::optional<Number> UnlessNegative(Number value) {
  return value >= 0 ? std::optional(value) : std::nullopt;
}

}  // namespace

OffsetFetchResponse::ReportedVerdict EncodeVerdict(std::string_view group, const GroupVerdict& verdict) {
  // The operator acts on the decoded verdict. This line stops compiling when GroupVerdict gets a further field.
  [[maybe_unused]] const auto& [f1, f2, f3, f4, f5, f6, f7, f8, f9, f10, f11] = verdict;
  return {.group_id = Text::Copy(group),
          .verdict = Text::Copy(VerdictName(verdict.verdict)),
          .bottleneck = Text::Copy(BottleneckName(verdict.bottleneck)),
          .written_per_second = verdict.written_per_second,
          .read_per_second = verdict.read_per_second,
          .consumer_records_per_second = verdict.consumer_records_per_second.value_or(-1),
          .catch_up_seconds = verdict.catch_up_seconds.value_or(-1),
          .consumers_needed = verdict.consumers_needed.value_or(-1),
          .topic = Text::Copy(verdict.topic),
          .partition_index = verdict.partition,
          .busiest_topic = Text::Copy(verdict.busiest.topic),
          .busiest_partition_index = verdict.busiest.partition,
          .busiest_per_second = verdict.busiest.per_second,
          .busiest_topic_per_second = verdict.busiest.topic_per_second,
          .has_backlog = verdict.has_backlog};
}

GroupVerdict DecodeVerdict(const OffsetFetchResponse::ReportedVerdict& reported) {
  const auto verdict = FindByName(reported.verdict.view(), VerdictName, Verdict::kStopped);
  const auto bottleneck = FindByName(reported.bottleneck.view(), BottleneckName, Bottleneck::kDownstream);
  if (!verdict || !bottleneck) return {};
  if (std::max(reported.topic.view().size(), reported.busiest_topic.view().size()) > kMaxReportedTopicBytes)
    return {};
  for (const double figure :
       {reported.written_per_second, reported.read_per_second, reported.consumer_records_per_second,
        reported.catch_up_seconds, reported.busiest_per_second, reported.busiest_topic_per_second}) {
    if (std::isnan(figure) || std::abs(figure) > kMaxReportedFigure) return {};
  }
  return {.verdict = *verdict,
          .bottleneck = *bottleneck,
          .written_per_second = reported.written_per_second,
          .read_per_second = reported.read_per_second,
          .consumer_records_per_second = UnlessNegative(reported.consumer_records_per_second),
          .catch_up_seconds = UnlessNegative(reported.catch_up_seconds),
          .consumers_needed = UnlessNegative(reported.consumers_needed),
          .topic = std::string(reported.topic.view()),
          .partition = reported.partition_index,
          .busiest = {std::string(reported.busiest_topic.view()), reported.busiest_partition_index,
                      reported.busiest_per_second, reported.busiest_topic_per_second},
          .has_backlog = reported.has_backlog};
}

}  // namespace dohle::kafka::lag
