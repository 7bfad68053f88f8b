#include "cli/plugin/plugin_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "cli/plugin/cluster_progress.h"
#include "cli/plugin/readable_status.h"
#include "lib/base/aligned_text.h"
#include "lib/base/byte_size_text.h"
#include "lib/base/count_text.h"
#include "operator/api/observed.h"
#include "operator/k8s/object.h"
#include "operator/resources/names.h"
#include "operator/resources/quorum.h"

namespace dohle::plugin {
namespace {

using k8s::Find;
using k8s::FindInt;
using k8s::FindString;
using k8s::Json;

constexpr std::string_view kRedacted = "(redacted)";
constexpr std::array<std::string_view, 7> kSecretWords = {"password", "passwd",  "secret",      "jaas",
                                                          "token",    "private", "keystore.key"};

std::string OrDash(std::string text) { return text.empty() ? "-" : text; }

bool MayBeSecret(std::string_view key) {
  const std::string lower = absl::AsciiStrToLower(std::string(key));
  return std::any_of(kSecretWords.begin(), kSecretWords.end(),
                     [&](std::string_view word) { return lower.find(word) != std::string::npos; });
}

// Redacts the secret values in lines of the form "key=value". Other lines are unchanged.
std::string RedactedLines(const std::string& text) {
  std::string redacted;
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = std::min(text.find('\n', begin), text.size());
    std::string line = text.substr(begin, end - begin);
    const size_t equals = line.find('=');
    if (equals != std::string::npos && MayBeSecret(line.substr(0, equals)))
      line = line.substr(0, equals + 1) + std::string(kRedacted);
    redacted += line;
    if (end < text.size()) redacted += '\n';
    begin = end + 1;
  }
  return redacted;
}

// Redacts the digest in names such as "main-config-0123456789abcdef". It covers all of server.properties, so
// a reader could use it to test guesses of a password.
std::string WithoutConfigDigests(std::string text) {
  constexpr size_t kDigestLength = 16;
  const std::string prefix = resources::ConfigMapName("") + "-";
  for (size_t at = 0; (at = text.find(prefix, at)) != std::string::npos;) {
    at += prefix.size();
    const size_t end = std::min(text.find_first_not_of("0123456789abcdef", at), text.size());
    if (end - at >= kDigestLength) text.replace(at, kDigestLength, kRedacted);
    --at;  // The hyphen may also begin the next match.
  }
  return text;
}

void Redact(Json& value);

// Annotations such as kubectl.kubernetes.io/last-applied-configuration hold JSON inside a string.
std::string RedactedText(const std::string& text) {
  const size_t first = text.find_first_not_of(" \t\r\n");
  if (first != std::string::npos && (text[first] == '{' || text[first] == '[')) {
    if (StatusOr<Json> embedded = k8s::ParseJson(text); embedded.ok()) {
      Redact(*embedded);
      return k8s::WriteJson(*embedded);
    }
  }
  return RedactedLines(text);
}

void Redact(Json& value) {
  if (value.is_array()) {
    for (Json& element : value) Redact(element);
  }
  if (value.is_string()) value = RedactedText(value.get_ref<const std::string&>());
  if (!value.is_object()) return;
  value.erase("managedFields");
  // In an environment variable, the key is a field: {"name": "X_PASSWORD", "value": "..."}.
  const std::string name = FindString(value, "name");
  if (MayBeSecret(name) && value.contains("value")) value["value"] = kRedacted;
  for (auto& [key, inner] : value.items()) {
    // The revision is a digest that covers the passwords in server.properties.
    const bool secret = MayBeSecret(key) || key == resources::kRevisionAnnotation;
    if (secret && (inner.is_string() || inner.is_number())) {
      inner = kRedacted;
    } else {
      Redact(inner);
    }
  }
}

// Adds the running version, the feature levels, and the image that is available for an upgrade.
void AddVersion(const Json& cluster, absl::FunctionRef<void(std::string, std::string)> fact) {
  const Json* upgrade = Find(cluster, "status.upgrade");
  if (upgrade == nullptr || FindString(*upgrade, "image").empty()) return;
  const std::string version = FindString(*upgrade, "version");
  fact("Version", fmt::format("{}, image {}, since {}", OrDash(version), FindString(*upgrade, "image"),
                              OrDash(FindString(*upgrade, "since"))));
  if (const Json* levels = Find(*upgrade, "levels"); levels != nullptr && levels->is_object()) {
    std::string text;
    for (const auto& [name, level] : levels->items()) {
      if (level.is_string())
        text += fmt::format("{}{} {}", text.empty() ? "" : ", ", name, level.get<std::string>());
    }
    fact("Feature levels", std::move(text));
  }
  const std::string available = FindString(*upgrade, "availableImage");
  if (!available.empty())
    fact("Available", available + " is the operator's default image. Set spec.image to upgrade to it.");
}

api::Observed<int64_t> FigureAt(const Json& object, std::string_view path) {
  const int64_t figure = FindInt(object, path, -1);
  return figure < 0 ? api::Observed<int64_t>() : api::Observed(figure);
}

std::string CountAt(const Json& object, std::string_view path) {
  return FigureAt(object, path).Text([](int64_t count) { return std::to_string(count); });
}

std::string SizeAt(const Json& object, std::string_view path) {
  return FigureAt(object, path).Text([](int64_t bytes) { return BytesText(static_cast<double>(bytes)); });
}

std::string YesOrNoAt(const Json& object, std::string_view path) {
  if (Find(object, path) == nullptr) return std::string(api::kUnknown);
  return k8s::FindBool(object, path, false) ? "yes" : "no";
}

// Returns a table of the dedicated controllers, or an empty string if there are none.
std::string ControllersText(const Json& cluster) {
  std::vector<TextRow> rows = {{"CONTROLLER", "POD", "NODE", "READY", "VOTES", "ACTIVE", "VERSION"}};
  for (const Json& controller : k8s::FindList(cluster, "status.controllers")) {
    rows.push_back({fmt::format("{}", FindInt(controller, "id", -1)), OrDash(FindString(controller, "pod")),
                    OrDash(FindString(controller, "node")), YesOrNoAt(controller, "ready"),
                    YesOrNoAt(controller, "voter"), YesOrNoAt(controller, "active"),
                    OrDash(FindString(controller, "version"))});
  }
  return rows.size() == 1 ? "" : AlignedText(rows) + "\n";
}

// Returns a table of the zones, or an empty string if there are none.
std::string ZonesText(const Json& cluster) {
  std::vector<TextRow> rows = {{"ZONE", "NODES", "READY", "PARTITIONS SURVIVE LOSS", "QUORUM SURVIVES LOSS"}};
  for (const Json& zone : k8s::FindList(cluster, "status.faultTolerance.zones")) {
    std::vector<int64_t> ids;
    for (const Json& node : k8s::FindList(zone, "nodes")) ids.push_back(FindInt(node, "id", -1));
    rows.push_back({FindString(zone, "name"), OrDash(fmt::format("{}", fmt::join(ids, ","))),
                    CountAt(zone, "readyBrokers") + "/" + CountAt(zone, "brokers"),
                    YesOrNoAt(zone, "partitionsSurvive"), YesOrNoAt(zone, "quorumSurvives")});
  }
  return rows.size() == 1 ? "" : AlignedText(rows) + "\n";
}

std::string StopAnnotation(const Json& cluster) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(cluster);
  return meta.ok() ? std::string(meta->Annotation(resources::kStopAnnotation)) : "";
}

