#include "operator/resources/cluster_context.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <span>

#include "operator/resources/names.h"

namespace dohle::resources {

using k8s::Json;

std::vector<Member> MembersOf(const ClusterContext& subject, Role role) {
  if (!subject.members.empty()) {
    const std::span<const Member> members = WithRole(subject.members, role);
    return {members.begin(), members.end()};
  }
  const int32_t first = role == Role::kBroker ? 0 : api::kFirstControllerId;
  const int32_t count =
      role == Role::kBroker ? subject.spec.brokers : subject.spec.controllers.dedicated_replicas();
  std::vector<Member> members;
  for (int32_t id = first; id < first + count; ++id)
    members.push_back({.id = id, .initial_voter = subject.quorum.IsInitialVoter(id)});
  return members;
}

std::vector<api::StorageVolume> VolumesOf(const api::ClusterSpec& spec, Role role) {
  if (role == Role::kController) {
    return {api::StorageVolume{.name = std::string(kControllerVolume),
                               .size = spec.controllers.size,
                               .storage_class_name = spec.controllers.storage_class_name}};
  }
  std::vector<api::StorageVolume> volumes = spec.storage.volumes;
  for (api::StorageVolume& volume : volumes) {
    if (!volume.auto_grow) volume.auto_grow = spec.storage.auto_grow;
  }
  return volumes;
}

api::RawJson ResourcesOf(const api::ClusterSpec& spec, Role role) {
  if (role == Role::kBroker) return spec.resources;
  return spec.controllers.resources.empty() ? api::kDefaultResources : spec.controllers.resources;
}

const api::PodTemplate& PodTemplateOf(const api::ClusterSpec& spec, Role role) {
  const auto& own = spec.controllers.pod_template;
  return role == Role::kController && own ? *own : spec.pod_template;
}

int32_t CountNotRemoved(const std::vector<Member>& members) {
  return static_cast<int32_t>(std::count_if(
      members.begin(), members.end(), [](const Member& member) { return member.removal != Removal::kDone; }));
}

Json SelectorLabels(const ClusterContext& subject, std::string_view component) {
  return {{std::string(kComponentLabel), component}, {std::string(kClusterLabel), subject.name()}};
}

std::string SelectorText(const ClusterContext& subject) {
  return fmt::format("{}={},{}={}", kComponentLabel, kBrokerComponent, kClusterLabel, subject.name());
}

Json NewClusterObject(const ClusterContext& subject, const k8s::Resource& resource, const std::string& name,
                      Ownership ownership, std::string_view component) {
  Json object = k8s::NewObject(resource, {subject.ns(), name});
  Json& metadata = object["metadata"];
  metadata["labels"] = SelectorLabels(subject, component);
  metadata["labels"].update({{"app.kubernetes.io/name", "dohle"},
                             {"app.kubernetes.io/instance", subject.name()},
                             {"app.kubernetes.io/part-of", "dohle"},
                             {std::string(kManagedByLabel), kManagedBy}});
  if (ownership == Ownership::kOwned) {
    metadata["ownerReferences"] = Json::array({{{"apiVersion", k8s::kClusters.ApiVersion()},
                                                {"kind", k8s::kClusters.kind},
                                                {"name", subject.name()},
                                                {"uid", subject.meta.uid},
                                                {"controller", true},
                                                {"blockOwnerDeletion", true}}});
  } else {
    // Argo CD would prune the object, because it has an application's instance label and no owner.
    metadata["annotations"] = {{"argocd.argoproj.io/compare-options", "IgnoreExtraneous"},
                               {"argocd.argoproj.io/sync-options", "Prune=false,Delete=false"}};
  }
  return object;
}

void AddPairs(const api::StringPairs& pairs, Json& object) {
  for (const auto& [key, value] : pairs) {
    if (!object.contains(key)) object[key] = value;
  }
}

Json ParsedOr(const api::RawJson& raw, Json fallback) {
  if (raw.empty()) return fallback;
  Json parsed = k8s::ReadJson(raw);
  return parsed.is_discarded() ? fallback : parsed;
}

}  // namespace dohle::resources
