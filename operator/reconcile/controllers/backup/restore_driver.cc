#include "operator/reconcile/controllers/backup/restore_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "lib/base/check.h"
#include "lib/http/http_client.h"
#include "operator/reconcile/common/api_delay.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/ownership/finalizers.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/reconcile/controllers/backup/restored_objects.h"
#include "operator/reconcile/decide/networking/network_policies.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/tiering/object_storage_report.h"
#include "operator/resources/objects.h"
#include "operator/resources/pod.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr char kRestoreCompleteMark[] = "complete";
// A Pod that is younger than this may still be starting.
constexpr int64_t kPlanPatienceMs = 20'000;
constexpr size_t kMaxPlanBytes = 64 << 20;

void SetRestoreCondition(const char* reason, const std::string& message, RestoreReport* report) {
  report->reason = reason;
  report->message = AsSentence(StatusText(InTermsOfSpec(message)));
}

void AddOmissions(const std::vector<std::string>& sentences, api::RestoreStatus* status) {
  std::vector<std::string>& listed = status->omissions;
  for (const std::string& sentence : sentences) {
    if (listed.size() >= api::kMaxListedOmissions) {
      listed.back() = "Further omissions are not listed.";
      return;
    }
    listed.push_back(StatusText(InTermsOfSpec(sentence)));
  }
}

struct ClaimedRestore {
  bool has_claims = false, complete = false;
  int64_t point = -1;
};

ClaimedRestore ReadClaimedRestore(const Nodes& nodes) {
  ClaimedRestore claimed;
  for (const Claim* claim : nodes.AllClaims()) {
    if (claim->node < 0 || (claim->deleting && !claim->has_finalizer)) continue;
    const std::string& mark = claim->restore_point;
    claimed.has_claims = true;
    claimed.complete = claimed.complete || mark == kRestoreCompleteMark;
    if (int64_t point = 0; absl::SimpleAtoi(mark, &point)) claimed.point = point;
  }
  return claimed;
}

PlannedStep AwaitPlanStep(const ClusterResource& cluster, std::string obstacle) {
  return BlockedStep({"PrepareRestore", ObjectText(cluster), "the spec requests a restore"},
                     Obstacle::Brief(std::move(obstacle)));
}

// Returns the body of a page on the metrics port of `pod`, or "" if the page is not ready yet.
env::Task<StatusOr<std::string>> FetchNodePage(const ControllerContext* context, k8s::ObjectName cluster,
                                               PodState pod, std::string path) {
  if (pod.pod_ip.empty()) co_return UnavailableError("the Pod has no address");
  const env::Endpoint endpoint{pod.pod_ip, static_cast<uint16_t>(api::kMetricsPort)};
  http::HttpGetOptions options;
  if (path == backup::kPlanPath) options = {.timeout = absl::Seconds(10), .max_body_bytes = kMaxPlanBytes};
  options.admit = context->AdmitPageOf(cluster);
  DOHLE_CO_ASSIGN_OR_RETURN(
      http::HttpClientResponse response,
      co_await http::HttpGet(context->env.transport, context->executor, endpoint, path, options));
  co_return response.status == 200 ? std::move(response.body) : "";
}

}  // namespace

void MarkRestoredClaims(const ClusterResource& cluster, std::span<const resources::Member> members,
                        const RestoreReport& report, NodeDecisions* decisions) {
  if (!report.status && !cluster.restore_point) return;
  const std::string mark = report.in_progress() ? std::to_string(report.status->point) : kRestoreCompleteMark;
  for (const WantedClaim& claim : WantedClaims(cluster, members))
    decisions->claims[claim.name].Annotate(kRestorePointAnnotation, mark);
}

