#include "cli/cluster/membership.h"

#include <algorithm>

#include "cli/cluster/cluster_state.h"
#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "cli/managed/managed_changes.h"
#include "lib/kafka/user_first_count.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterAdmin;
using kafka::client::ClusterClient;
using kafka::client::QuorumDescription;
using kafka::client::QuorumReplica;

Status RunBrokers(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const kafka::health::Observation observed, session.Observe());
  std::map<NodeId, kafka::UserFirstCount> leaders, replicas;
  for (const kafka::health::Topic& topic : observed.topics) {
    for (const kafka::health::Partition& partition : topic.partitions) {
      leaders[partition.leader].Add(topic.name);
      for (const NodeId id : partition.replicas) replicas[id].Add(topic.name);
    }
  }
  // The last column keeps a broker that has only internal replicas from looking empty.
  Table table{{"broker", "address", "rack", "state", "leaders", "replicas", "internal_replicas"}};
  for (const kafka::health::Broker& broker : observed.brokers) {
    table.rows.push_back({broker.id, broker.address, broker.rack.empty() ? Cell() : Cell(broker.rack),
                          kafka::health::BrokerStateName(broker.state),
                          observed.stale() ? Cell() : Cell(leaders[broker.id].user()),
                          replicas[broker.id].user(), replicas[broker.id].internal()});
  }
  return session.Print(table);
}

StatusOr<std::string> ReadClusterId(Session& session) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  DOHLE_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, session.Wait(client->View()));
  return view.cluster_id;
}

Status RunClusterId(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const std::string id, ReadClusterId(session));
  return session.Done(id, {{{"cluster_id", id}}});
}

Status RunApiVersions(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  Table brokers{{"broker", "address", "rack", "error"}}, apis{{"broker", "api", "key", "min", "max"}};
  for (const auto& [id, broker] : registry.brokers) {
    if (broker.fenced) continue;
    const auto described = QueryBroker(session, id, &ClusterAdmin::DescribeVersions);
    brokers.rows.push_back({id, env::ToString(broker.endpoint),
                            broker.rack.empty() ? Cell() : Cell(broker.rack),
                            described.ok() ? Cell() : Cell(Message(described.status()))});
    if (!described.ok()) continue;
    for (const auto& [key, versions] : described->apis)
      apis.rows.push_back({id, ApiName(static_cast<kafka::ApiKey>(key)), key, versions.min, versions.max});
  }
  return session.Print(Report{{}, {{"brokers", brokers}, {"apis", apis}}});
}

Status RunUnregister(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, ParseNodeArgument(invocation.arguments[0]));
  const std::string action = fmt::format("unregister broker {}", id.value());
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  if (registry.brokers.contains(id) && !registry.brokers.at(id).fenced)
    return WithAction(action,
                      absl::FailedPreconditionError("it is online. Move its replicas and stop it first"));
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session));
  int64_t replicas = 0, offline = 0;
  for (const auto& [name, partition] : partitions) {
    if (std::ranges::count(partition.replicas, id) == 0) continue;
    ++replicas;
    offline += partition.leader == kNoNode;
  }
  DOHLE_ASSIGN_OR_RETURN(const auto mark, ClusterMark(session));
  if (mark && mark->MayHave(kafka::ManagerMark::kBroker + ToString(id)))
    return RefuseManagedChange(*mark, action);
  if (offline > 0) session.Note("The offline partitions may lose the records that only this broker has.");
  DOHLE_RETURN_IF_ERROR(session.Confirm(
      {{"broker", "replicas", "offline_partitions"}, {{id, replicas, offline}}}, "Unregister this broker?"));
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](ClusterClient& client) {
    return session.Wait(ClusterAdmin(client).UnregisterBroker(id, /*must_exist=*/true));
  }));
  AwaitOnBrokers(session, [&](NodeId broker) -> StatusOr<bool> {
    DOHLE_ASSIGN_OR_RETURN(const auto cluster, QueryBroker(session, broker, &ClusterAdmin::DescribeCluster));
    return std::ranges::count(cluster.brokers, id, &kafka::client::BrokerDescription::id) == 0;
  });
  return session.Done(fmt::format("Unregistered broker {}.", id.value()), {{{"broker", id}}});
}

Status RunQuorum(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const QuorumDescription quorum, ReadQuorum(session));
  DOHLE_ASSIGN_OR_RETURN(const std::string cluster_id, ReadClusterId(session));
  Table nodes{{"node", "role", "directory_id", "log_end_offset", "lag", "last_caught_up"}};
  const auto add = [&](const QuorumReplica& node, std::string_view role) {
    const bool known = node.log_end_offset >= 0 && quorum.high_watermark >= 0;
    nodes.rows.push_back(
        {node.id, role, node.directory.is_zero() ? Cell() : Cell(ToString(node.directory)),
         Cell::IfKnown(node.log_end_offset),
         known ? Cell(std::max<int64_t>(0, quorum.high_watermark - node.log_end_offset)) : Cell(),
         Cell::Time(node.last_caught_up_ms)});
  };
  for (const QuorumReplica& voter : quorum.voters)
    add(voter, voter.id == quorum.leader ? "leader" : "follower");
  for (const QuorumReplica& observer : quorum.observers) add(observer, "observer");
  return session.Print(Report{{{"cluster_id", cluster_id},
                               {"leader", quorum.leader},
                               {"epoch", quorum.leader_epoch},
                               {"high_watermark", Cell::IfKnown(quorum.high_watermark)}},
                              {{"nodes", nodes}}});
}

