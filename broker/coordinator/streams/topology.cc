#include "broker/coordinator/streams/topology.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/streams/streams_task.h"
#include "fmt/format.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/group_partition.h"

namespace dohle::coordinator {
namespace {

using HeartbeatOfStreams = kafka::StreamsGroupHeartbeatRequest;

// The memory for an element of one of the topology's lists, with its entries in indexes and caches.
constexpr size_t kBytesPerTopologyElement = 256;
constexpr size_t kMaxTopologyElements = 100'000;

std::vector<Topology::InternalTopic> ToStoredTopics(
    const std::vector<HeartbeatOfStreams::TopicInfo>& topics) {
  std::vector<Topology::InternalTopic> stored;
  for (const HeartbeatOfStreams::TopicInfo& topic : topics) {
    stored.push_back({topic.name, topic.partitions, topic.replication_factor});
    for (const auto& config : topic.topic_configs)
      stored.back().topic_configs.push_back({config.key, config.value});
  }
  return stored;
}

template <typename Subtopology>
size_t CountTopologyElements(const std::vector<Subtopology>& subtopologies) {
  size_t count = 0;
  for (const Subtopology& part : subtopologies) {
    count += 1 + part.source_topics.size() + part.source_topic_regex.size() +
             part.repartition_sink_topics.size() + part.copartition_groups.size();
    for (const auto* topics : {&part.repartition_source_topics, &part.state_changelog_topics}) {
      for (const auto& topic : *topics) count += 1 + topic.topic_configs.size();
    }
  }
  return count;
}

Status TopologyTooLarge() {
  return absl::InvalidArgumentError(
      fmt::format("The topology has more than {} bytes or more than {} subtopologies, topics and settings. "
                  "Split the application.",
                  kMaxTopologyBytes, kMaxTopologyElements));
}

Status CheckSubtopology(const Topology::Subtopology& part) {
  const std::string_view id = part.subtopology_id;
  if (id.size() > kMaxSubtopologyIdBytes) {
    return absl::InvalidArgumentError(
        fmt::format("The ID of a subtopology is longer than {} bytes.", kMaxSubtopologyIdBytes));
  }
  for (const auto* topics : {&part.repartition_source_topics, &part.state_changelog_topics}) {
    for (const Topology::InternalTopic& topic : *topics) {
      if (topic.partitions >= 0) continue;
      return absl::InvalidArgumentError(
          fmt::format("Topic {:.256} has a negative number of partitions.", topic.name.view()));
    }
  }
  const auto in_range = [](const std::vector<int16_t>& indexes, size_t size) {
    return std::ranges::all_of(indexes, [size](int16_t i) { return i >= 0 && std::cmp_less(i, size); });
  };
  for (const auto& group : part.copartition_groups) {
    if (in_range(group.source_topics, part.source_topics.size()) &&
        in_range(group.repartition_source_topics, part.repartition_source_topics.size())) {
      continue;
    }
    return absl::InvalidArgumentError(
        fmt::format("A copartition group of subtopology {} refers to a topic that it does not read.", id));
  }
  return OkStatus();
}

// Apache Kafka keeps the subtopologies in a java.util.HashMap, which it fills in the order of the record.
std::vector<std::string_view> InHashMapOrder(const std::vector<Topology::Subtopology>& subtopologies) {
  uint32_t buckets = 16;
  while (subtopologies.size() > buckets / 4 * 3) buckets *= 2;
  std::vector<std::pair<uint32_t, size_t>> slots;
  for (const Topology::Subtopology& part : subtopologies) {
    const auto hash = static_cast<uint32_t>(kafka::JavaHash(part.subtopology_id));
    slots.emplace_back((hash ^ (hash >> 16)) % buckets, slots.size());
  }
  std::ranges::sort(slots);
  std::vector<std::string_view> ids;
  for (const auto& [bucket, index] : slots) ids.push_back(subtopologies[index].subtopology_id);
  return ids;
}

}  // namespace

StatusOr<std::shared_ptr<const Topology>> Topology::FromRequest(
    const HeartbeatOfStreams::Topology& topology) {
  if (CountTopologyElements(topology.subtopologies) > kMaxTopologyElements) return TopologyTooLarge();
  if (topology.subtopologies.size() > kMaxSubtopologies) {
    return absl::InvalidArgumentError(fmt::format(
        "The topology has more than {} subtopologies. Split the application.", kMaxSubtopologies));
  }
  kafka::StreamsGroupTopologyValue value{.epoch = topology.epoch};
  for (const HeartbeatOfStreams::Subtopology& part : topology.subtopologies) {
    value.subtopologies.push_back({part.subtopology_id, part.source_topics, part.source_topic_regex,
                                   ToStoredTopics(part.state_changelog_topics), part.repartition_sink_topics,
                                   ToStoredTopics(part.repartition_source_topics)});
    for (const auto& group : part.copartition_groups) {
      value.subtopologies.back().copartition_groups.push_back(
          {group.source_topics, group.source_topic_regex, group.repartition_source_topics});
    }
  }
  if (EncodedSize(value, 0) > kMaxTopologyBytes) return TopologyTooLarge();
  StatusOr<std::string> encoded = kafka::TryEncodeVersionPrefixed(value, 0);
  if (!encoded.ok()) return encoded.status();
  return FromRecord(*std::move(encoded));
}

StatusOr<std::shared_ptr<const Topology>> Topology::FromRecord(std::string value) {
  std::shared_ptr<Topology> topology(new Topology(std::move(value)));
  DOHLE_RETURN_IF_ERROR(topology->Parse());
  return topology;
}

Status Topology::Parse() {
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(record_value_, &value_));
  std::vector<Subtopology>& parts = value_.subtopologies;
  const size_t elements = CountTopologyElements(parts);
  if (elements > kMaxTopologyElements) return TopologyTooLarge();
  if (value_.epoch < 0) return absl::InvalidArgumentError("Topology epoch must be non-negative.");
  for (const Subtopology& part : parts) DOHLE_RETURN_IF_ERROR(CheckSubtopology(part));
  const std::vector<std::string_view> visited_ids = InHashMapOrder(parts);
  std::ranges::sort(parts, {}, &Subtopology::subtopology_id);
  if (const auto twin = std::ranges::adjacent_find(parts, {}, &Subtopology::subtopology_id);
      twin != parts.end())
    return absl::InvalidArgumentError(
        fmt::format("Subtopology {} is listed twice.", twin->subtopology_id.view()));
  for (const std::string_view id : visited_ids) {
    const std::optional<size_t> index = IndexOf(id);
    DOHLE_CHECK(index.has_value());
    visiting_order_.push_back(*index);
  }

