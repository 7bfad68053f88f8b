#include "operator/local/pod_plan.h"

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "lib/base/crc32c.h"
#include "lib/env/file_system.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;
using Pairs = std::vector<std::pair<std::string, std::string>>;

struct Mount {
  std::string path;
  std::string directory;
};

Status InvalidFieldError(const std::string& path, std::string_view reason) {
  return InvalidArgumentError("{}: {}", path, reason);
}

// Returns true if `name` is safe to use as one component of a path.
bool IsSafeName(const std::string& name) {
  return !name.empty() && name.find('/') == std::string::npos && name != "." && name != "..";
}

bool IsPathCharacter(char c) {
  return absl::ascii_isalnum(c) || std::string_view("._-/").find(c) != std::string_view::npos;
}

// Replaces the mount paths in `text` at path boundaries. `mounts` must be sorted with the longest path first.
std::string ReplaceMounts(const std::string& text, const std::vector<Mount>& mounts) {
  std::string result;
  for (size_t i = 0; i < text.size();) {
    const bool begins = i == 0 || !IsPathCharacter(text[i - 1]);
    const auto mount = std::find_if(mounts.begin(), mounts.end(), [&](const Mount& m) {
      const size_t end = i + m.path.size();
      return begins && text.compare(i, m.path.size(), m.path) == 0 &&
             (end == text.size() || text[end] == '/' || !IsPathCharacter(text[end]));
    });
    if (mount == mounts.end()) {
      result += text[i++];
    } else {
      result += mount->directory;
      i += mount->path.size();
    }
  }
  return result;
}

// Returns true if `c` may occur in a DNS label.
bool IsLabelCharacter(char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == '-'; }

class Planner {
 public:
  Planner(const Json& pod, const PodContext& pod_context)
      : pod_(pod),
        pod_context_(pod_context),
        name_(k8s::NameOf(pod)),
        directory_(PodDirectory(pod_context.data_directory, name_)),
        domain_(fmt::format(".{}.svc", name_.ns)) {}

  StatusOr<PodPlan> Plan() {
    const Json& volumes = k8s::FindList(pod_, "spec.volumes");
    for (size_t i = 0; i < volumes.size(); ++i)
      DOHLE_RETURN_IF_ERROR(PlanVolume(volumes[i], fmt::format("spec.volumes[{}]", i)));
    const Json& containers = k8s::FindList(pod_, "spec.containers");
    if (containers.empty()) return InvalidFieldError("spec.containers", "Required value");
    const Json& init_containers = k8s::FindList(pod_, "spec.initContainers");
    if (!init_containers.empty() && !pod_context_.allows_init_containers)
      return InvalidFieldError("spec.initContainers", "not supported in local mode");
    plan_.directories.push_back(directory_);
    plan_.directories.push_back(env::JoinPath(pod_context_.data_directory, "logs"));
    for (size_t i = 0; i < init_containers.size(); ++i)
      DOHLE_RETURN_IF_ERROR(PlanContainer(init_containers[i], fmt::format("spec.initContainers[{}]", i)));
    plan_.init_containers = std::exchange(plan_.containers, {});
    for (size_t i = 0; i < containers.size(); ++i)
      DOHLE_RETURN_IF_ERROR(PlanContainer(containers[i], fmt::format("spec.containers[{}]", i)));
    std::ranges::sort(secret_mounts_, std::greater(), [](const Mount& mount) { return mount.path.size(); });
    for (auto& [file, content] : plan_.files) content = ReplaceMounts(content, secret_mounts_);
    return std::move(plan_);
  }

