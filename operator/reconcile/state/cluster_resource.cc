#include "operator/reconcile/state/cluster_resource.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/decode.h"
#include "operator/reconcile/state/omitted_fields.h"

namespace dohle::reconcile {

StatusOr<ClusterResource> ReadCluster(const k8s::Json& object) {
  ClusterResource cluster;
  DOHLE_ASSIGN_OR_RETURN(cluster.meta, k8s::ReadMeta(object));
  if (const k8s::Json* spec = k8s::Find(object, "spec")) cluster.stated_spec = k8s::WriteJson(*spec);
  cluster.status = api::DecodeClusterStatus(object);
  cluster.autoscaling = std::exchange(cluster.status.autoscaling, std::nullopt);
  ResolveSpec(k8s::ReadJson(cluster.status.effective), &cluster);
  return cluster;
}

}  // namespace dohle::reconcile
