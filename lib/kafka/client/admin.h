// Admin provides typed, batched admin operations for topics, consumer groups, offsets and log directories. It
// works with Kafka 3.0 and later. The class is not thread-safe, and must be used on the executor of its
// ClusterClient.
//
// A method that takes a list sends as few requests as Kafka's limits allow. It returns one result for each
// item, in the same order. The items must be distinct. Kafka errors are converted to statuses as
// kafka_status.h describes. If a whole request fails, for example with kUnavailable or kDeadlineExceeded, all
// of its items get that status. The topic methods then also give that status to the remaining items, without
// sending them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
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

struct GroupListing {
  std::string id;
  std::string protocol_type;  // For example, "consumer". Empty for a group that only commits offsets.
  std::string state;          // For example, "Stable" or "Empty". Not reported before Kafka 2.6.
  std::string type;           // For example, "Classic" or "Consumer". Not reported before Kafka 3.8.
  NodeId coordinator = kNoNode;
};
struct GroupListings {
  std::vector<GroupListing> groups;
  Status status;  // The first error. The groups of brokers that failed are missing from `groups`.
};
struct GroupDescription {
  std::string id;
  std::string state;
  int members = 0;
  // The topics to which a member is subscribed or assigned. A classic group reports none while it rebalances.
  std::set<std::string, std::less<>> topics = {};
};

struct CommittedOffset {
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;
};

struct PartitionWithLeader {
  std::string topic;
  int32_t partition = 0;
  NodeId leader = kNoNode;
};

struct ReplicaSize {
  std::string topic;
  int32_t partition = 0;
  int64_t bytes = 0;
};
struct LogDirDescription {
  NodeId broker = kNoNode;
  std::string path;
  // An error if the directory is offline.
  Status status;
  // The total and the usable size of the directory's file system, or -1 if unknown.
  int64_t total_bytes = -1;
  int64_t usable_bytes = -1;
  // If true, no new replicas are placed in this directory (KIP-1066).
  bool cordoned = false;
  // The replicas in this directory, excluding future replicas that are still being moved into it.
  std::vector<ReplicaSize> replicas;
};
struct LogDirs {
  std::vector<LogDirDescription> dirs;
  Status status;  // The first error. The directories of brokers that failed are missing from `dirs`.
};

class Admin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  explicit Admin(ClusterClient& client) : client_(client) {}

  env::Task<StatusOr<ClusterView>> DescribeCluster() { return client_.RefreshView(); }

  // Returns all topics in the order of the broker's response. It sends a single Metadata request.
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

  // Refreshes the list of brokers, and returns the groups of all of them.
  env::Task<GroupListings> ListGroups();
  // Describes classic groups. From Kafka 4.0 on, other groups are kNotFound.
  env::Task<std::vector<StatusOr<GroupDescription>>> DescribeGroups(std::vector<std::string> groups);
  // Describes groups that use the consumer rebalance protocol of KIP-848. Other groups are kNotFound.
  env::Task<std::vector<StatusOr<GroupDescription>>> DescribeConsumerGroups(std::vector<std::string> groups);
  // Returns all committed offsets of each group. Partitions for which the broker reports an error are
  // omitted.
  env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> FetchOffsets(
      std::vector<std::string> groups);

  // Returns the high watermark of each partition, which is the offset after the last record that consumers
  // can read.
  env::Task<std::vector<StatusOr<int64_t>>> LatestOffsets(std::vector<PartitionWithLeader> partitions);
  // Returns the log start offset of each partition.
  env::Task<std::vector<StatusOr<int64_t>>> EarliestOffsets(std::vector<PartitionWithLeader> partitions);
  // Refreshes the list of brokers, and returns the log directories of all of them.
  env::Task<LogDirs> DescribeLogDirs();

 private:
  env::Task<std::vector<StatusOr<int64_t>>> ListOffsets(std::vector<PartitionWithLeader> partitions,
                                                        int64_t timestamp);

  ClusterClient& client_;
};

// --- Pure functions that split a list of items into requests

// The half-open range [begin, end) of the items that go into one request.
struct Slice {
  size_t begin = 0;
  size_t end = 0;
  bool operator==(const Slice&) const = default;
};
// These limits apply to one request. A KRaft controller writes at most 10,000 metadata records per request
// (QuorumController.MAX_RECORDS_PER_USER_OP).
inline constexpr size_t kMaxRecordsPerAdminRequest = 8000;
inline constexpr size_t kMaxItemsPerAdminRequest = 1000;
// Splits items into slices of at most `max_items` items and a total cost of at most `max_cost`. `costs`
// holds the number of metadata records that each item produces. An item that exceeds `max_cost` gets its own
// slice.
std::vector<Slice> SplitByCost(const std::vector<size_t>& costs, size_t max_items = kMaxItemsPerAdminRequest,
                               size_t max_cost = kMaxRecordsPerAdminRequest);
std::vector<Slice> SplitByCount(size_t n, size_t max_items = kMaxItemsPerAdminRequest);

}  // namespace dohle::kafka::client
