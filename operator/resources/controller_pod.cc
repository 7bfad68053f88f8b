#include "operator/resources/controller_pod.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr std::string_view kVolumeOfPod = "volume-data";

// Returns spec.dedicatedControllers. If the field has been removed, the departing controllers use its
// defaults.
api::DedicatedControllers DedicatedControllersSpec(const ClusterContext& subject) {
  return subject.spec.dedicated_controllers.value_or(api::DedicatedControllers{});
}

std::string MountPath() { return fmt::format("{}/{}", kDataMountPath, kControllerVolume); }

// Returns the arguments of the container. The kubelet expands the $(...) references.
Json Arguments(const ClusterContext& subject, const Member& member) {
  const bool own_address = subject.options.addressing == Addressing::kPodIp;
  Json arguments = Json::array({fmt::format("{}/{}", kConfigMountPath, kPropertiesFile)});
  const auto add = [&](std::string_view key, std::string_view value) {
    arguments.push_back("--override");
    arguments.push_back(fmt::format("{}={}", key, value));
  };
  add("node.id", "$(NODE_ID)");
  add("process.roles", "controller");
  add("controller.quorum.bootstrap.servers", QuorumBootstrap(subject));
  if (member.initial_voter) add("dohle.initial.controllers", InitialControllers(subject));
  add("listeners", fmt::format("{}://{}:{}", kControllerListenerName, own_address ? "$(POD_IP)" : "",
                               api::kControllerPort));
  add("advertised.listeners",
      fmt::format("{}://{}:{}", kControllerListenerName, PodHost(subject.name(), subject.ns(), member.id),
                  api::kControllerPort));
  add("log.dirs", MountPath() + "/log");
  add("metrics.port", fmt::format("{}", api::kMetricsPort));
  if (own_address) add("metrics.host", "$(POD_IP)");
  return arguments;
}

Json Container(const ClusterContext& subject, const Member& member) {
  const Json environment = Json::array({{{"name", "NODE_ID"}, {"value", fmt::format("{}", member.id)}},
                                        FromField("POD_NAME", "metadata.name"),
                                        FromField("POD_IP", "status.podIP")});
  const Json ports =
      Json::array({{{"name", "controller"}, {"containerPort", api::kControllerPort}, {"protocol", "TCP"}},
                   {{"name", "metrics"}, {"containerPort", api::kMetricsPort}, {"protocol", "TCP"}}});
  const Json mounts = Json::array({{{"name", "config"}, {"mountPath", kConfigMountPath}, {"readOnly", true}},
                                   {{"name", kVolumeOfPod}, {"mountPath", MountPath()}}});
  Json container = {{"name", kBrokerContainer},
                    {"image", ImageOf(subject)},
                    {"imagePullPolicy", subject.spec.image_pull_policy},
                    {"command", Json::array({"/dohle-broker"})},
                    {"args", Arguments(subject, member)},
                    {"env", environment},
                    {"ports", ports},
                    {"resources", ParsedOr(DedicatedControllersSpec(subject).resources, Json::object())},
                    {"volumeMounts", mounts},
                    {"securityContext", ContainerSecurity()}};
  AddProbes(subject.spec, container);
  return container;
}

}  // namespace

DesiredObject BuildControllerPod(const ClusterContext& subject, const Member& member) {
  const std::string name = ControllerPodName(subject.name(), member.id);
  DesiredObject pod{k8s::kPods,
                    NewClusterObject(subject, k8s::kPods, name, Ownership::kOwned, kControllerComponent), ""};
  Json spec = BasePodSpec(subject, name, ControllerServiceName(subject.name()));
  spec["containers"] = Json::array({Container(subject, member)});
  const std::string claim = ControllerClaimName(subject.name(), member.id);
  spec["volumes"] = Json::array(
      {ConfigVolume(subject), {{"name", kVolumeOfPod}, {"persistentVolumeClaim", {{"claimName", claim}}}}});
  AddScheduling(subject, kControllerComponent, spec);

  pod.body["metadata"]["labels"][std::string(kControllerIdLabel)] = fmt::format("{}", member.id);
  CompletePod(subject, std::move(spec), ControllerPodSettings(subject, member), &pod.body);
  return pod;
}

