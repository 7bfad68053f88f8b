#include "operator/local/pod_runner.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;
using k8s::ObjectName;

constexpr absl::Duration kRetryDelay = absl::Seconds(1);

absl::Duration GraceOf(const Json& pod) {
  return absl::Seconds(std::max<int64_t>(GracePeriodSeconds(pod), 0));
}

RestartPolicy PolicyOf(const Json& pod) {
  const std::string policy = k8s::FindString(pod, "spec.restartPolicy", "Always");
  if (policy == "Never") return RestartPolicy::kNever;
  return policy == "OnFailure" ? RestartPolicy::kOnFailure : RestartPolicy::kAlways;
}

int RestartsOf(const Json& pod, const std::string& container) {
  for (const Json& status : k8s::FindList(pod, "status.containerStatuses")) {
    // The container ran under the previous operator process, so starting it now counts as a restart.
    const bool has_run = k8s::Find(status, "state.waiting") == nullptr || status.contains("lastState");
    if (k8s::FindString(status, "name") == container && has_run)
      return static_cast<int>(k8s::FindInt(status, "restartCount", 0)) + 1;
  }
  return 0;
}

}  // namespace

struct PodRunner::Pod {
  ObjectName name;
  std::string uid;
  std::shared_ptr<const Json> object;
  std::string ip;
  std::vector<std::string> claims;
  std::vector<std::shared_ptr<ContainerRunner>> containers;
  std::vector<std::shared_ptr<ContainerRunner>> init_containers;  // Only the last one may still run.
  size_t containers_left = 0;
  bool planning = false;  // True while Plan() reads the Pod's claims and ConfigMaps.
  bool begun = false;     // True once the containers have been started.
  bool deleting = false;  // True if the Pod must be removed from the store after it has ended.
  bool changed = false;
  bool writing = false;
  std::string reason = "ContainerCreating";  // The reason why the Pod has not started.
  std::string message;
  int64_t start_time_ms = 0;
  // The status and the last transition time of each type of condition.
  std::map<std::string, std::pair<std::string, int64_t>> conditions;
  env::StopSignal stop;
  env::StopSignal ended;
};

PodRunner::PodRunner(env::Env& env, env::Executor& executor, k8s::Client& client,
                     env::ProcessLauncher& launcher, Options options)
    : env_(env),
      executor_(executor),
      client_(client),
      launcher_(launcher),
      options_(std::move(options)),
      pod_follower_(client, env.random, k8s::kPods,
                    [this](const auto& name, const auto& object) { OnPod(name, object); },
                    {.fields = is_only_kubelet() ? "spec.nodeName=" + options_.node_name : ""}),
      claims_(env, executor, client, options_.data_directory,
              [this](const ObjectName& claim) { return ClaimInUse(claim); }),
      secrets_(env, executor, client, options_.data_directory) {}

PodRunner::~PodRunner() = default;

env::Task<void> PodRunner::Run() {
  if (!is_only_kubelet()) {
    co_await RegisterNode();
    env::Spawn(executor_, claims_.Run());
  }
  env::Spawn(executor_, secrets_.Run());
  co_await pod_follower_.Run();
}

env::Task<void> PodRunner::Stop() {
  stop_.Stop();
  pod_follower_.Stop();
  claims_.Stop();
  secrets_.Stop();
  const std::map<ObjectName, std::shared_ptr<Pod>> pods = pods_;
  for (const auto& [name, pod] : pods) StopPod(*pod, GraceOf(*pod->object));
  for (const auto& [name, pod] : pods) co_await pod->ended.SleepFor(absl::InfiniteDuration());
}

