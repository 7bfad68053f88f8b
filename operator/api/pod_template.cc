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
#include "operator/api/fields.h"
#include "operator/api/owned_config.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::string_view, 2> kUserIdsNames = {"Fixed", "Platform"};

// The names and paths that resources/pod.cc uses. PodOverridesTest checks that these lists are complete.
constexpr std::string_view kNodeContainerName = "broker";
constexpr std::string_view kRackContainerName = "rack";
constexpr std::string_view kReservedVariables[] = {"BROKER_ID", "BROKER_RACK", "CLUSTER_ID", "NODE_ID",
                                                   "NODE_IP",   "POD_IP",      "POD_NAME"};
constexpr std::string_view kReservedPaths[] = {"/dohle-broker/", "/etc/dohle/", "/etc/dohle-pod/",
                                               "/var/lib/dohle/"};

constexpr std::string_view kSupportedPodFields[] = {"containers", "initContainers", "securityContext",
                                                    "volumes"};
constexpr std::string_view kSupportedNodeFields[] = {"name", "env", "envFrom", "securityContext",
                                                     "volumeMounts"};
// The fields of a Pod or container that a Cluster's spec has under the same name.
constexpr std::string_view kFieldsOfClusterSpec[] = {"affinity",          "image",
                                                     "imagePullPolicy",   "imagePullSecrets",
                                                     "livenessProbe",     "nodeSelector",
                                                     "priorityClassName", "readinessProbe",
                                                     "resources",         "terminationGracePeriodSeconds",
                                                     "tolerations",       "topologySpreadConstraints"};

