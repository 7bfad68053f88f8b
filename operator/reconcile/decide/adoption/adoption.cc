#include "operator/reconcile/decide/adoption/adoption.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/java_text.h"
#include "lib/base/log.h"
#include "operator/k8s/object_filter.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// Routes have no informer. They get their owner reference when they are applied.
constexpr std::array<const k8s::Resource*, 7> kAdoptedKinds = {&k8s::kPersistentVolumeClaims,
                                                               &k8s::kPods,
                                                               &k8s::kServices,
                                                               &k8s::kConfigMaps,
                                                               &k8s::kServiceAccounts,
                                                               &k8s::kPodDisruptionBudgets,
                                                               &k8s::kNetworkPolicies};

// Returns the labels and the owner reference that the operator gives a new object.
k8s::Json MetadataOfNewObject(const ClusterResource& cluster, std::string_view component) {
  const resources::Options any_options;
  return resources::NewClusterObject({cluster.meta, cluster.spec, any_options}, k8s::kPods, "",
                                     resources::Ownership::kOwned, component)["metadata"];
}

// Returns a patch that makes the operator the only field manager of the ports of `service`. After a restore,
// the backup tool is their manager, so the operator's server-side apply could neither remove nor renumber
// them.
k8s::Json PortOwnershipPatch(const OwnedObject& service) {
  k8s::Json entry = {{"manager", resources::kManagedBy},
                     {"operation", "Apply"},
                     {"apiVersion", "v1"},
                     {"fieldsType", "FieldsV1"}};
  k8s::Json& owned = entry["fieldsV1"]["f:spec"]["f:ports"] = k8s::Json::object();
  if (const k8s::Json* ports = k8s::Find(*service.body, "spec.ports")) {
    for (const k8s::Json& port : *ports) {
      const k8s::Json key = {{"port", k8s::FindInt(port, "port", 0)},
                             {"protocol", k8s::FindString(port, "protocol")}};
      for (const char* field : {".", "f:name", "f:port", "f:protocol", "f:targetPort"})
        owned["k:" + k8s::WriteJson(key)][field] = k8s::Json::object();
    }
  }
  return {{"metadata", {{"managedFields", k8s::Json::array({entry})}}}};
}

env::Task<Status> SendAdoption(k8s::Client* client, const k8s::Resource* resource,
                               const k8s::ObjectMeta* object, k8s::Json patch) {
  patch["metadata"]["resourceVersion"] = object->resource_version;
  const StatusOr<k8s::Json> patched =
      co_await client->MergePatch(*resource, object->name, std::move(patch), k8s::Subresource::kNone);
  if (patched.ok()) log::Info("operator", "Adopted the {} {}.", resource->kind, ToString(object->name));
  // The object has changed, and the next pass examines it again.
  if (absl::IsAborted(patched.status()) || absl::IsNotFound(patched.status())) co_return OkStatus();
  co_return patched.status();
}

// Reads the Cluster without the cache, and returns false if it is being deleted. A deletion with
// `--cascade=orphan` removes the owner references on purpose, and a stale cache must not make the operator
// add them again.
env::Task<StatusOr<bool>> CanAdopt(k8s::Client* client, const ClusterResource* cluster) {
  const StatusOr<k8s::Json> current = co_await client->Get(k8s::kClusters, cluster->meta.name);
  if (absl::IsNotFound(current.status())) co_return false;
  if (!current.ok()) co_return current.status();
  co_return k8s::FindString(*current, "metadata.uid") ==
      cluster->meta.uid&& k8s::FindString(*current, "metadata.deletionTimestamp").empty();
}

// Returns the node that would use the claim `name`. Any id is possible, because brokers can be removed by id.
std::optional<int32_t> NodeUsingClaim(const ClusterResource& cluster, std::string_view name) {
  const std::optional<int32_t> id = ParseJavaInt(name.substr(name.rfind('-') + 1));
  if (!id) return std::nullopt;
  for (const api::StorageVolume& volume : resources::VolumesOf(cluster.spec, resources::RoleOf(*id))) {
    if (name == resources::ClaimName(volume.name, cluster.meta.name.name, *id)) return id;
  }
  return std::nullopt;
}

// Fails if one of `claims` seems to be prepared for a volume of node `id` that the spec omits. Such a claim is
// not adopted, because its name may equally belong to another application.
Status CheckVolumesAreListed(const ClusterResource& cluster, const std::vector<k8s::Json>& claims,
                             int32_t id) {
  const std::string suffix = resources::ClaimName("", cluster.meta.name.name, id);
  for (const k8s::Json& object : claims) {
    DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectMeta claim, k8s::ReadMeta(object));
    if (!claim.name.name.ends_with(suffix) || NodeUsingClaim(cluster, claim.name.name) || claim.deleting() ||
        !IsPreparedClaim(k8s::kPersistentVolumeClaims, claim))
      continue;
    return DataLossError(
        "claim {} may hold data of node {}, but spec.storage.volumes lacks its volume; list the "
        "volumes in their original order, or give the claim any label if it is unrelated",
        claim.name.name, id);
  }
  return OkStatus();
}

