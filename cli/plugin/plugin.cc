#include "cli/plugin/plugin.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "cli/plugin/cluster_progress.h"
#include "cli/plugin/events.h"
#include "cli/plugin/plugin_text.h"
#include "lib/base/count_text.h"
#include "lib/base/text_list.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/resources/names.h"
#include "operator/resources/node_requests.h"
#include "operator/resources/objects.h"
#include "operator/resources/pod_settings.h"
#include "operator/resources/quorum.h"

namespace dohle::plugin {
namespace {

using Action = PluginCommand::Action;
using k8s::Json;

// The number of times that a command is tried if it conflicts with other updates of the Cluster.
constexpr int kMaxAttempts = 10;

// A report never contains Secrets.
constexpr std::array<const k8s::Resource*, 7> kReported = {
    &k8s::kPods,           &k8s::kPersistentVolumeClaims, &k8s::kServices,
    &k8s::kConfigMaps,     &k8s::kServiceAccounts,        &k8s::kPodDisruptionBudgets,
    &k8s::kNetworkPolicies};

std::string Joined(const std::set<std::string>& words) { return fmt::format("{}", fmt::join(words, ",")); }

Json Annotate(std::string_view key, const std::string& value) {
  Json annotations = Json::object();
  // In a merge patch, null removes the key.
  annotations[std::string(key)] = value.empty() ? Json() : Json(value);
  return {{"metadata", {{"annotations", std::move(annotations)}}}};
}

// Returns the entries of the stop annotation, which are ids of nodes or "*".
std::set<std::string> StoppedNodes(const Json& cluster) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(cluster);
  std::set<std::string> stopped;
  if (!meta.ok()) return stopped;
  for (const std::string_view id : NonEmptyParts(meta->Annotation(resources::kStopAnnotation)))
    stopped.emplace(id);
  return stopped;
}

struct Change {
  Json patch;
  std::string message;
};

// Returns the change for stop and start. Starting single nodes fails while all are stopped, because neither
// spec.hibernated nor the annotation "*" can express the result.
StatusOr<Change> StopOrStart(const PluginCommand& command, const k8s::ObjectMeta& cluster,
                             const Json& object) {
  const bool hibernated = k8s::FindBool(object, "spec.hibernated", false);
  const std::string name = ToString(cluster.name);
  const bool stop = command.action == Action::kStop;
  if (command.all && stop)
    return Change{{{"spec", {{"hibernated", true}}}}, fmt::format("{}: the brokers will be stopped\n", name)};
  std::set<std::string> stopped;
  if (!command.all) {
    stopped = StoppedNodes(object);
    if (!stop && (hibernated || stopped.contains("*"))) {
      return InvalidArgumentError(
          "cannot start single brokers while all brokers are stopped. Run `{} start {} all`, and then stop "
          "those that should not run",
          command.program, cluster.name.name);
    }
  }
  for (const std::string& id : command.brokers) {
    if (!stop) stopped.erase(id);
    if (stop && !stopped.contains("*")) stopped.insert(id);
  }
  Json patch = Annotate(resources::kStopAnnotation, Joined(stopped));
  if (command.all && hibernated) patch["spec"]["hibernated"] = false;
  // The new value depends on the old one, so the patch must fail if the Cluster has changed since it was
  // read.
  patch["metadata"]["resourceVersion"] = cluster.resource_version;
  return Change{std::move(patch), stopped.empty()
                                      ? fmt::format("{}: all brokers will run\n", name)
                                      : fmt::format("{}: the brokers with these ids will not run: {}\n", name,
                                                    Joined(stopped))};
}

bool HasPlan(const Json& cluster, const std::string& plan_id) {
  constexpr std::array kPaths = {"status.balance.planId", "status.quorumRecovery.planId",
                                 "status.upgrade.planId", "status.volumePlanId"};
  return std::ranges::any_of(kPaths, [&](const char* path) {
    return !plan_id.empty() && k8s::FindString(cluster, path) == plan_id;
  });
}

// Returns an error if the nodes that `command` should restart are stopped, because a restart does not start them.
Status CheckRunning(const PluginCommand& command, const Json& cluster) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(cluster));
  const std::set<std::string> stopped = StoppedNodes(cluster);
  if (k8s::FindBool(cluster, "spec.hibernated", false) || stopped.contains("*")) {
    return FailedPreconditionError("the Cluster {0} is stopped. Run `{1} start {0} all` to start it",
                                   meta.name.name, command.program);
  }
  if (command.all || !stopped.contains(command.brokers.front())) return OkStatus();
  return FailedPreconditionError("node {0} is stopped. Run `{1} start {2} {0}` to start it",
                                 command.brokers.front(), command.program, meta.name.name);
}