DesiredObject BuildControllerClaim(const ClusterContext& subject, const Member& member) {
  const api::DedicatedControllers controller_spec = DedicatedControllersSpec(subject);
  const bool owned = subject.spec.storage.deletion_policy == api::DeletionPolicy::kDelete;
  Json body =
      NewClusterObject(subject, k8s::kPersistentVolumeClaims, ControllerClaimName(subject.name(), member.id),
                       owned ? Ownership::kOwned : Ownership::kOutlivesCluster, kControllerComponent);
  body["metadata"]["labels"][std::string(kControllerIdLabel)] = fmt::format("{}", member.id);
  body["metadata"]["annotations"] = ClaimAnnotations(subject, member);
  body["spec"] = {{"accessModes", Json::array({"ReadWriteOnce"})},
                  {"resources", {{"requests", {{"storage", controller_spec.size}}}}}};
  if (controller_spec.storage_class_name)
    body["spec"]["storageClassName"] = *controller_spec.storage_class_name;
  return {k8s::kPersistentVolumeClaims, std::move(body), ""};
}

DesiredObject BuildControllerService(const ClusterContext& subject) {
  Json body = NewClusterObject(subject, k8s::kServices, ControllerServiceName(subject.name()),
                               Ownership::kOwned, kControllerComponent);
  AddPairs(subject.spec.service_labels, body["metadata"]["labels"]);
  if (!subject.spec.service_annotations.empty()) {
    body["metadata"]["annotations"] = Json::object();
    AddPairs(subject.spec.service_annotations, body["metadata"]["annotations"]);
  }
  const Json ports = Json::array(
      {{{"name", "controller"},
        {"port", api::kControllerPort},
        {"targetPort", "controller"},
        {"protocol", "TCP"}},
       {{"name", "metrics"}, {"port", api::kMetricsPort}, {"targetPort", "metrics"}, {"protocol", "TCP"}}});
  // Controllers must resolve each other's names before they are ready.
  body["spec"] = {{"type", "ClusterIP"},
                  {"clusterIP", "None"},
                  {"publishNotReadyAddresses", true},
                  {"selector", SelectorLabels(subject, kControllerComponent)},
                  {"ports", ports}};
  AddDesiredStateDigest(&body);
  return {k8s::kServices, std::move(body), ""};
}

DesiredObject BuildControllerBudget(const ClusterContext& subject) {
  Json body = NewClusterObject(subject, k8s::kPodDisruptionBudgets, ControllerBudgetName(subject.name()),
                               Ownership::kOwned, kControllerComponent);
  // Always allow one eviction. A brief outage of a single controller is better than blocking a node drain
  // forever.
  const int32_t voters = CountNotRemoved(ControllersOf(subject));
  const int32_t spare = std::max(1, (voters - 1) / 2);
  body["spec"] = {{"minAvailable", std::max(0, voters - spare)},
                  {"unhealthyPodEvictionPolicy", "AlwaysAllow"},
                  {"selector", {{"matchLabels", SelectorLabels(subject, kControllerComponent)}}}};
  return {k8s::kPodDisruptionBudgets, std::move(body), ""};
}

std::vector<DesiredObject> BuildControllers(const ClusterContext& subject) {
  std::vector<DesiredObject> objects;
  const std::vector<Member> controllers = ControllersOf(subject);
  if (controllers.empty()) return objects;
  objects.push_back(BuildControllerService(subject));
  objects.push_back(BuildControllerBudget(subject));
  for (const Member& member : controllers) {
    objects.push_back(BuildControllerClaim(subject, member));
    if (member.runs) objects.push_back(BuildControllerPod(subject, member));
  }
  return objects;
}

}  // namespace dohle::resources
