// Compares a topology with the topics that exist, and decides the number of tasks and the number of partitions of
// the internal topics (KIP-1071). The numbers and the messages are those of Kafka's InternalTopicManager, so that
// a group keeps running when its coordinator moves between Apache Kafka and Dohle. The functions are pure, and take
// O(n log n) time for a topology of size n.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/coordinator/streams/topology.h"

namespace dohle::coordinator {

// The codes of the statuses in a successful StreamsGroupHeartbeat response.
enum class StreamsStatusCode : int8_t {
  kStaleTopology = 0,
  kMissingSourceTopics = 1,
  kIncorrectlyPartitionedTopics = 2,
  kMissingInternalTopics = 3,
  kShutdownApplication = 4,
  kAssignmentDelayed = 5,
  kMissingClientTags = 6,
};

// The views and pointers refer to `topology`.
struct ConfiguredTopology {
  struct Problem {
    StreamsStatusCode code;
    std::string detail;
  };
  struct InternalTopic {
    const Topology::InternalTopic* definition = nullptr;
    int32_t partitions = 0;
    bool exists = false;
  };

  bool Has(StreamsStatusCode code) const { return problem && problem->code == code; }

  std::shared_ptr<const Topology> topology;
  // Explains why no task can be assigned yet. The following fields are empty unless it is absent or
  // kMissingInternalTopics.
  std::optional<Problem> problem;
  std::vector<int32_t> task_counts;  // For each element of Topology::subtopologies().
  std::map<std::string_view, InternalTopic> internal_topics;
};

// Returns the number of partitions of a topic, which is positive, or nullopt if the topic does not exist. It must
// return the same result for a topic each time.
using PartitionCounter = absl::FunctionRef<std::optional<int32_t>(std::string_view topic)>;

// Returns kInvalidArgument with a message for the client if CheckTopologyShape() does, or if the topology reads
// more than kMaxStreamsInputPartitions partitions.
StatusOr<ConfiguredTopology> ConfigureTopology(std::shared_ptr<const Topology> topology,
                                               PartitionCounter count_partitions);

// Returns kInvalidArgument if the topology is invalid whatever topics exist, for example because of a cycle.
Status CheckTopologyShape(const Topology& topology);

}  // namespace dohle::coordinator
