// Reads the state that several `cluster` commands need. The functions that take a Session block. Unless their
// comments say otherwise, they retry temporary errors until the session's timeout.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/topic_admin.h"

namespace dohle::cli {

struct BrokerRegistry {
  std::string cluster_id;
  std::map<NodeId, kafka::client::BrokerDescription> brokers;  // Kafka before 4.0 omits the fenced brokers.
};
StatusOr<BrokerRegistry> ReadBrokerRegistry(Session& session);

// Parses the id of a broker or a controller.
StatusOr<NodeId> ParseNodeArgument(std::string_view text);
// Returns the broker that --broker names. Fails unless the flag is present and the broker is online.
StatusOr<NodeId> OnlineBrokerOf(const Invocation& invocation, Session& session);

// The key consists of the topic and the partition's index.
using PartitionName = std::pair<std::string, int32_t>;
using PartitionStates = std::map<PartitionName, kafka::client::PartitionDescription>;

// Returns the given partitions of `topic`, or all of them if `indexes` is empty. Without a topic, it returns
// all partitions that the principal may describe. Returns kNotFound for an unknown topic or index.
StatusOr<PartitionStates> ReadPartitionStates(Session& session,
                                              const std::optional<std::string>& topic = std::nullopt,
                                              const std::vector<int32_t>& indexes = {});

using ReassignmentStates = std::map<PartitionName, kafka::client::OngoingReassignment>;
StatusOr<ReassignmentStates> ReadReassignments(Session& session);

StatusOr<kafka::client::QuorumDescription> ReadQuorum(Session& session);
// Returns whether `replica` has had the leader's whole metadata log within the last ten seconds.
bool FollowsQuorumLeader(const kafka::client::QuorumDescription& quorum,
                         const kafka::client::QuorumReplica& replica);

struct StoredReplica {
  PartitionName partition;
  int64_t bytes = 0;
  bool future = false;  // True for the incomplete copy of a replica that is moving into this directory.
};
struct BrokerDirectory {
  NodeId broker = kNoNode;
  std::string path;
  bool online = true;
  bool cordoned = false;
  int64_t total_bytes = -1;  // This size and the next belong to the file system, and are -1 if unknown.
  int64_t usable_bytes = -1;
  int64_t set_aside_bytes = 0;  // The size of the records that belong to no replica.
  std::vector<StoredReplica> replicas = {};
};
// Returns the log directories of a broker, including the future replicas. It does not retry.
StatusOr<std::vector<BrokerDirectory>> ReadBrokerDirectories(Session& session, NodeId broker);

}  // namespace dohle::cli
