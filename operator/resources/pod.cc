#include "operator/resources/pod.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr std::string_view kRackNodeFile = "rack-node";

std::string AnnotationPath(std::string_view annotation) {
  return fmt::format("metadata.annotations['{}']", annotation);
}

Json Environment(const ClusterContext& subject, int32_t id) {
  Json variables = Json::array({{{"name", "BROKER_ID"}, {"value", fmt::format("{}", id)}},
                                FromField("POD_NAME", "metadata.name"),
                                FromField("POD_IP", "status.podIP"),
                                FromField("NODE_IP", "status.hostIP")});
  if (subject.has_racks()) variables.push_back(FromField("BROKER_RACK", AnnotationPath(kRackAnnotation)));
  return variables;
}

// Returns the arguments of the container, which carry the properties that differ between brokers or contain
// paths. The kubelet expands the $(...) references.
Json Arguments(const ClusterContext& subject, const Member& member, const std::string& advertised) {
  const int32_t id = member.id;
  const bool own_address = subject.options.addressing == Addressing::kPodIp;
  std::vector<std::string> listeners;
  for (const api::Listener& listener : subject.spec.listeners) {
    listeners.push_back(fmt::format("{}://{}:{}", KafkaListenerName(listener), own_address ? "$(POD_IP)" : "",
                                    listener.port));
  }
  const bool controller = subject.quorum.IsController(id);
  if (controller) {
    listeners.push_back(fmt::format("{}://{}:{}", kControllerListenerName, own_address ? "$(POD_IP)" : "",
                                    api::kControllerPort));
  }
  Json arguments = Json::array({fmt::format("{}/{}", kConfigMountPath, kPropertiesFile)});
  const auto add = [&](std::string_view key, std::string_view value) {
    arguments.push_back("--override");
    arguments.push_back(fmt::format("{}={}", key, value));
  };
  add("node.id", "$(BROKER_ID)");
  if (subject.quorum.dynamic()) {
    if (!controller) add("process.roles", "broker");
    add("controller.quorum.bootstrap.servers", QuorumBootstrap(subject));
    if (member.initial_voter && controller) add("dohle.initial.controllers", InitialControllers(subject));
  } else if (!subject.quorum.standalone()) {
    add("process.roles", controller ? "broker,controller" : "broker");
    add("controller.quorum.voters", QuorumVoters(subject));
  }
  add("listeners", fmt::format("{}", fmt::join(listeners, ",")));
  add("advertised.listeners",
      controller ? fmt::format("{},{}://{}:{}", advertised, kControllerListenerName,
                               PodHost(subject.name(), subject.ns(), id), api::kControllerPort)
                 : advertised);
  add("log.dirs", LogDirs(subject.spec));
  if (subject.has_racks()) add("broker.rack", "$(BROKER_RACK)");
  add("metrics.port", fmt::format("{}", api::kMetricsPort));
  if (own_address) add("metrics.host", "$(POD_IP)");
  return arguments;
}

Json Ports(const api::ClusterSpec& spec, bool controller) {
  Json ports = Json::array();
  for (const api::Listener& listener : spec.listeners) {
    ports.push_back({{"name", listener.name}, {"containerPort", listener.port}, {"protocol", "TCP"}});
  }
  if (controller) {
    ports.push_back({{"name", "controller"}, {"containerPort", api::kControllerPort}, {"protocol", "TCP"}});
  }
  ports.push_back({{"name", "metrics"}, {"containerPort", api::kMetricsPort}, {"protocol", "TCP"}});
  return ports;
}

// Returns the volume's name in the Pod. The prefix prevents collisions with the operator's own volumes.
std::string PodVolumeName(const api::StorageVolume& volume) { return "volume-" + volume.name; }

Json Mounts(const api::ClusterSpec& spec) {
  Json mounts = Json::array({{{"name", "config"}, {"mountPath", kConfigMountPath}, {"readOnly", true}}});
  for (const api::StorageVolume& volume : spec.storage.volumes) {
    mounts.push_back(
        {{"name", PodVolumeName(volume)}, {"mountPath", fmt::format("{}/{}", kDataMountPath, volume.name)}});
  }
  return mounts;
}

Json Volumes(const ClusterContext& subject, int32_t id) {
  Json volumes = Json::array({ConfigVolume(subject)});
  for (const api::StorageVolume& volume : subject.spec.storage.volumes) {
    const std::string claim = ClaimName(volume.name, subject.name(), id);
    volumes.push_back({{"name", PodVolumeName(volume)}, {"persistentVolumeClaim", {{"claimName", claim}}}});
  }
  if (subject.has_racks()) {
    Json item = {{"path", kRackNodeFile}, {"fieldRef", {{"fieldPath", AnnotationPath(kRackNodeAnnotation)}}}};
    volumes.push_back({{"name", "pod"}, {"downwardAPI", {{"items", Json::array({std::move(item)})}}}});
  }
  return volumes;
}

// Returns the init container that waits for the rack. It requests the same resources as the broker, which
// costs nothing, because the two containers never run at the same time.
Json RackContainer(const ClusterContext& subject) {
  const api::ClusterSpec& spec = subject.spec;
  return {{"name", "rack"},
          {"image", ImageOf(subject)},
          {"imagePullPolicy", spec.image_pull_policy},
          {"command", Json::array({"/dohle-broker"})},
          {"args", Json::array({"await-file", fmt::format("{}/{}", kPodInfoMountPath, kRackNodeFile)})},
          {"resources", ParsedOr(spec.resources, Json::object())},
          {"volumeMounts",
           Json::array({{{"name", "pod"}, {"mountPath", kPodInfoMountPath}, {"readOnly", true}}})},
          {"securityContext", ContainerSecurity()}};
}

Json Container(const ClusterContext& subject, const Member& member, const std::string& advertised) {
  const api::ClusterSpec& spec = subject.spec;
  Json container = {{"name", kBrokerContainer},
                    {"image", ImageOf(subject)},
                    {"imagePullPolicy", spec.image_pull_policy},
                    {"command", Json::array({"/dohle-broker"})},
                    {"args", Arguments(subject, member, advertised)},
                    {"env", Environment(subject, member.id)},
                    {"ports", Ports(spec, subject.quorum.IsController(member.id))},
                    {"resources", ParsedOr(spec.resources, Json::object())},
                    {"volumeMounts", Mounts(spec)},
                    {"securityContext", ContainerSecurity()}};
  AddProbes(spec, container);
  return container;
}

}  // namespace

DesiredObject BuildPod(const ClusterContext& subject, const Member& member,
                       const ServiceAddressesByName& services) {
  const int32_t id = member.id;
  const std::string name = PodName(subject.name(), id);
  DesiredObject pod{k8s::kPods, NewClusterObject(subject, k8s::kPods, name), ""};
  const std::string advertised = AdvertisedListeners(subject, id, services, &pod.blocked_by);
  Json spec = BasePodSpec(subject, name, HeadlessServiceName(subject.name()));
  spec["containers"] = Json::array({Container(subject, member, advertised)});
  spec["volumes"] = Volumes(subject, id);
  if (subject.has_racks()) spec["initContainers"] = Json::array({RackContainer(subject)});
  AddScheduling(subject, kBrokerComponent, spec);

  pod.body["metadata"]["labels"][std::string(kBrokerIdLabel)] = fmt::format("{}", id);
  CompletePod(subject, std::move(spec), BrokerPodSettings(subject, member, services), &pod.body);
  return pod;
}

}  // namespace dohle::resources
