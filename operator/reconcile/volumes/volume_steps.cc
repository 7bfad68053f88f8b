#include "operator/reconcile/volumes/volume_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/status/cluster_status.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

using k8s::FindString;
using k8s::Json;

constexpr const char* kRequest = "spec.resources.requests.storage";

const OwnedObject* FindLive(const LiveObjects& live, const k8s::Resource& resource,
                            const k8s::ObjectName& name) {
  const auto objects = live.find(resource.plural);
  if (objects == live.end()) return nullptr;
  const auto it = objects->second.find(name);
  return it == objects->second.end() ? nullptr : it->second.get();
}

const VolumeState* FindFinding(const VolumeStates& volume_states, const std::string& claim) {
  const auto it =
      std::find_if(volume_states.begin(), volume_states.end(),
                   [&](const VolumeState& volume_state) { return volume_state.claim.name == claim; });
  return it == volume_states.end() ? nullptr : &*it;
}

bool Grows(const VolumeState& volume_state) {
  if (!volume_state.replacement_reason.empty() && volume_state.size.grown <= volume_state.claim.grown)
    return false;
  return volume_state.claim.requested >= 0 && volume_state.size.bytes > volume_state.claim.requested;
}

void Annotate(std::string_view key, int64_t bytes, Json* claim) {
  (*claim)["metadata"]["annotations"][std::string(key)] = api::FormatQuantity(bytes);
}

void Request(int64_t bytes, Json* claim) {
  // Keep the spelling of the spec if the size is the same.
  if (api::ParseQuantity(FindString(*claim, kRequest)) == bytes) return;
  (*claim)["spec"]["resources"]["requests"]["storage"] = api::FormatQuantity(bytes);
}

void SizeExistingClaim(const VolumeState& volume_state, Json* claim) {
  const VolumeSize& size = volume_state.size;
  const bool needs_replacement = !volume_state.replacement_reason.empty();
  const bool fills = size.grown > volume_state.claim.grown;
  Annotate(
      resources::kSizeAnnotation,
      needs_replacement && volume_state.claim.specified >= 0 ? volume_state.claim.specified : size.specified,
      claim);
  if (size.grown >= 0) Annotate(resources::kGrownAnnotation, size.grown, claim);
  Request(needs_replacement && !fills ? volume_state.claim.requested : size.bytes, claim);
  // The class of an existing claim is immutable, whatever the spec says or omits.
  (*claim)["spec"].erase("storageClassName");
  if (!volume_state.claim.storage_class.empty())
    (*claim)["spec"]["storageClassName"] = volume_state.claim.storage_class;
}

void SizeNewClaim(const api::Storage& storage, const VolumeStates& volume_states, Json* claim) {
  const std::string name = FindString(*claim, "metadata.name");
  const Json& labels = (*claim)["metadata"]["labels"];
  const std::string owner = fmt::format("-{}-{}", labels.value(std::string(resources::kClusterLabel), ""),
                                        labels.value(std::string(resources::kBrokerIdLabel), ""));
  for (const api::StorageVolume& volume : storage.volumes) {
    if (name != volume.name + owner) continue;
    int64_t grown = -1;
    for (const VolumeState& volume_state : volume_states) {
      if (volume_state.volume == volume.name) grown = std::max(grown, volume_state.claim.grown);
    }
    Annotate(resources::kSizeAnnotation, api::ParseQuantity(volume.size).value_or(0), claim);
    const int64_t bytes = NewSize(volume, volume.auto_grow ? volume.auto_grow : storage.auto_grow, grown);
    if (grown >= 0) Annotate(resources::kGrownAnnotation, std::min(grown, bytes), claim);
    Request(bytes, claim);
    return;
  }
}

PlannedStep VolumeStep(const ClusterResource& cluster, const VolumeState& volume_state, std::string reason,
                       std::string blocked_by) {
  PlannedStep step;
  step.resource = k8s::kPersistentVolumeClaims;
  step.name = {cluster.meta.name.ns, volume_state.claim.name};
  step.background = true;
  step.description = {"GrowVolume", "PersistentVolumeClaim/" + volume_state.claim.name, std::move(reason),
                      std::move(blocked_by)};
  return step;
}

}  // namespace

