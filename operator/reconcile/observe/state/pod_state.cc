#include "operator/reconcile/observe/state/pod_state.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <string_view>

#include "operator/k8s/object.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/resources/names.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

using k8s::Find;
using k8s::FindBool;
using k8s::FindInt;
using k8s::FindString;
using k8s::Json;

// Returns true for the scheduler's message about a volume that is bound to unavailable Nodes. The wording
// differs between Kubernetes versions (pkg/scheduler/framework/plugins/volumebinding).
bool IsVolumeAffinityConflict(std::string_view message) {
  return message.find("volume node affinity conflict") != std::string_view::npos ||
         message.find("PersistentVolume's node affinity") != std::string_view::npos;
}

// Returns the last line of a container's termination message, quoted and with a leading space, or "".
std::string TerminationMessage(std::string message) {
  while (!message.empty() && message.back() == '\n') message.pop_back();
  const size_t line = message.rfind('\n');
  if (line != std::string::npos) message.erase(0, line + 1);
  constexpr size_t kMaxMessageLength = 400;
  if (message.size() > kMaxMessageLength) message.resize(kMaxMessageLength);
  return message.empty() ? "" : fmt::format(" (\"{}\")", message);
}

// Reads the status of a container that the Pod template or an admission webhook has added. The broker may
// still serve while such a container fails, so the failure must not be mistaken for a crash of the broker.
void ReadSidecar(const Json& container, PodState& state) {
  const int64_t restarts = FindInt(container, "restartCount", 0);
  const int64_t started_ms = k8s::ParseTime(FindString(container, "state.running.startedAt")).value_or(0);
  state.sidecar_restarts += restarts;
  state.sidecar_started_ms = std::max(state.sidecar_started_ms, started_ms);
  const bool backs_off = FindString(container, "state.waiting.reason") == "CrashLoopBackOff";
  // During the back-off, the kubelet often reports the container as terminated instead of waiting.
  const bool failed_again = restarts > 0 && FindInt(container, "state.terminated.exitCode", 0) != 0;
  if ((!backs_off && !failed_again) || !state.problem_reason.empty()) return;
  state.problem_reason = kReasonPodFailing;
  state.problem_message = fmt::format(
      "the container {0} in Pod {1} keeps exiting with code {2}; see `kubectl logs {1} -c {0}`, and correct "
      "the Pod template",
      FindString(container, "name"), state.name,
      FindInt(container, backs_off ? "lastState.terminated.exitCode" : "state.terminated.exitCode", 0));
}

// `container` is the status of the broker container, and `limit` is its memory limit or "".
void ReadMemoryKill(const Json& container, const std::string& limit, PodState& state) {
  const Json* end = Find(container, "state.terminated");
  if (end == nullptr) end = Find(container, "lastState.terminated");
  if (end == nullptr) return;
  // With a very low limit, the container runtime fails before the broker has started.
  if (FindString(*end, "reason") != "OOMKilled" &&
      FindString(*end, "message").find("OOM-killed") == std::string::npos)
    return;
  state.out_of_memory_ms = k8s::ParseTime(FindString(*end, "finishedAt")).value_or(0);
  state.out_of_memory = fmt::format(
      "the {} in Pod {} was killed because it ran out of memory {}; raise spec.{}resources.{}.memory",
      resources::ComponentOf(state.id.value()), state.name,
      limit.empty() ? "on Node " + state.node : "with a limit of " + limit,
      resources::IsDedicated(state.id.value()) ? "controllers." : "", limit.empty() ? "requests" : "limits");
}

// When a Node stops reporting, Kubernetes clears the condition Ready of its Pods but not ContainersReady.
bool IsKubeletSilent(const Json& pod) {
  const auto has = [&](std::string_view type, std::string_view status) {
    const Json& conditions = k8s::FindList(pod, "status.conditions");
    return std::any_of(conditions.begin(), conditions.end(), [&](const Json& condition) {
      return FindString(condition, "type") == type && FindString(condition, "status") == status;
    });
  };
  return has("Ready", "False") && has("ContainersReady", "True") &&
         k8s::FindList(pod, "spec.readinessGates").empty();
}

