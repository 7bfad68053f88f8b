#include "operator/reconcile/decide/rolling/refused_revision.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/rough_duration.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

int64_t PauseAfterAttemptsMs(size_t attempts) {
  constexpr int64_t kPausesMs[] = {60'000, 600'000, 6'000'000, 60'000'000};
  return kPausesMs[std::clamp<size_t>(attempts, 1, std::size(kPausesMs)) - 1];
}

Json PodField(const Json& pod, const std::string& path) {
  const Json* value = k8s::Find(pod, "spec." + path);
  return value == nullptr ? Json() : *value;
}

Json SchedulingNeeds(const Json& pod) {
  Json needs = Json::array();
  for (const char* field : {"nodeSelector", "affinity", "tolerations", "topologySpreadConstraints",
                            "priorityClassName", "runtimeClassName", "schedulerName"})
    needs.push_back(PodField(pod, field));
  for (const char* list : {"spec.containers", "spec.initContainers"}) {
    for (const Json& container : k8s::FindList(pod, list)) {
      if (container.contains("resources")) needs.push_back(container["resources"]);
    }
  }
  return needs;
}

}  // namespace

RevisionRefusal RevisionRefusal::Parse(std::string_view text) {
  const Json json = k8s::ReadJson(text);
  RevisionRefusal refusal{.cause = StatusText(k8s::FindString(json, "cause")),
                          .awaits_room = k8s::FindBool(json, "awaitsRoom", false)};
  for (const Json& uid : k8s::FindList(json, "attempts")) {
    if (uid.is_string()) refusal.attempts.insert(uid.get<std::string>());
  }
  return refusal;
}

std::string RevisionRefusal::Text() const {
  Json json;
  for (const std::string& uid : attempts) json["attempts"].push_back(uid);
  json["cause"] = cause;
  json["awaitsRoom"] = awaits_room;
  return k8s::WriteJson(json);
}

bool RevisionRefusal::IsDue(const PodState& returned, int64_t now_ms) const {
  return now_ms - returned.created_ms >= PauseAfterAttemptsMs(attempts.size());
}

std::string RevisionRefusal::Hold(const PodState& returned, int64_t now_ms) const {
  if (!awaits_room && IsDue(returned, now_ms)) return "";
  return fmt::format(
      "Pod {} has returned with its previous revision, because {} Remove the cause, or revert the change. "
      "The "
      "operator tries again when the spec changes, or when the Pod has run for {} and {}",
      returned.name, cause.ends_with('.') ? cause : cause + ".",
      RoughDuration(PauseAfterAttemptsMs(attempts.size())),
      awaits_room ? "a Node has room for a trial Pod" : "Kubernetes accepts a trial Pod");
}

bool DifferInScheduling(const Json& one, const Json& other) {
  return SchedulingNeeds(one) != SchedulingNeeds(other);
}

DesiredObject RoomTrialPod(const ClusterResource& cluster, const DesiredObject& next,
                           const PodState& returned, const Json& proven) {
  DesiredObject trial = next;
  Json& metadata = trial.body["metadata"];
  const std::string name = fmt::format("{}-trial-{}", cluster.meta.name.name,
                                       resources::Digest(returned.uid + k8s::WriteJson(next.body["spec"])));
  metadata["name"] = name;
  metadata.erase("uid");
  // With these labels, the Pod belongs to no node, Service or disruption budget.
  metadata["labels"][std::string(resources::kComponentLabel)] = "pod-trial";
  metadata["labels"].erase(std::string(resources::kBrokerIdLabel));
  metadata["labels"].erase(std::string(resources::kControllerIdLabel));
  Json& spec = trial.body["spec"];
  for (const char* field : {"hostname", "subdomain", "topologySpreadConstraints"}) spec.erase(field);
  // Drop an unchanged anti-affinity. It would keep the trial Pod off the Node of the running Pod, although
  // that Node will be free when the real Pod is replaced.
  const std::string repulsion = "affinity.podAntiAffinity";
  if (spec.contains("affinity") && PodField(next.body, repulsion) == PodField(proven, repulsion))
    spec["affinity"].erase("podAntiAffinity");
  // Keep the claims as volumes, because they restrict the possible Nodes, but do not mount them. The
  // containers mount a ConfigMap that does not exist instead, so the kubelet never starts them.
  Json volume, mounts;
  volume["name"] = mounts[0]["name"] = "dohle-trial";
  volume["configMap"]["name"] = name;
  mounts[0]["mountPath"] = "/trial";
  spec["volumes"].push_back(std::move(volume));
  for (const char* list : {"containers", "initContainers"}) {
    if (!spec.contains(list)) continue;
    for (Json& container : spec[list]) container["volumeMounts"] = mounts;
  }
  spec["terminationGracePeriodSeconds"] = 0;
  return trial;
}

}  // namespace dohle::reconcile