env::Task<void> PodRunner::RegisterNode() {
  const ObjectName name{"", options_.node_name};
  Json node = k8s::NewObject(k8s::kNodes, name);
  const k8s::ApplyOptions options{kKubeletManager};
  const StatusOr<Json> made = co_await client_.Apply(k8s::kNodes, node, options);
  const int64_t now_ms = env_.clock.WallTimeMs();
  node["status"] = {{"addresses", {{{"type", "InternalIP"}, {"address", options_.host_ip}}}},
                    {"conditions",
                     {{{"type", "Ready"},
                       {"status", "True"},
                       {"reason", "LocalMode"},
                       {"message", "The Node represents the local machine."},
                       {"lastTransitionTime", k8s::FormatTime(now_ms)}}}}};
  const k8s::ApplyOptions by_kubelet{kKubeletManager, true, k8s::Subresource::kStatus};
  const StatusOr<Json> status_update = co_await client_.Apply(k8s::kNodes, node, by_kubelet);
  if (!made.ok() || !status_update.ok())
    log::Warning("pods", "Cannot register the local Node: {}",
                 Message(made.ok() ? status_update.status() : made.status()));
}

void PodRunner::StopPod(Pod& pod, absl::Duration grace) {
  pod.stop.Stop();
  for (const auto& container : pod.init_containers) container->Stop(grace);
  for (const auto& container : pod.containers) container->Stop(grace);
}

void PodRunner::OnPod(const ObjectName& name, const std::shared_ptr<const Json>& object) {
  const auto found = pods_.find(name);
  if (found == pods_.end()) {
    if (object != nullptr) Begin(name, object);
    return;
  }
  const std::shared_ptr<Pod> pod = found->second;
  if (object == nullptr || UidOf(*object) != pod->uid) {
    // The Pod was force-deleted. A new Pod with the same name starts after this one has ended.
    pod->deleting = true;
    return StopPod(*pod, absl::ZeroDuration());
  }
  const auto annotations = [](const Json& of) { return of["metadata"].value("annotations", Json()); };
  const bool annotated = annotations(*object) != annotations(*pod->object);
  pod->object = object;
  if (annotated && (pod->begun || !pod->init_containers.empty())) env::Spawn(executor_, RefreshFiles(pod));
  // The node controller marks the Pods of a silent kubelet as not ready, which the kubelet must correct.
  if (is_only_kubelet() && k8s::ReadyStatus(*object) == "False" && pod->conditions["Ready"].first == "True") {
    pod->conditions.erase("Ready");
    MarkChanged(pod);
  }
  if (!IsDeleting(*object)) return;
  if (!std::exchange(pod->deleting, true)) MarkChanged(pod);
  StopPod(*pod, absl::Seconds(k8s::FindInt(*object, "metadata.deletionGracePeriodSeconds", 0)));
}

void PodRunner::Begin(const ObjectName& name, const std::shared_ptr<const Json>& object) {
  if (stop_.stopped()) return;
  auto pod = std::make_shared<Pod>();
  pod->name = name;
  pod->uid = UidOf(*object);
  pod->object = object;
  pod->claims = DependenciesOf(*object).claims;
  pod->start_time_ms = env_.clock.WallTimeMs();
  const std::string before = k8s::FindString(*object, "status.podIP");
  if (!before.empty() && !addresses_.contains(name) && !Taken(before)) addresses_[name] = before;
  pod->ip = is_only_kubelet() ? options_.assign_address(*object) : AddressOf(name);
  pod->deleting = IsDeleting(*object);
  if (pod->deleting) pod->stop.Stop();
  pods_[name] = pod;
  env::Spawn(executor_, RunPod(pod));
}

bool PodRunner::Taken(const std::string& address) const {
  return std::any_of(addresses_.begin(), addresses_.end(),
                     [&](const auto& other) { return other.second == address; });
}

const std::string& PodRunner::AddressOf(const ObjectName& name) {
  std::string& address = addresses_[name];
  if (address.empty()) {
    address = ChooseLoopbackAddress(options_.data_directory, name,
                                    [this](const std::string& candidate) { return Taken(candidate); });
  }
  return address;
}