 private:
  Status PlanVolume(const Json& volume, const std::string& path) {
    const std::string name = k8s::FindString(volume, "name");
    if (!IsSafeName(name)) return InvalidFieldError(path + ".name", "Required value");
    std::string directory = env::JoinPath(env::JoinPath(directory_, "volumes"), name);
    if (const std::string claim = k8s::FindString(volume, "persistentVolumeClaim.claimName");
        !claim.empty()) {
      if (!IsSafeName(claim))
        return InvalidFieldError(path + ".persistentVolumeClaim.claimName", "must be a valid name");
      directory = ClaimDirectory(pod_context_.data_directory, {name_.ns, claim});
    } else if (k8s::Find(volume, "configMap") != nullptr) {
      DOHLE_RETURN_IF_ERROR(PlanConfigMap(volume, directory, path + ".configMap"));
    } else if (const Json* secret = k8s::Find(volume, "secret")) {
      DOHLE_RETURN_IF_ERROR(PlanSecret(secret, "secretName", directory, path + ".secret"));
    } else if (k8s::Find(volume, "projected") != nullptr) {
      for (const Json& source : k8s::FindList(volume, "projected.sources"))
        DOHLE_RETURN_IF_ERROR(
            PlanSecret(k8s::Find(source, "secret"), "name", directory, path + ".projected"));
    } else if (k8s::Find(volume, "downwardAPI") != nullptr) {
      DOHLE_RETURN_IF_ERROR(PlanDownwardApi(volume, directory, path + ".downwardAPI"));
    } else if (k8s::Find(volume, "emptyDir") == nullptr) {
      return InvalidFieldError(path,
                               "only persistentVolumeClaim, configMap, secret, downwardAPI and emptyDir are "
                               "supported in local mode");
    }
    plan_.directories.push_back(directory);
    volumes_.emplace(name, directory);
    return OkStatus();
  }

  // `source` is null for a source of a projected volume that is not a Secret.
  Status PlanSecret(const Json* source, std::string_view name_field, const std::string& directory,
                    const std::string& path) {
    if (source == nullptr) return InvalidFieldError(path, "local mode can project only Secrets");
    SecretVolume volume{
        k8s::FindString(*source, name_field), directory, {}, k8s::FindBool(*source, "optional", false)};
    if (volume.secret.empty()) return InvalidFieldError(path, "must name a Secret");
    for (const Json& item : k8s::FindList(*source, "items")) {
      std::string file = k8s::FindString(item, "path");
      if (!IsSafeName(file) || file.starts_with(".."))
        return InvalidFieldError(path + ".items", "each path must be a plain file name in local mode");
      volume.items.emplace_back(k8s::FindString(item, "key"), std::move(file));
    }
    plan_.secrets.push_back(std::move(volume));
    return OkStatus();
  }

  Status PlanDownwardApi(const Json& volume, const std::string& directory, const std::string& path) {
    for (const Json& item : k8s::FindList(volume, "downwardAPI.items")) {
      const std::string file = k8s::FindString(item, "path");
      const std::optional<std::string> value = FieldOf(k8s::FindString(item, "fieldRef.fieldPath"));
      if (!IsSafeName(file) || !value)
        return InvalidFieldError(path + ".items", "local mode does not support the item " + file);
      plan_.files.emplace_back(env::JoinPath(directory, file), *value);
    }
    return OkStatus();
  }

  Status PlanConfigMap(const Json& volume, const std::string& directory, const std::string& path) {
    const std::string name = k8s::FindString(volume, "configMap.name");
    const Json* map = pod_context_.config_map(name);
    if (map == nullptr) {
      if (k8s::FindBool(volume, "configMap.optional", false)) return OkStatus();
      return MakeStatus(StatusCode::kNotFound, "{}: the ConfigMap {} does not exist", path, name);
    }
    const Json* data = k8s::Find(*map, "data");
    if (data == nullptr || !data->is_object()) return OkStatus();
    const Json& items = k8s::FindList(volume, "configMap.items");
    for (const auto& [key, value] : data->items()) {
      std::string file = key;
      if (!items.empty()) {
        const auto item = std::find_if(items.begin(), items.end(), [&, &k = key](const Json& candidate) {
          return k8s::FindString(candidate, "key") == k;
        });
        if (item == items.end()) continue;
        file = k8s::FindString(*item, "path", key);
      }
      if (!IsSafeName(file) || !value.is_string())
        return InvalidFieldError(path, "the key " + key + " cannot be written as a file");
      plan_.files.emplace_back(env::JoinPath(directory, file), value.get<std::string>());
    }
    return OkStatus();
  }

