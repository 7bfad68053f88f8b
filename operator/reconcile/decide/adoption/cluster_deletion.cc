#include "operator/reconcile/decide/adoption/cluster_deletion.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "lib/base/log.h"
#include "operator/api/kinds.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/volumes/deleted_claims.h"
#include "operator/resources/names.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

env::Task<StatusOr<k8s::ObjectMeta>> GetMeta(k8s::Client* client, k8s::Resource resource,
                                             k8s::ObjectName name) {
  const StatusOr<k8s::Json> object = co_await client->Get(resource, std::move(name));
  if (!object.ok()) co_return object.status();
  co_return k8s::ReadMeta(*object);
}

env::Task<StatusOr<bool>> KeepsStorage(k8s::Client* client, const ClusterResource* cluster) {
  if (cluster->spec.storage.deletion_policy != api::DeletionPolicy::kDelete ||
      cluster->meta.HasFinalizer("orphan"))
    co_return true;
  // After a deletion with `--cascade=orphan`, the garbage collector may already have removed its finalizer.
  // Detect that case from the ServiceAccount, which has then lost its owner reference.
  const k8s::ObjectName name{cluster->meta.name.ns, resources::ServiceAccountName(cluster->meta.name.name)};
  const StatusOr<k8s::ObjectMeta> dependent = co_await GetMeta(client, k8s::kServiceAccounts, name);
  if (!dependent.ok() && !absl::IsNotFound(dependent.status())) co_return dependent.status();
  if (dependent.ok() && !dependent->ControlledBy(cluster->meta.uid)) co_return true;
  co_return co_await IsTornDown(client, k8s::kClusters, name.ns);
}

env::Task<Status> DeleteIfOwned(k8s::Client* client, const ClusterResource* cluster, k8s::Resource resource,
                                std::string name) {
  const k8s::ObjectName key{cluster->meta.name.ns, std::move(name)};
  const StatusOr<k8s::Json> object = co_await client->Get(resource, key);
  if (!object.ok()) co_return absl::IsNotFound(object.status()) ? OkStatus() : object.status();
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(*object));
  constexpr const char* kReason = "the Cluster is deleted";
  Nodes nodes;
  PlannedSteps steps;
  if (resource == k8s::kPersistentVolumeClaims) nodes.other_claims.push_back(ReadClaim(meta, *object));
  steps.push_back(nodes.other_claims.empty()
                      ? PruneStep(resource, meta, kReason)
                      : DeleteStep(Intent::kDeleteClaim, nodes.other_claims.front(), "DeleteClaim", kReason));
  GrantWishes({cluster->spec, nodes}, &steps);
  const Deletion* deletion = steps.front().deletion();
  if (deletion == nullptr || !BelongsToCluster(meta, cluster->meta)) co_return OkStatus();
  const Status result = co_await client->Delete(resource, key, deletion->options());
  co_return absl::IsNotFound(result) ? OkStatus() : result;
}

// Sets the PersistentVolume of the deleted `claim` to Retain. The claim may have been deleted by accident
// before its Cluster was deleted, and its data must then survive.
env::Task<Status> RetainVolumeOf(k8s::Client* client, const OwnedObject* claim) {
  if (!MayHoldData(*claim)) co_return OkStatus();
  const StatusOr<bool> torn_down =
      co_await IsTornDown(client, k8s::kPersistentVolumeClaims, claim->meta.name.ns);
  if (torn_down.value_or(true)) co_return torn_down.status();
  const k8s::ObjectName name{"", k8s::FindString(*claim->body, "spec.volumeName")};
  const StatusOr<k8s::Json> found = co_await client->Get(k8s::kPersistentVolumes, name);
  if (!found.ok()) co_return absl::IsNotFound(found.status()) ? OkStatus() : found.status();
  DOHLE_CO_ASSIGN_OR_RETURN(const OwnedObject volume, ReadOwnedObject(*found));
  k8s::Json patch = RetentionWithoutCluster(*claim, volume);
  if (patch.is_null()) co_return OkStatus();
  const Status patched = co_await k8s::Patch(client, k8s::kPersistentVolumes, name, std::move(patch));
  if (patched.ok()) {
    log::Warning(
        "operator",
        "PersistentVolume {} is retained, because its claim {} may have been deleted before its Cluster.",
        name.name, ToString(claim->meta.name));
  }
  // If the volume is already set to Retain, a denied patch loses no data. The volume then only lacks the
  // label by which a later Cluster would find it.
  const bool retained = k8s::FindString(*found, "spec.persistentVolumeReclaimPolicy") == "Retain";
  co_return absl::IsNotFound(patched) || (retained && absl::IsPermissionDenied(patched)) ? OkStatus()
                                                                                         : patched;
}