env::Task<void> PodRunner::RunPod(std::shared_ptr<Pod> pod) {
  if (k8s::FindString(*pod->object, "spec.nodeName").empty()) {
    const Json patch = {{"spec", {{"nodeName", options_.node_name}}}};
    const Status bound = co_await k8s::Patch(&client_, k8s::kPods, pod->name, patch);
    if (!bound.ok())
      log::Warning("pods", "Cannot bind Pod {} to the local Node: {}", k8s::ToString(pod->name),
                   Message(bound));
  }
  MarkChanged(pod);
  if (co_await Prepare(pod)) {
    while (pod->containers_left > 0) co_await pod->ended.SleepFor(absl::InfiniteDuration());
  }
  pod->ended.Stop();
  // A Pod that has terminated remains in the store until it is deleted.
  while (!pod->deleting && !stop_.stopped()) {
    co_await pod->stop.SleepFor(absl::InfiniteDuration());
    if (!pod->deleting) co_return;
  }
  if (pod->deleting) co_await Remove(pod);
}

env::Task<void> PodRunner::Remove(std::shared_ptr<Pod> pod) {
  k8s::DeleteOptions options;
  options.uid = pod->uid;
  options.grace_period_s = 0;
  for (;;) {
    const Status deleted = co_await client_.Delete(k8s::kPods, pod->name, options);
    if (deleted.ok() || absl::IsNotFound(deleted) || absl::IsAborted(deleted)) break;
    log::Warning("pods", "Cannot delete Pod {}: {}", k8s::ToString(pod->name), Message(deleted));
    const bool stopped = co_await stop_.SleepFor(kRetryDelay);
    if (stopped) co_return;
  }
  secrets_.Unmount(pod->name);
  const std::string directory = PodDirectory(options_.data_directory, pod->name);
  env::FileSystem& files = env_.file_system;
  absl::AnyInvocable<Status()> remove = [&files, directory] { return files.RemoveRecursively(directory); };
  const Status removed = co_await env::RunBlocking<Status>(env_.blocking_pool, std::move(remove));
  if (!removed.ok()) log::Warning("pods", "{}", Message(removed));
  pods_.erase(pod->name);
  // Start a new Pod with the same name if one was created in the meantime.
  const auto next = pod_follower_.objects().find(pod->name);
  if (next != pod_follower_.objects().end() && UidOf(*next->second) != pod->uid)
    Begin(pod->name, next->second);
}

env::Task<StatusOr<PodPlan>> PodRunner::Plan(std::shared_ptr<Pod> pod) {
  const PodDependencies needs = DependenciesOf(*pod->object);
  for (const std::string& claim : needs.claims) {
    const ObjectName name{pod->name.ns, claim};
    DOHLE_CO_ASSIGN_OR_RETURN(const Json found, co_await client_.Get(k8s::kPersistentVolumeClaims, name));
    if (IsDeleting(found) && !pod->begun) co_return UnavailableError("the claim {} is being deleted", claim);
    if (k8s::FindString(found, "status.phase") != "Bound")
      co_return UnavailableError("the claim {} is not bound yet", claim);
  }
  std::map<std::string, Json> maps;
  for (const auto& [map, optional] : needs.config_maps) {
    const ObjectName name{pod->name.ns, map};
    StatusOr<Json> found = co_await client_.Get(k8s::kConfigMaps, name);
    if (optional && absl::IsNotFound(found.status())) continue;
    DOHLE_CO_ASSIGN_OR_RETURN(maps[map], std::move(found));
  }
  PodContext pod_context;
  pod_context.data_directory = options_.data_directory;
  pod_context.program_directory = options_.program_directory;
  pod_context.pod_ip = pod->ip;
  pod_context.host_ip = options_.host_ip;
  pod_context.node_name = options_.node_name;
  pod_context.config_map = [&maps](const std::string& name) -> const Json* {
    const auto found = maps.find(name);
    return found == maps.end() ? nullptr : &found->second;
  };
  pod_context.allows_init_containers = is_only_kubelet();
  if (!is_only_kubelet()) {
    pod_context.address_of = [this, ns = pod->name.ns](const std::string& name) {
      return AddressOf({ns, name});
    };
  }
  co_return PlanPod(*pod->object, pod_context);
}

Status PodRunner::CheckCapacity() const {
  const auto running = std::count_if(pods_.begin(), pods_.end(),
                                     [](const auto& entry) { return entry.second->containers_left > 0; });
  if (static_cast<size_t>(running) < kMaxPods) return OkStatus();
  return MakeStatus(StatusCode::kResourceExhausted,
                    "Local mode runs at most {} Pods. This Pod starts when another one has ended.", kMaxPods);
}

