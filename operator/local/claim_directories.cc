#include "operator/local/claim_directories.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/k8s/resource.h"
#include "operator/local/object_fields.h"
#include "operator/local/pod_plan.h"
#include "operator/local/pod_runner.h"

namespace dohle::local {
namespace {

using k8s::Json;
using k8s::ObjectName;

constexpr const char* kProtection = "kubernetes.io/pvc-protection";
constexpr const char* kVolumeProtection = "kubernetes.io/pv-protection";
constexpr absl::Duration kClaimRetryDelay = absl::Seconds(1);
constexpr absl::Duration kRemovalRetryDelay = absl::Seconds(10);
constexpr absl::Duration kUseInterval = absl::Milliseconds(100);

bool IsProtected(const Json& claim) { return HasFinalizer(claim, kProtection); }

std::string VolumeNameOf(const Json& claim) {
  const std::string named = k8s::FindString(claim, "spec.volumeName");
  return named.empty() ? "pvc-" + UidOf(claim) : named;
}

std::string ReleasedDirectory(const std::string& data_directory, const std::string& volume) {
  return env::JoinPath(env::JoinPath(data_directory, "released"), volume);
}

bool IsReclaimable(const Json& volume) {
  return k8s::FindString(volume, "status.phase") == "Released" &&
         (IsDeleting(volume) || k8s::FindString(volume, "spec.persistentVolumeReclaimPolicy") == "Delete");
}

// Does nothing if `from` does not exist. The call is synchronous, so that no other claim can get in between.
Status MoveVolume(env::FileSystem& files, const std::string& from, const std::string& to) {
  if (!files.Exists(from)) return OkStatus();
  DOHLE_RETURN_IF_ERROR(files.CreateDirectories(env::ParentPath(to)));
  DOHLE_RETURN_IF_ERROR(files.Rename(from, to));
  DOHLE_RETURN_IF_ERROR(files.SyncDirectory(env::ParentPath(to)));
  return files.SyncDirectory(env::ParentPath(from));
}

// Returns a patch that adds or removes `finalizer`. It applies only to this resource version of the object.
Json ProtectionPatch(const Json& object, const char* finalizer, bool keep) {
  Json rest = FinalizersExcept(object, finalizer);
  if (keep) rest.push_back(finalizer);
  Json patch = {{"metadata", {{"resourceVersion", k8s::FindString(object, "metadata.resourceVersion")}}}};
  patch["metadata"]["finalizers"] = rest.empty() ? Json(nullptr) : std::move(rest);
  return patch;
}

env::Task<Status> WriteClaimStatus(k8s::Client* client, const Json& claim, Json status) {
  return k8s::ApplyStatus(client, k8s::kPersistentVolumeClaims, {k8s::NameOf(claim), UidOf(claim)},
                          std::move(status), kKubeletManager);
}

// Any class is accepted until the manifests define a StorageClass.
bool LacksClass(const Json& claim, const std::vector<Json>& classes) {
  const std::string name = k8s::FindString(claim, "spec.storageClassName");
  if (name.empty() || classes.empty() || k8s::FindString(claim, "status.phase") == "Bound") return false;
  return std::ranges::none_of(classes, [&](const Json& one) { return k8s::NameOf(one).name == name; });
}

}  // namespace

ClaimDirectories::ClaimDirectories(env::Env& env, env::Executor& executor, k8s::Client& client,
                                   std::string data_directory, InUse in_use)
    : env_(env),
      executor_(executor),
      client_(client),
      data_directory_(std::move(data_directory)),
      in_use_(std::move(in_use)),
      follower_(client, env.random, k8s::kPersistentVolumeClaims,
                [this](const auto& name, const auto& object) { OnClaim(name, object); }),
      volumes_(client, env.random, k8s::kPersistentVolumes, [this](const auto& name, const auto& volume) {
        if (volume != nullptr && IsReclaimable(*volume) && reclaiming_.insert(name).second)
          env::Spawn(executor_, Reclaim(name));
      }) {}

env::Task<void> ClaimDirectories::Run() {
  env::Spawn(executor_, volumes_.Run());
  return follower_.Run();
}

void ClaimDirectories::Stop() {
  stop_.Stop();
  follower_.Stop();
  volumes_.Stop();
}

void ClaimDirectories::OnClaim(const ObjectName& name, const std::shared_ptr<const Json>& object) {
  const std::shared_ptr<const Json> before = std::exchange(last_seen_[name], object);
  if (object == nullptr) {
    last_seen_.erase(name);
    if (before != nullptr) env::Spawn(executor_, Forget(name, before));
  } else if (!IsDeleting(*object)) {
    env::Spawn(executor_, Bind(name, object));
  } else if (FinalizersExcept(*object, kProtection).empty() && releasing_.insert(UidOf(*object)).second) {
    env::Spawn(executor_, Release(name, object));
  }
}

env::Task<Status> ClaimDirectories::WriteVolume(std::shared_ptr<const Json> claim, std::string phase) {
  const ObjectName name{"", VolumeNameOf(*claim)}, owner = k8s::NameOf(*claim);
  Json sized;
  sized["spec"]["capacity"]["storage"] = k8s::FindString(*claim, "spec.resources.requests.storage");
  StatusOr<Json> volume =
      co_await client_.MergePatch(k8s::kPersistentVolumes, name, sized, k8s::Subresource::kNone);
  if (absl::IsNotFound(volume.status())) {
    Json created = k8s::NewObject(k8s::kPersistentVolumes, name);
    created.merge_patch(sized);
    created["metadata"]["finalizers"] = Json::array({kVolumeProtection});
    Json& spec = created["spec"];
    spec["persistentVolumeReclaimPolicy"] = "Delete";
    spec["storageClassName"] = k8s::FindString(*claim, "spec.storageClassName");
    spec["claimRef"] = {{"namespace", owner.ns}, {"name", owner.name}, {"uid", UidOf(*claim)}};
    volume = co_await client_.Create(k8s::kPersistentVolumes, std::move(created));
  }
  if (!volume.ok()) co_return volume.status();
  const k8s::ObjectMeta meta{name, UidOf(*volume)};
  Json status;
  status["phase"] = std::move(phase);
  co_return co_await k8s::ApplyStatus(&client_, k8s::kPersistentVolumes, meta, std::move(status),
                                      kKubeletManager);
}

env::Task<Status> ClaimDirectories::TryBind(ObjectName name, std::shared_ptr<const Json> object) {
  // The phase changes first, so that no crash can leave the data in the care of a released volume.
  DOHLE_CO_RETURN_IF_ERROR(co_await WriteVolume(object, "Bound"));
  const std::string volume = VolumeNameOf(*object), directory = ClaimDirectory(data_directory_, name);
  DOHLE_CO_RETURN_IF_ERROR(
      MoveVolume(env_.file_system, ReleasedDirectory(data_directory_, volume), directory));
  DOHLE_CO_RETURN_IF_ERROR(env_.file_system.CreateDirectories(directory));
  if (!IsProtected(*object) || k8s::FindString(*object, "spec.volumeName").empty()) {
    Json patch = ProtectionPatch(*object, kProtection, true);
    patch["spec"]["volumeName"] = volume;
    DOHLE_CO_RETURN_IF_ERROR(co_await k8s::Patch(&client_, k8s::kPersistentVolumeClaims, name, patch));
  }
  const std::string size = k8s::FindString(*object, "spec.resources.requests.storage");
  const Json bound = {{"phase", "Bound"}, {"capacity", {{"storage", size}}}};
  co_return co_await WriteClaimStatus(&client_, *object, bound);
}

env::Task<void> ClaimDirectories::Bind(ObjectName name, std::shared_ptr<const Json> object) {
  const bool bound = k8s::FindString(*object, "status.phase") == "Bound" &&
                     k8s::FindString(*object, "status.capacity.storage") ==
                         k8s::FindString(*object, "spec.resources.requests.storage");
  if (bound && IsProtected(*object) && !k8s::FindString(*object, "spec.volumeName").empty()) co_return;
  const k8s::ListOptions all;
  const StatusOr<k8s::ListPage> classes = co_await client_.List(k8s::kStorageClasses, all);
  if (classes.ok() && LacksClass(*object, classes->items)) {
    co_await AwaitClass(name, object);
    co_return;
  }
  const Status status = co_await TryBind(name, object);
  // If the claim has changed or was deleted, the watch reports that next.
  if (status.ok() || status.code() == StatusCode::kAborted || status.code() == StatusCode::kNotFound)
    co_return;
  log::Error("pods", "Cannot bind the claim {}: {}", k8s::ToString(name), Message(status));
  const bool stopped = co_await stop_.SleepFor(kClaimRetryDelay);
  if (stopped) co_return;
  const auto now = follower_.objects().find(name);
  if (now != follower_.objects().end()) OnClaim(name, now->second);
}

env::Task<void> ClaimDirectories::AwaitClass(ObjectName name, std::shared_ptr<const Json> object) {
  if (k8s::FindString(*object, "status.phase") != "Pending") {
    const Json pending = {{"phase", "Pending"}};
    const Status updated = co_await WriteClaimStatus(&client_, *object, pending);
    if (updated.ok()) co_return;  // The watch reports the claim again.
  }
  const bool stopped = co_await stop_.SleepFor(kClaimRetryDelay);
  if (stopped) co_return;
  const auto now = follower_.objects().find(name);
  if (now != follower_.objects().end() && now->second == object) OnClaim(name, object);
}

env::Task<bool> ClaimDirectories::WaitUntilFree(ObjectName name) {
  while (in_use_(name)) {
    const bool stopped = co_await stop_.SleepFor(kUseInterval);
    if (stopped) co_return true;
  }
  co_return false;
}

env::Task<Status> ClaimDirectories::Detach(std::shared_ptr<const Json> claim) {
  const ObjectName name = k8s::NameOf(*claim);
  Status detached = MoveVolume(env_.file_system, ClaimDirectory(data_directory_, name),
                               ReleasedDirectory(data_directory_, VolumeNameOf(*claim)));
  if (detached.ok()) detached = co_await WriteVolume(claim, "Released");
  if (!detached.ok())
    log::Warning("pods", "Cannot release the volume of claim {}: {}", k8s::ToString(name), Message(detached));
  co_return detached;
}

env::Task<void> ClaimDirectories::Release(ObjectName name, std::shared_ptr<const Json> object) {
  const std::string uid = UidOf(*object);
  const bool stopped = co_await WaitUntilFree(name);
  if (stopped) co_return;
  for (;;) {
    // If a user has removed the finalizer in the meantime, the directory may belong to a new claim.
    const auto current = follower_.objects().find(name);
    if (current == follower_.objects().end() || UidOf(*current->second) != uid) break;
    const Status detached = co_await Detach(object);
    if (detached.ok()) break;
    const bool ended = co_await stop_.SleepFor(kRemovalRetryDelay);
    if (ended) co_return;
  }
  for (;;) {
    const StatusOr<Json> claim = co_await client_.Get(k8s::kPersistentVolumeClaims, name);
    const bool there = claim.ok() && UidOf(*claim) == uid && IsProtected(*claim);
    if (claim.ok() ? !there : absl::IsNotFound(claim.status())) break;
    if (there) {
      const Json patch = ProtectionPatch(*claim, kProtection, false);
      const Status freed = co_await k8s::Patch(&client_, k8s::kPersistentVolumeClaims, name, patch);
      if (freed.ok()) break;
    }
    const bool ended = co_await stop_.SleepFor(kClaimRetryDelay);
    if (ended) co_return;
  }
  releasing_.erase(uid);
}

env::Task<void> ClaimDirectories::Forget(ObjectName name, std::shared_ptr<const Json> object) {
  const bool stopped = co_await WaitUntilFree(name);
  if (stopped) co_return;
  // If a new claim with this name has appeared in the meantime, the directory belongs to that claim.
  if (follower_.objects().contains(name) || !env_.file_system.Exists(ClaimDirectory(data_directory_, name)))
    co_return;
  // A failure is only logged, because there is no claim left to keep.
  (co_await Detach(object)).IgnoreError();
}

env::Task<void> ClaimDirectories::Reclaim(ObjectName name) {
  const std::string directory = ReleasedDirectory(data_directory_, name.name);
  for (;;) {
    const StatusOr<Json> volume = co_await client_.Get(k8s::kPersistentVolumes, name);
    if (!volume.ok() || !IsReclaimable(*volume)) break;
    env::FileSystem& files = env_.file_system;
    absl::AnyInvocable<Status()> remove = [&files, directory] { return files.RemoveRecursively(directory); };
    Status status = co_await env::RunBlocking<Status>(env_.blocking_pool, std::move(remove));
    const Json patch = ProtectionPatch(*volume, kVolumeProtection, false);
    const k8s::DeleteOptions options{UidOf(*volume)};
    if (status.ok()) status = co_await k8s::Patch(&client_, k8s::kPersistentVolumes, name, patch);
    if (status.ok()) status = co_await client_.Delete(k8s::kPersistentVolumes, name, options);
    if (status.ok() || absl::IsNotFound(status)) break;
    if (absl::IsAborted(status)) continue;
    log::Warning("pods", "Cannot erase the volume in {}: {}", directory, Message(status));
    const bool stopped = co_await stop_.SleepFor(kRemovalRetryDelay);
    if (stopped) co_return;
  }
  reclaiming_.erase(name);
}

}  // namespace dohle::local