// Returns a table of the brokers. It includes stopped brokers, which the status omits because they have no Pod.
std::string BrokersText(const Json& cluster) {
  std::map<int64_t, TextRow> brokers;
  for (const Json& broker : k8s::FindList(cluster, "status.brokers")) {
    const int64_t id = FindInt(broker, "id", -1);
    brokers[id] = {
        fmt::format("{}", id),      OrDash(FindString(broker, "pod")),    OrDash(FindString(broker, "node")),
        YesOrNoAt(broker, "ready"), CountAt(broker, "leaders"),           CountAt(broker, "replicas"),
        SizeAt(broker, "bytes"),    OrDash(FindString(broker, "version"))};
  }
  for (const int32_t id : resources::ParseIds(StopAnnotation(cluster))) {
    if (resources::IsDedicated(id)) continue;
    const TextRow without_pod = {fmt::format("{}", id), "-", "-", "no", "-", "-", "-", "-"};
    // The status still lists a stopped broker while its Pod terminates.
    std::string& ready = brokers.try_emplace(id, without_pod).first->second[3];
    if (ready == "no") ready = "stopped";
  }
  std::vector<TextRow> rows = {{"BROKER", "POD", "NODE", "READY", "LEADERS", "REPLICAS", "SIZE", "VERSION"}};
  for (auto& [id, row] : brokers) rows.push_back(std::move(row));
  return AlignedText(rows);
}