Status PodRunner::WriteFiles(const PodPlan& plan) {
  for (const std::string& directory : plan.directories)
    DOHLE_RETURN_IF_ERROR(env_.file_system.CreateDirectories(directory));
  for (const auto& [path, content] : plan.files)
    DOHLE_RETURN_IF_ERROR(env_.file_system.WriteFileAtomically(path, content));
  return OkStatus();
}

env::Task<void> PodRunner::RefreshFiles(std::shared_ptr<Pod> pod) {
  do {
    const StatusOr<PodPlan> plan = co_await Plan(pod);
    if (pod->stop.stopped() || (plan.ok() && WriteFiles(*plan).ok())) co_return;
  } while (!co_await pod->stop.SleepFor(kRetryDelay));
}

env::Task<bool> PodRunner::Prepare(std::shared_ptr<Pod> pod) {
  constexpr Backoff kPrepareBackoff{absl::Milliseconds(20), kRetryDelay};
  int failures = 0;
  while (!pod->stop.stopped()) {
    pod->planning = true;
    const StatusOr<PodPlan> plan = co_await Plan(pod);
    pod->planning = false;
    Status status = plan.ok() ? CheckCapacity() : plan.status();
    if (status.ok()) status = secrets_.Mount(pod->name, plan->secrets);
    if (status.ok()) status = WriteFiles(*plan);
    if (pod->stop.stopped()) break;
    if (status.ok() && pod->init_containers.size() < plan->init_containers.size()) {
      const std::shared_ptr<ContainerRunner> container =
          NewContainer(pod, plan->init_containers[pod->init_containers.size()], RestartPolicy::kOnFailure);
      pod->init_containers.push_back(container);
      pod->reason = "PodInitializing";
      pod->message.clear();
      co_await container->Run();
      continue;  // The variables of the next container follow the annotations that the Pod has by now.
    }
    if (status.ok()) {
      StartContainers(pod, *plan);
      co_return true;
    }
    const std::string message(Message(status));
    if (message != pod->message) {
      const bool wrong = status.code() == StatusCode::kInvalidArgument;
      pod->reason = wrong ? "CreateContainerConfigError" : "ContainerCreating";
      pod->message = message;
      if (wrong || absl::IsResourceExhausted(status))
        log::Error("pods", "Cannot start Pod {}: {}", k8s::ToString(pod->name), message);
      MarkChanged(pod);
    }
    co_await pod->stop.SleepFor(kPrepareBackoff.Delay(failures++));
  }
  co_return false;
}

std::shared_ptr<ContainerRunner> PodRunner::NewContainer(const std::shared_ptr<Pod>& pod,
                                                         const ContainerPlan& container,
                                                         RestartPolicy policy) {
  ContainerRunner::Settings settings;
  settings.plan = container;
  settings.pod_ip = pod->ip;
  settings.label = k8s::ToString(pod->name) + "/" + container.name;
  settings.restart_policy = policy;
  settings.liveness_grace = GraceOf(*pod->object);
  settings.restarts = RestartsOf(*pod->object, container.name);
  const std::weak_ptr<Pod> weak = pod;
  // Prepare() or RunContainer() keeps the Pod alive while its container runs.
  settings.plan_again = [this, weak] { return Plan(weak.lock()); };
  return std::make_shared<ContainerRunner>(env_, executor_, launcher_, std::move(settings), [this, weak] {
    if (const auto p = weak.lock()) MarkChanged(p);
  });
}

void PodRunner::StartContainers(const std::shared_ptr<Pod>& pod, const PodPlan& plan) {
  pod->begun = true;
  pod->containers_left = plan.containers.size();
  for (const ContainerPlan& container : plan.containers)
    pod->containers.push_back(NewContainer(pod, container, PolicyOf(*pod->object)));
  const auto containers = pod->containers;
  for (const auto& container : containers) env::Spawn(executor_, RunContainer(pod, container));
}

