// The topology of a Kafka Streams application as its members send it (KIP-1071): the subtopologies, and the topics
// that each of them reads and writes. An object is immutable, so any thread may use it.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/kafka/messages/streams_group_heartbeat_request.h"
#include "lib/kafka/messages/streams_group_topology_value.h"

namespace dohle::coordinator {

// A topology is stored in one record, which must fit into a batch.
inline constexpr size_t kMaxTopologyBytes = 1'000'000;

class Topology {
 public:
  using Subtopology = kafka::StreamsGroupTopologyValue::Subtopology;
  using InternalTopic = kafka::StreamsGroupTopologyValue::TopicInfo;
  struct Source {
    std::string_view topic;
    size_t subtopology = 0;  // The index in subtopologies().

    friend auto operator<=>(const Source&, const Source&) = default;
  };

  // Both functions return kInvalidArgument with a message for the client if the topology is too large, has a
  // duplicate subtopology or a negative number, or refers to a topic that it does not list.
  static StatusOr<std::shared_ptr<const Topology>> FromRequest(
      const kafka::StreamsGroupHeartbeatRequest::Topology& topology);
  // `value` is the value of a record of type 23.
  static StatusOr<std::shared_ptr<const Topology>> FromRecord(std::string value);

  Topology(const Topology&) = delete;
  Topology& operator=(const Topology&) = delete;

  const std::string& record_value() const { return record_value_; }
  int32_t epoch() const { return value_.epoch; }
  // Returns the subtopologies in the order of their IDs.
  const std::vector<Subtopology>& subtopologies() const { return value_.subtopologies; }
  // Returns the indexes of the subtopologies in the order in which Apache Kafka visits them. The number of
  // partitions of a repartition topic can depend on it.
  const std::vector<size_t>& visiting_order() const { return visiting_order_; }
  // Returns the index of the subtopology, or nullopt.
  std::optional<size_t> IndexOf(std::string_view subtopology_id) const;

  // Returns the source topics and the repartition topics that the subtopologies read, in ascending order.
  const std::vector<Source>& sources() const { return sources_; }
  // Returns the entries of sources() for one topic.
  std::span<const Source> ReadersOf(std::string_view topic) const;
  // Returns the topics that are read and the changelog topics, distinct and in ascending order.
  const std::vector<std::string_view>& required_topics() const { return required_topics_; }

  // Estimates the memory of the topology, including the state that a group derives from it.
  size_t memory_bytes() const { return memory_bytes_; }

  // The order of the subtopologies in the request does not matter.
  friend bool operator==(const Topology& a, const Topology& b) { return a.value_ == b.value_; }

 private:
  explicit Topology(std::string record_value) : record_value_(std::move(record_value)) {}
  Status Parse();

  const std::string record_value_;  // All text in the other members refers to it.
  kafka::StreamsGroupTopologyValue value_;
  std::vector<size_t> visiting_order_;
  std::vector<Source> sources_;
  std::vector<std::string_view> required_topics_;
  size_t memory_bytes_ = 0;
};

// Returns the names of the source topics and the repartition topics that `subtopology` reads.
std::vector<std::string_view> InputTopicsOf(const Topology::Subtopology& subtopology);

}  // namespace dohle::coordinator
