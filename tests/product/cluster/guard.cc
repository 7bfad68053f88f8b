#include "tests/product/cluster/guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "lib/base/parse_number.h"
#include "operator/k8s/object.h"

namespace dohle::product {
namespace {

using kafka::client::QuorumReplica;

bool IsAmong(NodeId id, const std::vector<NodeId>& ids) { return std::ranges::count(ids, id) > 0; }

bool IsVoterIn(const Inspection& inspection, NodeId id) {
  return std::ranges::count(inspection.quorum.voters, id, &QuorumReplica::id) > 0;
}

size_t CountRunningVoters(const Inspection& inspection, const std::map<NodeId, RunningNode>& running) {
  size_t count = 0;
  for (const QuorumReplica& voter : inspection.quorum.voters) count += running.count(voter.id);
  return count;
}

bool WasInSync(const Inspection& inspection, const std::string& name, int32_t index, NodeId id) {
  for (const kafka::client::TopicDescription& topic : inspection.topics) {
    if (topic.name == name && static_cast<size_t>(index) < topic.partitions.size())
      return IsAmong(id, topic.partitions[static_cast<size_t>(index)].isr);
  }
  return false;
}

}  // namespace

void Guard::Start() {
  world_.OnChange([this](const Object& before, const Object& after) { OnPod(before, after); });
  world_.OnVolumeLoss([this](const Volume& volume, bool by_fault) {
    const std::optional<int32_t> id = ParseNumber<int32_t>(volume.claim.substr(volume.claim.rfind('-') + 1));
    if (by_fault || !id) return;
    removals_.push_back({world_.now(), NodeId(*id), /*volume=*/true, RunningNodes(world_), std::nullopt});
    inspector_.PollSoon();
  });
  inspector_.Poll([this](const Inspection& now) { OnInspection(now); });
}

void Guard::OnPod(const Object& before, const Object& after) {
  if (before == nullptr || k8s::FindString(*before, "kind") != "Pod") return;
  std::map<NodeId, RunningNode> running = RunningNodes(world_);
  for (const auto& [id, node] : running) {
    for (const auto& [other_id, other] : running) {
      if (node.tls_stage > other.tls_stage + 1)
        world_.Fail(fmt::format("The nodes {} and {} are two stages of internal TLS apart.", id.value(),
                                other_id.value()));
    }
  }
  const Object cluster = world_.Get("Cluster", "main");
  const NodeId id = NodeIdOf(*before);
  if (id == kNoNode || IsGoing(before) || !IsGoing(after) || k8s::ReadyStatus(*before) != "True" ||
      IsGoing(cluster) || k8s::FindBool(*cluster, "spec.hibernated", false))
    return;
  running.erase(id);
  removals_.push_back({world_.now(), id, /*volume=*/false, std::move(running), inspector_.polled()});
  inspector_.PollSoon();
}

void Guard::OnInspection(const Inspection& now) {
  const auto report = [this](const std::string& problem) {
    if (!problem.empty()) world_.Fail(problem);
  };
  std::erase_if(removals_, [&](const Removal& removal) {
    if (now.began < removal.time) return false;
    report(JudgePartitions(removal, now));
    const size_t all = now.quorum.voters.size(), left = CountRunningVoters(now, removal.others);
    const bool voted =
        removal.before && IsVoterIn(*removal.before, removal.node) && IsVoterIn(now, removal.node);
    if (voted && left < std::min(all / 2 + 1, all - 1))
      report(fmt::format("The stop of node {} left {} of {} voters.", removal.node.value(), left, all));
    return true;
  });
  if (inspector_.polled()) report(JudgeVoterChange(*inspector_.polled(), now));
  // The responses of one inspection can contradict each other, so a wrong state counts only if it is seen twice.
  const std::string problem = JudgeState(now);
  if (problem == std::exchange(suspicion_, problem)) report(problem);
}

std::string Guard::JudgePartitions(const Removal& removal, const Inspection& now) const {
  const std::map<NodeId, RunningNode> running = RunningNodes(world_);
  for (const kafka::client::TopicDescription& topic : now.topics) {
    for (const kafka::client::PartitionDescription& partition : topic.partitions) {
      const std::vector<NodeId> replicas = now.SettledReplicas(topic.name, partition);
      const bool served =
          removal.before && WasInSync(*removal.before, topic.name, partition.index, removal.node);
      if (!IsAmong(removal.node, replicas) || !(removal.volume || served)) continue;
      int32_t left = 0;
      for (const auto& [id, node] : removal.others) {
        // A broker that has been stopped since is judged by its own removal.
        const bool stopped = !running.contains(id) || running.at(id).uid != node.uid;
        if (id != removal.node && IsAmong(id, stopped ? replicas : partition.isr)) ++left;
      }
      const int32_t needed = removal.volume ? 1
                                            : std::min(now.min_in_sync.at(topic.name),
                                                       static_cast<int32_t>(replicas.size()) - 1);
      if (left < needed)
        return fmt::format("The {} of broker {} left {}-{} with {} in-sync replicas, but it needs {}.",
                           removal.volume ? "deletion of the volume" : "stop", removal.node.value(),
                           topic.name, partition.index, left, needed);
    }
  }
  return "";
}

std::string Guard::JudgeState(const Inspection& now) const {
  for (const kafka::client::TopicDescription& topic : now.topics) {
    const auto expected = replicas_.find(topic.name);
    for (const kafka::client::PartitionDescription& partition : topic.partitions) {
      if (expected != replicas_.end() && partition.replicas.size() < expected->second)
        return fmt::format("{}-{} has lost a replica.", topic.name, partition.index);
      for (const NodeId id : partition.replicas) {
        if (std::ranges::count(now.cluster.brokers, id, &kafka::client::BrokerDescription::id) == 0)
          return fmt::format("Broker {} has replicas, but it is not registered.", id.value());
      }
    }
  }
  for (const auto& [id, node] : RunningNodes(world_)) {
    if (!node.controller && IsVoterIn(now, id))
      return fmt::format("The voter {} runs without the controller role.", id.value());
  }
  std::set<std::string> directories;
  for (const std::shared_ptr<Volume>& volume : world_.volumes()) {
    const std::string directory = DirectoryIdOf(*volume);
    if (!directory.empty() && !directories.insert(directory).second)
      return fmt::format("The new volume of {} has the directory id of an earlier one.", volume->claim);
  }
  return "";
}

std::string Guard::JudgeVoterChange(const Inspection& before, const Inspection& now) const {
  for (const QuorumReplica& voter : now.quorum.voters) {
    const bool added =
        std::ranges::count(before.quorum.voters, voter.directory, &QuorumReplica::directory) == 0;
    if (added && !inspector_.HasItsVolume(voter))
      return fmt::format("The voter {} was added with a volume that does not exist.", voter.id.value());
  }
  const size_t all = now.quorum.voters.size();
  if (all < before.quorum.voters.size() && all > 2 &&
      CountRunningVoters(now, RunningNodes(world_)) <= all / 2)
    return "The removal of a voter left the quorum without a majority.";
  return "";
}

}  // namespace dohle::product
