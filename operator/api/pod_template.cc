#include "operator/api/pod_template.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "operator/api/encode.h"
#include "operator/api/fields.h"
#include "operator/api/owned_config.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::string_view, 2> kUserIdsNames = {"Fixed", "Platform"};

// The names and paths that resources/pod.cc uses. PodOverridesTest checks that these lists are complete.
constexpr std::string_view kNodeContainerName = "broker";
constexpr std::string_view kRackContainerName = "rack";
constexpr std::string_view kReservedVariables[] = {
    "BROKER_ID", "BROKER_RACK", "CLUSTER_ID", "DOHLE_EXIT_DELAY_SECONDS",
    "NODE_ID",   "NODE_IP",     "POD_IP",     "POD_NAME"};
constexpr std::string_view kReservedPaths[] = {"/dohle-broker/", "/etc/dohle/", "/etc/dohle-pod/",
                                               "/var/lib/dohle/"};

constexpr std::string_view kSupportedNodeFields[] = {"name", "env", "envFrom", "securityContext",
                                                     "volumeMounts"};

bool IsOneOf(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Returns the absolute form of a mount path, with a slash after each component.
std::string NormalizedMountPath(const std::string& mount_path) {
  std::string normalized = "/";
  const std::vector<std::string> parts = absl::StrSplit(mount_path, '/', absl::SkipEmpty());
  for (const std::string& part : parts) {
    if (part == ".." && normalized.size() > 1)
      normalized.erase(normalized.rfind('/', normalized.size() - 2) + 1);
    if (part != "." && part != "..") normalized += part + "/";
  }
  return normalized;
}

// Returns the operator's claim on the broker property that the variable `name` sets, or null.
const OwnedConfig* OwnedConfigOfVariable(const std::string& name) {
  const std::string_view prefix = name.starts_with("KAFKA_CFG_") ? "KAFKA_CFG_" : "KAFKA_";
  if (!name.starts_with(prefix)) return nullptr;
  const std::string lower = absl::AsciiStrToLower(name.substr(prefix.size()));
  return FindOwnedBrokerConfig(absl::StrReplaceAll(lower, {{"_", "."}}));
}

class PodTemplateChecker {
 public:
  PodTemplateChecker(const std::vector<std::pair<std::string, int32_t>>& ports,
                     std::vector<FieldError>& errors)
      : ports_(ports), errors_(errors) {}

  void Check(const std::string& path, const Json& spec) {
    for (const auto& [at, volume] : Items(path, spec, "volumes", "name")) CheckVolume(at, *volume);
    for (const auto& [at, container] : Items(path, spec, "containers", "name")) {
      CheckContainerName(at, *container);
      if (k8s::FindString(*container, "name") == kNodeContainerName) {
        CheckNodeContainer(at, *container);
      } else {
        CheckAddedContainer(at, *container);
      }
    }
    for (const auto& [at, container] : Items(path, spec, "initContainers", "name")) {
      if (k8s::FindString(*container, "name") == kNodeContainerName)
        AddError(errors_, at + ".name",
                 "must not be broker, which is the node's own container. Choose another name");
      CheckContainerName(at, *container);
      CheckAddedContainer(at, *container);
    }
  }

 private:
  // Returns the path and the value of each item of the list `key`. It reports and omits the items that are
  // not objects or lack the string field `required`, which may be null.
  std::vector<std::pair<std::string, const Json*>> Items(const std::string& path, const Json& parent,
                                                         const char* key, const char* required) {
    std::vector<std::pair<std::string, const Json*>> items;
    const auto list = parent.find(key);
    if (list == parent.end() || list->is_null()) return items;
    if (!list->is_array()) {
      AddError(errors_, fmt::format("{}.{}", path, key), "must be a list");
      return items;
    }
    for (size_t i = 0; i < list->size(); ++i) {
      const Json& item = (*list)[i];
      std::string at = fmt::format("{}.{}[{}]", path, key, i);
      if (!item.is_object()) {
        AddError(errors_, std::move(at), "must be an object");
      } else if (required != nullptr && k8s::FindString(item, required).empty()) {
        AddError(errors_, fmt::format("{}.{}", at, required), "is required and must be a string");
      } else {
        items.emplace_back(std::move(at), &item);
      }
    }
    return items;
  }

  void CheckNodeFields(const std::string& path, const Json& object) {
    for (const auto& [key, value] : object.items()) {
      if (value.is_null() || IsOneOf(kSupportedNodeFields, key)) continue;
      std::string advice = fmt::format("The supported fields are {}", fmt::join(kSupportedNodeFields, ", "));
      if (key == "livenessProbe" || key == "readinessProbe")
        advice = fmt::format("Use podTemplate.{} instead", key);
      if (key == "image" || key == "imagePullPolicy" || key == "resources")
        advice = fmt::format("Use the Cluster's field {} instead", key);
      if (key == "ports") advice = "Use spec.listeners instead";
      if (key == "command" || key == "args")
        advice = "The operator starts the node. Set its properties in spec.config";
      AddError(errors_, fmt::format("{}.{}", path, key), "cannot be set in the template. {}", advice);
    }
  }

  void CheckVolume(const std::string& path, const Json& volume) {
    const std::string name = k8s::FindString(volume, "name");
    if (name != "config" && name != "pod" && !name.starts_with("volume-")) return;
    AddError(errors_, path + ".name",
             "must not be {}, because the names config, pod and volume-* belong to "
             "the operator's volumes. Choose another name",
             name);
  }

  void CheckContainerName(const std::string& path, const Json& container) {
    const std::string name = k8s::FindString(container, "name");
    if (name == kRackContainerName)
      AddError(errors_, path + ".name",
               "must not be rack, which is the operator's init container. Choose another name");
    if (!container_names_.insert(name).second)
      AddError(errors_, path + ".name", "is already used by another container, but must be unique");
  }

  void CheckNodeContainer(const std::string& path, const Json& container) {
    CheckNodeFields(path, container);
    Items(path, container, "envFrom", nullptr);
    for (const auto& [at, variable] : Items(path, container, "env", "name")) {
      const std::string name = k8s::FindString(*variable, "name");
      if (IsOneOf(kReservedVariables, name))
        AddError(errors_, at + ".name", "must not be {}, which is reserved. Choose another name", name);
      if (const OwnedConfig* owned = OwnedConfigOfVariable(name))
        AddError(errors_, at + ".name", "must not be {}. {}", name, owned->advice);
    }
    for (const auto& [at, mount] : Items(path, container, "volumeMounts", "mountPath")) {
      const std::string directory = NormalizedMountPath(k8s::FindString(*mount, "mountPath"));
      for (const std::string_view reserved : kReservedPaths) {
        if (!directory.starts_with(reserved) && !reserved.starts_with(directory)) continue;
        AddError(errors_, at + ".mountPath", "overlaps {}, which the node needs. Choose another path",
                 reserved.substr(0, reserved.size() - 1));
        break;
      }
    }
  }

  void CheckAddedContainer(const std::string& path, const Json& container) {
    if (k8s::FindString(container, "image").empty()) {
      AddError(errors_, path + ".image",
               "is required for an additional container. To change the node's own container, list it in "
               "containers with the name broker");
    }
    // All containers of a Pod share its ports, and the Services find their targets by name.
    for (const auto& [at, port] : Items(path, container, "ports", nullptr)) {
      const auto number = port->find("containerPort");
      const std::string protocol = k8s::FindString(*port, "protocol");
      const bool tcp = number != port->end() && (protocol.empty() || protocol == "TCP");
      for (const auto& [used_name, used_number] : ports_) {
        if (k8s::FindString(*port, "name") != used_name && !(tcp && *number == used_number)) continue;
        AddError(errors_, at, "conflicts with the node's port {} ({}). Choose another name and number",
                 used_name, used_number);
      }
    }
  }

  const std::vector<std::pair<std::string, int32_t>>& ports_;
  std::set<std::string> container_names_;
  std::vector<FieldError>& errors_;
};

void DescribeProbe(FieldVisitor& v, Probe& probe) {
  v.Scalar(
      {.name = "periodSeconds", .doc = "The interval between two probes.", .minimum = 1, .maximum = 3600},
      probe.period_seconds);
  v.Scalar({.name = "timeoutSeconds",
            .doc = "The time after which a probe without a response fails.",
            .minimum = 1,
            .maximum = 3600},
           probe.timeout_seconds);
  v.Scalar({.name = "failureThreshold",
            .doc = "The number of consecutive failures after which Kubernetes acts.",
            .minimum = 1,
            .maximum = 1000},
           probe.failure_threshold);
}

void DescribePodSpec(FieldVisitor& v, PodTemplate& pod) {
  v.Raw(
      {.name = "affinity",
       .doc = "The affinity of the Pods. If omitted, they prefer Nodes that run no other Pod of their role.",
       .restart = Restart::kRolling,
       .type = "Affinity"},
      pod.affinity);
  v.Raw({.name = "tolerations",
         .doc = "The taints that the Pods tolerate.",
         .restart = Restart::kRolling,
         .max_items = 64,
         .type = "[]Toleration"},
        pod.tolerations);
  v.Raw({.name = "topologySpreadConstraints",
         .doc = "Spreads the Pods. If omitted, they prefer different racks, or else different zones.",
         .restart = Restart::kRolling,
         .max_items = 16,
         .type = "[]TopologySpreadConstraint"},
        pod.topology_spread_constraints);
  v.Pairs({.name = "nodeSelector",
           .doc = "The labels that the Node of a Pod must have. If omitted, any Node qualifies.",
           .restart = Restart::kRolling,
           .max_items = 64,
           .accepts_any_scalar = true},
          pod.node_selector);
  v.Scalar({.name = "priorityClassName",
            .doc = "The PriorityClass of the Pods. If omitted, they have the default priority.",
            .restart = Restart::kRolling,
            .max_length = 253},
           pod.priority_class_name);
  v.Scalar({.name = "terminationGracePeriodSeconds",
            .doc = "Sets how long a node may take to shut down before it is killed.",
            .restart = Restart::kRolling,
            .minimum = 1,
            .maximum = 3600},
           pod.termination_grace_period_seconds);
  v.Raw({.name = "securityContext",
         .doc = "The operator merges these settings into its own.",
         .restart = Restart::kAfterTrial,
         .type = "PodSecurityContext"},
        pod.security_context);
  v.Raw(
      {.name = "volumes", .doc = "Additional volumes.", .restart = Restart::kAfterTrial, .type = "[]Volume"},
      pod.volumes);
  v.Raw({.name = "initContainers",
         .doc = "Additional init containers.",
         .restart = Restart::kAfterTrial,
         .type = "[]Container"},
        pod.init_containers);
  v.Raw({.name = "containers",
         .doc = "The container named `broker` adds `env`, `envFrom`, `volumeMounts` and `securityContext` to "
                "the node's own container. All other containers are sidecars.",
         .restart = Restart::kAfterTrial,
         .type = "[]Container"},
        pod.containers);
}

}  // namespace