  Status PlanContainer(const Json& container, const std::string& path) {
    ContainerPlan plan;
    plan.name = k8s::FindString(container, "name");
    plan.image = k8s::FindString(container, "image");
    if (!IsSafeName(plan.name)) return InvalidFieldError(path + ".name", "Required value");
    plan.log_file = ContainerLogFile(pod_context_.data_directory, name_, plan.name);
    plan.working_directory = directory_;
    DOHLE_ASSIGN_OR_RETURN(const std::vector<Mount> mounts, MountsOf(container, path));
    DOHLE_ASSIGN_OR_RETURN(const Pairs environment, EnvironmentOf(container, path));
    const Json& command = k8s::FindList(container, "command");
    if (command.empty() || !command[0].is_string())
      return InvalidFieldError(path + ".command",
                               "Required value: local mode cannot read the command from an image");
    for (const char* field : {"command", "args"}) {
      for (const Json& part : k8s::FindList(container, field)) {
        if (!part.is_string()) return InvalidFieldError(path + "." + field, "must contain only strings");
        plan.argv.push_back(
            ReplaceNames(ReplaceMounts(ExpandVariables(part.get<std::string>(), environment), mounts)));
      }
    }
    const std::string program = plan.argv[0].substr(plan.argv[0].rfind('/') + 1);
    if (!IsSafeName(program)) return InvalidFieldError(path + ".command", "must name a program");
    plan.argv[0] = env::JoinPath(pod_context_.program_directory, program);
    plan.environment.emplace_back("PATH", "/usr/local/bin:/usr/bin:/bin");
    for (const auto& [name, value] : environment)
      plan.environment.emplace_back(name, ReplaceNames(ReplaceMounts(value, mounts)));
    plan.pre_stop_sleep = absl::Seconds(k8s::FindInt(container, "lifecycle.preStop.sleep.seconds", 0));
    const std::pair<const char*, std::optional<ProbePlan>*> probes[] = {{"startupProbe", &plan.startup},
                                                                        {"livenessProbe", &plan.liveness},
                                                                        {"readinessProbe", &plan.readiness}};
    for (const auto& [field, probe] : probes) {
      if (const Json* found = k8s::Find(container, field)) {
        DOHLE_ASSIGN_OR_RETURN(*probe, PlanProbe(*found, container, path + "." + field));
      }
    }
    plan_.containers.push_back(std::move(plan));
    return OkStatus();
  }

  // Replaces each name POD.NAMESPACE.svc with the Pod's address. The name of a node's Pod ends with its ID.
  std::string ReplaceNames(std::string text) const {
    if (pod_context_.address_of == nullptr) return text;
    for (size_t at = 0; (at = text.find(domain_, at)) != std::string::npos;) {
      const size_t pod = LabelBefore(text, at);
      if (pod == at || !absl::ascii_isdigit(text[at - 1]) || (pod > 0 && text[pod - 1] == '.')) {
        at += domain_.size();
        continue;
      }
      const std::string address = pod_context_.address_of(text.substr(pod, at - pod));
      text.replace(pod, at + domain_.size() - pod, address);
      at = pod + address.size();
    }
    return text;
  }
  // Returns the start of the DNS label that ends at `end`.
  static size_t LabelBefore(const std::string& text, size_t end) {
    while (end > 0 && IsLabelCharacter(text[end - 1])) --end;
    return end;
  }

  StatusOr<std::vector<Mount>> MountsOf(const Json& container, const std::string& path) {
    std::vector<Mount> mounts;
    const Json& list = k8s::FindList(container, "volumeMounts");
    for (size_t i = 0; i < list.size(); ++i) {
      const std::string name = k8s::FindString(list[i], "name");
      std::string mount_path = k8s::FindString(list[i], "mountPath");
      const auto volume = volumes_.find(name);
      const std::string field = fmt::format("{}.volumeMounts[{}]", path, i);
      if (volume == volumes_.end())
        return InvalidFieldError(field + ".name", "must name a volume of the Pod");
      while (mount_path.size() > 1 && mount_path.ends_with('/')) mount_path.pop_back();
      if (!mount_path.starts_with('/') || mount_path == "/")
        return InvalidFieldError(field + ".mountPath", "must be an absolute path below /");
      std::string directory = volume->second;
      const std::string sub_path = k8s::FindString(list[i], "subPath");
      if (sub_path.find("..") != std::string::npos)
        return InvalidFieldError(field + ".subPath", "must not contain ..");
      if (!sub_path.empty()) directory = env::JoinPath(directory, sub_path);
      if (std::ranges::count(plan_.secrets, volume->second, &SecretVolume::directory) > 0)
        secret_mounts_.push_back({mount_path, directory});
      mounts.push_back({std::move(mount_path), std::move(directory)});
    }
    std::sort(mounts.begin(), mounts.end(),
              [](const Mount& a, const Mount& b) { return a.path.size() > b.path.size(); });
    return mounts;
  }