void ApplyRestoreProgress(const backup::BackupStatus& observed, RestoreReport* report) {
  if (!observed.cluster_restore) {
    return SetRestoreCondition(kReasonRestoreFailed,
                               "The nodes have started without restoring the backup. Delete the Cluster and "
                               "its claims to start again, or remove spec.restore to keep this cluster",
                               report);
  }
  const backup::ClusterRestore& restore = *observed.cluster_restore;
  DOHLE_CHECK(report->status.has_value());
  api::RestoreStatus& status = *report->status;
  if (restore.time_ms > 0) status.point_time_ms = restore.time_ms;
  const std::string time = k8s::FormatTime(status.point_time_ms);
  std::string error = restore.error;
  std::vector<std::string> notes;
  report->partitions_left = report->bytes_left = 0;
  for (const backup::RestoreProgress& topic : observed.restores) {
    if (!topic.origin.with_cluster) continue;
    if (!topic.origin.stale_partitions.empty())
      notes.push_back(fmt::format("The partitions {} of topic {} lack their latest records.",
                                  topic.origin.stale_partitions, topic.topic));
    for (std::string& sentence : backup::DescribeDamage(topic.topic, topic.origin))
      notes.push_back(std::move(sentence));
    if (topic.complete) continue;
    report->partitions_left += topic.partitions - topic.complete_partitions;
    report->bytes_left += std::max<int64_t>(topic.total_bytes - topic.bytes, 0);
    if (error.empty() && !topic.error.empty())
      error = fmt::format("Cannot restore topic {}: {}", topic.topic, topic.error);
  }
  if (restore.phase == backup::ClusterRestore::Phase::kComplete) {
    status.complete = true;
    // The list of omissions has a limited length. Missing records matter more than missing resources, so they
    // come first.
    const std::vector<std::string> resources = std::exchange(status.omissions, {});
    for (const auto& sentences : {restore.notes, notes, resources}) AddOmissions(sentences, &status);
    SetRestoreCondition(
        restore.partial ? kReasonPartiallyRestored : kReasonRestoreComplete,
        fmt::format("The cluster was {}restored to {}.{}", restore.partial ? "partially " : "", time,
                    status.omissions.empty() ? "" : " See status.restore.omissions."),
        report);
  } else if (!error.empty()) {
    SetRestoreCondition(
        kReasonRestoreFailed,
        AsSentence(error) +
            " The nodes keep trying. To restore another point, delete the Cluster and its claims first.",
        report);
  } else {
    SetRestoreCondition(kReasonRestoring,
                        fmt::format("The cluster is being restored to {}.{}{}", time,
                                    restore.waiting_for.empty() ? "" : " ", restore.waiting_for),
                        report);
  }
}

RestoreDriver::RestoreDriver(const ControllerContext& context, const resources::Options& options,
                             const ClusterResource& cluster)
    : context_(context), options_(options), name_(cluster.meta.name) {
  if (const api::Condition* condition = api::FindCondition(cluster.status.conditions, kRestoredCondition)) {
    report_ = {condition->reason, condition->message, cluster.status.restore};
    generation_ = condition->observed_generation;
  }
}

env::Task<void> RestoreDriver::Prepare(ClusterResource* cluster, const LiveObjects* live) {
  report_.preparation.clear();
  const bool new_spec = std::exchange(generation_, cluster->meta.generation) != cluster->meta.generation;
  if (report_.complete() || !cluster->errors.empty()) co_return;
  const ClaimedRestore claimed = ReadClaimedRestore(ObserveNodes(*cluster, *live));
  if (claimed.point >= 0 && !claimed.complete) {
    if (!report_.status)
      report_ = {kReasonRestoring, "The nodes continue the restore.", api::RestoreStatus()};
    report_.status->point = claimed.point;
  } else if (!cluster->spec.restore) {
    report_ = {};
  } else if (!claimed.has_claims && !cluster->status.cluster_id.empty() && report_.in_progress() &&
             report_.status && report_.status->point >= 0) {
    // The claims were deleted during the restore. It continues on the retained volumes, and their new claims
    // get the annotation with the restore point.
  } else if (claimed.has_claims || !cluster->status.cluster_id.empty()) {
    report_ = {kReasonSettingIgnored,
               "The field spec.restore has no effect, because the cluster already exists. To restore the "
               "backup, delete the Cluster and its claims, or create another Cluster. If this cluster was "
               "created empty by mistake, also delete its Users, their Secrets and the Secret " +
                   resources::AuthoritiesSecretName(cluster->meta.name.name) +
                   ", because a restore does not replace existing credentials."};
  } else {
    if (new_spec || !report_.status)
      report_ = {kReasonRestoring, "The operator is selecting the restore point.", api::RestoreStatus()};
    co_await RunPlanPod(cluster, live);
    GrantWishes({cluster->spec, Nodes()}, &report_.preparation);
  }
  if (report_.in_progress() && report_.preparation.empty()) cluster->restore_point = report_.status->point;
}

