// Translates a Pod into the processes that local mode runs for it, with their arguments, environment,
// directories, files and probes. The functions are pure and may be called on any thread.
//
// Local mode has no images, so it runs the program with the command's base name from the operator's own
// directory. It has no mount namespaces and no DNS either, so it rewrites the command, the arguments and the
// values of the environment:
// - A mount path is replaced with the directory of its volume. A claim is DATA/volumes/NAMESPACE/CLAIM.
//   ConfigMap, Secret and emptyDir volumes are directories that are deleted with the Pod. The mount path of a
//   Secret is also replaced in the files of ConfigMaps, because server.properties refers to certificates.
// - The name POD.NAMESPACE.svc of a node in the Pod's own namespace is replaced with the address of that node's Pod.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::local {

struct ProbePlan {
  bool http = true;  // If false, the probe only opens a TCP connection.
  std::string host;  // If empty, the probe uses the Pod's address.
  uint16_t port = 0;
  std::string path = "/";
  std::vector<std::pair<std::string, std::string>> headers;
  absl::Duration initial_delay, period, timeout;
  int failure_threshold = 3;
  int success_threshold = 1;
};

struct ContainerPlan {
  std::string name;
  std::string image;
  std::vector<std::string> argv;  // The first element is the path of the program.
  std::vector<std::pair<std::string, std::string>> environment;
  std::string working_directory;
  std::string log_file;
  std::optional<ProbePlan> startup, liveness, readiness;
  absl::Duration pre_stop_sleep;
};

// One Secret whose keys appear as files in a directory. The sources of a projected volume share a directory.
struct SecretVolume {
  std::string secret;  // The name of a Secret in the Pod's namespace.
  std::string directory;
  // The keys to write, each with its file name. If the list is empty, all keys are written under their names.
  std::vector<std::pair<std::string, std::string>> items;
  bool optional = false;  // If true, the Secret and the keys may be missing.
};

struct PodPlan {
  std::vector<ContainerPlan> init_containers;
  std::vector<ContainerPlan> containers;
  std::vector<std::string> directories;                    // The directories to create.
  std::vector<std::pair<std::string, std::string>> files;  // The path and the content of each file to write.
  std::vector<SecretVolume> secrets;
};

struct PodContext {
  std::string data_directory;
  std::string program_directory;
  std::string pod_ip, host_ip, node_name;
  // Returns a ConfigMap in the Pod's namespace, or null if it does not exist.
  std::function<const k8s::Json*(const std::string& name)> config_map;
  // Returns the address of a Pod in the same namespace, even if that Pod does not exist yet. If it is null, DNS
  // names stay as they are.
  std::function<std::string(const std::string& name)> address_of;
  bool allows_init_containers = false;
};

// Return the paths that local mode uses below `data_directory`.
std::string PodDirectory(const std::string& data_directory, const k8s::ObjectName& pod);
std::string ClaimDirectory(const std::string& data_directory, const k8s::ObjectName& claim);
std::string ContainerLogFile(const std::string& data_directory, const k8s::ObjectName& pod,
                             const std::string& container);

// The objects that must exist before a Pod can start.
struct PodDependencies {
  std::vector<std::string> claims;
  std::vector<std::pair<std::string, bool>> config_maps;  // Each name, and whether the ConfigMap is optional.
};
PodDependencies DependenciesOf(const k8s::Json& pod);

// Returns kInvalidArgument with the field's path if the Pod uses a feature that local mode does not support,
// and kNotFound if a required ConfigMap is missing.
StatusOr<PodPlan> PlanPod(const k8s::Json& pod, const PodContext& pod_context);

// Replaces each "$(NAME)" with its value in `environment`, as the kubelet does. "$$(NAME)" becomes "$(NAME)",
// and unknown variables are left unchanged.
std::string ExpandVariables(const std::string& text,
                            const std::vector<std::pair<std::string, std::string>>& environment);

// Chooses an address 127.x.y.z for a Pod. The same name gets the same address, unless `taken` returns true
// for it. `home` distinguishes the operators on one machine, whose Pods may have the same names. Collisions
// between operators are unlikely, because there are about 16 million addresses.
std::string ChooseLoopbackAddress(std::string_view home, const k8s::ObjectName& pod,
                                  const std::function<bool(const std::string&)>& taken);

}  // namespace dohle::local
