#include "tests/product/machines.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::product {
namespace {

constexpr size_t kMachines = 9;
constexpr size_t kZones = 3;

}  // namespace

Machines::Machines(const Surroundings& surroundings) : surroundings_(surroundings), machines_(kMachines) {
  for (size_t i = 0; i < kMachines; ++i) {
    Machine& machine = machines_[i];
    machine.name = fmt::format("node-{}", i);
    machine.zone = fmt::format("zone-{}", static_cast<char>('a' + i % kZones));
    machine.node = &surroundings.sim.AddNode(fmt::format("192.168.0.{}", 10 + i));
    machine.launcher = std::make_unique<env::SimProcessLauncher>(
        [this, &machine](const std::shared_ptr<env::SimProcessState>& process) {
          return Launch(machine, process);
        });
    StartKubelet(machine);
  }
  surroundings.api.OnChange([this](const Object& before, const Object& after) {
    if (k8s::FindString(after != nullptr ? *after : *before, "kind") == k8s::kPersistentVolumes.kind)
      OnPersistentVolume(before, after);
  });
}

Machines::~Machines() {
  for (Machine& machine : machines_) SetState(machine, /*powered=*/false, /*kubelet_runs=*/false);
}

void Machines::StartKubelet(Machine& machine) {
  local::PodRunner::Options options{kKubeletDirectory, "/bin", machine.name, machine.node->name()};
  options.assign_address = [this, &machine](const k8s::Json& pod) { return AssignAddress(machine, pod); };
  env::Env& own = surroundings_.network.NewEnv(*machine.node);
  const std::string boot_id = fmt::format("{} at {} ms", machine.name, own.clock.WallTimeMs());
  DOHLE_CHECK(own.file_system.CreateDirectories("/proc/sys/kernel/random").ok());
  DOHLE_CHECK(own.file_system.WriteFileAtomically("/proc/sys/kernel/random/boot_id", boot_id).ok());
  machine.kubelet = std::make_unique<local::PodRunner>(own, *own.executors.front(), surroundings_.api.store(),
                                                       *machine.launcher, std::move(options));
  env::Spawn(*own.executors.front(), machine.kubelet->Run());
}

Machine* Machines::Find(std::string_view name) {
  const Object pod = surroundings_.api.Get(k8s::kPods, QualifiedName(k8s::kPods, name));
  const std::string node = pod == nullptr ? std::string(name) : k8s::FindString(*pod, "spec.nodeName");
  const auto found = std::ranges::find(machines_, node, &Machine::name);
  return found == machines_.end() ? nullptr : &*found;
}

void Machines::SetState(Machine& machine, bool powered, bool kubelet_runs) {
  if (!powered && machine.node->running()) {
    for (Sandbox* sandbox : live_) {
      if (sandbox->node() == machine.name) sandbox->Kill(env::SimNode::CrashKind::kPower);
    }
    machine.node->Crash(env::SimNode::CrashKind::kPower);
    machine.kubelet.reset();
  }
  if (powered && !machine.node->running()) {
    machine.node->Restart();
    StartKubelet(machine);
  }
  if (powered) machine.node->SetFrozen(!kubelet_runs);
  if (powered && kubelet_runs) {
    machine.silent_since.reset();
  } else if (!machine.silent_since) {
    machine.silent_since = surroundings_.sim.now();
  }
}

void Machines::SetClock(Machine& machine, absl::Duration offset) {
  machine.clock_offset = offset;
  machine.node->SetWallClock(offset);
  for (Sandbox* sandbox : live_) {
    if (sandbox->node() == machine.name) sandbox->host().SetWallClock(offset);
  }
}

void Machines::SetProcessors(Processors processors) {
  processors_ = std::move(processors);
  for (Sandbox* sandbox : live_) AssignProcessor(*sandbox);
}

void Machines::AssignProcessor(Sandbox& sandbox) const {
  sandbox.host().SetProcessor(nullptr);
  for (const auto& [target, processor] : processors_) {
    if (IsPartOf(sandbox.name().name, target)) sandbox.host().SetProcessor(processor);
  }
}

std::string Machines::AssignAddress(Machine& machine, const k8s::Json& pod) {
  const auto known = std::ranges::find(live_, local::UidOf(pod), &Sandbox::uid);
  if (known != live_.end()) {
    surroundings_.sim.network().SetHostUp((*known)->host().name(), true);
    return (*known)->host().name();
  }
  const size_t number = sandboxes_.size();
  const std::string address = fmt::format("10.0.{}.{}", number / 250, 1 + number % 250);
  // A broker has a single event loop on two cores, and several on a larger machine.
  env::SimNode& host = surroundings_.sim.AddNode(address, /*executors=*/number % 3 == 1 ? 2 : 1);
  host.SetWallClock(machine.clock_offset);
  sandboxes_.push_back(std::make_unique<Sandbox>(surroundings_, pod, *machine.node, host));
  live_.push_back(sandboxes_.back().get());
  AssignProcessor(*live_.back());
  surroundings_.network.AddHost({address, k8s::NameOf(pod).name, machine.name});
  return address;
}

