#include "broker/coordinator/streams/configured_topology.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/coordinator/streams/streams_task.h"
#include "fmt/format.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

using TopicPartitionCounts = std::map<std::string_view, int32_t>;
using TopologyProblem = ConfiguredTopology::Problem;

std::string SummarizeTopics(const std::set<std::string_view>& topics) {
  DOHLE_CHECK(!topics.empty());
  constexpr size_t kShown = 3;
  const auto end = std::next(topics.begin(), static_cast<ptrdiff_t>(std::min(topics.size(), kShown)));
  std::string text = fmt::format("{}", fmt::join(topics.begin(), end, ", "));
  if (topics.size() > kShown) text += fmt::format(" and {} additional topics", topics.size() - kShown);
  return text;
}

TopologyProblem UnequalPartitionCounts(const TopicPartitionCounts& counts) {
  DOHLE_CHECK(!counts.empty());
  constexpr size_t kMaxListBytes = 8 * 1024;  // A string in a response must be shorter than 32 KiB.
  std::string list;
  for (const auto& [topic, count] : counts) {
    if (list.size() > kMaxListBytes) break;
    list += fmt::format("{}{:.256}={}", list.empty() ? "" : ", ", topic, count);
  }
  return {StreamsStatusCode::kIncorrectlyPartitionedTopics,
          fmt::format("Following topics do not have the same number of partitions: [{{{}}}]", list)};
}

// Decides the numbers of partitions. All source topics must exist.
class PartitionPlanner {
 public:
  PartitionPlanner(const Topology& topology, PartitionCounter existing)
      : topology_(topology), existing_(existing) {}

  // The steps must be called in this order, and only until one of them reports an error or a problem.
  Status PlanRepartitionTopics();
  std::optional<TopologyProblem> AlignCopartitionedTopics();
  StatusOr<ConfiguredTopology> Finish();

 private:
  // Returns the largest number of partitions among the inputs that are decided so far, or 0.
  int32_t WidestKnownInput(const Topology::Subtopology& part) const;
  std::optional<TopologyProblem> Align(const TopicPartitionCounts& repartitioned,
                                       const TopicPartitionCounts& external);
  int32_t CountOf(std::string_view topic) const {
    const std::optional<int32_t> count = existing_(topic);
    DOHLE_CHECK(count.has_value() || decided_.contains(topic));
    return count ? *count : decided_.at(topic);
  }

  const Topology& topology_;
  const PartitionCounter existing_;
  TopicPartitionCounts decided_;
  std::set<std::string_view> repartition_topics_;
  std::set<std::string_view> fixed_topics_;  // The repartition topics whose size the application has chosen.
  std::set<int32_t> fixed_counts_;
};

int32_t PartitionPlanner::WidestKnownInput(const Topology::Subtopology& part) const {
  int32_t widest = 0;
  for (const kafka::Text& topic : part.source_topics) widest = std::max(widest, CountOf(topic));
  for (const Topology::InternalTopic& topic : part.repartition_source_topics) {
    if (const auto known = decided_.find(topic.name); known != decided_.end())
      widest = std::max(widest, known->second);
  }
  return widest;
}

