#include "operator/reconcile/common/ownership/finalizers.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/count_text.h"
#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/sleep.h"
#include "operator/api/kinds.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/ownership/ownership.h"

namespace dohle::reconcile {
namespace {

constexpr int kMaxRemovalPasses = 30;
constexpr size_t kRemovalsInFlight = 16;

env::Task<void> RemoveOneFinalizer(k8s::Client* client, k8s::Resource kind, std::string_view finalizer,
                                   const k8s::ObjectMeta* meta, int64_t* removed, Status* error) {
  const Status patched =
      co_await k8s::Patch(client, kind, meta->name, FinalizerPatch(*meta, finalizer, false));
  if (patched.ok()) {
    ++*removed;
  } else {
    *error = patched;
  }
}

// Removes the deleted claims from `claims` and returns their names, because removing their finalizer could
// erase data that is still needed. A claim stays in the list if its namespace is known to be deleted too.
env::Task<std::vector<k8s::ObjectName>> SpareDeletedClaims(k8s::Client* client,
                                                           std::vector<k8s::ObjectMeta>* claims) {
  std::vector<k8s::ObjectName> spared;
  for (k8s::ObjectMeta& claim : std::exchange(*claims, {})) {
    StatusOr<bool> releasable = true;
    if (claim.deleting())
      releasable = co_await IsTornDown(client, k8s::kPersistentVolumeClaims, claim.name.ns);
    if (releasable.value_or(false)) {
      claims->push_back(std::move(claim));
    } else {
      spared.push_back(claim.name);
    }
  }
  co_return spared;
}

// The result of one attempt to remove a finalizer from the objects of one kind.
struct RemovalPass {
  size_t attempted = 0;
  int64_t removed = 0;
  std::vector<k8s::ObjectName> spared;
  Status error;
};

env::Task<RemovalPass> RemoveFinalizersOnce(k8s::Client* client, k8s::Resource kind,
                                            std::string_view finalizer, std::string ns, bool only_deleted) {
  std::vector<k8s::ObjectMeta> objects;
  const auto keep = [&](const k8s::Json& item) {
    // An oversized object is listed as a placeholder, which ReadMeta() would refuse. Its finalizer must be
    // removed too, so pass only its metadata.
    k8s::Json readable;
    if (const k8s::Json* metadata = k8s::Find(item, "metadata")) readable["metadata"] = *metadata;
    StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(readable);
    if (!meta.ok() || !meta->HasFinalizer(finalizer) || (only_deleted && !meta->deleting())) return;
    meta->annotations = {};  // They can be large, and there can be thousands of Topics.
    objects.push_back(*std::move(meta));
  };
  const k8s::ListOptions options{.ns = std::move(ns)};
  const auto listed = co_await k8s::ListEach(client, kind, options, keep);
  RemovalPass pass;
  if (!listed.ok()) {
    if (!absl::IsNotFound(listed.status())) pass.error = listed.status();
    co_return pass;
  }
  if (finalizer == kClaimFinalizer) pass.spared = co_await SpareDeletedClaims(client, &objects);
  pass.attempted = objects.size();
  const auto remove = [&](size_t i) {
    return RemoveOneFinalizer(client, kind, finalizer, &objects[i], &pass.removed, &pass.error);
  };
  co_await env::ForEachBounded(objects.size(), kRemovalsInFlight, remove);
  co_return pass;
}

struct FinalizedKind {
  k8s::Resource resource;
  std::string_view finalizer;
};

std::vector<FinalizedKind> FinalizedKinds() {
  std::vector<FinalizedKind> kinds = {{k8s::kPersistentVolumeClaims, kClaimFinalizer}};
  for (const api::Kind& kind : api::Kinds()) {
    if (!kind.finalizer.empty()) kinds.push_back({kind.resource, kind.finalizer});
  }
  return kinds;
}

env::Task<void> RemoveAndLogFinalizers(k8s::Client* client, FinalizedKind kind, std::string ns,
                                       Status* error) {
  const StatusOr<int64_t> removed = co_await RemoveFinalizers(client, kind.resource, kind.finalizer, ns);
  error->Update(removed.status());
  if (!removed.ok()) co_return;
  log::Info("operator", "Removed the finalizer from {} in {}.", CountText(*removed, kind.resource.kind),
            ns.empty() ? "all namespaces" : ns);
}

}  // namespace

std::string AdviceForKeptClaim(const k8s::ObjectName& name) {
  return fmt::format(
      "The deleted claim {} keeps its finalizer, because its volume may hold the last copy of records. To "
      "keep the data, first set the reclaim policy of its PersistentVolume to Retain. Once no Pod uses the "
      "claim, remove the finalizer {}, as docs/how-to/recover.md describes.",
      ToString(name), kClaimFinalizer);
}

k8s::Json FinalizerPatch(const k8s::ObjectMeta& meta, std::string_view finalizer, bool present) {
  k8s::Json finalizers = k8s::Json::array();
  for (const std::string& other : meta.finalizers) {
    if (other != finalizer) finalizers.push_back(other);
  }
  if (present) finalizers.push_back(finalizer);
  return {{"metadata",
           {{"uid", meta.uid},
            {"resourceVersion", meta.resource_version},
            {"finalizers", std::move(finalizers)}}}};
}

env::Task<Status> ReleaseClaim(k8s::Client* client, k8s::ObjectName name, k8s::DeleteOptions* deletion) {
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::Json claim, co_await client->Get(k8s::kPersistentVolumeClaims, name));
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ObjectMeta meta, k8s::ReadMeta(claim));
  if (deletion->uid.value_or(meta.uid) != meta.uid ||
      deletion->resource_version.value_or(meta.resource_version) != meta.resource_version)
    co_return absl::AbortedError("the claim has changed");
  if (!meta.HasFinalizer(kClaimFinalizer)) co_return OkStatus();
  const k8s::Json patch = FinalizerPatch(meta, kClaimFinalizer, false);
  DOHLE_CO_ASSIGN_OR_RETURN(
      const k8s::Json released,
      co_await client->MergePatch(k8s::kPersistentVolumeClaims, name, patch, k8s::Subresource::kNone));
  if (deletion->resource_version)
    deletion->resource_version = k8s::FindString(released, "metadata.resourceVersion");
  co_return OkStatus();
}

