#include "operator/reconcile/cluster/pod_secrets.h"

#include <nlohmann/json.hpp>

#include "operator/k8s/object.h"
#include "operator/resources/security_config.h"

namespace dohle::reconcile {

env::Task<Status> CheckPodSecrets(k8s::Client* client, std::shared_ptr<const k8s::Json> pod) {
  const k8s::Json* volumes = k8s::Find(*pod, "spec.volumes");
  if (volumes == nullptr) co_return OkStatus();
  for (const k8s::Json& volume : *volumes) {
    if (!k8s::FindString(volume, "name").starts_with(resources::kSecretVolumePrefix)) continue;
    const k8s::ObjectName name{k8s::FindString(*pod, "metadata.namespace"),
                               k8s::FindString(volume, "secret.secretName")};
    if (name.name.empty()) continue;
    const StatusOr<k8s::Json> secret = co_await client->Get(k8s::kSecrets, name);
    if (!absl::IsNotFound(secret.status())) continue;
    co_return MakeStatus(
        StatusCode::kInvalidArgument,
        "the Pod needs the Secret {}, which does not exist; create it, or correct its name in the "
        "Cluster's spec",
        name.name);
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