  for (size_t index = 0; index < parts.size(); ++index) {
    for (const std::string_view topic : InputTopicsOf(parts[index])) {
      sources_.push_back({topic, index});
      required_topics_.push_back(topic);
    }
    for (const InternalTopic& topic : parts[index].state_changelog_topics)
      required_topics_.push_back(topic.name);
  }
  std::ranges::sort(sources_);
  std::ranges::sort(required_topics_);
  required_topics_.erase(std::ranges::unique(required_topics_).begin(), required_topics_.end());
  // The names also appear in the group's cache of topics, and the indexes of copartition groups are decoded.
  memory_bytes_ = sizeof(*this) + 3 * record_value_.size() + elements * kBytesPerTopologyElement;
  return OkStatus();
}

std::optional<size_t> Topology::IndexOf(std::string_view subtopology_id) const {
  const std::vector<Subtopology>& parts = value_.subtopologies;
  const auto found =
      std::ranges::lower_bound(parts, kafka::Text(subtopology_id), {}, &Subtopology::subtopology_id);
  if (found == parts.end() || found->subtopology_id.view() != subtopology_id) return std::nullopt;
  return static_cast<size_t>(found - parts.begin());
}

std::span<const Topology::Source> Topology::ReadersOf(std::string_view topic) const {
  const auto readers = std::ranges::equal_range(sources_, topic, {}, &Source::topic);
  return {readers.begin(), readers.end()};
}

std::vector<std::string_view> InputTopicsOf(const Topology::Subtopology& subtopology) {
  std::vector<std::string_view> topics(subtopology.source_topics.begin(), subtopology.source_topics.end());
  for (const Topology::InternalTopic& topic : subtopology.repartition_source_topics)
    topics.push_back(topic.name);
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  return topics;
}

}  // namespace dohle::coordinator
