#include "operator/reconcile/ownership/finalizers.h"

#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/env/for_each_bounded.h"
#include "lib/env/sleep.h"

namespace dohle::reconcile {
namespace {

constexpr int kMaxRemovalPasses = 30;
constexpr size_t kRemovalsInFlight = 16;

env::Task<StatusOr<std::vector<k8s::ObjectMeta>>> ListFinalized(k8s::Client* client, k8s::Resource kind,
                                                                std::string_view finalizer, std::string ns) {
  std::vector<k8s::ObjectMeta> objects;
  std::string continue_token;
  do {
    k8s::ListOptions options;
    options.ns = ns;
    options.continue_token = continue_token;
    const StatusOr<k8s::ListPage> page = co_await client->List(kind, std::move(options));
    if (absl::IsNotFound(page.status())) break;
    if (!page.ok()) co_return page.status();
    for (const k8s::Json& item : page->items) {
      StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(item);
      if (!meta.ok() || !meta->HasFinalizer(finalizer)) continue;
      meta->annotations = {};  // They can be large, and there can be thousands of Topics.
      objects.push_back(*std::move(meta));
    }
    continue_token = page->continue_token;
  } while (!continue_token.empty());
  co_return objects;
}

env::Task<void> RemoveOneFinalizer(k8s::Client* client, k8s::Resource kind, std::string_view finalizer,
                                   const k8s::ObjectMeta* meta, int64_t* removed, Status* error) {
  k8s::Json patch = FinalizerPatch(*meta, finalizer, false);
  k8s::ObjectName name = meta->name;
  const StatusOr<k8s::Json> patched =
      co_await client->MergePatch(kind, std::move(name), std::move(patch), k8s::Subresource::kNone);
  if (patched.ok()) {
    ++*removed;
  } else {
    *error = patched.status();
  }
}

}  // namespace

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

env::Task<StatusOr<int64_t>> RemoveFinalizers(k8s::Client* client, k8s::Resource kind,
                                              std::string_view finalizer, std::string ns) {
  int64_t removed = 0;
  Status error = MakeStatus(StatusCode::kAborted, "an operator is still running and adds them again");
  // Only a listing without any finalizer proves success, because patches can conflict with other writers.
  for (int pass = 0; pass < kMaxRemovalPasses; ++pass) {
    const StatusOr<std::vector<k8s::ObjectMeta>> objects =
        co_await ListFinalized(client, kind, finalizer, ns);
    if (!objects.ok()) {
      error = objects.status();
    } else if (objects->empty()) {
      co_return removed;
    } else {
      const auto remove = [&](size_t i) {
        return RemoveOneFinalizer(client, kind, finalizer, &(*objects)[i], &removed, &error);
      };
      co_await env::ForEachBounded(objects->size(), kRemovalsInFlight, remove);
    }
    co_await env::Sleep(absl::Seconds(1));
  }
  co_return MakeStatus(error.code(), "cannot remove the finalizers of {}s: {}", kind.kind, Message(error));
}

}  // namespace dohle::reconcile