env::Task<void> RestoreDriver::RunPlanPod(const ClusterResource* cluster, const LiveObjects* live) {
  DOHLE_CHECK(report_.status.has_value() && cluster->spec.restore.has_value());
  const resources::ClusterContext subject{
      .meta = cluster->meta, .spec = cluster->spec, .options = options_, .restore_point = -1};
  const DesiredObject wanted = resources::BuildRestorePlanPod(subject);
  const OwnedObject* pod = FindLive(*live, k8s::kPods, KeyOf(wanted).name);
  PlannedSteps& steps = report_.preparation;
  // The nodes of a deleted Cluster of the same name could still write, and must not be adopted.
  if (ObjectsOfKind(*live, k8s::kPods).size() > (pod == nullptr ? 0U : 1U) ||
      !ObjectsOfKind(*live, k8s::kPersistentVolumeClaims).empty()) {
    steps.push_back(AwaitPlanStep(*cluster, "Pods or claims of an earlier Cluster still exist"));
    co_return;
  }
  if (pod == nullptr && report_.status->point >= 0) co_return;
  std::vector<DesiredObject> desired = {resources::BuildServiceAccount(subject), wanted};
  AddNetworkPolicies(*cluster, *live, options_, &desired);
  const ObjectSteps objects = PlanObjects(*cluster, desired, *live, Nodes());
  steps = objects.updates;
  steps.push_back(
      AwaitPlanStep(*cluster, fmt::format("the Pod {} has not finished", KeyOf(wanted).name.name)));
  if (pod == nullptr || pod->meta.deleting() || !BelongsToCluster(pod->meta, cluster->meta) ||
      cluster->spec.paused)
    co_return;

  const auto remove = [&](const char* reason) { steps = {PruneStep(k8s::kPods, pod->meta, reason)}; };
  if (!objects.restarts.empty()) co_return remove("the spec has changed");
  if (report_.status->point >= 0) co_return remove("the restore point has been selected");
  const PodState state = ReadPodState(*pod);
  const bool overdue = context_.env.clock.WallTimeMs() - state.started_ms >= kPlanPatienceMs;
  const StatusOr<std::string> response =
      co_await FetchNodePage(&context_, name_, state, std::string(backup::kPlanPath));
  if (!response.ok() && overdue && (state.ready || !state.problem_message.empty())) {
    SetRestoreCondition(kReasonRestoreFailed,
                        fmt::format("The Pod {} does not respond: {}", state.name,
                                    state.ready ? Message(response.status()) : state.problem_message),
                        &report_);
  }
  if (!response.ok() || response->empty()) co_return;
  const Status accepted = co_await AcceptPlan(cluster, *response);
  if (accepted.ok() && report_.status->point < 0) co_return;
  if (accepted.ok()) co_return remove("the restore point has been selected");
  if (!IsApiDelay(accepted) || overdue)
    SetRestoreCondition(kReasonRestoreFailed, fmt::format("Cannot restore the backup: {}", Message(accepted)),
                        &report_);
}

