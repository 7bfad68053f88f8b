#include "cli/cluster/reassignments.h"

#include <algorithm>

#include "cli/cluster/cluster_state.h"
#include "cli/cluster/throttle.h"
#include "cli/configs/admin_calls.h"
#include "cli/managed/managed_changes.h"

namespace dohle::cli {
namespace {

using kafka::client::Reassignment;

std::vector<NodeId> NodesWithout(std::vector<NodeId> nodes, const std::vector<NodeId>& excluded) {
  for (const NodeId id : excluded) std::erase(nodes, id);
  return nodes;
}

// A copy that is still listed is incomplete, whatever its size, so the result stays below 100%.
Cell CopyProgress(int64_t copied, int64_t total) {
  if (copied < 0 || total <= 0) return {};
  Cell percent(
      static_cast<int32_t>(std::min(99.0, 100.0 * static_cast<double>(copied) / static_cast<double>(total))));
  percent.text += "%";
  return percent;
}

// Returns a table with one row for each new replica, and another one for the moves between log directories.
Report ProgressReport(const ReassignmentStates& moves, const PartitionStates& partitions,
                      const std::vector<BrokerDirectory>& directories) {
  std::map<std::pair<NodeId, PartitionName>, int64_t> sizes;
  for (const BrokerDirectory& directory : directories) {
    for (const StoredReplica& replica : directory.replicas) {
      if (!replica.future) sizes[{directory.broker, replica.partition}] = replica.bytes;
    }
  }
  const auto size_of = [&](NodeId broker, const PartitionName& name) {
    const auto found = sizes.find({broker, name});
    return found == sizes.end() ? -1 : found->second;
  };
  Table copies{{"topic", "partition", "adding", "removing", "copied", "total", "progress"}};
  for (const auto& [name, move] : moves) {
    const int64_t total = partitions.contains(name) ? size_of(partitions.at(name).leader, name) : -1;
    for (const NodeId broker : move.adding.empty() ? std::vector{kNoNode} : move.adding) {
      const int64_t copied = size_of(broker, name);
      copies.rows.push_back({move.topic, move.partition, broker, move.removing, Cell::Bytes(copied),
                             Cell::Bytes(total), CopyProgress(copied, total)});
    }
  }
  Table local{{"topic", "partition", "broker", "to_directory", "copied", "total", "progress"}};
  for (const BrokerDirectory& directory : directories) {
    for (const auto& [name, copied, future] : directory.replicas) {
      if (!future) continue;
      const int64_t total = size_of(directory.broker, name);
      local.rows.push_back({name.first, name.second, directory.broker, directory.path, Cell::Bytes(copied),
                            Cell::Bytes(total), CopyProgress(copied, total)});
    }
  }
  return {{{"in_progress", moves.size() + local.rows.size()}},
          {{"reassignments", copies}, {"directory_moves", local}}};
}

// Sets `completeness` to an error if an online broker does not report its replicas.
StatusOr<Report> ReadProgress(Session& session, Status& completeness) {
  DOHLE_ASSIGN_OR_RETURN(const ReassignmentStates moves, ReadReassignments(session));
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session));
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  std::vector<BrokerDirectory> directories;
  for (const auto& [id, broker] : registry.brokers) {
    if (broker.fenced) continue;
    auto found = ReadBrokerDirectories(session, id);
    completeness.Update(found.status());
    if (!found.ok()) continue;
    for (BrokerDirectory& directory : *found) directories.push_back(std::move(directory));
  }
  return ProgressReport(moves, partitions, directories);
}

Status RunReassignments(const Invocation& invocation, Session& session) {
  const bool watch = invocation.Has("--watch");
  while (true) {
    Status completeness;
    DOHLE_ASSIGN_OR_RETURN(const Report report, ReadProgress(session, completeness));
    DOHLE_RETURN_IF_ERROR(watch ? session.Redraw(report) : session.Print(report));
    const bool idle =
        std::ranges::all_of(report.tables, [](const auto& table) { return table.second.rows.empty(); });
    if (idle && completeness.ok()) RemindOfThrottle(session);
    if (idle || !watch) return completeness;
    session.Sleep(absl::Seconds(1));
  }
}

// Returns the brokers of --replicas in their order. They are checked here, so that a mistake leaves no throttle behind.
StatusOr<std::vector<NodeId>> TargetReplicas(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> ids, invocation.Ids("--replicas"));
  if (ids.empty() || !invocation.Has("--partition"))
    return absl::InvalidArgumentError(
        "Give the partitions with --partition, and their brokers with --replicas.");
  DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
  std::vector<NodeId> replicas;
  for (const int32_t number : ids) {
    const NodeId id(number);
    if (!registry.brokers.contains(id))
      return MakeStatus(StatusCode::kNotFound, "The cluster has no broker {}.", number);
    if (std::ranges::count(replicas, id) > 0)
      return InvalidArgumentError("--replicas lists broker {} twice.", number);
    if (registry.brokers.at(id).fenced)
      session.Note(fmt::format("Broker {} is offline, so the reassignment may wait for it.", number));
    replicas.push_back(id);
  }
  return replicas;
}