StatusOr<Change> ChangeFor(const PluginCommand& command, const Json& object, int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::ObjectMeta cluster, k8s::ReadMeta(object));
  const std::string name = ToString(cluster.name);
  switch (command.action) {
    case Action::kApprove:
      if (!HasPlan(object, command.plan_id)) {
        return MakeStatus(
            StatusCode::kNotFound,
            "the Cluster {0} has no plan with the id {1}. Run `{2} status {0}` to see what waits for "
            "approval",
            cluster.name.name, command.plan_id, command.program);
      }
      return Change{Annotate(resources::kApproveAnnotation, command.plan_id),
                    fmt::format("{}: approved plan {}\n", name, command.plan_id)};
    case Action::kRestart:
      return Change{Annotate(resources::kRollAnnotation, k8s::FormatTime(now_ms)),
                    fmt::format("{}: the brokers will be restarted. Run `{} status {} --watch` to "
                                "follow the progress.\n",
                                name, command.program, cluster.name.name)};
    case Action::kOpenWindow: {
      if (command.window_length == absl::ZeroDuration()) {
        return Change{Annotate(resources::kOpenWindowAnnotation, ""),
                      fmt::format("{}: only the regular maintenance windows apply\n", name)};
      }
      const std::string until = k8s::FormatTime(now_ms + absl::ToInt64Milliseconds(command.window_length));
      return Change{Annotate(resources::kOpenWindowAnnotation, until),
                    fmt::format("{}: the maintenance windows are open until {}\n", name, until)};
    }
    default:
      return StopOrStart(command, cluster, object);
  }
}

bool RegardsOneOf(const Json& event, const std::vector<Json>& objects) {
  const Json* subject = k8s::Find(event, "regarding");
  if (subject == nullptr) return false;
  return std::any_of(objects.begin(), objects.end(), [&](const Json& object) {
    return k8s::FindString(*subject, "kind") == k8s::FindString(object, "kind") &&
           k8s::FindString(*subject, "name") == k8s::FindString(object, "metadata.name");
  });
}

env::Task<StatusOr<std::string>> Report(k8s::Client* client, Json cluster, k8s::ObjectName name) {
  std::vector<Json> objects = {std::move(cluster)};
  k8s::ListOptions ours;
  ours.ns = name.ns;
  ours.selector.labels = fmt::format("{}={}", resources::kClusterLabel, name.name);
  for (const k8s::Resource* resource : kReported) {
    StatusOr<std::vector<Json>> listed = co_await k8s::ListAll(client, *resource, ours);
    if (!listed.ok()) co_return listed.status();
    std::move(listed->begin(), listed->end(), std::back_inserter(objects));
  }
  for (Json& object : objects) {
    // This ConfigMap holds a spec as one text, in which secrets would not be redacted.
    if (k8s::FindString(object, "metadata.name") == resources::RevisionRecordName(name.name))
      object.erase("data");
  }
  k8s::ListOptions everything;
  everything.ns = name.ns;
  // The other custom resources name their Cluster in spec.cluster instead of having its label.
  for (const api::Kind& kind : api::Kinds()) {
    if (kind.resource == k8s::kClusters) continue;
    StatusOr<std::vector<Json>> listed = co_await k8s::ListAll(client, kind.resource, everything);
    if (absl::IsNotFound(listed.status())) continue;  // The CRD has been deleted.
    if (!listed.ok()) co_return listed.status();
    for (Json& object : *listed) {
      if (k8s::FindString(object, "spec.cluster") == name.name) objects.push_back(std::move(object));
    }
  }
  StatusOr<std::vector<Json>> events = co_await ListEvents(client, name.ns);
  if (!events.ok()) co_return events.status();
  std::erase_if(*events, [&](const Json& event) { return !RegardsOneOf(event, objects); });
  std::move(events->begin(), events->end(), std::back_inserter(objects));
  co_return ReportText(std::move(objects));
}

