#include "cli/cluster/health.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/cluster/losses.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::cli {
namespace {

// Returns a text such as "4 partitions have no leader: a-0, a-1, b-0 and 1 more."
std::string PartitionProblemText(std::vector<std::string> names, std::string_view problem) {
  constexpr size_t kMaxNames = 3;
  const size_t count = names.size();
  names.resize(std::min(count, kMaxNames));
  return fmt::format("{} {} {}: {}{}.", count, count == 1 ? "partition has" : "partitions have", problem,
                     fmt::join(names, ", "),
                     count > kMaxNames ? fmt::format(" and {} more", count - kMaxNames) : "");
}

// Describes the first unacknowledged losses, and counts the others.
void AddLossProblems(const std::vector<kafka::Loss>& losses, std::vector<HealthProblem>& problems) {
  constexpr int64_t kMaxDescribed = 10;
  int64_t described = 0, others = 0;
  for (const kafka::Loss& loss : losses) {
    if (loss.acknowledged()) continue;
    if (++described > kMaxDescribed) {
      others += loss.count;
    } else {
      problems.push_back(
          {"lost_records", fmt::format("Loss {} is unacknowledged. {}", loss.id, DescribeLoss(loss))});
    }
  }
  if (others > 0)
    problems.push_back({"lost_records", fmt::format("`cluster losses` lists {} more.", others)});
}

// Appends the errors of the parts that cannot be read to `failures`.
StatusOr<HealthObservation> ObserveHealth(Session& session, std::vector<Status>& failures) {
  const auto succeeded = [&](const Status& status) {
    if (!status.ok()) failures.push_back(status);
    return status.ok();
  };
  HealthObservation observation;
  DOHLE_ASSIGN_OR_RETURN(observation.registry, ReadBrokerRegistry(session));
  DOHLE_ASSIGN_OR_RETURN(observation.partitions, ReadPartitionStates(session));
  if (const auto quorum = ReadQuorum(session); succeeded(quorum.status())) {
    observation.quorum = *quorum;
    if (const auto moves = ReadReassignments(session); succeeded(moves.status()))
      observation.reassignments = *moves;
  }
  if (const auto losses = ReadLosses(session); succeeded(losses.status())) observation.losses = *losses;
  for (const auto& [id, broker] : observation.registry.brokers) {
    if (broker.fenced) continue;
    auto directories = ReadBrokerDirectories(session, id);
    if (!succeeded(directories.status())) continue;
    for (BrokerDirectory& directory : *directories) observation.directories.push_back(std::move(directory));
  }
  return observation;
}

Status RunHealth(const Invocation&, Session& session) {
  std::vector<Status> failures;
  DOHLE_ASSIGN_OR_RETURN(const HealthObservation observation, ObserveHealth(session, failures));
  Table problems{{"problem", "details"}};
  for (const HealthProblem& problem : FindHealthProblems(observation))
    problems.rows.push_back({problem.kind, problem.text});
  Status verdict;
  if (!problems.rows.empty())
    verdict = FailedPreconditionError("The cluster is unhealthy. {}", problems.rows[0][1].text);
  const std::string_view health = !verdict.ok() ? "unhealthy" : failures.empty() ? "healthy" : "unknown";
  for (const Status& failure : failures) {
    problems.rows.push_back({"check_failed", Message(failure)});
    verdict.Update(failure);
  }
  std::vector<NodeId> online;
  for (const auto& [id, broker] : observation.registry.brokers) {
    if (!broker.fenced) online.push_back(id);
  }
  DOHLE_RETURN_IF_ERROR(session.Print(Report{{{"health", health},
                                              {"cluster_id", observation.registry.cluster_id},
                                              {"controller", observation.quorum.leader},
                                              {"online_brokers", online},
                                              {"partitions", observation.partitions.size()}},
                                             {{"problems", problems}}}));
  return verdict;
}

}  // namespace

std::vector<HealthProblem> FindHealthProblems(const HealthObservation& observation) {
  std::vector<HealthProblem> problems;
  for (const auto& [id, broker] : observation.registry.brokers) {
    if (broker.fenced)
      problems.push_back(
          {"offline_broker", fmt::format("Broker {} at {} is offline.", id.value(), broker.address)});
  }
  for (const BrokerDirectory& directory : observation.directories) {
    const bool full =
        directory.total_bytes > 0 &&
        directory.usable_bytes <= kafka::VolumeReserveBytes(static_cast<uint64_t>(directory.total_bytes));
    if (directory.online && !full) continue;
    problems.push_back({directory.online ? "full_log_dir" : "offline_log_dir",
                        fmt::format("The log directory {} of broker {} is {}.", directory.path,
                                    directory.broker.value(), directory.online ? "almost full" : "offline")});
  }
  for (const auto& voter : observation.quorum.voters) {
    if (FollowsQuorumLeader(observation.quorum, voter)) continue;
    problems.push_back(
        {"lagging_voter",
         fmt::format("Controller {} is down or lags behind the metadata quorum.", voter.id.value())});
  }
  std::vector<std::string> offline, under_replicated;
  for (const auto& [name, partition] : observation.partitions) {
    // The replicas that a reassignment is still filling are expected to be out of sync.
    const auto move = observation.reassignments.find(name);
    const size_t adding = move == observation.reassignments.end() ? 0 : move->second.adding.size();
    if (partition.leader != kNoNode && partition.isr.size() + adding >= partition.replicas.size()) continue;
    (partition.leader == kNoNode ? offline : under_replicated)
        .push_back(fmt::format("{}-{}", name.first, name.second));
  }
  if (!offline.empty())
    problems.push_back({"offline_partitions", PartitionProblemText(offline, "no leader")});
  if (!under_replicated.empty())
    problems.push_back(
        {"under_replicated", PartitionProblemText(under_replicated, "a replica that is out of sync")});
  AddLossProblems(observation.losses, problems);
  return problems;
}

std::vector<CommandSpec> HealthCommands() {
  return {{"health",
           "",
           "Checks the brokers, the quorum, the log directories, the partitions and the losses.",
           RunHealth,
           {},
           "The exit code is 0 if the cluster is healthy, and 1 if it has a problem. If no problem is found "
           "but a check fails, the health is unknown, and the exit code is that of the failure. The command "
           "needs Describe and DescribeConfigs on the cluster, and it sees only the topics that the "
           "principal may describe."}};
}

}  // namespace dohle::cli
