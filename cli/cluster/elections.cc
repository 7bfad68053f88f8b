#include "cli/cluster/elections.h"

#include "cli/cluster/cluster_state.h"
#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"

namespace dohle::cli {
namespace {

using kafka::client::ElectionResults;

// Returns whether `broker` knows a new leader for each partition whose election has succeeded.
StatusOr<bool> KnowsNewLeaders(Session& session, NodeId broker, const PartitionStates& before,
                               const ElectionResults& results) {
  DOHLE_ASSIGN_OR_RETURN(const auto topics,
                         QueryBroker(session, broker, &kafka::client::TopicAdmin::ListTopics));
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      const PartitionName name(topic.name, partition.index);
      const bool elected = before.contains(name) && results.contains(name) && results.at(name).ok();
      if (elected && before.at(name).leader == partition.leader) return false;
    }
  }
  return true;
}

Status RunElect(const Invocation& invocation, Session& session) {
  const bool unclean = invocation.Has("--unclean");
  DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> indexes, invocation.Ids("--partition"));
  std::optional<std::string> topic;
  if (!invocation.arguments.empty()) topic = invocation.arguments[0];
  if (!topic && !indexes.empty()) return absl::InvalidArgumentError("--partition needs a topic.");
  DOHLE_ASSIGN_OR_RETURN(const PartitionStates before, ReadPartitionStates(session, topic, indexes));
  // The requests name each partition, so that one that goes offline after the confirmation keeps its records.
  std::vector<PartitionName> names;
  Table effect{{"topic", "partition", "replicas"}};
  for (const auto& [name, partition] : before) {
    if (partition.replicas.empty()) continue;
    if (unclean ? partition.leader != kNoNode : partition.leader == partition.replicas[0]) continue;
    names.push_back(name);
    effect.rows.push_back({name.first, name.second, partition.replicas});
  }
  Table outcome{{"topic", "partition", "previous_leader", "leader", "error"}};
  if (names.empty()) {
    return session.Done(fmt::format("Every selected partition already has {}.",
                                    unclean ? "a leader" : "its preferred leader"),
                        {{}, {{"elections", outcome}}});
  }
  if (unclean)
    DOHLE_RETURN_IF_ERROR(session.Confirm(
        effect,
        "These partitions will permanently lose the records that their new leaders lack. Elect leaders?"));
  ElectionResults results;
  Status omitted = RetryAction(session, "request the election", [&](kafka::client::ClusterClient& client) {
    return session.Wait(kafka::client::ClusterAdmin(client).ElectLeaders(names, unclean, &results));
  });
  omitted.Update(absl::UnavailableError("the response has no result"));
  for (const PartitionName& name : names) results.try_emplace(name, omitted);
  AwaitOnBrokers(session, [&](NodeId broker) { return KnowsNewLeaders(session, broker, before, results); });
  DOHLE_ASSIGN_OR_RETURN(PartitionStates after, ReadPartitionStates(session, topic, indexes));
  Status first;
  for (const PartitionName& name : names) {
    const Status& result = results[name];
    outcome.rows.push_back({name.first, name.second, before.at(name).leader, after[name].leader,
                            result.ok() ? Cell() : Cell(Message(result))});
    first.Update(WithAction(fmt::format("elect a leader for {}-{}", name.first, name.second), result));
  }
  DOHLE_RETURN_IF_ERROR(session.Print(Report{{}, {{"elections", outcome}}}));
  return first;
}

}  // namespace

std::vector<CommandSpec> ElectionCommands() {
  return {{"elect",
           "[TOPIC]",
           "Gives partitions back to their preferred leaders, or forces an election.",
           RunElect,
           {{"-p,--partition", "IDS", "Selects only these partitions of the topic."},
            {"--unclean", "",
             "Gives each offline partition a leader, even if that replica lacks acknowledged records. Those "
             "records are lost."}},
           "Without a topic, the command selects all partitions. A preferred leader must be in sync."}};
}

}  // namespace dohle::cli