// A single restart may be an accident, so a crash is reported only once the container is in CrashLoopBackOff.
void ReadContainer(const Json& container, PodState& state) {
  state.restarts += FindInt(container, "restartCount", 0);
  const std::string waiting = FindString(container, "state.waiting.reason");
  const std::string message = FindString(container, "state.waiting.message");
  const std::string name = FindString(container, "name");
  const bool sidecar =
      !name.empty() && name != resources::kBrokerContainer && name != resources::kRackContainer;
  const std::string owner =
      sidecar ? fmt::format("container {} in Pod {}", name, state.name) : "Pod " + state.name;
  if (sidecar) ReadSidecar(container, state);
  if (waiting == "CrashLoopBackOff" && !sidecar) {
    const int64_t code = FindInt(container, "lastState.terminated.exitCode", 0);
    const std::string_view kind = resources::ComponentOf(state.id.value());
    // A process that gets SIGKILL cannot log a cause, so its last line would only mislead.
    constexpr int64_t kExitCodeOfSigkill = 137;
    const std::string cause = code == kExitCodeOfSigkill
                                  ? " (it was killed with SIGKILL)"
                                  : TerminationMessage(FindString(container, "lastState.terminated.message"));
    state.crash_looping = true;
    state.problem_reason = state.out_of_memory.empty() ? kReasonPodFailing : kReasonOutOfMemory;
    state.problem_message =
        !state.out_of_memory.empty()
            ? state.out_of_memory
            : fmt::format("the {} in Pod {} exited with code {} after {}{}; see `kubectl logs {} --previous`",
                          kind, state.name, code, CountText(FindInt(container, "restartCount", 0), "restart"),
                          cause, state.name);
  } else if (waiting == "ImagePullBackOff" || waiting == "ErrImagePull" || waiting == "InvalidImageName" ||
             waiting == "ErrImageNeverPull") {
    state.problem_reason = kReasonImageUnavailable;
    state.problem_message = fmt::format("the image of {} cannot be pulled ({}): {}", owner, waiting, message);
  } else if (waiting == "CreateContainerConfigError" || waiting == "CreateContainerError" ||
             waiting == "RunContainerError") {
    state.problem_reason = kReasonPodFailing;
    state.problem_message = fmt::format("the {}{} cannot start ({}): {}", sidecar ? "" : "container of ",
                                        owner, waiting, message);
  }
}

// Prefers the recorded image, because an admission webhook may have redirected the Pod's image to a mirror.
std::string AnnotatedImage(const k8s::ObjectMeta& meta, std::string image) {
  const Json record = k8s::ReadJson(meta.Annotation(resources::kPodSettingsAnnotation));
  return record.is_object() ? FindString(record, "image", image) : image;
}

void ReadPodSecurity(const OwnedObject& pod, PodState& state) {
  const resources::RecordedSecurity security =
      resources::ReadRecordedSecurity(pod.meta.Annotation(resources::kPodSettingsAnnotation));
  state.internal_tls = security.internal_tls;
  state.plaintext_listener = security.plaintext_listener;
  const std::string secret = resources::NodeSecretName(pod.meta.Label(resources::kClusterLabel));
  for (const Json& volume : k8s::FindList(*pod.body, "spec.volumes"))
    state.secrets.push_back(FindString(volume, "secret.secretName"));
  state.has_certificates = std::ranges::count(state.secrets, secret) > 0;
}

void ReadPodZone(const k8s::ObjectMeta& pod, PodState& state) {
  if (pod.Annotation(resources::kRackNodeAnnotation) == state.node)
    state.rack = pod.Annotation(resources::kRackAnnotation);
  const resources::RecordedZone recorded = resources::ReadRecordedZone(state.settings);
  const std::string_view label = pod.Annotation(resources::kZoneLabelAnnotation);
  state.zone_label = label.empty() ? recorded.label : std::string(label);
  state.zone = label.empty() && !recorded.name.empty() ? recorded.name : state.rack.value_or("");
}