bool IsOneOf(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

// Returns the string at `key` of `object`, or an empty string if there is none.
std::string StringField(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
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
  constexpr std::string_view kPrefix = "KAFKA_";
  if (!name.starts_with(kPrefix)) return nullptr;
  const std::string lower = absl::AsciiStrToLower(name.substr(kPrefix.size()));
  return FindOwnedBrokerConfig(absl::StrReplaceAll(lower, {{"_", "."}}));
}

class PodTemplateChecker {
 public:
  explicit PodTemplateChecker(const std::vector<std::pair<std::string, int32_t>>& ports) : ports_(ports) {}

  std::vector<FieldError> Check(const std::string& path, const Json& spec) {
    CheckFields(path, spec, kSupportedPodFields);
    CheckSecurityContext(path, spec);
    for (const auto& [at, volume] : Items(path, spec, "volumes", "name")) CheckVolume(at, *volume);
    for (const auto& [at, container] : Items(path, spec, "containers", "name")) {
      CheckContainerName(at, *container);
      if (StringField(*container, "name") == kNodeContainerName) {
        CheckNodeContainer(at, *container);
      } else {
        CheckAddedContainer(at, *container);
      }
    }
    for (const auto& [at, container] : Items(path, spec, "initContainers", "name")) {
      if (StringField(*container, "name") == kNodeContainerName)
        Report(at + ".name", "must not be broker, which is the node's own container. Choose another name");
      CheckContainerName(at, *container);
      CheckAddedContainer(at, *container);
    }
    return std::move(errors_);
  }

 private:
  void Report(std::string path, std::string message) {
    if (errors_.size() < kMaxFieldErrors) errors_.push_back({std::move(path), std::move(message)});
  }

  // Returns the path and the value of each item of the list `key`. It reports and omits the items that are
  // not objects or lack the string field `required`, which may be null.
  std::vector<std::pair<std::string, const Json*>> Items(const std::string& path, const Json& parent,
                                                         const char* key, const char* required) {
    std::vector<std::pair<std::string, const Json*>> items;
    const auto list = parent.find(key);
    if (list == parent.end() || list->is_null()) return items;
    if (!list->is_array()) {
      Report(fmt::format("{}.{}", path, key), "must be a list");
      return items;
    }
    for (size_t i = 0; i < list->size(); ++i) {
      const Json& item = (*list)[i];
      std::string at = fmt::format("{}.{}[{}]", path, key, i);
      if (!item.is_object()) {
        Report(std::move(at), "must be an object");
      } else if (required != nullptr && StringField(item, required).empty()) {
        Report(fmt::format("{}.{}", at, required), "is required and must be a string");
      } else {
        items.emplace_back(std::move(at), &item);
      }
    }
    return items;
  }

  void CheckFields(const std::string& path, const Json& object, std::span<const std::string_view> supported) {
    for (const auto& [key, value] : object.items()) {
      if (value.is_null() || IsOneOf(supported, key)) continue;
      std::string advice = fmt::format("The supported fields are {}", fmt::join(supported, ", "));
      if (IsOneOf(kFieldsOfClusterSpec, key)) advice = fmt::format("Use the Cluster's field {} instead", key);
      if (key == "ports") advice = "Use spec.listeners instead";
      if (key == "command" || key == "args")
        advice = "The operator starts the node. Set its properties in spec.config";
      Report(fmt::format("{}.{}", path, key), "cannot be set in the template. " + advice);
    }
  }

  void CheckSecurityContext(const std::string& path, const Json& owner) {
    const auto context = owner.find("securityContext");
    if (context != owner.end() && !context->is_null() && !context->is_object())
      Report(path + ".securityContext", "must be an object");
  }

  void CheckVolume(const std::string& path, const Json& volume) {
    const std::string name = StringField(volume, "name");
    if (name != "config" && name != "pod" && !name.starts_with("volume-")) return;
    Report(path + ".name", fmt::format("must not be {}, because the names config, pod and volume-* belong to "
                                       "the operator's volumes. Choose another name",
                                       name));
  }

  void CheckContainerName(const std::string& path, const Json& container) {
    const std::string name = StringField(container, "name");
    if (name == kRackContainerName)
      Report(path + ".name", "must not be rack, which is the operator's init container. Choose another name");
    if (!container_names_.insert(name).second)
      Report(path + ".name", "is already used by another container, but must be unique");
  }

  void CheckNodeContainer(const std::string& path, const Json& container) {
    CheckFields(path, container, kSupportedNodeFields);
    CheckSecurityContext(path, container);
    Items(path, container, "envFrom", nullptr);
    for (const auto& [at, variable] : Items(path, container, "env", "name")) {
      const std::string name = StringField(*variable, "name");
      if (IsOneOf(kReservedVariables, name))
        Report(at + ".name", fmt::format("must not be {}, which is reserved. Choose another name", name));
      if (const OwnedConfig* owned = OwnedConfigOfVariable(name))
        Report(at + ".name", fmt::format("must not be {}. {}", name, owned->advice));
    }
    for (const auto& [at, mount] : Items(path, container, "volumeMounts", "mountPath")) {
      const std::string directory = NormalizedMountPath(StringField(*mount, "mountPath"));
      for (const std::string_view reserved : kReservedPaths) {
        if (!directory.starts_with(reserved) && !reserved.starts_with(directory)) continue;
        Report(at + ".mountPath", fmt::format("overlaps {}, which the node needs. Choose another path",
                                              reserved.substr(0, reserved.size() - 1)));
        break;
      }
    }
  }

  void CheckAddedContainer(const std::string& path, const Json& container) {
    CheckSecurityContext(path, container);
    if (StringField(container, "image").empty()) {
      Report(path + ".image",
             "is required for an additional container. To change the node's own container, list it in "
             "containers with the name broker");
    }
    // All containers of a Pod share its ports, and the Services find their targets by name.
    for (const auto& [at, port] : Items(path, container, "ports", nullptr)) {
      const auto number = port->find("containerPort");
      const std::string protocol = StringField(*port, "protocol");
      const bool tcp = number != port->end() && (protocol.empty() || protocol == "TCP");
      for (const auto& [used_name, used_number] : ports_) {
        if (StringField(*port, "name") != used_name && !(tcp && *number == used_number)) continue;
        Report(at, fmt::format("conflicts with the node's port {} ({}). Choose another name and number",
                               used_name, used_number));
      }
    }
  }

  const std::vector<std::pair<std::string, int32_t>>& ports_;
  std::set<std::string> container_names_;
  std::vector<FieldError> errors_;
};

}  // namespace

void DescribePodTemplate(FieldVisitor& v, PodTemplate& pod_template) {
  v.OptionalEnumChoice({.name = "userIds",
                        .doc = "With `Fixed`, the Pods run as user and group 65532 unless `spec` names other "
                               "ids. With `Platform`, the operator sets no ids, as OpenShift requires. If "
                               "omitted, the operator's default applies."},
                       kUserIdsNames, pod_template.user_ids);
  v.Integer32({.name = "trialSeconds",
               .doc = "Sets how long the first Pod with a changed template must stay ready before the "
                      "operator restarts the other Pods.",
               .minimum = 0,
               .maximum = 3600},
              pod_template.trial_seconds);
  v.Raw({.name = "spec",
         .doc = "The `securityContext`, `volumes`, `initContainers` and `containers` of a core/v1 PodSpec. "
                "The container named `broker` adds `env`, `envFrom`, `volumeMounts` and `securityContext` to "
                "the node's own container. All other containers are sidecars."},
        pod_template.spec);
}

std::vector<FieldError> CheckPodTemplate(const std::string& path, const PodTemplate& pod_template,
                                         const std::vector<std::pair<std::string, int32_t>>& ports) {
  const Json spec = Json::parse(pod_template.spec, nullptr, false);
  if (!spec.is_object()) return {};
  return PodTemplateChecker(ports).Check(path + ".spec", spec);
}

}  // namespace dohle::api