  StatusOr<Pairs> EnvironmentOf(const Json& container, const std::string& path) {
    Pairs environment;
    const Json& list = k8s::FindList(container, "env");
    for (size_t i = 0; i < list.size(); ++i) {
      const std::string name = k8s::FindString(list[i], "name");
      const std::string field = fmt::format("{}.env[{}]", path, i);
      if (name.empty() || name.find('=') != std::string::npos)
        return InvalidFieldError(field + ".name", "must be a valid name");
      const std::string reference = k8s::FindString(list[i], "valueFrom.fieldRef.fieldPath");
      std::optional<std::string> value = ExpandVariables(k8s::FindString(list[i], "value"), environment);
      if (list[i].contains("valueFrom")) value = FieldOf(reference);
      if (!value)
        return InvalidFieldError(field + ".valueFrom",
                                 "local mode does not support this source: " + reference);
      environment.emplace_back(name, *value);
    }
    return environment;
  }

  // Returns the value of a fieldRef, or nothing if the field is not supported.
  std::optional<std::string> FieldOf(const std::string& reference) const {
    if (reference == "status.podIP") return pod_context_.pod_ip;
    if (reference == "status.hostIP") return pod_context_.host_ip;
    if (reference == "spec.nodeName") return pod_context_.node_name;
    if (reference == "metadata.name" || reference == "metadata.namespace" || reference == "metadata.uid" ||
        reference == "spec.serviceAccountName")
      return k8s::FindString(pod_, reference);
    for (const std::string_view map : {"metadata.labels", "metadata.annotations"}) {
      const std::string prefix = std::string(map) + "['";
      if (!reference.starts_with(prefix) || !reference.ends_with("']")) continue;
      const std::string key = reference.substr(prefix.size(), reference.size() - prefix.size() - 2);
      return MapEntry(pod_, map, key).value_or("");
    }
    return std::nullopt;
  }

  static StatusOr<uint16_t> PortOf(const Json* port, const Json& container, const std::string& path) {
    if (port != nullptr && port->is_string()) {
      for (const Json& candidate : k8s::FindList(container, "ports")) {
        if (candidate.is_object() && candidate.contains("name") && candidate["name"] == *port)
          port = k8s::Find(candidate, "containerPort");
      }
    }
    if (port == nullptr || !port->is_number_integer())
      return InvalidFieldError(path, "must name a port of the container");
    const auto number = port->get<int64_t>();
    if (number < 1 || number > 65535) return InvalidFieldError(path, "must be between 1 and 65535");
    return static_cast<uint16_t>(number);
  }

  static StatusOr<ProbePlan> PlanProbe(const Json& probe, const Json& container, const std::string& path) {
    ProbePlan plan;
    const Json* http = k8s::Find(probe, "httpGet");
    const Json* tcp = k8s::Find(probe, "tcpSocket");
    if (http == nullptr && tcp == nullptr)
      return InvalidFieldError(path, "only httpGet and tcpSocket are supported in local mode");
    const Json& action = http != nullptr ? *http : *tcp;
    plan.http = http != nullptr;
    DOHLE_ASSIGN_OR_RETURN(plan.port, PortOf(k8s::Find(action, "port"), container, path));
    plan.host = k8s::FindString(action, "host");
    plan.path = k8s::FindString(action, "path", "/");
    for (const Json& header : k8s::FindList(action, "httpHeaders"))
      plan.headers.emplace_back(k8s::FindString(header, "name"), k8s::FindString(header, "value"));
    // The fallback values are the defaults of a core/v1 Probe.
    plan.initial_delay = absl::Seconds(k8s::FindInt(probe, "initialDelaySeconds", 0));
    plan.period = absl::Seconds(std::max<int64_t>(k8s::FindInt(probe, "periodSeconds", 10), 1));
    plan.timeout = absl::Seconds(std::max<int64_t>(k8s::FindInt(probe, "timeoutSeconds", 1), 1));
    plan.failure_threshold =
        static_cast<int>(std::max<int64_t>(k8s::FindInt(probe, "failureThreshold", 3), 1));
    plan.success_threshold =
        static_cast<int>(std::max<int64_t>(k8s::FindInt(probe, "successThreshold", 1), 1));
    return plan;
  }

