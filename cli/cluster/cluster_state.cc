#include "cli/cluster/cluster_state.h"

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/health/observer.h"

namespace dohle::cli {

using kafka::client::ClusterAdmin;
using kafka::client::ClusterClient;
using kafka::client::TopicAdmin;

StatusOr<BrokerRegistry> ReadBrokerRegistry(Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto cluster,
                         QueryAdmin(session, "list the brokers", &ClusterAdmin::DescribeCluster));
  BrokerRegistry registry{cluster.cluster_id, {}};
  for (const kafka::client::BrokerDescription& broker : cluster.brokers) registry.brokers[broker.id] = broker;
  return registry;
}

StatusOr<NodeId> ParseNodeArgument(std::string_view text) {
  const int32_t id = ParseJavaInt(text).value_or(-1);
  if (id < 0) return InvalidArgumentError("'{}' is not a node id, such as 1.", text);
  return NodeId(id);
}

StatusOr<NodeId> OnlineBrokerOf(const Invocation& invocation, Session& session) {
  if (invocation.Values("--broker").size() != 1)
    return absl::InvalidArgumentError("Select one broker with --broker.");
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, ParseNodeArgument(invocation.Value("--broker")));
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  if (!registry.brokers.contains(id)) {
    return MakeStatus(StatusCode::kNotFound,
                      "The cluster has no broker {}. List the brokers with `{} cluster brokers`.", id.value(),
                      session.options().program);
  }
  if (registry.brokers.at(id).fenced)
    return UnavailableError("Broker {} is offline. Start it first.", id.value());
  return id;
}

StatusOr<PartitionStates> ReadPartitionStates(Session& session, const std::optional<std::string>& topic,
                                              const std::vector<int32_t>& indexes) {
  PartitionStates states;
  if (!topic) {
    DOHLE_ASSIGN_OR_RETURN(const auto topics,
                           QueryAdmin(session, "list the topics", &TopicAdmin::ListTopics));
    for (const auto& listed : topics) {
      for (const auto& partition : listed.partitions) states[{listed.name, partition.index}] = partition;
    }
    return states;
  }
  DOHLE_RETURN_IF_ERROR(
      RetryAction(session, "describe the topic " + *topic, [&](ClusterClient& client) -> Status {
        DOHLE_ASSIGN_OR_RETURN(const auto described,
                               session.Wait(TopicAdmin(client).DescribeTopics({*topic})).front());
        for (const auto& partition : described.partitions) {
          if (indexes.empty() || std::ranges::count(indexes, partition.index) > 0)
            states[{*topic, partition.index}] = partition;
        }
        return OkStatus();
      }));
  for (const int32_t index : indexes) {
    if (!states.contains({*topic, index}))
      return MakeStatus(StatusCode::kNotFound, "The topic {} has no partition {}.", *topic, index);
  }
  return states;
}

StatusOr<ReassignmentStates> ReadReassignments(Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto listed,
                         QueryAdmin(session, "list the reassignments", &ClusterAdmin::ListReassignments));
  ReassignmentStates states;
  for (const auto& reassignment : listed) states[{reassignment.topic, reassignment.partition}] = reassignment;
  return states;
}

StatusOr<kafka::client::QuorumDescription> ReadQuorum(Session& session) {
  return QueryAdmin(session, "describe the metadata quorum", &ClusterAdmin::DescribeQuorum);
}

bool FollowsQuorumLeader(const kafka::client::QuorumDescription& quorum,
                         const kafka::client::QuorumReplica& replica) {
  return kafka::health::FollowsLeader(kafka::health::VoterOf(quorum, replica));
}

StatusOr<std::vector<BrokerDirectory>> ReadBrokerDirectories(Session& session, NodeId broker) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  const kafka::client::LogDirs found =
      session.Wait(kafka::client::LogAdmin(*client).DescribeLogDirsOf(broker));
  DOHLE_RETURN_IF_ERROR(
      WithAction(fmt::format("read the log directories of broker {}", broker.value()), found.status));
  std::vector<BrokerDirectory> directories;
  for (const kafka::client::LogDirDescription& dir : found.dirs) {
    directories.push_back({broker, dir.path, dir.status.ok(), dir.cordoned, dir.total_bytes, dir.usable_bytes,
                           dir.set_aside_bytes});
    for (const bool future : {false, true}) {
      for (const kafka::client::ReplicaSize& replica : future ? dir.future_replicas : dir.replicas)
        directories.back().replicas.push_back({{replica.topic, replica.partition}, replica.bytes, future});
    }
  }
  return directories;
}

}  // namespace dohle::cli
