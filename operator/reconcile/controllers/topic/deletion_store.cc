#include "operator/reconcile/controllers/topic/deletion_store.h"

#include <nlohmann/json.hpp>

#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "operator/k8s/requests.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kDeletionsLabel = "dohle.dev/topic-deletions";
// If a grace period ended this long before its ConfigMap was created, the ConfigMap must have been restored
// from a backup.
constexpr int64_t kMaxStoreDelayMs = 5 * 60'000;

// The chart's RBAC rules contain this name too.
std::string DeletionsMapName(const std::string& ns) { return "dohle-topic-deletions-" + ns; }

}  // namespace

env::Task<void> DeletionStore::AwaitTurn() {
  while (busy_) co_await env::Sleep(absl::Milliseconds(5));
  busy_ = true;
}

env::Task<Status> DeletionStore::Load() {
  if (current_) co_return OkStatus();
  co_await AwaitTurn();
  if (current_) {
    busy_ = false;
    co_return OkStatus();
  }
  std::vector<k8s::Json> config_maps;
  for (const std::string& ns : watched_) {
    k8s::ListOptions options{.ns = own_ns_, .selector = {.labels = kDeletionsLabel}};
    if (!ns.empty()) options.selector.fields = "metadata.name=" + DeletionsMapName(ns);
    StatusOr<std::vector<k8s::Json>> listed = co_await k8s::ListAll(&client_, k8s::kConfigMaps, options);
    if (!listed.ok()) {
      busy_ = false;
      co_return listed.status();
    }
    for (k8s::Json& config_map : *listed) config_maps.push_back(std::move(config_map));
  }
  busy_ = false;
  records_.clear();
  for (const k8s::Json& config_map : config_maps) AddRecordsOf(config_map);
  current_ = true;
  on_change_();
  co_return OkStatus();
}

env::Task<Status> DeletionStore::Write(std::string ns, Changes changes) {
  const k8s::ObjectName name{own_ns_, DeletionsMapName(ns)};
  co_await AwaitTurn();
  const StatusOr<k8s::Json> stored = co_await Patch(name, &changes);
  busy_ = false;
  if (!stored.ok()) {
    current_ = false;
    co_return MakeStatus(stored.status().code(), "cannot write the ConfigMap {}: {}", ToString(name),
                         Message(stored.status()));
  }
  std::erase_if(records_, [&](const auto& entry) { return entry.second->ns() == ns; });
  AddRecordsOf(*stored);
  on_change_();
  co_return OkStatus();
}

env::Task<StatusOr<k8s::Json>> DeletionStore::Patch(k8s::ObjectName name, const Changes* changes) {
  k8s::Json empty = k8s::NewObject(k8s::kConfigMaps, name);
  empty["metadata"]["labels"][kDeletionsLabel] = "true";
  k8s::Json patch = empty;
  for (const auto& [id, deletion] : *changes)
    patch["data"][id] = deletion == nullptr ? k8s::Json() : k8s::Json(EncodePendingDeletion(*deletion));
  StatusOr<k8s::Json> stored =
      co_await client_.MergePatch(k8s::kConfigMaps, name, patch, k8s::Subresource::kNone);
  if (absl::IsNotFound(stored.status())) {
    // Create the ConfigMap with server-side apply. Unlike a create request, that works if RBAC grants access
    // to this one name only.
    k8s::ApplyOptions options;
    options.field_manager = k8s::kFieldManager;
    stored = co_await client_.Apply(k8s::kConfigMaps, empty, options);
    if (stored.ok())
      stored = co_await client_.MergePatch(k8s::kConfigMaps, name, patch, k8s::Subresource::kNone);
  }
  if (!stored.ok()) co_return stored;
  if (const k8s::Json* data = k8s::Find(*stored, "data"); data == nullptr || data->empty()) {
    k8s::DeleteOptions options;
    options.resource_version = k8s::FindString(*stored, "metadata.resourceVersion");
    const Status deleted = co_await client_.Delete(k8s::kConfigMaps, name, options);
    deleted.IgnoreError();  // An empty ConfigMap does no harm.
  }
  co_return stored;
}

void DeletionStore::AddRecordsOf(const k8s::Json& config_map) {
  const k8s::Json* data = k8s::Find(config_map, "data");
  if (data == nullptr || !data->is_object()) return;
  const std::string name = k8s::FindString(config_map, "metadata.name");
  const int64_t created_ms =
      k8s::ParseTime(k8s::FindString(config_map, "metadata.creationTimestamp")).value_or(0);
  for (const auto& [id, text] : data->items()) {
    StatusOr<PendingDeletion> deletion =
        DecodePendingDeletion(text.is_string() ? text.get<std::string>() : "");
    if (deletion.ok() && deletion->topic_id() == id && DeletionsMapName(deletion->ns()) == name) {
      // A record that was restored from a backup gets a new grace period. The deletion may have been
      // cancelled since the backup was made, or the restore may be meant to undo it.
      if (deletion->delete_after_ms < created_ms - kMaxStoreDelayMs)
        deletion->delete_after_ms = created_ms + int64_t{1000} * api::kDefaultDeletionGraceSeconds;
      records_.emplace(deletion->topic.KafkaName(), std::make_shared<const PendingDeletion>(*deletion));
    } else {
      log::Warning("operator",
                   "The key {} of the ConfigMap {}/{} is not a valid pending deletion, so it has no effect. "
                   "Remove the key.",
                   id, own_ns_, name);
    }
  }
}

PendingDeletionRef DeletionStore::Find(const TopicResource& topic, const std::string& topic_id) const {
  PendingDeletionRef found;
  for (auto [it, end] = records_.equal_range(topic.KafkaName()); it != end; ++it) {
    const PendingDeletion& deletion = *it->second;
    const bool same_ns = deletion.ns() == topic.meta.name.ns;
    const bool matches = topic_id.empty() ? same_ns && HaveSameAddress(topic, deletion.topic)
                                          : deletion.topic_id() == topic_id;
    if (matches && (found == nullptr || same_ns)) found = it->second;
  }
  return found;
}

}  // namespace dohle::reconcile