// Removes the finalizer from a claim whose Cluster is deleted. The cache may not show yet that the claim is
// being deleted too. The function therefore reads the claim from the API server, and its patch applies only
// to that version.
env::Task<Status> ReleaseWithoutCluster(k8s::Client* client, EventSink* events, const k8s::ObjectMeta* cached,
                                        bool keeps_data) {
  const k8s::Resource& kind = k8s::kPersistentVolumeClaims;
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::Json current, co_await client->Get(kind, cached->name));
  DOHLE_CO_ASSIGN_OR_RETURN(const OwnedObject claim, ReadOwnedObject(current));
  if (claim.meta.uid != cached->uid || !claim.meta.HasFinalizer(kClaimFinalizer)) co_return OkStatus();
  if (keeps_data && claim.meta.deleting()) {
    const Status retained = co_await RetainVolumeOf(client, &claim);
    if (absl::IsPermissionDenied(retained)) {
      events->Warning(kind, claim.meta, kReasonClaimDeleted, "KeepClaim",
                      "The operator may not retain the volume. " + AdviceForKeptClaim(cached->name));
    }
    DOHLE_CO_RETURN_IF_ERROR(retained);
  }
  co_return co_await k8s::Patch(client, kind, cached->name,
                                FinalizerPatch(claim.meta, kClaimFinalizer, false));
}

env::Task<Status> ApplyDeletionPolicy(k8s::Client* client, const ClusterResource* cluster,
                                      const LiveObjects* live) {
  if (!cluster->meta.HasFinalizer(api::kStorageFinalizer)) co_return OkStatus();
  const StatusOr<bool> keep = co_await KeepsStorage(client, cluster);
  if (!keep.ok()) co_return keep.status();
  // The cache may be stale, so check that this Cluster still exists. It may have been removed together with
  // its CRD, and the claims may now belong to a new Cluster of the same name.
  const k8s::ObjectName& name = cluster->meta.name;
  const StatusOr<k8s::ObjectMeta> current = co_await GetMeta(client, k8s::kClusters, name);
  if (!current.ok()) co_return absl::IsNotFound(current.status()) ? OkStatus() : current.status();
  if (current->uid != cluster->meta.uid || current->generation != cluster->meta.generation)
    co_return OkStatus();
  if (!*keep) {
    std::vector<std::pair<k8s::Resource, std::string>> objects;
    for (const auto& [key, claim] : ObjectsOfKind(*live, k8s::kPersistentVolumeClaims))
      objects.emplace_back(k8s::kPersistentVolumeClaims, key.name);
    objects.emplace_back(k8s::kSecrets, resources::NodeSecretName(name.name));
    objects.emplace_back(k8s::kSecrets, resources::CaBundleSecretName(name.name));
    objects.emplace_back(k8s::kSecrets, resources::AuthoritiesSecretName(name.name));
    for (const auto& object : objects) {
      const Status deleted = co_await DeleteIfOwned(client, cluster, object.first, object.second);
      DOHLE_CO_RETURN_IF_ERROR(deleted);
    }
  }
  k8s::Json patch = FinalizerPatch(*current, api::kStorageFinalizer, false);
  const Status patched = co_await k8s::Patch(client, k8s::kClusters, name, std::move(patch));
  if (!patched.ok() && !absl::IsNotFound(patched)) co_return patched;
  log::Info("operator", "Cluster {} is deleted. Its claims and certificates are {}.", ToString(name),
            *keep ? "kept" : "deleted too");
  co_return OkStatus();
}

}  // namespace

env::Task<Status> FinalizeCluster(k8s::Client* client, EventSink* events, const ClusterResource* cluster,
                                  const LiveObjects* live) {
  const bool keeps_data =
      cluster == nullptr || cluster->spec.storage.deletion_policy != api::DeletionPolicy::kDelete;
  Status result;
  for (const auto& entry : ObjectsOfKind(*live, k8s::kPersistentVolumeClaims)) {
    if (!entry.second->meta.HasFinalizer(kClaimFinalizer)) continue;
    const Status released = co_await ReleaseWithoutCluster(client, events, &entry.second->meta, keeps_data);
    if (!absl::IsNotFound(released)) result.Update(released);
  }
  if (!result.ok() || cluster == nullptr) co_return result;
  co_return co_await ApplyDeletionPolicy(client, cluster, live);
}

}  // namespace dohle::reconcile