env::Task<void> PodRunner::RunContainer(std::shared_ptr<Pod> pod,
                                        std::shared_ptr<ContainerRunner> container) {
  co_await container->Run();
  if (--pod->containers_left == 0) pod->ended.Stop();
}

void PodRunner::MarkChanged(const std::shared_ptr<Pod>& pod) {
  pod->changed = true;
  if (!std::exchange(pod->writing, true)) env::Spawn(executor_, WriteStatus(pod));
}

env::Task<void> PodRunner::WriteStatus(std::shared_ptr<Pod> pod) {
  while (std::exchange(pod->changed, false)) {
    const k8s::ObjectMeta meta{pod->name, pod->uid};
    const Status written =
        co_await k8s::ApplyStatus(&client_, k8s::kPods, meta, StatusOf(*pod), kKubeletManager);
    if (written.ok() || absl::IsNotFound(written) || absl::IsAborted(written)) continue;
    log::Warning("pods", "Cannot update the status of Pod {}: {}", k8s::ToString(pod->name),
                 Message(written));
    pod->changed = true;
    const bool stopped = co_await stop_.SleepFor(kRetryDelay);
    if (stopped) break;
  }
  pod->writing = false;
}

Json PodRunner::ConditionsOf(Pod& pod, bool ready) const {
  const std::pair<const char*, bool> conditions[] = {
      {"PodScheduled", true}, {"Initialized", pod.begun}, {"ContainersReady", ready}, {"Ready", ready}};
  Json list = Json::array();
  for (const auto& [type, holds] : conditions) {
    const std::string status = holds ? "True" : "False";
    auto& [last, since_ms] = pod.conditions[type];
    if (last != status) {
      last = status;
      since_ms = env_.clock.WallTimeMs();
    }
    Json condition = {{"type", type}, {"status", status}, {"lastTransitionTime", k8s::FormatTime(since_ms)}};
    if (!holds) {
      condition["reason"] = pod.begun ? "ContainersNotReady" : pod.reason;
      if (!pod.begun) condition["message"] = pod.message;
    }
    list.push_back(std::move(condition));
  }
  return list;
}

Json PodRunner::StatusOf(Pod& pod) const {
  const auto all = [&](auto holds) {
    return !pod.containers.empty() && std::all_of(pod.containers.begin(), pod.containers.end(), holds);
  };
  const bool ready = all([](const auto& container) { return container->ready(); }) && !pod.deleting;
  const bool ended = all([](const auto& container) { return container->ended(); }) && !stop_.stopped();
  const bool succeeded = all([](const auto& container) { return container->succeeded(); });
  std::string phase = pod.begun ? "Running" : "Pending";
  if (ended) phase = succeeded ? "Succeeded" : "Failed";
  Json containers = Json::array();
  for (const auto& container : pod.containers) containers.push_back(container->StatusJson());
  if (!pod.begun) {
    for (const Json& spec : k8s::FindList(*pod.object, "spec.containers")) {
      containers.push_back({{"name", k8s::FindString(spec, "name")},
                            {"image", k8s::FindString(spec, "image")},
                            {"imageID", ""},
                            {"ready", false},
                            {"restartCount", 0},
                            {"state", {{"waiting", {{"reason", pod.reason}, {"message", pod.message}}}}}});
    }
  }
  return {{"phase", phase},
          {"podIP", pod.ip},
          {"podIPs", {{{"ip", pod.ip}}}},
          {"hostIP", options_.host_ip},
          {"startTime", k8s::FormatTime(pod.start_time_ms)},
          {"conditions", ConditionsOf(pod, ready)},
          {"containerStatuses", std::move(containers)}};
}

bool PodRunner::ClaimInUse(const ObjectName& name) const {
  return std::any_of(pods_.begin(), pods_.end(), [&](const auto& entry) {
    const Pod& pod = *entry.second;
    return (pod.begun || pod.planning) && pod.name.ns == name.ns &&
           std::find(pod.claims.begin(), pod.claims.end(), name.name) != pod.claims.end();
  });
}

}  // namespace dohle::local
