#include "operator/reconcile/decide/volumes/storage_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/k8s/requests.h"
#include "operator/k8s/resource.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

constexpr int64_t kProvisioningTimeoutMs = 60'000;

using Listing = std::optional<std::vector<OwnedObject>>;

// Returns nullopt after an error, and clears `*observed` unless the operator merely lacks the permission.
env::Task<Listing> ListStorage(k8s::Client* client, k8s::Resource resource, std::string labels,
                               bool* observed) {
  std::vector<OwnedObject> objects;
  k8s::ListOptions options;
  options.selector.labels = std::move(labels);
  const auto keep = [&](const k8s::Json& item) {
    if (auto object = ReadOwnedObject(item); object.ok()) objects.push_back(*std::move(object));
  };
  const auto listed = co_await k8s::ListEach(client, resource, options, keep);
  if (listed.ok()) co_return objects;
  if (!absl::IsPermissionDenied(listed.status())) *observed = false;
  co_return std::nullopt;
}

void ReadClasses(const std::vector<OwnedObject>& classes, const Nodes& nodes, StorageState* state) {
  // In local mode, there are no StorageClasses, and claims are bound anyway. An empty list of classes is
  // therefore treated as unknown, unless some claim is still unbound.
  if (classes.empty() && std::ranges::none_of(nodes.AllClaims(), &Claim::unbound)) return;
  state->classes.emplace();
  int64_t newest_ms = -1;  // Kubernetes uses the newest of several default classes.
  for (const OwnedObject& one : classes) {
    (*state->classes)[one.meta.name.name] =
        k8s::FindString(*one.body, "provisioner") != "kubernetes.io/no-provisioner";
    const bool is_default = one.meta.Annotation("storageclass.kubernetes.io/is-default-class") == "true" ||
                            one.meta.Annotation("storageclass.beta.kubernetes.io/is-default-class") == "true";
    if (!is_default || one.meta.creation_time_ms <= newest_ms) continue;
    newest_ms = one.meta.creation_time_ms;
    state->default_class = one.meta.name.name;
  }
}

bool UsesStaticVolumes(const api::ClusterSpec& spec, const StorageState& state) {
  const auto is_static = [&](const api::StorageVolume& volume) { return state.LacksProvisioner(volume); };
  return std::ranges::any_of(spec.storage.volumes, is_static) ||
         (spec.controllers.dedicated() &&
          is_static(resources::VolumesOf(spec, resources::Role::kController).front()));
}

}  // namespace

bool StorageState::LacksProvisioner(const api::StorageVolume& volume) const {
  return classes && !(classes->contains(ClassOf(volume)) && classes->at(ClassOf(volume)));
}

bool StorageState::HasAvailable(const api::StorageVolume& volume) const {
  const auto largest = available_bytes.find(ClassOf(volume));
  return largest != available_bytes.end() && largest->second >= api::ParseQuantity(volume.size).value_or(0);
}

std::string StorageState::MissingClass(const api::StorageVolume& volume) const {
  if (!observed || !classes || classes->contains(ClassOf(volume)) || HasAvailable(volume)) return "";
  if (!volume.storage_class_name) {
    return fmt::format(
        "volume {} names no StorageClass, and there is no default class; set its storageClassName to a class "
        "that `kubectl get storageclasses` lists, or mark a class as the default",
        volume.name);
  }
  return fmt::format(
      "the StorageClass {} of volume {} does not exist; set storageClassName to a class that `kubectl get "
      "storageclasses` lists, revert the change, or create the class",
      *volume.storage_class_name, volume.name);
}

std::string StorageState::ImmediateBinding(const api::StorageVolume& volume) const {
  if (!immediate_classes.contains(ClassOf(volume))) return "";
  return fmt::format(
      "the StorageClass {} of volume {} binds claims before the zone of their Pod is known; use a class with "
      "volumeBindingMode WaitForFirstConsumer, or set spec.rack.zones to []",
      ClassOf(volume), volume.name);
}

std::string StorageState::Overdue(const api::StorageVolume& volume, const Claim& claim,
                                  int64_t now_ms) const {
  if (now_ms - claim.created_ms < kProvisioningTimeoutMs) return "";
  return fmt::format(
      "claim {0} has not received a volume of {1} from {2}{3}; see `kubectl describe pvc {0}`, and repair "
      "the storage or revert the change to the spec",
      claim.name, volume.size,
      volume.storage_class_name ? "the StorageClass " + *volume.storage_class_name
                                : "the default StorageClass",
      classes ? "" : ", and the operator cannot check whether that class exists");
}

