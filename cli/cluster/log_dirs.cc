#include "cli/cluster/log_dirs.h"

#include <algorithm>

#include "cli/cluster/cluster_state.h"
#include "cli/configs/admin_calls.h"
#include "lib/kafka/messages/alter_replica_log_dirs_request.h"
#include "lib/kafka/messages/alter_replica_log_dirs_response.h"

namespace dohle::cli {
namespace {

Table DirectoryTable(const std::vector<BrokerDirectory>& directories) {
  Table table{{"broker", "path", "state", "replicas", "size", "set_aside", "free", "capacity"}};
  for (const BrokerDirectory& directory : directories) {
    int64_t bytes = directory.set_aside_bytes;
    for (const StoredReplica& replica : directory.replicas) bytes += replica.bytes;
    const bool online = directory.online;
    const std::string_view state = directory.cordoned ? "cordoned" : "online";
    table.rows.push_back({directory.broker, directory.path, online ? state : "offline",
                          online ? Cell(directory.replicas.size()) : Cell(),
                          online ? Cell::Bytes(bytes) : Cell(),
                          online ? Cell::Bytes(directory.set_aside_bytes) : Cell(),
                          Cell::Bytes(directory.usable_bytes), Cell::Bytes(directory.total_bytes)});
  }
  return table;
}

Table StoredReplicaTable(const std::vector<BrokerDirectory>& directories,
                         const std::optional<std::string>& topic) {
  std::multimap<PartitionName, std::vector<Cell>> sorted;
  for (const BrokerDirectory& directory : directories) {
    for (const auto& [name, bytes, future] : directory.replicas) {
      if (topic && name.first != *topic) continue;
      sorted.insert({name,
                     {name.first, name.second, directory.broker, directory.path,
                      future ? "copying" : "current", Cell::Bytes(bytes)}});
    }
  }
  Table table{{"topic", "partition", "broker", "path", "state", "size"}};
  for (auto& [name, row] : sorted) table.rows.push_back(std::move(row));
  return table;
}

Status RunLogDirs(const Invocation& invocation, Session& session) {
  NodeId selected = kNoNode;
  if (invocation.Has("--broker")) {
    DOHLE_ASSIGN_OR_RETURN(selected, OnlineBrokerOf(invocation, session));
  }
  std::optional<std::string> topic;
  if (invocation.Has("--topic")) {
    topic = invocation.Value("--topic");
    DOHLE_RETURN_IF_ERROR(ReadPartitionStates(session, topic).status());
  }
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  std::vector<BrokerDirectory> directories;
  Status completeness;
  for (const auto& [id, broker] : registry.brokers) {
    if (selected != kNoNode && id != selected) continue;
    auto found = broker.fenced
                     ? UnavailableError("The list is incomplete, because broker {} is offline.", id.value())
                     : ReadBrokerDirectories(session, id);
    completeness.Update(found.status());
    if (!found.ok()) continue;
    for (BrokerDirectory& directory : *found) directories.push_back(std::move(directory));
  }
  if (directories.empty()) DOHLE_RETURN_IF_ERROR(completeness);
  DOHLE_RETURN_IF_ERROR(session.Print(topic || invocation.Has("--replicas")
                                          ? StoredReplicaTable(directories, topic)
                                          : DirectoryTable(directories)));
  return completeness;
}

Status RunMoveReplicas(const Invocation& invocation, Session& session) {
  const std::string& topic = invocation.arguments[0];
  const std::string& path = invocation.arguments[1];
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> requested, invocation.Ids("--partition"));
  DOHLE_ASSIGN_OR_RETURN(const NodeId broker, OnlineBrokerOf(invocation, session));
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session, topic, requested));
  std::vector<int32_t> indexes;
  for (const auto& [name, partition] : partitions) {
    if (std::ranges::count(partition.replicas, broker) > 0) {
      indexes.push_back(partition.index);
    } else if (!requested.empty()) {
      return MakeStatus(StatusCode::kNotFound, "Broker {} has no replica of {}-{}.", broker.value(), topic,
                        partition.index);
    }
  }
  if (indexes.empty())
    return MakeStatus(StatusCode::kNotFound, "Broker {} has no replica of {}.", broker.value(), topic);
  kafka::AlterReplicaLogDirsRequest request;
  request.dirs.push_back({path, {{topic, indexes}}});
  const std::string move = fmt::format("replicas of {} to {} on broker {}", topic, path, broker.value());
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "move " + move, [&](kafka::client::ClusterClient&) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::AlterReplicaLogDirsResponse>(
                                                    kafka::client::Route::Broker(broker), request));
    for (const auto& result : response.message.results) {
      for (const auto& partition : result.partitions) DOHLE_RETURN_IF_ERROR(StatusIn(partition));
    }
    return OkStatus();
  }));
  return session.Done(fmt::format("Started to move {}. Follow it with `{} cluster reassignments --watch`.",
                                  move, session.options().program),
                      {{{"topic", topic}, {"partitions", indexes}, {"broker", broker}, {"path", path}}});
}

}  // namespace

std::vector<CommandSpec> LogDirCommands() {
  return {
      {"log-dirs",
       "",
       "Lists the log directories with their sizes and their free space.",
       RunLogDirs,
       {{"--broker", "ID", "Lists only the directories of this broker."},
        {"--replicas", "", "Lists each replica with its directory and its size."},
        {"-t,--topic", "TOPIC", "Lists only the replicas of this topic."}}},
      {"move-replicas",
       "TOPIC DIRECTORY",
       "Moves replicas to another log directory of their broker.",
       RunMoveReplicas,
       {{"--broker", "ID", "Selects the broker. This flag is required."},
        {"-p,--partition", "IDS", "Moves only these partitions instead of all that the broker has."}},
       "To cancel a move, move the replica to its current directory.\n\n  dohle cluster move-replicas orders "
       "/data/2 --broker 1 --partition 0"},
  };
}

}  // namespace dohle::cli