// Apache Kafka visits all subtopologies in rounds. A topic gets its size as soon as one input of its writer has a
// size. This function performs only the visits that decide something, so a long chain does not take quadratic time.
Status PartitionPlanner::PlanRepartitionTopics() {
  const std::vector<size_t>& order = topology_.visiting_order();
  const std::vector<Topology::Subtopology>& parts = topology_.subtopologies();
  DOHLE_CHECK(order.size() == parts.size() && decided_.empty());
  std::vector<size_t> position_of(order.size());
  for (size_t position = 0; position < order.size(); ++position) {
    position_of[order[position]] = position;
    for (const Topology::InternalTopic& topic : parts[order[position]].repartition_source_topics) {
      repartition_topics_.insert(topic.name);
      if (topic.partitions == 0) continue;
      fixed_topics_.insert(topic.name);
      decided_[topic.name] = topic.partitions;
    }
  }
  std::set<std::pair<size_t, size_t>> visits;  // The round, and the position in `order`.
  std::vector<bool> scheduled(order.size());
  for (size_t position = 0; position < order.size(); ++position) {
    scheduled[position] = WidestKnownInput(parts[order[position]]) > 0;
    if (scheduled[position]) visits.emplace(0, position);
  }
  while (!visits.empty()) {
    const auto [round, position] = visits.extract(visits.begin()).value();
    const int32_t count = WidestKnownInput(parts[order[position]]);
    for (const kafka::Text& sink : parts[order[position]].repartition_sink_topics) {
      if (!decided_.emplace(sink, count).second) continue;
      for (const Topology::Source& reader : topology_.ReadersOf(sink)) {
        const size_t next = position_of[reader.subtopology];
        if (!scheduled[next]) visits.emplace(next > position ? round : round + 1, next);
        scheduled[next] = true;
      }
    }
  }
  const auto is_decided = [this](std::string_view topic) { return decided_.contains(topic); };
  for (const Topology::Subtopology& part : parts) {
    if (std::ranges::all_of(part.repartition_sink_topics, is_decided)) continue;
    return absl::InvalidArgumentError(
        "Failed to compute number of partitions for all repartition topics. There may be loops in the "
        "topology "
        "that cannot be resolved.");
  }
  if (!std::ranges::all_of(repartition_topics_, is_decided)) {
    return absl::InvalidArgumentError(
        "Failed to compute number of partitions for all repartition topics, because a repartition source "
        "topic "
        "is never used as a sink topic.");
  }
  for (const Topology::Subtopology& part : parts) {
    if (WidestKnownInput(part) > 0) continue;
    return absl::InvalidArgumentError(
        fmt::format("No source topics found for subtopology {}", part.subtopology_id.view()));
  }
  return OkStatus();
}

std::optional<TopologyProblem> PartitionPlanner::AlignCopartitionedTopics() {
  for (const std::string_view topic : fixed_topics_) fixed_counts_.insert(CountOf(topic));
  for (const size_t index : topology_.visiting_order()) {
    const Topology::Subtopology& part = topology_.subtopologies()[index];
    for (const auto& group : part.copartition_groups) {
      TopicPartitionCounts repartitioned;
      TopicPartitionCounts external;
      const auto add = [&](std::string_view topic) {
        (repartition_topics_.contains(topic) ? repartitioned : external).emplace(topic, CountOf(topic));
      };
      for (const int16_t i : std::set(group.source_topics.begin(), group.source_topics.end()))
        add(part.source_topics[static_cast<size_t>(i)]);
      for (const int16_t i :
           std::set(group.repartition_source_topics.begin(), group.repartition_source_topics.end()))
        add(part.repartition_source_topics[static_cast<size_t>(i)].name);
      if (std::optional<TopologyProblem> problem = Align(repartitioned, external)) return problem;
    }
  }
  return std::nullopt;
}

std::optional<TopologyProblem> PartitionPlanner::Align(const TopicPartitionCounts& repartitioned,
                                                       const TopicPartitionCounts& external) {
  int32_t common = 0;
  if (!external.empty()) {
    common = external.begin()->second;
    for (const auto& [topic, count] : external) {
      if (count != common) return UnequalPartitionCounts(external);
    }
  } else if (!repartitioned.empty() && !fixed_counts_.empty()) {
    // As in Apache Kafka, this considers the fixed topics of the whole topology, and not only those of the group.
    if (fixed_counts_.size() > 1) return UnequalPartitionCounts(repartitioned);
    common = *fixed_counts_.begin();
  } else {
    for (const auto& [topic, count] : repartitioned) common = std::max(common, count);
  }
  for (const auto& [topic, count] : repartitioned) {
    if (count != common && fixed_topics_.contains(topic)) {
      return TopologyProblem{
          StreamsStatusCode::kIncorrectlyPartitionedTopics,
          fmt::format("Number of partitions [{}] of repartition topic [{:.256}] doesn't match "
                      "number of partitions [{}] of the source topic.",
                      count, topic, common)};
    }
    decided_[topic] = common;
  }
  return std::nullopt;
}

