// Reads the topics of the link's source, which may be any Kafka-compatible cluster and is not trusted. The functions
// run on the executor of `source`, change nothing there, and fail like ClusterClient::Call().
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::link {

// A listing that exceeds one of these totals fails with kInvalidArgument.
inline constexpr size_t kMaxSourceTopics = 100'000, kMaxSourcePartitions = 1'000'000;
inline constexpr size_t kMaxSourceFollowers = 16;

struct SourcePartition {
  NodeId leader = kNoNode;
  int32_t leader_epoch = -1;           // It is -1 if the source does not report epochs.
  std::vector<NodeId> followers = {};  // The other in-sync replicas, up to kMaxSourceFollowers.
  bool all_in_sync = false;            // True if the leader and `followers` are the only replicas.
};

struct SourceTopic {
  // With an error, the topic has no partitions. The code is kNotFound if the responding broker does not know the
  // topic, and kPermissionDenied if the user may not describe it.
  Status status;
  TopicId id;                               // It is zero if the source has no topic ids.
  std::vector<SourcePartition> partitions;  // The position is the index of the partition.
};

struct SourceListing {
  std::string cluster_id;  // It is printable and not empty.
  std::map<std::string, SourceTopic, std::less<>> topics;
};

// Describes the topics `names`, each of which gets an entry. Without `names`, it lists all topics that the user may
// describe and that have legal names. Route::Broker() and ClusterClient::View() lead to the leaders.
// The request goes to `broker`, or by default to any broker.
env::Task<StatusOr<SourceListing>> ListSource(kafka::client::ClusterClient& source,
                                              std::optional<std::vector<std::string>> names = std::nullopt,
                                              NodeId broker = kNoNode);

// Returns the effective settings of each of the distinct `topics`, including the defaults. MirrorSettings() takes them.
env::Task<std::vector<StatusOr<kafka::ConfigMap>>> DescribeSourceSettings(
    kafka::client::ClusterClient& source, std::vector<std::string> topics);

}  // namespace dohle::link
