#include "operator/resources/cluster_context.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/resources/names.h"

namespace dohle::resources {

using k8s::Json;

std::vector<Member> MembersOf(const ClusterContext& subject) {
  if (!subject.members.empty()) return subject.members;
  std::vector<Member> members;
  for (int32_t id = 0; id < subject.spec.brokers; ++id) {
    Member member;
    member.id = id;
    member.initial_voter = subject.quorum.IsInitialVoter(id);
    members.push_back(member);
  }
  return members;
}

std::vector<Member> ControllersOf(const ClusterContext& subject) {
  const bool settled = !subject.members.empty() || !subject.controllers.empty();
  if (settled || !subject.spec.dedicated_controllers) return subject.controllers;
  std::vector<Member> controllers;
  for (int32_t i = 0; i < subject.spec.dedicated_controllers->replicas; ++i) {
    Member member;
    member.id = api::kFirstControllerId + i;
    member.initial_voter = subject.quorum.IsInitialVoter(member.id);
    controllers.push_back(member);
  }
  return controllers;
}

int32_t CountNotRemoved(const std::vector<Member>& members) {
  return static_cast<int32_t>(std::count_if(
      members.begin(), members.end(), [](const Member& member) { return member.removal != Removal::kDone; }));
}

Json SelectorLabels(const ClusterContext& subject, std::string_view component) {
  return {{std::string(kComponentLabel), component}, {std::string(kClusterLabel), subject.name()}};
}

std::string SelectorText(const ClusterContext& subject) {
  std::string text;
  const Json labels = SelectorLabels(subject);
  for (const auto& [key, value] : labels.items()) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", key, value.get<std::string>());
  }
  return text;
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