PodState Read(const OwnedObject& pod) {
  const Json& body = *pod.body;
  PodState state;
  state.id = NodeId(NodeOf(pod.meta));
  state.name = pod.meta.name.name;
  state.uid = pod.meta.uid;
  state.resource_version = pod.meta.resource_version;
  state.ns = pod.meta.name.ns;
  state.settings = pod.meta.Annotation(resources::kPodSettingsAnnotation);
  state.withheld_revision = pod.meta.Annotation(kWithheldAnnotation);
  state.rejection = pod.meta.Annotation(kRejectionAnnotation);
  state.recovery_request = pod.meta.Annotation(resources::kQuorumRecoveryAnnotation);
  state.template_digest = resources::RecordedPodTemplate(state.settings);
  state.properties_map = resources::PropertiesMapOf(body);
  ReadPodSecurity(pod, state);
  state.node = FindString(body, "spec.nodeName");
  ReadPodZone(pod.meta, state);
  state.pod_ip = FindString(body, "status.podIP");
  state.host_ip = FindString(body, "status.hostIP");
  state.kubelet_silent = IsKubeletSilent(body);
  std::string memory_limit;
  for (const Json& container : k8s::FindList(body, "spec.containers")) {
    if (FindString(container, "name") != resources::kBrokerContainer) continue;
    state.image = AnnotatedImage(pod.meta, FindString(container, "image"));
    memory_limit = FindString(container, "resources.limits.memory");
    const Json& ports = k8s::FindList(container, "ports");
    state.controller = std::any_of(ports.begin(), ports.end(),
                                   [](const Json& port) { return FindString(port, "name") == "controller"; });
  }
  state.phase = FindString(body, "status.phase", "Unknown");
  state.started_ms = state.created_ms = pod.meta.creation_time_ms;
  state.deleting = pod.meta.deleting();
  state.deletion_time_ms = pod.meta.deletion_time_ms.value_or(0);
  for (const Json& condition : k8s::FindList(body, "status.conditions")) {
    const std::string type = FindString(condition, "type");
    const std::string status = FindString(condition, "status");
    if (type == "Ready") {
      state.ready = status == "True" && !state.deleting;
      state.ready_since_ms = k8s::ParseTime(FindString(condition, "lastTransitionTime")).value_or(0);
    }
    if (type == "PodScheduled" && status == "False") {
      state.problem_reason = kReasonUnschedulable;
      state.volume_affinity_conflict = IsVolumeAffinityConflict(FindString(condition, "message"));
      state.problem_message = fmt::format("Pod {} cannot be scheduled on any Node: {}", state.name,
                                          FindString(condition, "message"));
    }
  }
  state.started = state.ready;
  for (const Json& container : k8s::FindList(body, "status.containerStatuses")) {
    if (FindString(container, "name") != resources::kBrokerContainer) continue;  // Skip sidecars.
    state.started = state.started || FindBool(container, "started", false);
    state.container_running = Find(container, "state.running") != nullptr;
    state.termination_message = FindString(container, "state.terminated.message",
                                           FindString(container, "lastState.terminated.message"));
    ReadMemoryKill(container, memory_limit, state);
    // While the container is terminated, lastState describes the exit before the latest one.
    state.exit_code = FindInt(container, "state.terminated.exitCode",
                              FindInt(container, "lastState.terminated.exitCode", 0));
    const auto started_ms = k8s::ParseTime(FindString(container, "state.running.startedAt"));
    if (started_ms.ok()) state.started_ms = std::max(state.started_ms, *started_ms);
  }
  for (const char* containers : {"status.initContainerStatuses", "status.containerStatuses"}) {
    for (const Json& container : k8s::FindList(body, containers)) ReadContainer(container, state);
  }
  return state;
}

}  // namespace

const PodState& ReadPodState(const OwnedObject& pod) {
  if (pod.pod_state == nullptr) pod.pod_state = std::make_shared<const PodState>(Read(pod));
  return *pod.pod_state;
}

}  // namespace dohle::reconcile
