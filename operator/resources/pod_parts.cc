#include "operator/resources/pod_parts.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/resources/broker_config.h"
#include "operator/resources/link_config.h"
#include "operator/resources/names.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr std::string_view kConfigVolume = "config";
constexpr int kStartupPeriodSeconds = 1;
constexpr int kStartupFailures = 3600;
constexpr int kAntiAffinityWeight = 100;

Json ProbeOf(const api::Probe& probe, std::string_view path) {
  return {{"httpGet", {{"path", path}, {"port", "metrics"}, {"scheme", "HTTP"}}},
          {"periodSeconds", probe.period_seconds},
          {"timeoutSeconds", probe.timeout_seconds},
          {"failureThreshold", probe.failure_threshold}};
}

}  // namespace

std::string ImageOf(const ClusterContext& subject) {
  return subject.spec.image.empty() ? subject.options.broker_image : subject.spec.image;
}

void AddProbes(const api::PodTemplate& pod_template, Json& container) {
  container["livenessProbe"] = ProbeOf(pod_template.liveness, "/healthz");
  container["readinessProbe"] = ProbeOf(pod_template.readiness, "/readyz");
  container["startupProbe"] = container["readinessProbe"];
  container["startupProbe"]["periodSeconds"] = kStartupPeriodSeconds;
  container["startupProbe"]["failureThreshold"] = kStartupFailures;
}

Json ContainerSecurity() {
  return {{"allowPrivilegeEscalation", false},
          {"readOnlyRootFilesystem", true},
          {"capabilities", {{"drop", Json::array({"ALL"})}}}};
}

void AddScheduling(const ClusterContext& subject, const Member& member, Json& pod) {
  const api::PodTemplate& spec = PodTemplateOf(subject.spec, member.role());
  const Json peers = {{"matchLabels", SelectorLabels(subject, ComponentOf(member.id))}};
  const Json term = {{"labelSelector", peers}, {"topologyKey", "kubernetes.io/hostname"}};
  Json affinity;
  affinity["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"][0] = {
      {"weight", kAntiAffinityWeight}, {"podAffinityTerm", term}};
  const std::string zone = subject.spec.rack_topology_key.value_or("topology.kubernetes.io/zone");
  const Json spread = {{"maxSkew", 1},
                       {"topologyKey", zone},
                       {"whenUnsatisfiable", "ScheduleAnyway"},
                       {"labelSelector", peers}};
  pod["terminationGracePeriodSeconds"] = spec.termination_grace_period_seconds;
  pod["affinity"] = ParsedOr(spec.affinity, affinity);
  pod["topologySpreadConstraints"] = ParsedOr(spec.topology_spread_constraints, Json::array({spread}));
  if (!subject.spec.image_pull_secrets.empty())
    pod["imagePullSecrets"] = ParsedOr(subject.spec.image_pull_secrets, Json::array());
  if (!spec.tolerations.empty()) pod["tolerations"] = ParsedOr(spec.tolerations, Json::array());
  if (!spec.priority_class_name.empty()) pod["priorityClassName"] = spec.priority_class_name;
  if (!spec.node_selector.empty()) AddPairs(spec.node_selector, pod["nodeSelector"]);
  // Unlike a term of the affinity, a selector applies in addition to all of the user's terms.
  if (subject.IsPinned(member)) pod["nodeSelector"][zone] = member.zone;
}

std::string PropertiesMapName(const ClusterContext& subject) {
  return fmt::format("{}-{}", ConfigMapName(subject.name()),
                     Digest(ServerProperties(subject) + LinkClientProperties(subject.spec)));
}

Json ConfigVolume(const ClusterContext& subject) {
  return {{"name", kConfigVolume}, {"configMap", {{"name", PropertiesMapName(subject)}}}};
}

std::string PropertiesMapOf(const Json& pod) {
  for (const Json& volume : k8s::FindList(pod, "spec.volumes")) {
    if (k8s::FindString(volume, "name") == kConfigVolume) return k8s::FindString(volume, "configMap.name");
  }
  return "";
}

void CompletePod(const ClusterContext& subject, Role role, Json spec, const Json& pod_settings, Json* pod) {
  Json& metadata = (*pod)["metadata"];
  Json& annotations = metadata["annotations"];
  if (annotations.is_null()) annotations = Json::object();
  AddPairs(PodTemplateOf(subject.spec, role).metadata.labels, metadata["labels"]);
  AddPairs(PodTemplateOf(subject.spec, role).metadata.annotations, annotations);
  // The digest covers only the metadata, because any other change requires a restart.
  AddDesiredStateDigest(pod);
  // Users change this annotation to restart all brokers.
  const std::string roll(subject.meta.Annotation(kRollAnnotation));
  annotations[std::string(kRevisionAnnotation)] =
      Digest(k8s::WriteJson(spec) + ServerProperties(subject) + roll);
  annotations[std::string(kPodSettingsAnnotation)] = k8s::WriteJson(pod_settings);
  // This policy lets the Cluster's status explain why a container exited. It is added after the revision has
  // been computed, so that it does not cause restarts.
  for (Json& container : spec["containers"]) {
    if (!container.contains("terminationMessagePolicy"))
      container["terminationMessagePolicy"] = "FallbackToLogsOnError";
  }
  (*pod)["spec"] = std::move(spec);
}

void AddDesiredStateDigest(Json* object) {
  std::string digest = Digest(k8s::WriteJson(*object));
  (*object)["metadata"]["annotations"]["dohle.dev/desired-state"] = std::move(digest);
}

std::string Digest(std::string_view text) {
  uint64_t digest = 0xcbf29ce484222325;
  for (const char c : text) digest = (digest ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return fmt::format("{:016x}", digest);
}

}  // namespace dohle::resources
