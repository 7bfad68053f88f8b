#include "tests/product/promises/fault_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "broker/metadata/metadata_log.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "operator/k8s/object.h"
#include "tests/operator/faulty_client.h"
#include "tests/product/promises/bucket_damage.h"

namespace dohle::product::promises {
namespace {

// The operator cannot know of a change that has happened between its check and its deletion of the Pod.
constexpr size_t kSecondsToNotice = 3;
// A broker that the operator has stopped leaves the in-sync replicas within this time.
constexpr absl::Duration kTimeToLeave = absl::Seconds(5);

bool HitsSomeFiles(FaultKind kind) {
  return kind == FaultKind::kRemoveFiles || kind == FaultKind::kCorruptFiles;
}

// Returns the directories of the logs that have a file matching `pattern`. A file beside these directories, such as a
// checkpoint, concerns all of them.
std::set<std::string> LogsMatching(env::SimDisk& disk, const std::string& pattern) {
  std::set<std::string> logs;
  for (const std::string& files : {pattern, pattern + "/*"}) {
    for (const auto& [path, content] : FilesOf(disk, files)) {
      const std::vector<std::string_view> parts = NonEmptyParts(path, '/');
      if (parts.size() > 2) {
        logs.emplace(parts[1]);
      } else if (pattern != "*") {
        return LogsMatching(disk, "*");
      }
    }
  }
  return logs;
}

}  // namespace

NodeId NodeOfName(std::string_view name) {
  return NodeId(ParseNumber<int32_t>(name.substr(name.rfind('-') + 1)).value_or(kNoNode.value()));
}

std::string_view NameOf(Tier tier) {
  return tier == Tier::kFirst ? "first" : tier == Tier::kUnflushed ? "unflushed" : "second";
}

Tier TierOf(std::span<const Damage> damages) {
  std::map<std::string, std::set<NodeId>> damaged;
  bool exceeded = false;
  for (const Damage& damage : damages) {
    if (DamagesObjects(damage.kind)) return Tier::kSecond;  // An object has no replicas.
    const Placement& placement = damage.placement;
    for (const auto& [node, log] : damage.logs) {
      const auto partition = placement.partitions.find(log);
      if (log == metadata::kMetadataLogDirectory && placement.voters.contains(node)) {
        damaged[log].insert(node);
        exceeded |= 2 * damaged[log].size() >= placement.voters.size();
      } else if (partition != placement.partitions.end() && partition->second.replicas.contains(node)) {
        damaged[log].insert(node);
        exceeded |= std::ssize(damaged[log]) >= partition->second.min_in_sync;
      }
    }
  }
  if (!exceeded) return Tier::kFirst;
  const auto is_power_cut = [](const Damage& damage) { return damage.kind == FaultKind::kPowerCut; };
  return std::ranges::all_of(damages, is_power_cut) ? Tier::kUnflushed : Tier::kSecond;
}

std::optional<std::string> FindPartitionThatNeeds(NodeId id, const Placement& placement,
                                                  const std::set<NodeId>& stopping) {
  for (const auto& [name, partition] : placement.partitions) {
    if (!partition.in_sync.contains(id) || partition.min_in_sync >= partition.established) continue;
    const auto others = std::ranges::count_if(
        partition.in_sync, [&](NodeId other) { return other != id && !stopping.contains(other); });
    if (others + 1 == partition.min_in_sync) return name;
  }
  return std::nullopt;
}

std::optional<std::string> FindUnwritablePartition(const Placement& placement) {
  for (const auto& [name, partition] : placement.partitions) {
    if (name.starts_with("__dohle_canary") || partition.in_sync.empty()) continue;
    if (std::ssize(partition.in_sync) < std::min(partition.min_in_sync, partition.established)) return name;
  }
  return std::nullopt;
}

void FaultModel::Start() {
  if (std::exchange(started_, true)) return;
  world_.Every(absl::Seconds(1), [this] {
    recent_placements_.push_back(CurrentPlacement());
    if (recent_placements_.size() > kSecondsToNotice) recent_placements_.pop_front();
  });
  const auto on_change = [this](const Object&, const Object& after) {
    if (after == nullptr || k8s::FindString(*after, "kind") != "Pod") return;
    const std::string node = k8s::FindString(*after, "spec.nodeName");
    if (!node.empty()) OnPodScheduled(k8s::FindString(*after, "metadata.name"), node);
  };
  for (const Object& pod : world_.List("Pod")) on_change(nullptr, pod);
  world_.OnChange(on_change);
  world_.operator_client().BeforeDelete(
      [this](const k8s::Resource& resource, const k8s::ObjectName& name, const k8s::DeleteOptions& options) {
        if (resource != k8s::kPods || !IsPartOf(name.name, "main")) return;
        const Object pod = world_.Get("Pod", name.name);
        if (pod == nullptr) return;
        // The API server refuses a deletion whose precondition does not hold.
        const std::string version = k8s::FindString(*pod, "metadata.resourceVersion");
        if (options.resource_version.value_or(version) == version) OnOperatorDeletesPod(name);
      });
}

void FaultModel::OnPodScheduled(const std::string& pod, const std::string& node) {
  const std::string previous = std::exchange(nodes_[pod], node);
  if (previous.empty() || previous == node || !IsPartOf(pod, "main")) return;
  for (const std::shared_ptr<Volume>& volume : world_.volumes()) {
    if (volume->destroyed || volume->claim != fmt::format("data-main-{}", NodeOfName(pod).value())) continue;
    looks_like_power_cut_ |= !FilesOf(*volume->disk, "*/dohle-log-manifest").empty() &&
                             FilesOf(*volume->disk, "*/.kafka_cleanshutdown").empty();
  }
}

const Placement& FaultModel::CurrentPlacement() {
  // A Cluster that was founded again has new offsets, which cannot be compared with the earlier ones.
  if (const Object cluster = world_.Get("Cluster", "main")) {
    const std::string id = k8s::FindString(*cluster, "status.clusterId");
    if (!id.empty() && std::exchange(cluster_id_, id) != id) placement_ = {};
  }
  // The nodes that run after a crash may be behind.
  Placement newest = world_.PlacementOf("main");
  if (newest.metadata_offset >= placement_.metadata_offset) placement_ = std::move(newest);
  return placement_;
}

std::optional<Damage> FaultModel::DamageOf(const Fault& fault) {
  if (DamagesObjects(fault.kind)) return Damage{fault.kind};
  Damage damage{fault.kind};
  for (const std::shared_ptr<Volume>& volume : world_.VolumesDamagedBy(fault)) {
    if (volume->claim.find("-main-") == std::string::npos) continue;
    for (const std::string& log :
         LogsMatching(*volume->disk, HitsSomeFiles(fault.kind) ? fault.argument : "*"))
      damage.logs.emplace(NodeOfName(volume->claim), log);
  }
  if (damage.logs.empty()) return std::nullopt;
  damage.placement = CurrentPlacement();
  return damage;
}

Tier FaultModel::TierAfter(const Fault& fault) {
  std::vector<Damage> damages = damages_;
  if (std::optional<Damage> damage = DamageOf(fault)) damages.push_back(*std::move(damage));
  return TierOf(damages);
}

void FaultModel::AfterFault(bool has_occurred) {
  std::optional<Damage> damage = std::exchange(pending_, std::nullopt);
  if (!damage || !has_occurred) return;
  const Tier before = tier();
  damages_.push_back(*std::move(damage));
  weakest_tier_ = std::max(weakest_tier_, tier());
  if (tier() != before) world_.Note(fmt::format("The damage has reached the tier \"{}\".", NameOf(tier())));
}

bool FaultModel::has_lost_quorum() const {
  std::vector<Damage> damages;
  for (Damage damage : damages_) {
    std::erase_if(damage.logs, [](const auto& log) { return log.second != metadata::kMetadataLogDirectory; });
    if (!damage.logs.empty()) damages.push_back(std::move(damage));
  }
  return TierOf(damages) == Tier::kSecond;
}

void FaultModel::OnHealthy() {
  // A healthy Cluster may not have read a damaged file or object yet.
  std::erase_if(damages_, [](const Damage& damage) {
    return !HitsSomeFiles(damage.kind) && !DamagesObjects(damage.kind);
  });
  placement_ = world_.PlacementOf("main");
}

void FaultModel::OnOperatorDeletesPod(const k8s::ObjectName& name) {
  const Object cluster = world_.Get("Cluster", "main"), pod = world_.Get("Pod", name.name);
  const auto is_going = [](const Object& object) {
    return object == nullptr || k8s::Find(*object, "metadata.deletionTimestamp") != nullptr;
  };
  if (is_going(cluster) || k8s::FindBool(*cluster, "spec.hibernated", false) || is_going(pod)) return;
  // The administrator has approved the restarts that a recovery of the quorum needs.
  if (!k8s::FindString(*cluster, "status.quorumRecovery.request").empty()) return;
  // Without a quorum, the metadata keeps a broker in sync although it serves nothing.
  if (k8s::ReadyStatus(*pod) != "True") return;
  const NodeId id = NodeOfName(name.name);
  std::erase_if(stops_, [&](const Stop& stop) {
    // A broker whose new Pod is ready has left the in-sync replicas, and may have joined them again.
    const Object successor = world_.Get("Pod", fmt::format("main-broker-{}", stop.id.value()));
    return world_.now() - stop.time > kTimeToLeave ||
           (!is_going(successor) && k8s::ReadyStatus(*successor) == "True");
  });
  std::set<NodeId> stopping;
  for (const Stop& stop : stops_) stopping.insert(stop.id);
  stops_.push_back({world_.now(), id});
  const std::optional<std::string> partition = FindPartitionThatNeeds(id, CurrentPlacement(), stopping);
  const auto needs_it = [&](const Placement& earlier) {
    return FindPartitionThatNeeds(id, earlier, stopping).has_value();
  };
  if (partition && std::ranges::all_of(recent_placements_, needs_it)) {
    world_.Fail(fmt::format(
        "The operator has widened an outage: it deletes the Pod {}, without which {} refuses writes.",
        name.name, *partition));
  }
}

}  // namespace dohle::product::promises
