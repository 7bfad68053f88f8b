#include "operator/resources/pod.h"

#include <fmt/format.h>

#include <span>
#include <utility>
#include <vector>

#include "absl/strings/str_replace.h"
#include "lib/base/rule.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/link_config.h"
#include "operator/resources/names.h"
#include "operator/resources/object_storage_config.h"
#include "operator/resources/options.h"
#include "operator/resources/pod_overrides.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/pod_settings.h"
#include "operator/resources/security_config.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr std::string_view kRackNodeFile = "rack-node";
constexpr std::string_view kQuorumRecoveryFile = "quorum-recovery";

// Returns an environment variable whose value is the Pod's field at `path` (downward API).
Json FromField(std::string_view name, std::string_view path) {
  return {{"name", name}, {"valueFrom", {{"fieldRef", {{"fieldPath", path}}}}}};
}

std::string AnnotationPath(std::string_view annotation) {
  return fmt::format("metadata.annotations['{}']", annotation);
}

// Returns true if the Pod must wait until the operator has read its rack from its Node.
bool AwaitsRack(const ClusterContext& subject, const Member& member) {
  return member.role() == Role::kBroker && subject.has_racks() && !subject.IsPinned(member) &&
         subject.options.addressing == Addressing::kDns;
}

bool HasControllerRole(const ClusterContext& subject, const Member& member) {
  return member.role() == Role::kController || subject.quorum.IsController(member.id);
}

bool IsFounder(const ClusterContext& subject, const Member& member) {
  return member.initial_voter && HasControllerRole(subject, member);
}

std::span<const api::Listener> ClientListeners(const ClusterContext& subject, const Member& member) {
  if (member.role() == Role::kController) return {};
  return subject.spec.listeners;
}

bool HasInterBrokerPort(const ClusterContext& subject, const Member& member) {
  return member.role() == Role::kBroker && subject.has_inter_broker_port();
}

const char* IdVariable(const Member& member) {
  return member.role() == Role::kBroker ? "BROKER_ID" : "NODE_ID";
}

Json Environment(const ClusterContext& subject, const Member& member) {
  Json variables = Json::array({{{"name", IdVariable(member)}, {"value", fmt::format("{}", member.id)}},
                                FromField("POD_NAME", "metadata.name"),
                                FromField("POD_IP", "status.podIP")});
  if (member.role() == Role::kBroker) variables.push_back(FromField("NODE_IP", "status.hostIP"));
  // In this time, the operator takes the Pod out of its Service, and kube-proxy learns of that (see node_services.h).
  if (member.role() == Role::kBroker && subject.options.addressing == Addressing::kDns)
    variables.push_back({{"name", "DOHLE_EXIT_DELAY_SECONDS"}, {"value", "3"}});
  if (AwaitsRack(subject, member))
    variables.push_back(FromField("BROKER_RACK", AnnotationPath(kRackAnnotation)));
  if (IsFounder(subject, member))
    variables.push_back(FromField("INITIAL_CONTROLLERS", AnnotationPath(kInitialControllersAnnotation)));
  return variables;
}

// The kubelet must not expand anything in the user's values.
void AddLiteralOverrides(const ConfigValues& properties, Json& arguments) {
  for (const auto& [key, value] : properties) {
    arguments.push_back("--override");
    arguments.push_back(key + "=" + absl::StrReplaceAll(value, {{"$(", "$$("}}));
  }
}

