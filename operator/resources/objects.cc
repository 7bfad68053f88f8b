#include "operator/resources/objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/resources/broker_config.h"
#include "operator/resources/link_config.h"
#include "operator/resources/names.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/quorum.h"

namespace dohle::resources {
namespace {

using k8s::Json;

// This ConfigMap has a fixed name, so that users and the operator can look up the current settings.
DesiredObject BuildConfigMap(const ClusterContext& subject) {
  Json body = NewClusterObject(subject, k8s::kConfigMaps, ConfigMapName(subject.name()));
  body["data"][std::string(kPropertiesFile)] = ServerProperties(subject);
  if (subject.spec.link) body["data"][std::string(kLinkClientFile)] = LinkClientProperties(subject.spec);
  return {k8s::kConfigMaps, std::move(body)};
}

// Pods mount this immutable copy, whose name contains a digest of its content (see pod_parts.h).
DesiredObject BuildPropertiesMap(const ClusterContext& subject) {
  DesiredObject map = BuildConfigMap(subject);
  map.body["metadata"]["name"] = PropertiesMapName(subject);
  map.body["immutable"] = true;
  return map;
}

// The budget allows one broker, or a minority of the dedicated controllers, to be unavailable. It always
// allows one eviction, because a brief outage of a single node is better than blocking a Node drain forever.
// A Pod that is not ready may be evicted only while the budget is met, because it may be the last survivor of
// a quorum. Kubernetes enforces that even if the operator is paused or down.
DesiredObject BuildPodDisruptionBudget(const ClusterContext& subject, Role role) {
  const bool brokers = role == Role::kBroker;
  const std::string_view component = brokers ? kBrokerComponent : kControllerComponent;
  const std::string name =
      brokers ? DisruptionBudgetName(subject.name()) : ControllerBudgetName(subject.name());
  const int32_t nodes = CountNotRemoved(MembersOf(subject, role));
  const int32_t spare = brokers ? 1 : std::max(1, (nodes - 1) / 2);
  Json body = NewClusterObject(subject, k8s::kPodDisruptionBudgets, name, Ownership::kOwned, component);
  body["spec"] = {{"minAvailable", std::max(0, nodes - spare)},
                  {"unhealthyPodEvictionPolicy", nodes > spare ? "IfHealthyBudget" : "AlwaysAllow"},
                  {"selector", {{"matchLabels", SelectorLabels(subject, component)}}}};
  return {k8s::kPodDisruptionBudgets, std::move(body)};
}

std::string_view TextOf(Removal removal) {
  constexpr std::string_view kTexts[] = {"none", "draining", "stopping", "done"};
  return kTexts[static_cast<size_t>(removal)];
}

// Returns the annotations that record the quorum and the state of `member` on a claim.
Json ClaimAnnotations(const ClusterContext& subject, const Member& member) {
  Json annotations = QuorumAnnotations(subject.quorum);
  if (member.initial_voter) annotations[std::string(kIsInitialVoterAnnotation)] = "true";
  if (const auto& recorded = subject.internal_tls.recorded)
    annotations[std::string(kInternalTlsAnnotation)] = *recorded ? "true" : "false";
  if (member.removal != Removal::kNone || member.marked)
    annotations[std::string(kRemovalAnnotation)] = TextOf(member.removal);
  if (member.last_copy != LastCopy::kNeverReported)
    annotations[std::string(kLastCopyAnnotation)] = member.may_have_last_copy() ? "possible" : "none";
  if (subject.spec.rack_topology_key && !member.zone.empty()) {
    annotations[std::string(kZoneAnnotation)] = member.zone;
    annotations[std::string(kZoneLabelAnnotation)] = *subject.spec.rack_topology_key;
  }
  return annotations;
}

DesiredObject BuildClaim(const ClusterContext& subject, const api::StorageVolume& volume,
                         const Member& member) {
  const int32_t id = member.id;
  Json body =
      NewClusterObject(subject, k8s::kPersistentVolumeClaims, ClaimName(volume.name, subject.name(), id),
                       Ownership::kOutlivesCluster, ComponentOf(id));
  body["metadata"]["labels"][IdLabelOf(id)] = fmt::format("{}", id);
  body["spec"] = {{"accessModes", Json::array({"ReadWriteOnce"})},
                  {"resources", {{"requests", {{"storage", volume.size}}}}}};
  body["metadata"]["annotations"].update(ClaimAnnotations(subject, member));
  if (volume.storage_class_name) body["spec"]["storageClassName"] = *volume.storage_class_name;
  return {k8s::kPersistentVolumeClaims, std::move(body)};
}

}  // namespace

DesiredObject BuildServiceAccount(const ClusterContext& subject) {
  Json body = NewClusterObject(subject, k8s::kServiceAccounts, ServiceAccountName(subject.name()));
  body["automountServiceAccountToken"] = false;
  if (const api::StringPairs identity = WorkloadIdentityAnnotations(subject); !identity.empty())
    AddPairs(identity, body["metadata"]["annotations"]);
  return {k8s::kServiceAccounts, std::move(body)};
}

Removal ReadRemoval(const k8s::ObjectMeta& claim) {
  const std::string_view text = claim.Annotation(kRemovalAnnotation);
  for (const Removal removal : {Removal::kDraining, Removal::kStopping, Removal::kDone}) {
    if (text == TextOf(removal)) return removal;
  }
  return Removal::kNone;
}

std::vector<DesiredObject> BuildObjects(const ClusterContext& subject,
                                        const ServiceAddressesByName& services) {
  std::vector<DesiredObject> objects = {BuildServiceAccount(subject), BuildConfigMap(subject),
                                        BuildPropertiesMap(subject)};
  for (DesiredObject& service : BuildServices(subject)) objects.push_back(std::move(service));
  objects.push_back(BuildPodDisruptionBudget(subject, Role::kBroker));
  if (!MembersOf(subject, Role::kController).empty()) {
    objects.push_back(BuildHeadlessService(subject, Role::kController));
    objects.push_back(BuildPodDisruptionBudget(subject, Role::kController));
  }
  // Controllers come first, because the brokers wait for them.
  for (const Role role : {Role::kController, Role::kBroker}) {
    for (const Member& member : MembersOf(subject, role)) {
      for (const api::StorageVolume& volume : VolumesOf(subject.spec, role))
        objects.push_back(BuildClaim(subject, volume, member));
      if (member.runs) objects.push_back(BuildPod(subject, member, services));
    }
  }
  return objects;
}

struct ObjectCache::Input {
  k8s::ObjectMeta meta;
  api::ClusterSpec spec;
  Options options;
  Quorum quorum;
  std::vector<Member> members;
  InternalTlsSettings internal_tls;
  std::optional<int64_t> restore_point;
  ServiceAddressesByName services;
  bool operator==(const Input&) const = default;
};

std::vector<DesiredObject> ObjectCache::Build(const ClusterContext& subject,
                                              const ServiceAddressesByName& services) {
  // This binding stops compiling if ClusterContext gets another field.
  const auto& [meta, spec, options, quorum, members, internal_tls, restore_point] = subject;
  Input input{meta, spec, options, quorum, members, internal_tls, restore_point, services};
  input.meta.resource_version.clear();  // It changes with each write of the status.
  if (input_ == nullptr || *input_ != input) {
    objects_ =
        BuildObjects({input.meta, spec, options, quorum, members, internal_tls, restore_point}, services);
    input_ = std::make_shared<const Input>(std::move(input));
  }
  return objects_;
}

}  // namespace dohle::resources