env::Task<StatusOr<bool>> AdoptPreparedClaims(k8s::Client* client, const ClusterResource* cluster,
                                              const LiveObjects* live) {
  bool found = false;
  const k8s::ListOptions in_namespace{.ns = cluster->meta.name.ns};
  // The namespace may have any number of unrelated claims. This list bypasses the cache and its memory limit,
  // so it needs a limit of its own.
  constexpr size_t kMaxClaimBytes = size_t{16} << 20;
  const std::string infix = fmt::format("-{}-", cluster->meta.name.name);
  std::vector<k8s::Json> objects;
  size_t bytes = 0;
  const auto keep = [&](k8s::Json& object) {
    if (k8s::NameOf(object).name.find(infix) == std::string::npos) return;
    bytes += k8s::CheckNotPlaceholder(object).ok() ? k8s::ParsedBytes(object) : kMaxClaimBytes + 1;
    if (bytes <= kMaxClaimBytes) objects.push_back(std::move(object));
  };
  const auto listed = co_await k8s::ListEach(client, k8s::kPersistentVolumeClaims, in_namespace, keep);
  DOHLE_CO_RETURN_IF_ERROR(listed.status());
  if (bytes > kMaxClaimBytes)
    co_return UnavailableError("the claims whose names contain \"{}\" take too much memory", infix);
  for (const k8s::Json& object : objects) {
    DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta claim, k8s::ReadMeta(object));
    const std::optional<int32_t> id = NodeUsingClaim(*cluster, claim.name.name);
    const bool own =
        IsPreparedClaim(k8s::kPersistentVolumeClaims, claim) || BelongsToCluster(claim, cluster->meta);
    if (!id || !own || claim.deleting()) continue;
    DOHLE_CO_RETURN_IF_ERROR(CheckVolumesAreListed(*cluster, objects, *id));
    const OwnedObject* known = FindLive(*live, k8s::kPersistentVolumeClaims, claim.name);
    if (known != nullptr && !known->meta.Annotation(kAdoptedAnnotation).empty()) continue;
    // The informer has not delivered this claim yet, and a plan without it would overwrite its cluster id.
    if (resources::ReadQuorum(claim) && NodeOf(claim) >= 0) co_return true;
    found = true;
    const Status adopted = co_await AdoptClaim(client, cluster, &claim, *id);
    DOHLE_CO_RETURN_IF_ERROR(adopted);
  }
  co_return found;
}

}  // namespace

bool IsPreparedClaim(const k8s::Resource& resource, const k8s::ObjectMeta& object) {
  return resource == k8s::kPersistentVolumeClaims &&
         std::ranges::none_of(object.owners, &k8s::OwnerReference::controller) &&
         std::ranges::all_of(object.labels,
                             [](const auto& label) { return label.first.starts_with("velero.io/"); });
}

k8s::Json AdoptionPatch(const ClusterResource& cluster, const k8s::Resource& resource,
                        const OwnedObject& object) {
  // Claims must not be garbage collected with the Cluster. The exception is a claim that the operator creates
  // only to test the storage, because it belongs to no node and holds no data.
  const bool collected = resource != k8s::kPersistentVolumeClaims ||
                         object.meta.Label(resources::kComponentLabel) == kTrialComponent;
  const bool correct = collected ? object.meta.ControlledBy(cluster.meta.uid)
                                 : std::ranges::none_of(object.meta.owners, &k8s::OwnerReference::controller);
  if (correct || object.meta.deleting() || !BelongsToCluster(object.meta, cluster.meta)) return nullptr;
  k8s::Json patch = resource == k8s::kServices ? PortOwnershipPatch(object) : k8s::Json();
  k8s::Json& references = patch["metadata"]["ownerReferences"];
  if (collected) references = MetadataOfNewObject(cluster, "")["ownerReferences"];
  if (const k8s::Json* present = k8s::Find(*object.body, "metadata.ownerReferences")) {
    for (const k8s::Json& reference : *present) {
      if (!k8s::FindBool(reference, "controller", false)) references.push_back(reference);
    }
  }
  return patch;
}

env::Task<Status> AdoptClaim(k8s::Client* client, const ClusterResource* cluster,
                             const k8s::ObjectMeta* claim, int32_t id) {
  k8s::Json patch;
  patch["metadata"]["labels"] = MetadataOfNewObject(*cluster, resources::ComponentOf(id))["labels"];
  patch["metadata"]["labels"][resources::IdLabelOf(id)] = std::to_string(id);
  patch["metadata"]["annotations"][std::string(kAdoptedAnnotation)] = "true";
  return SendAdoption(client, &k8s::kPersistentVolumeClaims, claim, std::move(patch));
}

env::Task<StatusOr<bool>> AdoptObjects(k8s::Client* client, const ClusterResource* cluster,
                                       const LiveObjects* live) {
  StatusOr<bool> can_adopt = false;
  for (const k8s::Resource* resource : kAdoptedKinds) {
    for (const auto& [name, object] : ObjectsOfKind(*live, *resource)) {
      k8s::Json patch = AdoptionPatch(*cluster, *resource, *object);
      if (patch.is_null()) continue;
      if (!*can_adopt) can_adopt = co_await CanAdopt(client, cluster);
      if (!can_adopt.ok()) co_return can_adopt.status();
      if (!*can_adopt) co_return true;
      const Status adopted = co_await SendAdoption(client, resource, &object->meta, std::move(patch));
      DOHLE_CO_RETURN_IF_ERROR(adopted);
    }
  }
  if (ObserveNodes(*cluster, *live).quorum) co_return false;
  co_return co_await AdoptPreparedClaims(client, cluster, live);
}

}  // namespace dohle::reconcile