std::string StepsText(const Json& cluster, const Json& plan) {
  if (plan.empty()) return fmt::format("Plan: {}\n", EmptyPlanText(cluster));
  std::string text = fmt::format("Plan: {}\n", CountText(plan.size(), "step"));
  size_t number = 0;
  for (const Json& step : plan) {
    const std::string reason = FindString(step, "reason");
    text += fmt::format("{:3}. {} {}{}{}\n", ++number, OrDash(FindString(step, "action")),
                        OrDash(FindString(step, "object")), reason.empty() ? "" : ": ", reason);
    const std::string blocked_by = FindString(step, "blockedBy");
    if (!blocked_by.empty()) text += "     Blocked: " + blocked_by + "\n";
  }
  return text;
}

}  // namespace

std::string BrokerCountText(const Json& cluster) {
  const int64_t desired = FindInt(cluster, "spec.brokers", 1);
  // status.replicas counts Pods, so it omits a broker whose Pod is being recreated.
  const int64_t total = std::max<int64_t>(FindInt(cluster, "status.replicas", 0), desired);
  return fmt::format("{} of {} ready, {} desired", CountAt(cluster, "status.readyReplicas"), total, desired);
}

std::string StoppedText(const Json& cluster) {
  const std::string annotation = StopAnnotation(cluster);
  if (annotation == "*" || k8s::FindBool(cluster, "spec.hibernated", false)) return "all brokers";
  const std::vector<int32_t> ids = resources::ParseIds(annotation);
  return ids.empty() ? "" : fmt::format("node{} {}", ids.size() == 1 ? "" : "s", fmt::join(ids, ", "));
}