env::Task<StatusOr<int64_t>> RemoveFinalizers(k8s::Client* client, k8s::Resource kind,
                                              std::string_view finalizer, std::string ns) {
  int64_t removed = 0;
  Status error = MakeStatus(StatusCode::kAborted, "an operator is still running and adds them again");
  // Only a listing without any finalizer proves success, because patches can conflict with other writers.
  for (int passes = 0; passes < kMaxRemovalPasses; ++passes) {
    const RemovalPass pass =
        co_await RemoveFinalizersOnce(client, kind, finalizer, ns, /*only_deleted=*/false);
    removed += pass.removed;
    if (!pass.error.ok()) {
      error = pass.error;
    } else if (pass.attempted == 0) {
      for (const k8s::ObjectName& name : pass.spared)
        log::Warning("operator", "{}", AdviceForKeptClaim(name));
      co_return removed;
    }
    co_await env::Sleep(absl::Seconds(1));
  }
  co_return MakeStatus(error.code(), "cannot remove the finalizers of {}s: {}", kind.kind, Message(error));
}

env::Task<Status> RemoveAllFinalizers(k8s::Client* client, std::vector<std::string> namespaces) {
  if (namespaces.empty()) namespaces.emplace_back();
  const std::vector<FinalizedKind> kinds = FinalizedKinds();
  Status error;
  const auto remove = [&](size_t i) {
    return RemoveAndLogFinalizers(client, kinds[i % kinds.size()], namespaces[i / kinds.size()], &error);
  };
  co_await env::ForEachBounded(kinds.size() * namespaces.size(), kRemovalsInFlight, remove);
  co_return error;
}

env::Task<Status> ReleaseDeletedNamespaces(k8s::Client* client) {
  const k8s::ListOptions options{.selector = {.fields = "status.phase=Terminating"}};
  DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<k8s::Json> namespaces,
                            co_await k8s::ListAll(client, k8s::kNamespaces, options));
  const std::vector<FinalizedKind> kinds = FinalizedKinds();
  Status error;
  for (const k8s::Json& object : namespaces) {
    if (k8s::FindString(object, "metadata.deletionTimestamp").empty()) continue;
    const std::string ns = k8s::NameOf(object).name;
    for (const FinalizedKind& kind : kinds) {
      const RemovalPass pass =
          co_await RemoveFinalizersOnce(client, kind.resource, kind.finalizer, ns, /*only_deleted=*/true);
      // The reconcilers and other operator processes remove the same finalizers, so conflicts and missing
      // objects are expected.
      if (!absl::IsNotFound(pass.error) && !absl::IsAborted(pass.error)) error.Update(pass.error);
      if (pass.removed > 0)
        log::Info("operator", "Released {} of the deleted namespace {}.",
                  CountText(pass.removed, kind.resource.kind), ns);
    }
  }
  co_return error;
}

}  // namespace dohle::reconcile
