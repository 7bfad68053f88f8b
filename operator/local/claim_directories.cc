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
constexpr absl::Duration kClaimRetryDelay = absl::Seconds(1);
constexpr absl::Duration kRemovalRetryDelay = absl::Seconds(10);
constexpr absl::Duration kUseInterval = absl::Milliseconds(100);

bool IsProtected(const Json& claim) { return HasFinalizer(claim, kProtection); }

// Returns a patch that adds or removes the finalizer. It applies only to this resource version of the claim.
Json ProtectionPatch(const Json& claim, bool keep) {
  Json rest = FinalizersExcept(claim, kProtection);
  if (keep) rest.push_back(kProtection);
  Json patch = {{"metadata", {{"resourceVersion", k8s::FindString(claim, "metadata.resourceVersion")}}}};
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
                [this](const auto& name, const auto& object) { OnClaim(name, object); }) {}

env::Task<void> ClaimDirectories::Run() { return follower_.Run(); }

void ClaimDirectories::Stop() {
  stop_.Stop();
  follower_.Stop();
}

void ClaimDirectories::OnClaim(const ObjectName& name, const std::shared_ptr<const Json>& object) {
  if (object == nullptr) {
    env::Spawn(executor_, Forget(name));
  } else if (IsDeleting(*object)) {
    const std::string uid = UidOf(*object);
    if (releasing_.insert(uid).second) env::Spawn(executor_, Release(name, uid));
  } else {
    env::Spawn(executor_, Bind(name, object));
  }
}

env::Task<Status> ClaimDirectories::TryBind(ObjectName name, std::shared_ptr<const Json> object) {
  DOHLE_CO_RETURN_IF_ERROR(env_.file_system.CreateDirectories(ClaimDirectory(data_directory_, name)));
  if (!IsProtected(*object)) {
    const Json patch = ProtectionPatch(*object, true);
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
  if (bound && IsProtected(*object)) co_return;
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

env::Task<Status> ClaimDirectories::RemoveDirectory(ObjectName name) {
  const std::string directory = ClaimDirectory(data_directory_, name);
  env::FileSystem& files = env_.file_system;
  absl::AnyInvocable<Status()> remove = [&files, directory] { return files.RemoveRecursively(directory); };
  const Status removed = co_await env::RunBlocking<Status>(env_.blocking_pool, std::move(remove));
  if (!removed.ok()) log::Warning("pods", "Cannot remove the directory {}: {}", directory, Message(removed));
  co_return removed;
}

env::Task<void> ClaimDirectories::Release(ObjectName name, std::string uid) {
  const bool stopped = co_await WaitUntilFree(name);
  if (stopped) co_return;
  for (;;) {
    const Status removed = co_await RemoveDirectory(name);
    if (removed.ok()) break;
    const bool ended = co_await stop_.SleepFor(kRemovalRetryDelay);
    if (ended) co_return;
    // If a user has removed the finalizer in the meantime, the directory may belong to a new claim.
    const auto current = follower_.objects().find(name);
    if (current == follower_.objects().end() || UidOf(*current->second) != uid) break;
  }
  for (;;) {
    const StatusOr<Json> claim = co_await client_.Get(k8s::kPersistentVolumeClaims, name);
    const bool there = claim.ok() && UidOf(*claim) == uid && IsProtected(*claim);
    if (claim.ok() ? !there : absl::IsNotFound(claim.status())) break;
    if (there) {
      const Json patch = ProtectionPatch(*claim, false);
      const Status freed = co_await k8s::Patch(&client_, k8s::kPersistentVolumeClaims, name, patch);
      if (freed.ok()) break;
    }
    const bool ended = co_await stop_.SleepFor(kClaimRetryDelay);
    if (ended) co_return;
  }
  releasing_.erase(uid);
}

env::Task<void> ClaimDirectories::Forget(ObjectName name) {
  const bool stopped = co_await WaitUntilFree(name);
  if (stopped) co_return;
  // If a new claim with this name has appeared in the meantime, the directory belongs to that claim.
  if (follower_.objects().contains(name)) co_return;
  // A failure is only logged, because there is no claim left to keep.
  const Status removed = co_await RemoveDirectory(name);
  removed.IgnoreError();
}

}  // namespace dohle::local