std::string StatusText(const Json& stored, int64_t now_ms) {
  const Json cluster = WithoutStaleValues(stored, now_ms);
  std::vector<TextRow> facts;
  const auto fact = [&](std::string name, std::string value) {
    facts.push_back({std::move(name), OrDash(std::move(value))});
  };
  fact("Cluster",
       fmt::format("{}/{}", FindString(cluster, "metadata.namespace"), FindString(cluster, "metadata.name")));
  fact("Phase", FindString(cluster, "status.phase"));
  if (const std::optional<ProgressBar> bar = ProgressBarOf(cluster)) fact(bar->operation, bar->text);
  fact("Cluster id", FindString(cluster, "status.clusterId"));
  fact("Brokers", BrokerCountText(cluster));
  if (const Json* autoscaling = Find(cluster, "status.autoscaling")) {
    fact("Autoscaling",
         fmt::format("({}) {}", FindString(*autoscaling, "reason"), FindString(*autoscaling, "message")));
  }
  if (std::string stopped = StoppedText(cluster); !stopped.empty()) fact("Stopped", std::move(stopped));
  fact("Partitions",
       fmt::format("{} offline, {} under-replicated", CountAt(cluster, "status.offlinePartitions"),
                   CountAt(cluster, "status.underReplicatedPartitions")));
  if (const Json* store = Find(cluster, "status.objectStorage")) {
    fact("Object storage", fmt::format("{}, {} remote, {} waiting for upload", FindString(*store, "url"),
                                       SizeAt(*store, "remoteBytes"), SizeAt(*store, "uploadBacklogBytes")));
  }
  if (const Json* backup = Find(cluster, "status.backup")) {
    fact("Backup", fmt::format("restorable from {} to {}", FindString(*backup, "firstRestorePoint"),
                               FindString(*backup, "lastRestorePoint")));
  }
  if (const Json* link = Find(cluster, "status.link")) {
    fact("Link",
         fmt::format("mirrors: {}, promoting: {}, promoted: {}, lag in records: {}, lag in seconds: {}",
                     CountAt(*link, "mirrors"), CountAt(*link, "promoting"), CountAt(*link, "promoted"),
                     CountAt(*link, "lagRecords"), CountAt(*link, "lagSeconds")));
  }
  for (const Json& omission : k8s::FindList(cluster, "status.restore.omissions")) {
    if (omission.is_string()) fact("Not restored", omission.get<std::string>());
  }
  AddVersion(cluster, fact);
  for (const Json& listener : k8s::FindList(cluster, "status.listeners")) {
    const std::string protocol = FindString(listener, "protocol", "PLAINTEXT");
    fact("Listener " + FindString(listener, "name"),
         FindString(listener, "bootstrap") + (protocol == "PLAINTEXT" ? "" : " (" + protocol + ")"));
  }
  if (const std::string stage = FindString(cluster, "status.internalTls"); !stage.empty())
    fact("Internal TLS", stage);
  for (const Json& deletion : k8s::FindList(cluster, "status.pendingTopicDeletions")) {
    fact("Pending deletion",
         fmt::format("Topic {} will be deleted after {}. To keep it, apply the Topic {} again.",
                     FindString(deletion, "topicName"), FindString(deletion, "deletionTime"),
                     FindString(deletion, "resource")));
  }
  for (const Json& certificate : k8s::FindList(cluster, "status.certificates")) {
    fact("Certificate " + FindString(certificate, "name"),
         fmt::format("{}, expires {}", FindString(certificate, "phase"),
                     OrDash(FindString(certificate, "notAfter"))));
  }
  for (const Json& condition : ReadableConditions(cluster)) {
    fact(FindString(condition, "type"),
         fmt::format("{} ({}) {}", FindString(condition, "status"), FindString(condition, "reason"),
                     FindString(condition, "message")));
  }
  std::string warnings;
  for (const std::string& warning : StalenessWarnings(cluster, now_ms))
    warnings += "Warning: " + warning + "\n";
  if (!warnings.empty()) warnings += "\n";
  return warnings + AlignedText(facts) + "\n" + BrokersText(cluster) + "\n" + ControllersText(cluster) +
         ZonesText(cluster) + StepsText(cluster, ReadablePlan(cluster));
}

std::string_view EmptyPlanText(const Json& cluster) {
  const std::string phase = FindString(cluster, "status.phase", "Unknown");
  if (phase == api::kUnknown) return "Unknown, because no operator is reporting on this Cluster";
  if (phase == "Invalid") return "Unknown, because the spec is invalid";
  if (phase != "Hibernated" && !FigureAt(cluster, "status.offlinePartitions").known())
    return "Unknown, because the operator cannot observe the cluster";
  if (phase == "Degraded") return "no step is planned at the moment; see the condition Degraded";
  return "nothing to do";
}

std::string PlanText(const Json& cluster) {
  return StepsText(cluster, k8s::FindList(cluster, "status.plan"));
}

std::string ReportText(std::vector<Json> objects) {
  Json list = {{"apiVersion", "v1"}, {"kind", "List"}, {"items", Json::array()}};
  for (Json& object : objects) {
    Redact(object);
    list["items"].push_back(std::move(object));
  }
  return WithoutConfigDigests(k8s::WriteJson(list, 2)) + "\n";
}

}  // namespace dohle::plugin
