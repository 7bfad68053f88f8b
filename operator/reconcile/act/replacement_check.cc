#include "operator/reconcile/act/replacement_check.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "lib/base/error_cause.h"
#include "lib/base/status.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/decide/plan/rewrites.h"
#include "operator/resources/security_config.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

env::Task<StatusOr<Json>> DryRun(k8s::Client* client, k8s::Resource resource, Json object) {
  return client->Apply(resource, std::move(object),
                       {.field_manager = std::string(k8s::kFieldManager), .dry_run = true});
}

// Returns `pod` as the API server would store it after admission. This normally takes a dry run. If a dry run
// is not supported or not trusted, the function really creates the Pod and deletes it again. A scheduling
// gate keeps that trial Pod from starting. If the deletion fails, the next pass prunes the Pod.
env::Task<StatusOr<Json>> AdmitPod(k8s::Client* client, Json pod, bool trusts_dry_run) {
  if (trusts_dry_run) {
    StatusOr<Json> admitted = co_await DryRun(client, k8s::kPods, pod);
    if (CauseOf(admitted.status()) != ErrorCause::kDryRunUnsupported) co_return admitted;
  }
  pod["spec"]["schedulingGates"][0]["name"] = "dohle.dev/trial";
  StatusOr<Json> created = co_await client->Create(k8s::kPods, pod);
  if (absl::IsAlreadyExists(created.status()))
    co_return InvalidArgumentError("the previous trial of the Pod has not been removed yet");
  if (!created.ok()) co_return created;
  k8s::DeleteOptions options;
  options.uid = k8s::FindString(*created, "metadata.uid");
  options.grace_period_s = 0;
  const Status deleted = co_await client->Delete(k8s::kPods, k8s::NameOf(pod), options);
  deleted.IgnoreError();
  co_return created;
}

// Returns the ResourceQuotas of the namespace `ns`, or an empty list if the operator may not list them. In
// that case, the operator cannot compute how much the old Pod will free. If a quota rejects the trial of the
// new Pod, the restart is then refused.
env::Task<StatusOr<std::vector<Json>>> ListQuotas(k8s::Client* client, std::string ns) {
  k8s::ListOptions options;
  options.ns = std::move(ns);
  StatusOr<std::vector<Json>> quotas = co_await k8s::ListAll(client, k8s::kResourceQuotas, options);
  if (absl::IsNotFound(quotas.status()) || absl::IsPermissionDenied(quotas.status()))
    co_return std::vector<Json>();
  co_return quotas;
}

Status KeepRunningPod(std::string_view cause) {
  return InvalidArgumentError("the running Pod is kept, because Kubernetes rejects its replacement: {}",
                              cause);
}

}  // namespace

env::Task<Status> CheckRestart(k8s::Client* client, const Wish* restart, std::optional<QuotaRoom>* room) {
  const k8s::ObjectName& name = restart->key.name;
  if (!room->has_value()) {
    DOHLE_CO_ASSIGN_OR_RETURN(std::vector<Json> quotas, co_await ListQuotas(client, name.ns));
    room->emplace(std::move(quotas));
  }
  std::optional<Json> next;
  if (restart->replacement != nullptr) {
    // The trial needs another name, because the old Pod still exists and most of its fields are immutable.
    const std::string trial_name = name.name + "-next";
    Json trial = *restart->replacement;
    trial["metadata"]["name"] = trial_name;
    trial["metadata"].erase("uid");  // The UID belongs to the existing Pod.
    StatusOr<Json> admitted = co_await AdmitPod(client, trial, !restart->distrusts_dry_run);
    const Status status = admitted.status();
    if (!status.ok() && !IsRejection(status)) co_return status;
    // The trial may exceed a quota only because the old Pod still counts, so the quotas are checked
    // separately below. They are the last stage of admission, so such an error shows that all other stages
    // have accepted the Pod.
    if (!status.ok() && !(CauseOf(status) == ErrorCause::kQuotaExceeded && (*room)->has_quotas()))
      co_return KeepRunningPod(absl::StrReplaceAll(status.message(), {{trial_name, name.name}}));
    if (status.ok()) next = *std::move(admitted);
    if (const auto difference = next ? RewrittenPodRecords(trial, *next) : std::nullopt) {
      co_return InvalidArgumentError(
          "the running Pod is kept, because an admission policy changes its replacement so that {}; exempt "
          "the operator's labels and annotations from that policy",
          *difference);
    }
    DOHLE_CO_RETURN_IF_ERROR(co_await CheckPodSecrets(client, restart->replacement.get()));
  }
  if (!(*room)->has_quotas()) co_return OkStatus();
  const StatusOr<Json> old = co_await client->Get(k8s::kPods, name);
  if (absl::IsNotFound(old.status())) co_return OkStatus();
  DOHLE_CO_RETURN_IF_ERROR(old.status());
  if (!next) next = restart->replacement == nullptr ? *old : PredictAdmittedPod(*old, *restart->replacement);
  const std::string shortage = (*room)->Reserve(*old, *next);
  co_return shortage.empty() ? OkStatus() : KeepRunningPod(shortage);
}

env::Task<Status> CheckPodSecrets(k8s::Client* client, const Json* pod) {
  for (const Json& volume : k8s::FindList(*pod, "spec.volumes")) {
    if (!k8s::FindString(volume, "name").starts_with(resources::kSecretVolumePrefix)) continue;
    const k8s::ObjectName name{k8s::FindString(*pod, "metadata.namespace"),
                               k8s::FindString(volume, "secret.secretName")};
    if (name.name.empty() || k8s::FindBool(volume, "secret.optional", false)) continue;
    const StatusOr<Json> secret = co_await client->Get(k8s::kSecrets, name);
    if (!absl::IsNotFound(secret.status())) continue;
    co_return InvalidArgumentError(
        "the Pod needs the Secret {}, which does not exist; create it, or correct its name in the "
        "Cluster's spec",
        name.name);
  }
  co_return OkStatus();
}

env::Task<Status> CheckClaimIsNotRewritten(k8s::Client* client, const Json* claim) {
  const StatusOr<Json> admitted = co_await DryRun(client, k8s::kPersistentVolumeClaims, *claim);
  // If the dry run is rejected, the real creation will be rejected too, and will report the error.
  if (!admitted.ok()) co_return IsRejection(admitted.status()) ? OkStatus() : admitted.status();
  const std::optional<std::string> difference = RewrittenVolume(*claim, *admitted);
  if (!difference) co_return OkStatus();
  co_return InvalidArgumentError(
      "the old volume is kept, because an admission policy changes a new claim so that {}; change the "
      "policy, "
      "or request that value in the spec",
      *difference);
}

}  // namespace dohle::reconcile