std::string RetainedVolumeOwner(const ClusterResource& cluster, const Nodes& nodes) {
  const std::optional<resources::Quorum>& quorum = nodes.quorum;
  const std::string id = quorum && quorum->formed ? quorum->cluster_id : cluster.status.cluster_id;
  // The value of a label must begin and end with a letter or a digit, which a cluster id need not do.
  return id.empty() ? "" : fmt::format("cluster.{}.id", id);
}

env::Task<StorageState> ObserveStorage(k8s::Client* client, const ClusterResource* cluster,
                                       const Nodes* nodes) {
  StorageState state;
  state.observed = true;
  const std::string owner = RetainedVolumeOwner(*cluster, *nodes);
  const std::string everything, ours = fmt::format("{}={}", kRetainedForLabel, owner);
  const Listing classes = co_await ListStorage(client, k8s::kStorageClasses, everything, &state.observed);
  if (classes) ReadClasses(*classes, *nodes, &state);
  if (classes && !cluster->spec.zones.empty()) {
    for (const OwnedObject& one : *classes) {
      if (k8s::FindString(*one.body, "volumeBindingMode") == "Immediate")
        state.immediate_classes.insert(one.meta.name.name);
    }
  }
  const std::string selector = UsesStaticVolumes(cluster->spec, state) ? everything : ours;
  const Listing volumes = co_await ListStorage(client, k8s::kPersistentVolumes, selector, &state.observed);
  if (!volumes) co_return state;
  state.reads_volumes = true;
  for (const OwnedObject& volume : *volumes) {
    // A tenant can give a Cluster any id, so the volume must also come from the same namespace.
    if (!owner.empty() && volume.meta.Label(kRetainedForLabel) == owner &&
        k8s::FindString(*volume.body, "spec.claimRef.namespace") == cluster->meta.name.ns)
      state.retained.push_back(volume);
    if (k8s::FindString(*volume.body, "status.phase") != "Available") continue;
    int64_t& largest = state.available_bytes[k8s::FindString(*volume.body, "spec.storageClassName")];
    largest = std::max(
        largest, api::ParseQuantity(k8s::FindString(*volume.body, "spec.capacity.storage")).value_or(0));
  }
  const std::vector<const Claim*> claims = nodes->AllClaims();
  for (const Claim* claim : claims) {
    const k8s::ObjectName name{"", claim->volume_name};
    if (name.name.empty() || !claim->deleting || !(claim->has_finalizer || claim->deleted_under_pod))
      continue;
    const StatusOr<k8s::Json> found = co_await client->Get(k8s::kPersistentVolumes, name);
    // A claim can name any volume, so only the volume's own reference proves that it belongs to this Cluster.
    if (!found.ok() || k8s::FindString(*found, "spec.claimRef.uid") != claim->uid) continue;
    const StatusOr<OwnedObject> volume = ReadOwnedObject(*found);
    if (volume.ok() && volume->meta.Label(kRetainedForLabel) != owner) state.endangered[claim->uid] = *volume;
  }
  co_return state;
}

env::Task<std::vector<std::string>> FindVolumesOfPredecessor(k8s::Client* client,
                                                             const ClusterResource* cluster) {
  std::vector<std::string> names;
  bool observed = true;
  const std::string selector(kRetainedForLabel);
  const Listing volumes = co_await ListStorage(client, k8s::kPersistentVolumes, selector, &observed);
  if (!volumes) co_return names;
  const k8s::ObjectName& name = cluster->meta.name;
  for (const OwnedObject& volume : *volumes) {
    const std::string claim = k8s::FindString(*volume.body, "spec.claimRef.name");
    const int32_t id = IdInName(claim);
    if (id >= 0 && claim.ends_with(resources::ClaimName("", name.name, id)) && !volume.meta.deleting() &&
        k8s::FindString(*volume.body, "spec.claimRef.namespace") == name.ns)
      names.push_back(volume.meta.name.name);
  }
  co_return names;
}

}  // namespace dohle::reconcile