env::Task<Status> RestoreDriver::AcceptPlan(const ClusterResource* cluster, std::string response) {
  DOHLE_CHECK(report_.status.has_value() && report_.status->point < 0);
  const StatusOr<backup::Response> parsed = backup::ParseResponse(response);
  if (CauseOf(parsed.status()) == ErrorCause::kTakeoverNeedsConsent) {
    SetRestoreCondition(kReasonWaitingForApproval, std::string(Message(parsed.status())), &report_);
    co_return OkStatus();
  }
  if (!parsed.ok()) co_return FailedPreconditionError("{}", Message(parsed.status()));
  if (!parsed->plan || parsed->plan->point < 0) co_return FailedPreconditionError("the plan has no point");
  const backup::Plan& plan = *parsed->plan;
  const api::ClusterSpec& spec = cluster->spec;
  std::optional<api::StoreEncryption> encryption;
  if (spec.restore->from) encryption = spec.restore->from->encryption;
  if (!encryption && spec.object_storage) encryption = spec.object_storage->encryption;
  object_store::KeyRing keys;
  if (encryption) {
    DOHLE_CO_ASSIGN_OR_RETURN(keys,
                              co_await ReadKeyRing(&context_.client, cluster->meta.name.ns, *encryption));
  }
  DOHLE_CO_ASSIGN_OR_RETURN(RestoredObjects restored, PlanRestoredObjects(*cluster, plan.attachments, keys));
  DOHLE_CO_RETURN_IF_ERROR(co_await CreateRestoredObjects(&context_.client, cluster->meta.name, &restored));
  report_.status = api::RestoreStatus{.point = plan.point, .point_time_ms = plan.time_ms};
  if (plan.secrets_omitted)
    report_.status->omissions.push_back(
        "The backup is not encrypted, so it contains no certificate authorities.");
  AddOmissions(restored.omissions, &*report_.status);
  SetRestoreCondition(kReasonRestoring, "The cluster is being restored to " + k8s::FormatTime(plan.time_ms),
                      &report_);
  context_.events.Normal(k8s::kClusters, cluster->meta, "RestorePointSelected", "Restore", report_.message);
  co_return OkStatus();
}

env::Task<std::optional<backup::BackupStatus>> FetchRestoreProgress(const ControllerContext* context,
                                                                    const ClusterResource* cluster,
                                                                    std::vector<PodState> pods,
                                                                    KafkaControl* kafka,
                                                                    KafkaAddress address) {
  StatusOr<backup::BackupStatus> observed = UnavailableError("no node has responded");
  if (!address.bootstrap.empty()) observed = co_await kafka->DescribeBackup(address);
  // The brokers serve no client until the metadata is restored. Until then, ask each controller's Pod over
  // HTTP, because only the active controller knows the errors of the restore.
  for (const PodState& pod : pods) {
    if (!address.bootstrap.empty() || !pod.controller) continue;
    const StatusOr<std::string> page = co_await FetchNodePage(context, cluster->meta.name, pod, "/restore");
    const auto restore = backup::Parse<backup::ClusterRestore>(page.value_or(""));
    if (!restore || restore->phase >= backup::ClusterRestore::Phase::kFilling) continue;
    observed = backup::BackupStatus{.cluster_restore = restore};
    if (!restore->error.empty() || !restore->waiting_for.empty()) break;
  }
  if (!observed.ok()) co_return std::nullopt;
  co_return *std::move(observed);
}

void RestoreDriver::OnProgress(const ClusterResource& cluster, const backup::BackupStatus& observed) {
  if (!observed.cluster_restore && !cluster.spec.restore) {
    report_ = {};
    return;
  }
  ApplyRestoreProgress(observed, &report_);
  if (report_.complete())
    context_.events.Record(k8s::kClusters, cluster.meta, "Restore",
                           {!report_.status->omissions.empty(), report_.reason, report_.message});
}

}  // namespace dohle::reconcile