// Returns the directory id with which the node `id` can become a voter.
StatusOr<DirectoryId> DirectoryOfNewVoter(const QuorumDescription& quorum, NodeId id) {
  if (std::ranges::count(quorum.voters, id, &QuorumReplica::id) > 0)
    return absl::AlreadyExistsError("it is already a voter. If it has a new disk, remove the voter first");
  // After the replacement of a disk, the leader lists both directories for some minutes.
  const QuorumReplica* newest = nullptr;
  for (const QuorumReplica& observer : quorum.observers) {
    if (observer.id == id && (newest == nullptr || observer.last_caught_up_ms > newest->last_caught_up_ms))
      newest = &observer;
  }
  if (newest != nullptr && FollowsQuorumLeader(quorum, *newest)) return newest->directory;
  return absl::FailedPreconditionError(
      "it has not caught up. Start it, and wait until `cluster quorum` lists it as an observer without lag");
}

Status RunAddVoter(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, ParseNodeArgument(invocation.arguments[0]));
  DOHLE_ASSIGN_OR_RETURN(const auto endpoints, kafka::client::ParseBootstrapServers(invocation.arguments[1]));
  if (endpoints.size() != 1) return absl::InvalidArgumentError("Give exactly one address of the controller.");
  const std::string action = fmt::format("add node {} to the voters", id.value());
  DOHLE_ASSIGN_OR_RETURN(const QuorumDescription quorum, ReadQuorum(session));
  const StatusOr<DirectoryId> directory = DirectoryOfNewVoter(quorum, id);
  DOHLE_RETURN_IF_ERROR(WithAction(action, directory.status()));
  DOHLE_ASSIGN_OR_RETURN(const auto mark, ClusterMark(session));
  if (mark) return RefuseManagedChange(*mark, action);
  const kafka::client::VoterEndpoint voter{id, *directory, invocation.Value("--listener", "CONTROLLER"),
                                           endpoints[0]};
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](ClusterClient& client) {
    return session.Wait(ClusterAdmin(client).AddVoter(voter));
  }));
  return session.Done(fmt::format("Added node {} to the voters.", id.value()),
                      {{{"node", id}, {"directory_id", ToString(*directory)}}});
}

Status RunRemoveVoter(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, ParseNodeArgument(invocation.arguments[0]));
  const std::string action = fmt::format("remove node {} from the voters", id.value());
  DOHLE_ASSIGN_OR_RETURN(const QuorumDescription quorum, ReadQuorum(session));
  const auto removed = std::ranges::find(quorum.voters, id, &QuorumReplica::id);
  if (removed == quorum.voters.end()) return WithAction(action, absl::NotFoundError("it is not a voter"));
  std::vector<NodeId> remaining;
  size_t caught_up = 0;
  for (const QuorumReplica& voter : quorum.voters) {
    if (voter.id == id) continue;
    remaining.push_back(voter.id);
    caught_up += FollowsQuorumLeader(quorum, voter);
  }
  if (2 * caught_up <= remaining.size()) {
    return WithAction(
        action,
        absl::FailedPreconditionError(
            "the other voters would have no majority that has caught up. Start or add a voter first"));
  }
  DOHLE_ASSIGN_OR_RETURN(const auto mark, ClusterMark(session));
  if (mark) return RefuseManagedChange(*mark, action);
  DOHLE_RETURN_IF_ERROR(session.Confirm(
      {{"voter", "remaining_voters", "tolerated_failures"}, {{id, remaining, (remaining.size() - 1) / 2}}},
      "Remove this voter?"));
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](ClusterClient& client) {
    return session.Wait(ClusterAdmin(client).RemoveVoter(id, removed->directory));
  }));
  return session.Done(fmt::format("Removed node {} from the voters.", id.value()),
                      {{{"node", id}, {"remaining_voters", remaining}}});
}

}  // namespace

std::vector<CommandSpec> MembershipCommands() {
  return {
      {"brokers",
       "",
       "Lists the registered brokers.",
       RunBrokers,
       {},
       "The internal topics, such as __consumer_offsets, count only in the last column."},
      {"id", "", "Prints the id of the cluster.", RunClusterId},
      {"api-versions",
       "",
       "Lists the versions of the requests that each online broker supports.",
       RunApiVersions,
       {},
       "A broker that cannot be reached is listed with its error, but the command still succeeds."},
      {"unregister", "BROKER", "Removes the registration of a broker that has left permanently.",
       RunUnregister},
      {"quorum",
       "",
       "Shows the voters and observers of the metadata quorum.",
       RunQuorum,
       {},
       "The lag is the number of committed metadata records that a node lacks."},
      {"add-voter",
       "NODE ADDRESS",
       "Makes a running controller a voter of the metadata quorum.",
       RunAddVoter,
       {{"--listener", "NAME", "Names the controller listener at ADDRESS. The default is CONTROLLER."}},
       "The cluster needs level 1 of the feature kraft.version.\n\n  dohle cluster add-voter 4 host-4:9093"},
      {"remove-voter",
       "NODE",
       "Removes a controller from the voters of the metadata quorum.",
       RunRemoveVoter,
       {},
       "The cluster needs level 1 of the feature kraft.version. Stop the controller only afterwards."},
  };
}

}  // namespace dohle::cli
