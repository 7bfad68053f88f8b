// TopicAdmin lists, creates, grows, configures and deletes topics. If a request fails as a whole, the items
// that have not been sent yet also get its status, and they are not sent.
//
// admin.h describes the results, the errors and the threading of all admin operations.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/client/cluster_client.h"

namespace dohle::kafka::client {

struct PartitionDescription {
  int32_t index = 0;
  NodeId leader = kNoNode;
  std::vector<NodeId> replicas;
  std::vector<NodeId> isr;
};
struct TopicDescription {
  std::string name;
  TopicId id;
  bool internal = false;
  std::vector<PartitionDescription> partitions;  // Sorted by index.
};

struct NewTopic {
  std::string name;
  int32_t partitions = 1;
  int16_t replication_factor = 1;
  std::vector<std::pair<std::string, std::string>> configs;
  // The replicas of each partition. If this is not empty, it overrides `partitions` and `replication_factor`.
  // Otherwise the controller places the replicas.
  std::vector<std::vector<NodeId>> assignment = {};
};

struct TopicGrowth {
  std::string name;
  int32_t partitions = 0;  // The new total number of partitions.
  int32_t added = 0;       // The number of new partitions, which is only used to size the requests.
};

// The configuration values that are set on the topic itself, by key.
using TopicConfigs = std::map<std::string, std::string, std::less<>>;
struct TopicConfigChange {
  std::string topic;
  // The new value for each key. nullopt resets the key to its default.
  std::vector<std::pair<std::string, std::optional<std::string>>> changes;
};

class TopicAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  // `source` serves ListTopics() and DescribeTopics().
  explicit TopicAdmin(ClusterClient& client, Route source = {})
      : client_(client), source_(std::move(source)) {}

  // Returns all topics in the order of the broker's response. It sends a single Metadata request, and fails if the
  // broker hides the partitions of a topic whose growth is being prepared.
  env::Task<StatusOr<std::vector<TopicDescription>>> ListTopics();
  // Describes the named topics. A result is kNotFound if the topic does not exist, and kInvalidArgument if
  // the name is not a valid topic name.
  env::Task<std::vector<StatusOr<TopicDescription>>> DescribeTopics(std::vector<std::string> names);

  env::Task<std::vector<StatusOr<TopicId>>> CreateTopics(std::vector<NewTopic> topics);
  env::Task<std::vector<Status>> DeleteTopics(std::vector<TopicId> ids);
  env::Task<std::vector<Status>> CreatePartitions(std::vector<TopicGrowth> topics);

  // Returns only the values that are set on each topic itself, without defaults and broker-level values.
  env::Task<std::vector<StatusOr<TopicConfigs>>> DescribeTopicConfigs(std::vector<std::string> topics);
  env::Task<std::vector<Status>> AlterTopicConfigs(std::vector<TopicConfigChange> changes);

 private:
  ClusterClient& client_;
  Route source_;
};

}  // namespace dohle::kafka::client
