#include "operator/reconcile/common/ownership/ownership.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/error_cause.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {

bool BelongsTo(const k8s::ObjectMeta& object, const k8s::Resource& kind, const k8s::ObjectMeta& owner,
               bool marked) {
  if (object.ControlledBy(owner.uid)) return true;
  return marked && std::ranges::all_of(object.owners, [&](const k8s::OwnerReference& reference) {
           return !reference.controller || (reference.api_version == kind.ApiVersion() &&
                                            reference.kind == kind.kind && reference.name == owner.name.name);
         });
}

bool BelongsToCluster(const k8s::ObjectMeta& object, const k8s::ObjectMeta& cluster) {
  return BelongsTo(object, k8s::kClusters, cluster,
                   object.Label(resources::kManagedByLabel) == resources::kManagedBy &&
                       object.Label(resources::kClusterLabel) == cluster.name.name);
}

env::Task<StatusOr<bool>> IsTornDown(k8s::Client* client, k8s::Resource kind, std::string ns) {
  // Read the Namespace first, because local mode shows its deletion in no other way. An error is ignored,
  // because an operator that is confined to one namespace may lack the permission.
  const k8s::ObjectName namespace_name{"", ns};
  const StatusOr<k8s::Json> space = co_await client->Get(k8s::kNamespaces, namespace_name);
  if (space.ok() && !k8s::FindString(*space, "metadata.deletionTimestamp").empty()) co_return true;
  // Try to create an object with an invalid name. The API server checks the CRD and the namespace before it
  // validates the name, so the error shows whether both are intact. In a dry run with a valid name, a full
  // quota or a validating policy could hide that result.
  const k8s::Json probe = k8s::NewObject(kind, {ns, "dohle_deletion_probe"});
  const StatusOr<k8s::Json> created = co_await client->Create(kind, probe);
  const ErrorCause cause = CauseOf(created.status());
  if (cause == ErrorCause::kInvalidName) co_return false;
  if (absl::IsNotFound(created.status()) || cause == ErrorCause::kParentTerminating) co_return true;
  co_return MakeStatus(
      absl::IsCancelled(created.status()) ? StatusCode::kCancelled : StatusCode::kUnavailable, cause,
      "cannot find out whether the namespace or the CRD of {}s is being deleted: {}", kind.kind,
      Message(created.status()));
}

}  // namespace dohle::reconcile