void DescribePodTemplate(FieldVisitor& v, PodTemplate& pod_template) {
  v.OptionalEnumChoice({.name = "userIds",
                        .doc = "With `Fixed`, the Pods run as user and group 65532 unless `spec` names other "
                               "ids. With `Platform`, the operator sets no ids, as OpenShift requires. If "
                               "omitted, the operator's default applies.",
                        .restart = Restart::kAfterTrial},
                       kUserIdsNames, pod_template.user_ids);
  v.Scalar({.name = "trialSeconds",
            .doc = "Sets how long the first Pod with a changed template must stay ready before the "
                   "operator restarts the other Pods.",
            .minimum = 0,
            .maximum = 3600},
           pod_template.trial_seconds);
  v.Group({.name = "livenessProbe",
           .doc = "Configures when Kubernetes restarts a node that does not respond.",
           .restart = Restart::kRolling},
          pod_template.liveness, DescribeProbe);
  v.Group({.name = "readinessProbe",
           .doc = "Configures when Kubernetes removes a node from the Services.",
           .restart = Restart::kRolling},
          pod_template.readiness, DescribeProbe);
  v.Group({.name = "metadata", .doc = "Labels and annotations that the operator adds to the Pods."},
          pod_template.metadata, DescribeMetadata);
  v.Group({.name = "spec", .doc = "The fields of a core/v1 PodSpec that you can set."}, pod_template,
          DescribePodSpec);
}

void CheckPodTemplate(const std::string& path, const PodTemplate& pod_template,
                      const std::vector<std::pair<std::string, int32_t>>& ports,
                      std::vector<FieldError>& errors) {
  PodTemplateChecker(ports, errors).Check(path + ".spec", EncodeTrialFields(pod_template));
}

}  // namespace dohle::api