Status Machines::Launch(const Machine& machine, const std::shared_ptr<env::SimProcessState>& process) {
  const auto found = std::find_if(live_.rbegin(), live_.rend(), [&](const Sandbox* sandbox) {
    return sandbox->node() == machine.name &&
           local::PodDirectory(kKubeletDirectory, sandbox->name()) == process->spec.working_directory;
  });
  if (found == live_.rend()) return UnavailableError("the Pod no longer exists");
  Sandbox& sandbox = **found;
  if (sandbox.mounts().empty()) {
    const Object pod = surroundings_.api.Get(k8s::kPods, sandbox.name());
    if (pod == nullptr) return UnavailableError("the Pod no longer exists");
    Sandbox::Mounts mounts;
    for (const std::string& name : local::DependenciesOf(*pod).claims) {
      const k8s::ObjectName claim{sandbox.name().ns, name};
      const std::shared_ptr<Volume> volume = VolumeOfClaim(claim);
      if (volume == nullptr || volume->destroyed) return UnavailableError("cannot mount the claim {}", name);
      mounts[local::ClaimDirectory(kKubeletDirectory, claim)] = volume;
    }
    sandbox.set_mounts(std::move(mounts));
  }
  sandbox.Launch(process);
  return OkStatus();
}

Sandbox* Machines::FindSandbox(std::string_view pod) const {
  const k8s::ObjectName name = QualifiedName(k8s::kPods, pod);
  const auto found = std::find_if(live_.rbegin(), live_.rend(),
                                  [&](const Sandbox* sandbox) { return sandbox->name() == name; });
  return found == live_.rend() ? nullptr : *found;
}

Sandbox* Machines::UserOf(const Volume& volume) const {
  for (Sandbox* sandbox : live_) {
    for (const auto& [path, mounted] : sandbox->mounts()) {
      if (mounted.get() == &volume) return sandbox;
    }
  }
  return nullptr;
}

void Machines::RemoveFinishedSandboxes() {
  for (Sandbox* sandbox : std::vector(live_)) {
    if (sandbox->running() || sandbox->loaded()) continue;
    const Object pod = surroundings_.api.Get(k8s::kPods, sandbox->name());
    if (pod != nullptr && local::UidOf(*pod) == sandbox->uid()) continue;
    // Unmounting writes the page cache back. After a power cut, nothing is left in it.
    for (const auto& [path, volume] : sandbox->mounts()) volume->disk->SyncAll();
    if (sandbox->host().running()) sandbox->host().Crash(env::SimNode::CrashKind::kProcess);
    surroundings_.network.RemoveHost(sandbox->host().name());
    std::erase(live_, sandbox);
  }
}

std::shared_ptr<Volume> Machines::FindVolume(const std::string& name) const {
  const auto found =
      std::find_if(volumes_.rbegin(), volumes_.rend(),
                   [&](const std::shared_ptr<Volume>& volume) { return volume->name == name; });
  return found == volumes_.rend() ? nullptr : *found;
}

std::shared_ptr<Volume> Machines::VolumeOfClaim(const k8s::ObjectName& claim) const {
  const Object object = surroundings_.api.Get(k8s::kPersistentVolumeClaims, claim);
  return object == nullptr ? nullptr : FindVolume(k8s::FindString(*object, "spec.volumeName"));
}

std::vector<std::shared_ptr<Volume>> Machines::VolumesOf(std::string_view target) const {
  const k8s::ObjectName name = QualifiedName(k8s::kPods, target);
  const Object pod = surroundings_.api.Get(k8s::kPods, name);
  std::vector<std::shared_ptr<Volume>> found;
  for (const std::string& claim :
       pod == nullptr ? std::vector{name.name} : local::DependenciesOf(*pod).claims) {
    if (std::shared_ptr<Volume> volume = VolumeOfClaim({name.ns, claim})) found.push_back(std::move(volume));
  }
  return found;
}

void Machines::AnnounceLoss(const Volume& volume, bool by_fault) const {
  if (volume.destroyed) return;
  for (const OnVolumeLoss& observer : loss_observers_) observer(volume, by_fault);
}

void Machines::OnPersistentVolume(const Object& before, const Object& after) {
  const std::string name = k8s::NameOf(after != nullptr ? *after : *before).name;
  if (before == nullptr) {
    volumes_.push_back(std::make_shared<Volume>());
    volumes_.back()->name = name;
    volumes_.back()->disk = std::make_shared<env::SimDisk>(surroundings_.sim.random().Next());
  }
  Volume& volume = *FindVolume(name);
  if (after != nullptr) {
    volume.claim = k8s::FindString(*after, "spec.claimRef.name", volume.claim);
    const auto bytes = api::ParseQuantity(k8s::FindString(*after, "spec.capacity.storage"));
    if (bytes) volume.disk->set_capacity(static_cast<uint64_t>(*bytes));
    return;
  }
  surroundings_.note(fmt::format("The volume of {} is deleted.", volume.claim));
  AnnounceLoss(volume, /*by_fault=*/false);
  volume.destroyed = true;
}

}  // namespace dohle::product
