// The kubelet and the scheduler of local mode. It runs the Pods in the store as child processes (see
// pod_plan.h), assigns a loopback address to each Pod, and writes their status. It also registers the Node
// and runs the volume controller (claim_directories.h). The class is not thread-safe and must be used on one
// executor.
//
// A ConfigMap's files are written when the Pod starts or is annotated, so a change may wait until the Pod is
// recreated. The files of a Secret follow its changes (secret_files.h).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/env/process.h"
#include "operator/k8s/client.h"
#include "operator/local/claim_directories.h"
#include "operator/local/container_runner.h"
#include "operator/local/object_follower.h"
#include "operator/local/secret_files.h"

namespace dohle::local {

inline constexpr const char* kKubeletManager = "local-kubelet";
inline constexpr size_t kMaxPods = 256;  // Further Pods stay pending until a running one ends.

class PodRunner {
 public:
  struct Options {
    std::string data_directory;     // An absolute path.
    std::string program_directory;  // The directory with the containers' programs.
    std::string node_name = "local";
    std::string host_ip = "127.0.0.1";
    // If it is set, it returns the address of a new Pod, and the runner is only the kubelet of one of several Nodes,
    // as in the simulation of the product. It then runs the Pods that are bound to its Node, with their init
    // containers. It leaves the Node, the claims and the DNS names to the caller.
    std::function<std::string(const k8s::Json& pod)> assign_address = {};
  };

  // All arguments except `options` must outlive this object.
  PodRunner(env::Env& env, env::Executor& executor, k8s::Client& client, env::ProcessLauncher& launcher,
            Options options);
  ~PodRunner();

  // Watches the Pods until Stop(). Call it only once, on `executor`. This object must outlive the coroutine.
  env::Task<void> Run();
  // Terminates all containers with the grace periods of their Pods, and waits until they have exited. The
  // Pods remain in the store, so the next run of the operator starts them again.
  env::Task<void> Stop();

 private:
  struct Pod;

  bool is_only_kubelet() const { return options_.assign_address != nullptr; }
  void OnPod(const k8s::ObjectName& name, const std::shared_ptr<const k8s::Json>& object);
  void Begin(const k8s::ObjectName& name, const std::shared_ptr<const k8s::Json>& object);
  env::Task<void> RunPod(std::shared_ptr<Pod> pod);
  // Waits for the Pod's claims, ConfigMaps and Secrets, and starts its containers. Returns false if the Pod was
  // stopped first.
  env::Task<bool> Prepare(std::shared_ptr<Pod> pod);
  env::Task<StatusOr<PodPlan>> Plan(std::shared_ptr<Pod> pod);
  bool Taken(const std::string& address) const;
  const std::string& AddressOf(const k8s::ObjectName& name);
  // Returns kResourceExhausted if kMaxPods Pods are running.
  Status CheckCapacity() const;
  Status WriteFiles(const PodPlan& plan);
  // Writes the files of a running Pod again, so that its downwardAPI volumes follow its annotations.
  env::Task<void> RefreshFiles(std::shared_ptr<Pod> pod);
  std::shared_ptr<ContainerRunner> NewContainer(const std::shared_ptr<Pod>& pod,
                                                const ContainerPlan& container, RestartPolicy policy);
  void StartContainers(const std::shared_ptr<Pod>& pod, const PodPlan& plan);
  env::Task<void> RunContainer(std::shared_ptr<Pod> pod, std::shared_ptr<ContainerRunner> container);
  env::Task<void> Remove(std::shared_ptr<Pod> pod);
  static void StopPod(Pod& pod, absl::Duration grace);

  void MarkChanged(const std::shared_ptr<Pod>& pod);
  env::Task<void> WriteStatus(std::shared_ptr<Pod> pod);
  k8s::Json StatusOf(Pod& pod) const;
  k8s::Json ConditionsOf(Pod& pod, bool ready) const;

  env::Task<void> RegisterNode();
  bool ClaimInUse(const k8s::ObjectName& name) const;

  env::Env& env_;
  env::Executor& executor_;
  k8s::Client& client_;
  env::ProcessLauncher& launcher_;
  const Options options_;
  std::map<k8s::ObjectName, std::shared_ptr<Pod>> pods_;
  // The address of every Pod that has existed or was referred to. A recreated Pod keeps its address, because
  // other Pods may have it in their arguments.
  std::map<k8s::ObjectName, std::string> addresses_;
  ObjectFollower pod_follower_;
  ClaimDirectories claims_;
  SecretFiles secrets_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