// Returns the arguments of the container, which carry the properties that differ between brokers or contain
// paths. The kubelet expands the $(...) references.
Json Arguments(const ClusterContext& subject, const Member& member, std::string advertised) {
  const bool own_address = subject.options.addressing == Addressing::kPodIp;
  std::vector<std::string> listeners;
  for (const api::Listener& listener : ClientListeners(subject, member)) {
    listeners.push_back(fmt::format("{}://{}:{}", KafkaListenerName(listener), own_address ? "$(POD_IP)" : "",
                                    listener.port));
  }
  const auto add_node_listener = [&](std::string_view name, int32_t port) {
    listeners.push_back(fmt::format("{}://{}:{}", name, own_address ? "$(POD_IP)" : "", port));
    advertised += fmt::format("{}{}://{}:{}", advertised.empty() ? "" : ",", name,
                              NodeHost(subject.name(), subject.ns(), member.id), port);
  };
  if (HasInterBrokerPort(subject, member)) add_node_listener(kInterBrokerListenerName, api::kReplicationPort);
  const bool controller = HasControllerRole(subject, member);
  if (controller) add_node_listener(kControllerListenerName, api::kControllerPort);
  Json arguments = Json::array({fmt::format("{}/{}", kConfigMountPath, kPropertiesFile)});
  const auto add = [&](std::string_view key, std::string_view value) {
    arguments.push_back("--override");
    arguments.push_back(fmt::format("{}={}", key, value));
  };
  add("node.id", fmt::format("$({})", IdVariable(member)));
  if (member.role() == Role::kController) add("process.roles", "controller");
  if (!controller) add("process.roles", "broker");
  add("controller.quorum.bootstrap.servers", QuorumBootstrap(subject));
  add("dohle.quorum.recovery.file", fmt::format("{}/{}", kPodInfoMountPath, kQuorumRecoveryFile));
  if (IsFounder(subject, member)) add("dohle.initial.controllers", "$(INITIAL_CONTROLLERS)");
  add("listeners", fmt::format("{}", fmt::join(listeners, ",")));
  add("advertised.listeners", advertised);
  add("log.dirs", LogDirs(subject.spec, member.role()));
  if (AwaitsRack(subject, member)) add("broker.rack", "$(BROKER_RACK)");
  add("metrics.port", fmt::format("{}", api::kMetricsPort));
  if (own_address) add("metrics.host", "$(POD_IP)");
  ConfigValues properties = SecurityProperties(subject, member.role());
  properties.merge(ObjectStorageProperties(subject, member.role()));
  properties.merge(LinkProperties(subject.spec));
  if (member.role() == Role::kBroker && subject.IsPinned(member)) properties["broker.rack"] = member.zone;
  AddLiteralOverrides(properties, arguments);
  return arguments;
}

Json Ports(const ClusterContext& subject, const Member& member) {
  Json ports = Json::array();
  const auto add = [&](std::string_view name, int32_t port) {
    ports.push_back({{"name", name}, {"containerPort", port}, {"protocol", "TCP"}});
  };
  for (const api::Listener& listener : ClientListeners(subject, member)) add(listener.name, listener.port);
  if (HasInterBrokerPort(subject, member)) add(kInterBrokerPortName, api::kReplicationPort);
  if (HasControllerRole(subject, member)) add("controller", api::kControllerPort);
  add("metrics", api::kMetricsPort);
  return ports;
}

// Returns the volume's name in the Pod. The prefix prevents collisions with the operator's own volumes.
std::string PodVolumeName(const api::StorageVolume& volume) { return "volume-" + volume.name; }

// Returns the Secrets without which a node still starts.
std::vector<SecretMount> OptionalMounts(const ClusterContext& subject) {
  std::vector<SecretMount> mounts = ObjectStorageMounts(subject);
  for (SecretMount& mount : LinkMounts(subject.spec)) mounts.push_back(std::move(mount));
  return mounts;
}

Json Mounts(const ClusterContext& subject, Role role) {
  Json mounts = Json::array({{{"name", "config"}, {"mountPath", kConfigMountPath}, {"readOnly", true}}});
  for (const api::StorageVolume& volume : VolumesOf(subject.spec, role)) {
    mounts.push_back(
        {{"name", PodVolumeName(volume)}, {"mountPath", fmt::format("{}/{}", kDataMountPath, volume.name)}});
  }
  // A mount with subPath would not follow renewed certificates.
  for (const SecretMount& mount : SecretMounts(subject, role))
    mounts.push_back({{"name", mount.volume}, {"mountPath", mount.path}, {"readOnly", true}});
  for (const SecretMount& mount : OptionalMounts(subject))
    mounts.push_back({{"name", mount.volume}, {"mountPath", mount.path}, {"readOnly", true}});
  mounts.push_back({{"name", "pod"}, {"mountPath", kPodInfoMountPath}, {"readOnly", true}});
  return mounts;
}