VolumeStates FindVolumes(const ClusterResource& cluster, const Membership& membership,
                         const LiveObjects& live, const Topology* topology, int64_t now_ms) {
  VolumeStates volume_states;
  const k8s::ObjectName& name = cluster.meta.name;
  const api::Storage& storage = cluster.spec.storage;
  for (const resources::Member& member : membership.members) {
    const OwnedObject* pod = FindLive(live, k8s::kPods, {name.ns, resources::PodName(name.name, member.id)});
    const BrokerInfo* broker = topology == nullptr ? nullptr : FindBroker(*topology, NodeId(member.id));
    for (const api::StorageVolume& volume : storage.volumes) {
      const OwnedObject* object =
          FindLive(live, k8s::kPersistentVolumeClaims,
                   {name.ns, resources::ClaimName(volume.name, name.name, member.id)});
      if (object == nullptr || object->meta.deleting()) continue;
      VolumeState& volume_state = volume_states.emplace_back();
      volume_state.broker = member.id;
      volume_state.volume = volume.name;
      volume_state.claim = ReadClaim(object->meta, *object->body);
      VolumeUsage usage;
      if (broker != nullptr && !broker->fenced) {
        const LogDirInfo* dir = FindLogDir(*broker, volume.name, volume_state.claim.name);
        if (dir != nullptr) usage = VolumeUsageOf(*dir, volume_state.claim);
      }
      const auto& grow = volume.auto_grow ? volume.auto_grow : storage.auto_grow;
      volume_state.size = DesiredVolumeSize(volume, grow, volume_state.claim, usage);
      volume_state.replacement_reason = ReplacementReason(volume, volume_state.claim, volume_state.size);
      volume_state.progress =
          ProgressOf(volume_state.claim, pod == nullptr ? 0 : pod->meta.creation_time_ms, now_ms);
    }
  }
  return volume_states;
}

void SizeClaims(const api::Storage& storage, const VolumeStates& volume_states,
                std::vector<DesiredObject>* desired) {
  for (DesiredObject& object : *desired) {
    if (object.resource != k8s::kPersistentVolumeClaims) continue;
    const VolumeState* volume_state = FindFinding(volume_states, FindString(object.body, "metadata.name"));
    if (volume_state == nullptr) {
      SizeNewClaim(storage, volume_states, &object.body);
    } else {
      SizeExistingClaim(*volume_state, &object.body);
    }
  }
}

std::vector<PlannedStep> ExtractGrowthSteps(const ClusterResource& cluster, const VolumeStates& volume_states,
                                            std::vector<PlannedStep>* steps) {
  std::vector<PlannedStep> growth;
  const auto grows = [&](const PlannedStep& step) {
    if (step.resource != k8s::kPersistentVolumeClaims || step.kind != PlannedStep::Kind::kApply) return false;
    const VolumeState* volume_state = FindFinding(volume_states, step.name.name);
    return volume_state != nullptr && Grows(*volume_state);
  };
  const auto taken =
      std::stable_partition(steps->begin(), steps->end(), [&](const auto& step) { return !grows(step); });
  std::move(taken, steps->end(), std::back_inserter(growth));
  steps->erase(taken, steps->end());
  for (PlannedStep& step : growth) {
    step.background = true;
    step.description.action = "GrowVolume";
    step.description.reason = FindFinding(volume_states, step.name.name)->size.reason;
  }
  for (const VolumeState& volume_state : volume_states) {
    const ResizeProgress& progress = volume_state.progress;
    if (!progress.reason.empty() && !Grows(volume_state)) {
      PlannedStep& step =
          growth.emplace_back(VolumeStep(cluster, volume_state, progress.reason, progress.waiting_for));
      step.waiting = !progress.failed;
      step.long_wait = progress.failed;
      step.degraded_reason = kReasonResizeFailed;
    }
    if (!volume_state.size.limit.empty()) {
      growth.push_back(VolumeStep(cluster, volume_state, "the volume must grow before it fills up",
                                  volume_state.size.limit));
      growth.back().long_wait = true;
      growth.back().degraded_reason = kReasonVolumeFull;
    }
  }
  return growth;
}

void PlanRemounts(const ClusterResource& cluster, const VolumeStates& volume_states, const LiveObjects& live,
                  std::vector<PlannedStep>* steps) {
  for (const VolumeState& volume_state : volume_states) {
    if (!volume_state.progress.remount) continue;
    const k8s::ObjectName name{cluster.meta.name.ns,
                               resources::PodName(cluster.meta.name.name, volume_state.broker)};
    const OwnedObject* pod = FindLive(live, k8s::kPods, name);
    const bool changed = std::any_of(steps->begin(), steps->end(), [&](const PlannedStep& step) {
      return step.resource == k8s::kPods && step.name == name;
    });
    if (pod == nullptr || pod->meta.deleting() || changed) continue;
    PlannedStep& step = steps->emplace_back();
    step.kind = PlannedStep::Kind::kDelete;
    step.resource = k8s::kPods;
    step.name = name;
    step.uid = pod->meta.uid;
    step.restarts = NodeId(volume_state.broker);
    step.description = {
        "RestartBroker", "Pod/" + name.name,
        fmt::format("the file system of volume {} grows only when it is remounted", volume_state.volume), ""};
  }
}

Status ExplainRejection(const PlannedStep& step, Status refused) {
  const bool growth = step.resource == k8s::kPersistentVolumeClaims && !step.creates && step.body != nullptr;
  if (!growth || refused.code() != StatusCode::kPermissionDenied) return refused;
  const std::string storage_class = FindString(*step.body, "spec.storageClassName");
  return MakeStatus(refused.code(),
                    "{}. A volume can grow only if its StorageClass{} has allowVolumeExpansion: true. Set "
                    "that field, or revert the size in the spec.",
                    Message(refused), storage_class.empty() ? "" : " " + storage_class);
}

}  // namespace dohle::reconcile