Status SubmitReassignments(Session& session, std::string_view action,
                           const std::vector<Reassignment>& changes) {
  return RetryAction(session, action, [&](kafka::client::ClusterClient& client) {
    return session.Wait(kafka::client::ClusterAdmin(client).AlterReassignments(changes));
  });
}

Status RunReassign(const Invocation& invocation, Session& session) {
  const std::string& topic = invocation.arguments[0];
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> indexes, invocation.Ids("--partition"));
  int64_t rate = 0;
  if (invocation.Has("--throttle")) {
    DOHLE_ASSIGN_OR_RETURN(rate, ParseThrottleRate(invocation.Value("--throttle")));
  }
  DOHLE_ASSIGN_OR_RETURN(const std::vector<NodeId> target, TargetReplicas(invocation, session));
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session, topic, indexes));
  DOHLE_ASSIGN_OR_RETURN(ReassignmentStates ongoing, ReadReassignments(session));
  Table effect{{"topic", "partition", "replicas", "new_replicas", "adding", "removing"}};
  ReassignmentStates moves;
  std::vector<Reassignment> changes;
  for (const auto& [name, partition] : partitions) {
    // The replicas that an earlier reassignment has added are still incomplete.
    const std::vector<NodeId> adding =
        NodesWithout(target, NodesWithout(partition.replicas, ongoing[name].adding));
    const std::vector<NodeId> removing = NodesWithout(partition.replicas, target);
    effect.rows.push_back({topic, partition.index, partition.replicas, target, adding, removing});
    moves[name] = {topic, partition.index, adding, removing};
    changes.push_back({topic, partition.index, target});
  }
  const Placements placements = {{topic, std::vector<std::vector<NodeId>>(1, target)}};
  DOHLE_RETURN_IF_ERROR(
      CheckPlacements(session, "move the topic " + topic + " to these brokers", placements));
  DOHLE_RETURN_IF_ERROR(session.Confirm(effect, "Reassign these partitions?"));
  if (rate > 0) DOHLE_RETURN_IF_ERROR(ApplyThrottle(session, rate, moves, partitions));
  DOHLE_RETURN_IF_ERROR(
      SubmitReassignments(session, "reassign every selected partition of " + topic, changes));
  return session.Done(
      fmt::format("Started the reassignment. Follow it with `{} cluster reassignments --watch`.",
                  session.options().program),
      {{}, {{"reassignments", effect}}});
}

Status RunCancelReassignments(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> indexes, invocation.Ids("--partition"));
  std::optional<std::string> topic;
  if (!invocation.arguments.empty()) topic = invocation.arguments[0];
  if (!topic && !indexes.empty()) return absl::InvalidArgumentError("--partition needs a topic.");
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates partitions, ReadPartitionStates(session, topic, indexes));
  DOHLE_ASSIGN_OR_RETURN(const ReassignmentStates moves, ReadReassignments(session));
  Table effect{{"topic", "partition", "adding", "removing"}};
  std::vector<Reassignment> changes;
  Placements placements;
  for (const auto& [name, move] : moves) {
    if (topic && !partitions.contains(name)) continue;
    if (partitions.contains(name))
      placements[move.topic].push_back(NodesWithout(partitions.at(name).replicas, move.adding));
    effect.rows.push_back({move.topic, move.partition, move.adding, move.removing});
    changes.push_back({move.topic, move.partition, {}});
  }
  const Report report{{}, {{"cancelled", effect}}};
  if (changes.empty()) return session.Done("There is no reassignment to cancel.", report);
  DOHLE_RETURN_IF_ERROR(CheckPlacements(session, "cancel these reassignments", placements));
  DOHLE_RETURN_IF_ERROR(session.Confirm(effect, "Cancel these reassignments, and delete the new replicas?"));
  DOHLE_RETURN_IF_ERROR(SubmitReassignments(session, "cancel every selected reassignment", changes));
  if (changes.size() == moves.size()) RemindOfThrottle(session);
  return session.Done("Cancelled the reassignments that had not finished.", report);
}

}  // namespace

std::vector<CommandSpec> ReassignmentCommands() {
  return {
      {"reassignments",
       "",
       "Shows how many bytes each moving replica has copied.",
       RunReassignments,
       {{"-w,--watch", "", "Updates the result every second until all moves have finished."}}},
      {"reassign",
       "TOPIC",
       "Moves partitions to other brokers, or changes their number of replicas.",
       RunReassign,
       {{"-p,--partition", "IDS", "Selects the partitions. This flag is required."},
        {"--replicas", "BROKERS",
         "Lists the ids of all brokers that will have a replica, beginning with the preferred leader. This "
         "flag is required."},
        {"--throttle", "RATE",
         "Copies at most this many bytes per second on each broker, until you run `cluster throttle off`."}},
       "The old replicas are deleted after the new ones have caught up.\n\n  dohle cluster reassign orders "
       "--partition 0 --replicas 2,3,4 --throttle 50MiB"},
      {"cancel-reassignments",
       "[TOPIC]",
       "Returns moving partitions to their previous brokers.",
       RunCancelReassignments,
       {{"-p,--partition", "IDS", "Selects only these partitions of the topic."}},
       "Without a topic, the command cancels all reassignments."},
  };
}

}  // namespace dohle::cli