// Returns the uids of the Pod or of the claims of the node with the id `node`. Returns kNotFound if it has none.
env::Task<StatusOr<std::set<std::string>>> UidsOfNode(k8s::Client* client, k8s::Resource resource,
                                                      k8s::ObjectName name, std::string node,
                                                      std::string program) {
  const std::vector<int32_t> ids = resources::ParseIds(node);
  const int32_t id = ids.empty() ? INT32_MAX : ids.front();
  k8s::ListOptions options;
  options.ns = name.ns;
  options.selector.labels =
      fmt::format("{}={},{}={}", resources::kClusterLabel, name.name, resources::IdLabelOf(id), id);
  const StatusOr<std::vector<Json>> objects = co_await k8s::ListAll(client, resource, options);
  if (!objects.ok()) co_return objects.status();
  std::set<std::string> uids;
  for (const Json& object : *objects) {
    const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(object);
    if (meta.ok() && resources::ReadRemoval(*meta) != resources::Removal::kDone) uids.insert(meta->uid);
  }
  if (!uids.empty()) co_return uids;
  co_return MakeStatus(StatusCode::kNotFound,
                       "the Cluster {0} has no {1} with the id {2}. Run `{3} status {0}` to list "
                       "its brokers and controllers",
                       name.name, resource == k8s::kPods ? "Pod of a node" : "node", node, program);
}

// Returns true if the status or the stop annotation of `cluster` lists the node with the id `node`.
bool ListsNode(const Json& cluster, const std::string& node) {
  for (const char* list : {"status.brokers", "status.controllers"}) {
    for (const Json& listed : k8s::FindList(cluster, list)) {
      if (std::to_string(k8s::FindInt(listed, "id", -1)) == node) return true;
    }
  }
  return StoppedNodes(cluster).contains(node);
}

// Returns the latest problem of local mode's manifests, or "" if it has been corrected. The operator repeats the event
// every five minutes, so an older one describes the past.
std::string ManifestProblem(const std::vector<Json>& events, int64_t now_ms) {
  constexpr int64_t kMaxAgeMs = 6 * 60'000;
  const Json* latest = nullptr;
  for (const Json& event : events) {
    if (k8s::FindString(event, "action") != "ApplyManifests") continue;
    if (latest == nullptr || EventTimeMs(event) >= EventTimeMs(*latest)) latest = &event;
  }
  if (latest == nullptr || k8s::FindString(*latest, "type") != "Warning") return "";
  return now_ms - EventTimeMs(*latest) > kMaxAgeMs ? "" : k8s::FindString(*latest, "note");
}

// Returns the warnings about edits that were not applied, which the Cluster's own status does not show. A user who
// may not list events or Topics gets none.
env::Task<std::string> RejectedEdits(k8s::Client* client, PluginCommand command, k8s::ObjectName name,
                                     int64_t now_ms) {
  std::string text;
  if (command.is_local) {
    const StatusOr<std::vector<Json>> events = co_await ListEvents(client, name.ns);
    const std::string problem = events.ok() ? ManifestProblem(*events, now_ms) : "";
    if (!problem.empty()) text += fmt::format("Warning: {}\n", problem);
  }
  k8s::ListOptions options;
  options.ns = name.ns;
  const StatusOr<std::vector<Json>> topics = co_await k8s::ListAll(client, k8s::kTopics, options);
  const auto is_degraded = [&](const Json& topic) {
    return k8s::FindString(topic, "spec.cluster") == name.name &&
           std::ranges::any_of(k8s::FindList(topic, "status.conditions"), [](const Json& condition) {
             return k8s::FindString(condition, "type") == "Degraded" &&
                    k8s::FindString(condition, "status") == "True";
           });
  };
  if (const int64_t degraded = topics.ok() ? std::ranges::count_if(*topics, is_degraded) : 0; degraded > 0) {
    text +=
        fmt::format("Warning: {} {} degraded, such as {}. Run `{} resource get topics -n {}` to see why.\n",
                    CountText(degraded, "Topic"), degraded == 1 ? "is" : "are",
                    k8s::FindString(*std::ranges::find_if(*topics, is_degraded), "metadata.name"),
                    command.program, name.ns);
  }
  co_return text.empty() ? text : text + "\n";
}