  const Json& pod_;
  const PodContext& pod_context_;
  const k8s::ObjectName name_;
  const std::string directory_;
  const std::string domain_;                    // The suffix ".NAMESPACE.svc" of DNS names.
  std::map<std::string, std::string> volumes_;  // The directory of each volume, by its name.
  std::vector<Mount> secret_mounts_;
  PodPlan plan_;
};

}  // namespace

std::string PodDirectory(const std::string& data_directory, const k8s::ObjectName& pod) {
  return fmt::format("{}/pods/{}/{}", data_directory, pod.ns, pod.name);
}

std::string ClaimDirectory(const std::string& data_directory, const k8s::ObjectName& claim) {
  return fmt::format("{}/volumes/{}/{}", data_directory, claim.ns, claim.name);
}

std::string ContainerLogFile(const std::string& data_directory, const k8s::ObjectName& pod,
                             const std::string& container) {
  return fmt::format("{}/logs/{}_{}_{}.log", data_directory, pod.ns, pod.name, container);
}

PodDependencies DependenciesOf(const Json& pod) {
  PodDependencies needs;
  for (const Json& volume : k8s::FindList(pod, "spec.volumes")) {
    if (const std::string claim = k8s::FindString(volume, "persistentVolumeClaim.claimName"); !claim.empty())
      needs.claims.push_back(claim);
    const std::string map = k8s::FindString(volume, "configMap.name");
    const bool optional = k8s::FindBool(volume, "configMap.optional", false);
    if (!map.empty()) needs.config_maps.emplace_back(map, optional);
  }
  return needs;
}

StatusOr<PodPlan> PlanPod(const Json& pod, const PodContext& pod_context) {
  return Planner(pod, pod_context).Plan();
}

std::string ExpandVariables(const std::string& text, const Pairs& environment) {
  std::string result;
  for (size_t i = 0; i < text.size();) {
    const size_t close = text.find(')', i);
    if (text.compare(i, 3, "$$(") == 0) {
      result += "$(";
      i += 3;
    } else if (text.compare(i, 2, "$(") == 0 && close != std::string::npos) {
      const std::string name = text.substr(i + 2, close - i - 2);
      // If a variable is defined twice, the last definition wins.
      const auto found = std::find_if(environment.rbegin(), environment.rend(),
                                      [&](const auto& variable) { return variable.first == name; });
      result += found == environment.rend() ? text.substr(i, close + 1 - i) : found->second;
      i = close + 1;
    } else {
      result += text[i++];
    }
  }
  return result;
}

std::string ChooseLoopbackAddress(std::string_view home, const k8s::ObjectName& pod,
                                  const std::function<bool(const std::string&)>& taken) {
  // The range 127.1.1.1 to 127.254.254.254 avoids 127.0.0.0/16, which the machine's own services use.
  constexpr uint32_t kAddresses = 254 * 254 * 254;
  uint32_t place = Crc32c(fmt::format("{}:{}", home, k8s::ToString(pod))) % kAddresses;
  for (uint32_t tries = 0;; ++tries, place = (place + 1) % kAddresses) {
    std::string address =
        fmt::format("127.{}.{}.{}", 1 + place / (254 * 254), 1 + place / 254 % 254, 1 + place % 254);
    if (tries == kAddresses || !taken(address)) return address;
  }
}

}  // namespace dohle::local
