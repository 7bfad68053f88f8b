#include "operator/reconcile/decide/tiering/object_storage_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "operator/api/encode.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/observe/state/omitted_fields.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/pod_settings.h"

namespace dohle::reconcile {
namespace {

// The kinds of dohle_object_storage_problem and their reasons, with the most severe one first. The last entry
// also covers the kinds that a newer broker reports.
struct StoreProblemKind {
  std::string_view kind;
  const char* reason;
};
constexpr StoreProblemKind kStoreProblemKinds[] = {
    {"AccessDenied", kReasonAccessDenied},           {"WrongBucket", kReasonWrongBucket},
    {"OwnedByAnotherCluster", kReasonWrongBucket},   {"ArchiveDamaged", kReasonArchiveDamaged},
    {"RecordsMissing", kReasonArchiveDamaged},       {"RefillPending", kReasonRefillPending},
    {"UploadBlocked", kReasonStepBlocked},           {"RecallBlocked", kReasonStepBlocked},
    {"Unavailable", kReasonObjectStorageUnavailable}};

const StoreProblemKind* StoreProblemKindOf(const BrokerPage& page) {
  return std::ranges::find(std::begin(kStoreProblemKinds), std::end(kStoreProblemKinds) - 1,
                           std::string_view(page.object_storage_problem->kind), &StoreProblemKind::kind);
}

// A leader that waits for the bucket keeps all its followers out of sync, so the rolling restart that would correct the bucket
// waits forever. Only the user may decide to bypass its checks by deleting the Pods. Returns that advice for the next Pod, or an
// empty text if the rolling restart cannot be in that state.
std::string OutdatedPodAdvice(const ClusterResource& cluster, const std::vector<PodState>& pods,
                              const Topology* topology) {
  const auto lacks_followers = [](const PartitionInfo& partition) {
    return partition.replicas.size() > 1 && partition.in_sync.size() == 1;
  };
  if (topology == nullptr || std::ranges::none_of(topology->partitions, lacks_followers) ||
      !std::ranges::all_of(pods, &PodState::ready))
    return "";
  const k8s::Json wanted = api::EncodeRestartFields(cluster.spec)["objectStorage"];
  const auto pod = std::ranges::find_if(
      pods, [&](const PodState& each) { return resources::RecordedObjectStorage(each.settings) != wanted; });
  if (pod == pods.end()) return "";
  // With the record of the proven revision, the Pod would return with its former settings.
  return fmt::format(
      "Pod {} still uses the former spec.objectStorage. If unavailable partitions block its restart, run "
      "`kubectl delete configmap {}`, and then delete that Pod. ",
      pod->name, resources::RevisionRecordName(cluster.meta.name.name));
}

std::optional<ObjectStorageReport> WorstBrokerProblem(const ClusterResource& cluster,
                                                      const TieringReports& reports) {
  const BrokerPage* worst = nullptr;
  NodeId reporter = kNoNode;
  for (const auto& [id, page] : reports.pages) {
    if (!page->object_storage_problem) continue;
    if (worst != nullptr && StoreProblemKindOf(*worst) <= StoreProblemKindOf(*page)) continue;
    worst = page.get();
    reporter = id;
  }
  if (worst == nullptr) return std::nullopt;
  const api::ObjectStorage& storage = *cluster.spec.object_storage;
  const StoreProblemKind& kind = *StoreProblemKindOf(*worst);
  std::string message =
      AsSentence(fmt::format("Broker {} reports a problem with {}: {}", reporter.value(), storage.url,
                             InTermsOfSpec(worst->object_storage_problem->message)));
  if (kind.kind == "AccessDenied" && !storage.credentials_secret_name.empty()) {
    message += fmt::format(" The credentials come from the Secret {}.", storage.credentials_secret_name);
  } else if (kind.kind == "AccessDenied" && !storage.url.starts_with("file:")) {
    message += fmt::format(" The nodes use the workload identity of the ServiceAccount {}.",
                           resources::ServiceAccountName(cluster.meta.name.name));
  }
  return ObjectStorageReport{false, kind.reason, std::move(message), kind.kind == "Unavailable"};
}

// Returns the condition of a Cluster whose spec omits objectStorage.
ObjectStorageReport OmissionCondition(const ClusterResource& cluster, const ObjectStorageFacts& facts) {
  const bool remembered = !cluster.omitted_object_storage.empty();
  if (const auto& topics = facts.tiered_topics; topics && !topics->empty()) {
    const std::string tiered =
        topics->size() == 1 ? fmt::format("Topic {} is", topics->front())
                            : fmt::format("Topic {} and {} more are", topics->front(), topics->size() - 1);
    if (!remembered) {
      return {false, kReasonObjectStorageRequired,
              tiered +
                  " tiered, but the Cluster has no object storage. Set spec.objectStorage to the value "
                  "with which these volumes were last used."};
    }
    return {false, kReasonSettingKept,
            tiered +
                " tiered, so the nodes keep their object storage. Restore spec.objectStorage from "
                "status.effective, or run `dohle topic recall` for each tiered topic."};
  }
  if (!remembered) return {};
  // Once the removal has begun, keep reporting it even if the tiered topics are unknown. The cluster cannot
  // always be observed during the restarts that follow.
  if (facts.tiered_topics || !cluster.spec.object_storage) {
    return {std::nullopt, std::string(kReasonStopping),
            "No topic is tiered, so the nodes restart without object storage."};
  }
  return {std::nullopt, kReasonNotObserved,
          "The nodes keep their object storage until it is known that no topic is tiered."};
}

// Returns the Pods of the nodes with `role` that were created without object storage.
std::vector<std::string> PodsWithoutStore(const std::vector<PodState>& pods, resources::Role role) {
  std::vector<std::string> names;
  for (const PodState& pod : pods) {
    if (pod.role() == role && resources::RecordedObjectStorage(pod.settings).is_null())
      names.push_back(pod.name);
  }
  return names;
}

ObjectStorageReport StoreCondition(const ClusterResource& cluster, const std::vector<PodState>& pods,
                                   const Topology* topology, const ObjectStorageFacts& facts) {
  if (!cluster.spec.object_storage) return OmissionCondition(cluster, facts);
  const std::vector<std::string> lacking = PodsWithoutStore(pods, resources::Role::kBroker);
  // A broker without object storage cannot load its tiered replicas, so a rolling restart would wait forever
  // for them to be in sync. Only the user may decide to bypass its checks by deleting the Pods.
  if (!lacking.empty() && facts.tiered_topics && !facts.tiered_topics->empty()) {
    return {false, kReasonObjectStorageRequired,
            fmt::format("Tiered replicas are offline on brokers without object storage, which can block the "
                        "rolling restart. Delete these Pods one at a time: {}.",
                        fmt::join(lacking, ", "))};
  }
  if (!cluster.omitted_object_storage.empty()) return OmissionCondition(cluster, facts);
  if (!facts.secrets.empty())
    return {false, kReasonSecretUnusable, AsSentence(facts.secrets.begin()->second)};
  // Wait until the controllers have restarted too. Until then, the brokers would only report that the active
  // controller lacks the settings.
  if (!lacking.empty() || !PodsWithoutStore(pods, resources::Role::kController).empty())
    return {std::nullopt, kReasonStarting, "Topics can be tiered when all nodes have restarted."};
  bool confirmed = !facts.reports.pages.empty();
  for (const PodState& pod : pods) {
    if (!pod.ready || pod.role() != resources::Role::kBroker) continue;
    const auto page = facts.reports.pages.find(pod.id);
    confirmed = confirmed && page != facts.reports.pages.end() &&
                page->second->object_storage_healthy.value_or(false) && page->second->tiered.remote;
  }
  if (std::optional<ObjectStorageReport> problem = WorstBrokerProblem(cluster, facts.reports)) {
    problem->message.insert(0, OutdatedPodAdvice(cluster, pods, topology));
    return *std::move(problem);
  }
  if (!confirmed)
    return {std::nullopt, kReasonNotObserved, "Not all brokers have reported the state of the object store."};
  return {true, kReasonHealthy, fmt::format("The cluster uses {}.", cluster.spec.object_storage->url)};
}

// Only leaders report these sizes, so a sum is known only if the leaders of all partitions have responded.
api::TieredBytes SumTieredBytes(const TieringReports& reports, const Topology* topology) {
  if (topology == nullptr || reports.pages.empty()) return {};
  for (const PartitionInfo& partition : topology->partitions) {
    if (!reports.pages.contains(partition.leader)) return {};
  }
  api::TieredBytes sum{api::Observed<int64_t>(0), api::Observed<int64_t>(0)};
  for (const auto& [id, page] : reports.pages) {
    const TieredSizes& sizes = page->tiered;
    if (!sizes.remote || !sizes.backlog) return {};
    sum = {sum.remote + api::Observed(*sizes.remote), sum.backlog + api::Observed(*sizes.backlog)};
  }
  return sum;
}

}  // namespace

std::string InTermsOfSpec(const std::string& message) {
  return absl::StrReplaceAll(
      message, {{"dohle.object.storage.previous.owner=", "spec.objectStorage.takeOverFrom to "},
                {"dohle.object.storage.previous.owner", "spec.objectStorage.takeOverFrom"},
                {"dohle.object.storage.url", "spec.objectStorage.url"},
                {"dohle.object.storage.endpoint", "spec.objectStorage.endpoint"},
                {"dohle.object.storage.region", "spec.objectStorage.region"},
                {"dohle.object.storage.kms.key", "spec.objectStorage.kmsKey"},
                {"dohle.object.storage.ca.file", "spec.objectStorage.caSecretName"},
                {"dohle.object.storage.credentials.dir", "spec.objectStorage.credentialsSecretName"},
                {"dohle.object.storage.encryption.keys.dir", "spec.objectStorage.encryption.secretName"},
                {"dohle.object.storage.encryption.key", "spec.objectStorage.encryption.key"},
                {"dohle.backup.enable=true", "spec.objectStorage.backup"},
                {"dohle.backup.enable", "spec.objectStorage.backup"},
                {"dohle.restore.url", "spec.restore.from.url"},
                {"dohle.restore.encryption.keys.dir", "spec.restore.from.encryption.secretName"},
                {"dohle.restore.time", "spec.restore.time"},
                {"dohle.restore.brokers", "spec.brokers"},
                {"dohle.restore.allow.partial", "spec.restore.allowPartial"},
                {"dohle.restore.take.over.from=", "spec.restore.takeOverFrom to "},
                {"dohle.restore.take.over.from", "spec.restore.takeOverFrom"}});
}

ObjectStorageReport ReportObjectStorage(const ClusterResource& cluster, const resources::Options& options,
                                        const LiveObjects& live, const Topology* topology,
                                        const ObjectStorageFacts& facts) {
  // Report nothing for an invalid spec, because it is only partly decoded and an invalid URL might contain a
  // password. The exception is the removal of spec.objectStorage, because the spec may be invalid only for
  // lack of the volume that the old URL needs.
  if (!cluster.errors.empty() && cluster.omitted_object_storage.empty()) return {};
  ObjectStorageReport report = StoreCondition(cluster, LivePods(cluster, live), topology, facts);
  report.secrets = facts.secrets;
  if (const auto& storage = cluster.spec.object_storage) {
    report.status = {storage->url, resources::ArchiveOwner({cluster.meta, cluster.spec, options}),
                     SumTieredBytes(facts.reports, topology)};
  }
  return report;
}

PlannedSteps PlanObjectStorage(const ClusterResource& cluster, const ObjectStorageReport& report,
                               const Nodes& nodes, NodeDecisions* decisions) {
  const bool removal_begins = report.reason == kReasonStopping && cluster.spec.object_storage;
  // The condition decides whether the nodes keep their object storage, but the effective spec follows it only
  // in the next pass. Block all restarts in between, so that no Pod starts with the outdated setting.
  const bool removal_ends =
      report.ready == false && !cluster.omitted_object_storage.empty() && !cluster.spec.object_storage;
  const std::string undecided = "the operator is checking whether a topic is tiered";
  for (const auto& [id, node] : nodes.by_id) {
    const PodState& pod = node.pod;
    if (!pod.exists()) continue;
    if (removal_begins || removal_ends) decisions->pods[id].blocked_by = undecided;
    for (const auto& [secret, problem] : report.secrets) {
      if (std::ranges::count(pod.secrets, secret) == 0) decisions->pods[id].blocked_by = problem;
    }
  }
  if (!removal_begins) return {};
  return {BlockedStep({"RemoveObjectStorage", ObjectText(cluster), "the spec omits objectStorage"},
                      Obstacle::Brief(undecided))};
}

}  // namespace dohle::reconcile