Json Volumes(const ClusterContext& subject, const Member& member) {
  Json volumes = Json::array({ConfigVolume(subject)});
  for (const api::StorageVolume& volume : VolumesOf(subject.spec, member.role())) {
    const std::string claim = ClaimName(volume.name, subject.name(), member.id);
    volumes.push_back({{"name", PodVolumeName(volume)}, {"persistentVolumeClaim", {{"claimName", claim}}}});
  }
  for (const SecretMount& mount : SecretMounts(subject, member.role()))
    volumes.push_back({{"name", mount.volume}, {"secret", {{"secretName", mount.secret}}}});
  for (const SecretMount& mount : OptionalMounts(subject))
    volumes.push_back(
        {{"name", mount.volume}, {"secret", {{"secretName", mount.secret}, {"optional", true}}}});
  Json items = Json::array();
  const auto add_file = [&items](std::string_view file, std::string_view annotation) {
    items.push_back({{"path", file}, {"fieldRef", {{"fieldPath", AnnotationPath(annotation)}}}});
  };
  if (AwaitsRack(subject, member)) add_file(kRackNodeFile, kRackNodeAnnotation);
  add_file(kQuorumRecoveryFile, kQuorumRecoveryAnnotation);
  volumes.push_back({{"name", "pod"}, {"downwardAPI", {{"items", std::move(items)}}}});
  return volumes;
}

Json ContainerOfImage(const ClusterContext& subject, Role role, std::string_view name) {
  return {{"name", name},
          {"image", ImageOf(subject)},
          {"imagePullPolicy", subject.spec.image_pull_policy},
          {"command", Json::array({"/dohle-broker"})},
          {"resources", ParsedOr(ResourcesOf(subject.spec, role), Json::object())},
          {"securityContext", ContainerSecurity()}};
}

// Returns the init container that waits for the rack. It requests the same resources as the broker, which
// costs nothing, because the two containers never run at the same time.
Json RackContainer(const ClusterContext& subject) {
  Json container = ContainerOfImage(subject, Role::kBroker, kRackContainer);
  container["args"] = Json::array({"await-file", fmt::format("{}/{}", kPodInfoMountPath, kRackNodeFile)});
  container["volumeMounts"][0] = {{"name", "pod"}, {"mountPath", kPodInfoMountPath}, {"readOnly", true}};
  return container;
}

Json Container(const ClusterContext& subject, const Member& member, const std::string& advertised) {
  Json container = ContainerOfImage(subject, member.role(), kBrokerContainer);
  container["args"] = Arguments(subject, member, advertised);
  container["env"] = Environment(subject, member);
  container["ports"] = Ports(subject, member);
  container["volumeMounts"] = Mounts(subject, member.role());
  AddProbes(PodTemplateOf(subject.spec, member.role()), container);
  return container;
}

Json RestrictedPodSpec(const ClusterContext& subject) {
  return {{"serviceAccountName", ServiceAccountName(subject.name())},
          {"automountServiceAccountToken", false},
          {"enableServiceLinks", false},
          {"restartPolicy", "Always"},
          {"securityContext",
           {{"runAsNonRoot", true},
            {"fsGroupChangePolicy", "OnRootMismatch"},
            {"seccompProfile", {{"type", "RuntimeDefault"}}}}}};
}

}  // namespace

