#include "cli/cluster/elections.h"

#include <algorithm>
#include <span>

#include "cli/cluster/cluster_state.h"
#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::cli {
namespace {

using kafka::client::Route;
using ElectionResults = std::map<PartitionName, Status>;

// Sends one request for the sorted `names`, and stores a result for each of them.
void RequestElections(Session& session, bool unclean, std::span<const PartitionName> names,
                      ElectionResults& results) {
  kafka::ElectLeadersRequest request;
  request.election_type = unclean ? 1 : 0;
  auto& topics = *request.topic_partitions;
  for (const auto& [topic, index] : names) {
    if (topics.empty() || topics.back().topic.view() != topic) topics.push_back({topic, {}});
    topics.back().partitions.push_back(index);
  }
  const auto response =
      CallChecked<kafka::ElectLeadersResponse>(session, "request the election", Route::Controller(), request);
  for (const PartitionName& name : names)
    results[name] = response.ok() ? absl::UnavailableError("the response has no result") : response.status();
  if (!response.ok()) return;
  for (const auto& topic : response->message.replica_election_results) {
    for (const auto& partition : topic.partition_result) {
      const bool needless = partition.error_code == ToCode(kafka::ErrorCode::kElectionNotNeeded);
      results[{std::string(topic.topic), partition.partition_id}] =
          needless ? OkStatus() : StatusIn(partition);
    }
  }
}

// Returns whether `broker` knows a new leader for each partition whose election has succeeded.
StatusOr<bool> KnowsNewLeaders(Session& session, NodeId broker, const PartitionStates& before,
                               const ElectionResults& results) {
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::MetadataResponse>(
                             Route::Broker(broker), kafka::MetadataRequest{.topics = std::nullopt}));
  for (const auto& topic : response.message.topics) {
    for (const auto& partition : topic.partitions) {
      const PartitionName name(topic.name.value_or("").view(), partition.partition_index);
      const bool elected = before.contains(name) && results.contains(name) && results.at(name).ok();
      if (elected && before.at(name).leader == NodeId(partition.leader_id)) return false;
    }
  }
  return true;
}

Status RunElect(const Invocation& invocation, Session& session) {
  constexpr size_t kMaxElectionsPerRequest = 1000;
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
  for (size_t begin = 0; begin < names.size(); begin += kMaxElectionsPerRequest) {
    RequestElections(session, unclean,
                     std::span(names).subspan(begin, std::min(kMaxElectionsPerRequest, names.size() - begin)),
                     results);
  }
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
