#include "operator/reconcile/decide/adoption/oversized_objects.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/error_cause.h"
#include "lib/env/executor.h"
#include "lib/env/sleep.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object_filter.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/ownership/finalizers.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kReleasesPerNamespace = 64;
constexpr int kReleaseAttempts = 8;
constexpr Backoff kReleaseBackoff{absl::Seconds(1), absl::Seconds(15)};

// Returns true if the removal should be retried after `failure`. A conflict needs no retry, because the watch
// delivers the changed object again. Neither does a cancelled write, which means that another operator is the
// leader or that this one is stopping.
bool MayReleaseLater(const Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) ||
         absl::IsResourceExhausted(failure);
}

// Returns the operator's finalizer for objects of `kind`, or "" if it has none.
std::string_view OwnFinalizerOf(const k8s::Resource& kind) {
  if (kind == k8s::kTopics) return api::kTopicFinalizer;
  if (kind == k8s::kClusters) return api::kStorageFinalizer;
  return kind == k8s::kPersistentVolumeClaims ? kClaimFinalizer : std::string_view();
}

}  // namespace

void OversizedObjects::OnIgnored(const k8s::Resource& kind, const k8s::Json& object) {
  if (k8s::CheckNotPlaceholder(object).ok() || !object.contains("metadata")) return;
  k8s::Json readable;
  readable["metadata"] = object.at("metadata");
  StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(readable);
  const std::string_view finalizer = OwnFinalizerOf(kind);
  if (!meta.ok() || !meta->deleting() || finalizer.empty() || !meta->HasFinalizer(finalizer)) return;
  size_t& releasing = releasing_[meta->name.ns];
  if (releasing == kReleasesPerNamespace) return;
  ++releasing;
  env::Spawn(*env::Executor::Current(), Release(kind, *std::move(meta)));
}

env::Task<void> OversizedObjects::Release(k8s::Resource kind, k8s::ObjectMeta meta) {
  for (int attempt = 1;; ++attempt) {
    const Status released = co_await TryRelease(kind, meta);
    if (!MayReleaseLater(released) || attempt == kReleaseAttempts) break;
    co_await env::Sleep(kReleaseBackoff.Delay(attempt - 1));
  }
  if (--releasing_.at(meta.name.ns) == 0) releasing_.erase(meta.name.ns);
}

env::Task<Status> OversizedObjects::TryRelease(const k8s::Resource& kind, const k8s::ObjectMeta& meta) {
  const bool is_claim = kind == k8s::kPersistentVolumeClaims;
  if (is_claim) {
    const k8s::ListOptions options{.ns = meta.name.ns, .limit = 1};
    DOHLE_CO_ASSIGN_OR_RETURN(const k8s::ListPage clusters, co_await client_.List(k8s::kClusters, options));
    if (!clusters.items.empty() || !clusters.continue_token.empty()) co_return OkStatus();
  }
  k8s::Json patch = FinalizerPatch(meta, OwnFinalizerOf(kind), false);
  const Status patched = co_await k8s::Patch(&client_, kind, meta.name, std::move(patch));
  // The response contains the oversized object, so the client reports an error even if the patch has
  // succeeded.
  if (!patched.ok() && CauseOf(patched) != ErrorCause::kOversizedResponse) co_return patched;
  if (!is_claim) {
    events_.Warning(kind, meta, "DataLeftBehind", "Delete",
                    fmt::format("Deleted no data, because this {} is too large to be read.", kind.kind));
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