StatusOr<ConfiguredTopology> PartitionPlanner::Finish() {
  ConfiguredTopology result;
  result.task_counts.resize(topology_.subtopologies().size());
  size_t input_partitions = 0;
  for (const Topology::Source& source : topology_.sources()) {
    const int32_t count = CountOf(source.topic);
    DOHLE_CHECK(source.subtopology < result.task_counts.size());
    result.task_counts[source.subtopology] = std::max(result.task_counts[source.subtopology], count);
    input_partitions += static_cast<size_t>(count);
  }
  if (input_partitions > kMaxStreamsInputPartitions) {
    return absl::InvalidArgumentError(fmt::format(
        "The topology reads {} partitions, but the limit is {}. Use fewer partitions, or split the "
        "application.",
        input_partitions, kMaxStreamsInputPartitions));
  }
  for (const size_t index : topology_.visiting_order()) {
    const Topology::Subtopology& part = topology_.subtopologies()[index];
    for (const Topology::InternalTopic& topic : part.repartition_source_topics)
      result.internal_topics[topic.name] = {
          &topic, topic.partitions > 0 ? topic.partitions : decided_.at(topic.name)};
    for (const Topology::InternalTopic& topic : part.state_changelog_topics)
      result.internal_topics[topic.name] = {&topic, result.task_counts[index]};
  }
  std::set<std::string_view> missing;
  for (auto& [name, topic] : result.internal_topics) {
    const std::optional<int32_t> found = existing_(name);
    topic.exists = found.has_value();
    if (!found) missing.insert(name);
    if (!found || *found == topic.partitions) continue;
    return ConfiguredTopology{
        .problem = TopologyProblem{
            StreamsStatusCode::kIncorrectlyPartitionedTopics,
            fmt::format("Existing topic {:.256} has different number of partitions: expected {}, found {}",
                        name, topic.partitions, *found)}};
  }
  if (!missing.empty())
    result.problem = {StreamsStatusCode::kMissingInternalTopics,
                      "Internal topics are missing: " + SummarizeTopics(missing)};
  return result;
}

}  // namespace

StatusOr<ConfiguredTopology> ConfigureTopology(std::shared_ptr<const Topology> topology,
                                               PartitionCounter count_partitions) {
  std::set<std::string_view> missing;
  DOHLE_CHECK(topology != nullptr);
  for (const Topology::Subtopology& part : topology->subtopologies()) {
    for (const kafka::Text& topic : part.source_topics) {
      if (!count_partitions(topic)) missing.insert(topic);
    }
  }
  if (!missing.empty()) {
    return ConfiguredTopology{
        topology, TopologyProblem{StreamsStatusCode::kMissingSourceTopics,
                                  fmt::format("Source topics {} are missing.", SummarizeTopics(missing))}};
  }
  PartitionPlanner planner(*topology, count_partitions);
  DOHLE_RETURN_IF_ERROR(planner.PlanRepartitionTopics());
  if (std::optional<TopologyProblem> problem = planner.AlignCopartitionedTopics())
    return ConfiguredTopology{topology, std::move(problem)};
  StatusOr<ConfiguredTopology> configured = planner.Finish();
  if (configured.ok()) configured->topology = std::move(topology);
  return configured;
}

Status CheckTopologyShape(const Topology& topology) {
  const auto one_partition = [](std::string_view) -> std::optional<int32_t> { return 1; };
  return PartitionPlanner(topology, one_partition).PlanRepartitionTopics();
}

}  // namespace dohle::coordinator
