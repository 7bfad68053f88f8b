// The hardware of the simulated Kubernetes: the Nodes with their kubelets and Pods, and the disks of the volumes. The
// methods that change something must not be called on an executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/local/pod_runner.h"
#include "tests/product/sandbox.h"

namespace dohle::product {

// The directory of the kubelets and of the volume controller.
inline constexpr const char* kKubeletDirectory = "/var/lib/kubelet";

struct Machine {
  std::string name;
  std::string zone;
  env::SimNode* node = nullptr;  // It runs the kubelet.
  bool lost = false;
  absl::Duration clock_offset;
  // The time since which the kubelet has not reached the API server.
  std::optional<env::MonotonicTime> silent_since;
  std::unique_ptr<env::SimProcessLauncher> launcher;
  std::unique_ptr<local::PodRunner> kubelet;
};

class Machines {
 public:
  using OnVolumeLoss = std::function<void(const Volume& volume, bool by_fault)>;
  using Processors =
      std::map<std::string, std::shared_ptr<env::SimProcessor>>;  // The key names a Pod or a Cluster.

  explicit Machines(const Surroundings& surroundings);
  ~Machines();

  std::vector<Machine>& all() { return machines_; }
  // Returns the machine of a Node's or a Pod's name, or null.
  Machine* Find(std::string_view name);
  // Cuts or restores the power, and suspends or resumes the kubelet.
  void SetState(Machine& machine, bool powered, bool kubelet_runs);
  // Shifts the wall clock of the kubelet and of all current and future Pods.
  void SetClock(Machine& machine, absl::Duration offset);
  // Replaces the slow processors of current and future Pods.
  void SetProcessors(Processors processors);

  // Returns the sandboxes that have not been removed, oldest first.
  const std::vector<Sandbox*>& sandboxes() const { return live_; }
  // Returns the newest sandbox of a Pod, or null.
  Sandbox* FindSandbox(std::string_view pod) const;
  // Returns the sandbox that has mounted `volume`, or null.
  Sandbox* UserOf(const Volume& volume) const;
  // Removes the sandboxes that have neither a Pod nor a process any more.
  void RemoveFinishedSandboxes();

  const std::vector<std::shared_ptr<Volume>>& volumes() const { return volumes_; }
  // Returns the volume that is bound to a claim, or null.
  std::shared_ptr<Volume> VolumeOfClaim(const k8s::ObjectName& claim) const;
  // Returns the volumes of a claim or of a Pod.
  std::vector<std::shared_ptr<Volume>> VolumesOf(std::string_view target) const;
  void AddLossObserver(OnVolumeLoss observer) { loss_observers_.push_back(std::move(observer)); }
  // Notifies the observers that `volume` is about to lose its content.
  void AnnounceLoss(const Volume& volume, bool by_fault) const;

 private:
  void StartKubelet(Machine& machine);
  void AssignProcessor(Sandbox& sandbox) const;
  std::string AssignAddress(Machine& machine, const k8s::Json& pod);
  Status Launch(const Machine& machine, const std::shared_ptr<env::SimProcessState>& process);
  std::shared_ptr<Volume> FindVolume(const std::string& name) const;
  void OnPersistentVolume(const Object& before, const Object& after);

  const Surroundings& surroundings_;
  std::vector<std::shared_ptr<Volume>> volumes_;
  std::vector<OnVolumeLoss> loss_observers_;
  std::vector<std::unique_ptr<Sandbox>> sandboxes_;
  std::vector<Sandbox*> live_;
  std::vector<Machine> machines_;
  Processors processors_;
};

}  // namespace dohle::product