// Carries out the commands restart and replace-volumes for a single node.
env::Task<StatusOr<std::string>> RequestForNode(k8s::Client* client, PluginCommand command,
                                                k8s::ObjectName name) {
  const bool restart = command.action == Action::kRestart;
  const k8s::Resource resource = restart ? k8s::kPods : k8s::kPersistentVolumeClaims;
  const auto uids = co_await UidsOfNode(client, resource, name, command.brokers.front(), command.program);
  if (!uids.ok()) co_return uids.status();
  const int32_t id = resources::ParseIds(command.brokers.front()).at(0);
  const Json patch = Annotate(
      restart ? resources::RestartAnnotation(id) : resources::ReplaceVolumesAnnotation(id), Joined(*uids));
  DOHLE_CO_RETURN_IF_ERROR(co_await k8s::Patch(client, k8s::kClusters, name, patch));
  co_return fmt::format(
      "{}: {} {} will {} as soon as that is safe. Run `{} plan {}` to see what the operator is "
      "waiting for.\n",
      ToString(name), resources::ComponentOf(id), id, restart ? "be restarted" : "get new volumes",
      command.program, name.name);
}

env::Task<StatusOr<std::string>> RunOnce(k8s::Client* client, PluginCommand command, std::string ns,
                                         int64_t now_ms) {
  const k8s::ObjectName name{ns, command.cluster};
  StatusOr<Json> cluster = co_await GetCluster(client, name);
  if (!cluster.ok()) co_return cluster.status();
  const Json timed = WithLocalHeartbeat(*cluster, client->ServerClockOffsetMs());
  if (command.action == Action::kStatus) {
    const std::string warnings = co_await RejectedEdits(client, command, name, now_ms);
    co_return warnings + StatusText(timed, now_ms);
  }
  if (command.action == Action::kRestart) DOHLE_CO_RETURN_IF_ERROR(CheckRunning(command, *cluster));
  if ((command.action == Action::kRestart && !command.all) || command.action == Action::kReplaceVolumes)
    co_return co_await RequestForNode(client, command, name);
  if (command.action == Action::kPlan) co_return PlanText(WithoutStaleValues(timed, now_ms));
  if (command.action == Action::kReport) co_return co_await Report(client, *std::move(cluster), name);
  for (const std::string& node : command.brokers) {
    if (ListsNode(*cluster, node)) continue;
    // The status omits a node that has no Pod at the moment, but such a node still has its claims.
    const auto claims =
        co_await UidsOfNode(client, k8s::kPersistentVolumeClaims, name, node, command.program);
    if (!claims.ok()) co_return claims.status();
  }
  const StatusOr<Change> change = ChangeFor(command, *cluster, now_ms);
  if (!change.ok()) co_return change.status();
  DOHLE_CO_RETURN_IF_ERROR(co_await k8s::Patch(client, k8s::kClusters, name, change->patch));
  co_return change->message;
}

}  // namespace

env::Task<StatusOr<Json>> GetCluster(k8s::Client* client, k8s::ObjectName name) {
  StatusOr<Json> cluster = co_await client->Get(k8s::kClusters, name);
  if (!absl::IsNotFound(cluster.status())) co_return cluster;
  co_return MakeStatus(
      StatusCode::kNotFound,
      "there is no Cluster {} in the namespace {}. Check its name, or use -n to select another namespace",
      name.name, name.ns);
}

env::Task<StatusOr<std::string>> RunPlugin(k8s::Client* client, PluginCommand command, std::string ns,
                                           int64_t now_ms) {
  for (int attempt = 1;; ++attempt) {
    StatusOr<std::string> output = co_await RunOnce(client, command, ns, now_ms);
    if (!absl::IsAborted(output.status()) || attempt == kMaxAttempts) co_return output;
  }
}

std::vector<std::string> LogsArguments(const PluginCommand& command, const std::string& ns) {
  std::vector<std::string> arguments = {"logs", "--namespace", ns, "--container", command.container};
  if (command.previous) arguments.emplace_back("--previous");
  if (!command.kubeconfig.empty()) arguments.insert(arguments.end(), {"--kubeconfig", command.kubeconfig});
  if (!command.context.empty()) arguments.insert(arguments.end(), {"--context", command.context});
  if (command.follow) arguments.emplace_back("--follow");
  if (command.brokers.empty()) {
    // A broker that has not started has no log. --ignore-errors still shows the logs of the others.
    arguments.insert(arguments.end(),
                     {"--prefix", "--tail=-1", "--max-log-requests=100", "--ignore-errors", "--selector",
                      fmt::format("{}={}", resources::kClusterLabel, command.cluster)});
  } else {
    const std::vector<int32_t> ids = resources::ParseIds(command.brokers[0]);
    const bool controller = ids.size() == 1 && resources::IsDedicated(ids.front());
    arguments.push_back(
        fmt::format("{}-{}-{}", command.cluster, controller ? "controller" : "broker", command.brokers[0]));
  }
  return arguments;
}

}  // namespace dohle::plugin