DesiredObject BuildPod(const ClusterContext& subject, const Member& member,
                       const ServiceAddressesByName& services) {
  const int32_t id = member.id;
  const std::string name = PodName(subject.name(), id);
  DesiredObject pod{k8s::kPods,
                    NewClusterObject(subject, k8s::kPods, name, Ownership::kOwned, ComponentOf(id))};
  const std::string advertised =
      member.role() == Role::kBroker ? AdvertisedListeners(subject, id, services, &pod.blocked_by) : "";
  Json spec = RestrictedPodSpec(subject);
  // Some network plugins do not let a Pod reach itself through a Service.
  if (subject.options.addressing == Addressing::kDns) {
    spec["hostAliases"][0] = {{"ip", "127.0.0.1"},
                              {"hostnames", Json::array({NodeHost(subject.name(), subject.ns(), id)})}};
  }
  spec["containers"] = Json::array({Container(subject, member, advertised)});
  spec["volumes"] = Volumes(subject, member);
  if (AwaitsRack(subject, member)) spec["initContainers"] = Json::array({RackContainer(subject)});
  AddScheduling(subject, member, spec);
  ApplyPodTemplate(subject, member.role(), spec);

  pod.body["metadata"]["labels"][IdLabelOf(id)] = fmt::format("{}", id);
  AddPairs(WorkloadIdentityLabels(subject), pod.body["metadata"]["labels"]);
  if (IsFounder(subject, member)) {
    // Once the quorum has formed, an empty volume means a lost disk. The node must then join with a new directory
    // id. Even the only node must not found another quorum, because it would serve an empty cluster.
    const bool founds_again = !DOHLE_RULE(never_start_empty) && subject.members.size() == 1;
    pod.body["metadata"]["annotations"][std::string(kInitialControllersAnnotation)] =
        subject.quorum.formed && !founds_again ? "" : InitialControllers(subject);
  }
  CompletePod(subject, member.role(), std::move(spec), PodSettings(subject, member, services), &pod.body);
  return pod;
}

DesiredObject BuildRestorePlanPod(const ClusterContext& subject) {
  const bool own_address = subject.options.addressing == Addressing::kPodIp;
  Json spec = RestrictedPodSpec(subject);
  Json container = ContainerOfImage(subject, Role::kBroker, kBrokerContainer);
  container["args"] = Json::array({"backup", "plan", "--listen",
                                   fmt::format("{}:{}", own_address ? "$(POD_IP)" : "", api::kMetricsPort)});
  AddLiteralOverrides(ObjectStorageProperties(subject, Role::kBroker), container["args"]);
  container["env"] = Json::array({FromField("POD_IP", "status.podIP")});
  container["terminationMessagePolicy"] = "FallbackToLogsOnError";
  // The Secrets are required, so that an identity of the Node cannot take the place of missing credentials.
  for (const SecretMount& mount : ObjectStorageMounts(subject)) {
    container["volumeMounts"].push_back(
        {{"name", mount.volume}, {"mountPath", mount.path}, {"readOnly", true}});
    spec["volumes"].push_back({{"name", mount.volume}, {"secret", {{"secretName", mount.secret}}}});
  }
  spec["containers"] = Json::array({container});
  AddScheduling(subject, Member(), spec);
  ApplyPodTemplate(subject, Role::kBroker, spec);
  // The user's containers may depend on a broker and on its volumes.
  spec["containers"] = Json::array({spec["containers"].front()});
  spec.erase("initContainers");
  spec["terminationGracePeriodSeconds"] = 5;
  Json pod = NewClusterObject(subject, k8s::kPods, subject.name() + "-restore-plan", Ownership::kOwned,
                              kRestoreComponent);
  Json& metadata = pod["metadata"];
  metadata["annotations"][std::string(kRevisionAnnotation)] = Digest(k8s::WriteJson(spec));
  AddPairs(WorkloadIdentityLabels(subject), metadata["labels"]);
  AddPairs(subject.spec.pod_template.metadata.labels, metadata["labels"]);
  AddPairs(subject.spec.pod_template.metadata.annotations, metadata["annotations"]);
  pod["spec"] = std::move(spec);
  return {k8s::kPods, std::move(pod)};
}

}  // namespace dohle::resources
