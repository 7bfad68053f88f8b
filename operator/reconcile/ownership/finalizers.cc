#include "operator/reconcile/ownership/finalizers.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/sleep.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/ownership/ownership.h"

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

// Takes the claims whose release could erase needed data out of `claims`, and returns their names.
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
  const k8s::ListOptions options{.ns = std::move(ns)};
  int64_t removed = 0;
  Status error = MakeStatus(StatusCode::kAborted, "an operator is still running and adds them again");
  // Only a listing without any finalizer proves success, because patches can conflict with other writers.
  for (int pass = 0; pass < kMaxRemovalPasses; ++pass) {
    std::vector<k8s::ObjectMeta> objects;
    const auto keep = [&](const k8s::Json& item) {
      StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(item);
      if (!meta.ok() || !meta->HasFinalizer(finalizer)) return;
      meta->annotations = {};  // They can be large, and there can be thousands of Topics.
      objects.push_back(*std::move(meta));
    };
    const auto listed = co_await k8s::ListEach(client, kind, options, keep);
    std::vector<k8s::ObjectName> spared;
    if (finalizer == kClaimFinalizer) spared = co_await SpareDeletedClaims(client, &objects);
    if (!listed.ok() && !absl::IsNotFound(listed.status())) {
      error = listed.status();
    } else if (objects.empty()) {
      for (const k8s::ObjectName& name : spared) log::Warning("operator", "{}", AdviceForKeptClaim(name));
      co_return removed;
    } else {
      const auto remove = [&](size_t i) {
        return RemoveOneFinalizer(client, kind, finalizer, &objects[i], &removed, &error);
      };
      co_await env::ForEachBounded(objects.size(), kRemovalsInFlight, remove);
    }
    co_await env::Sleep(absl::Seconds(1));
  }
  co_return MakeStatus(error.code(), "cannot remove the finalizers of {}s: {}", kind.kind, Message(error));
}

}  // namespace dohle::reconcile
