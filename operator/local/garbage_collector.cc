#include "operator/local/garbage_collector.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {
namespace {

using k8s::Json;
using k8s::ObjectName;

constexpr absl::Duration kCollectRetryDelay = absl::Seconds(1);
// The default of kube-apiserver's --event-ttl, and the interval between two checks.
constexpr int64_t kEventLifeMs = 3'600'000;
constexpr absl::Duration kEventExpiryCheckInterval = absl::Minutes(1);

// Returns disk errors, because a retry may succeed. Any other error would recur, so it is only logged, and
// the object is kept.
Status KeepOnlyDiskError(const Status& status, const Kind& kind, const ObjectName& name) {
  if (absl::IsResourceExhausted(status) || absl::IsPermissionDenied(status) || absl::IsDataLoss(status))
    return status;
  if (!status.ok()) {
    log::Warning("store", "Garbage collection cannot delete {} {}: {}", kind.resource.kind,
                 k8s::ToString(name), Message(status));
  }
  return OkStatus();
}

}  // namespace

void GarbageCollector::CollectLater(ObjectStore::Key key, std::string uid) {
  queue_.emplace_back(std::move(key), std::move(uid));
  if (queue_.size() == 1) executor_.Post(QueueProcessor());
}

absl::AnyInvocable<void()> GarbageCollector::QueueProcessor() {
  return [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) ProcessQueue();
  };
}

void GarbageCollector::ProcessQueue() {
  // Deleting an object may append further entries to the queue.
  for (; !queue_.empty(); queue_.pop_front()) {
    const auto [key, uid] = queue_.front();
    const Status collected = Collect(key, uid);
    const bool was_failing = std::exchange(failing_, !collected.ok());
    if (collected.ok()) continue;
    if (!was_failing)
      log::Warning("store", "Garbage collection failed and will be retried: {}", Message(collected));
    executor_.RunAfter(kCollectRetryDelay, QueueProcessor());
    return;
  }
}

void GarbageCollector::CollectAll() {
  DeleteExpiredEvents();
  for (const Kind& kind : AllKinds()) {
    for (const auto& [name, record] : store_.All(kind)) {
      // Searching the text avoids parsing the many objects that have neither field.
      if (record.content->text.find("\"ownerReferences\"") == std::string::npos &&
          record.content->text.find("\"deletionTimestamp\"") == std::string::npos)
        continue;
      const Json object = record.Object();
      if (k8s::Find(object, "metadata.ownerReferences") != nullptr || IsDeleting(object))
        CollectLater({&kind, name}, UidOf(object));
    }
  }
}

void GarbageCollector::DeleteExpiredEvents() {
  const env::Clock& clock = executor_.clock();
  if (clock.Now() < next_event_expiry_check_) return;
  next_event_expiry_check_ = clock.Now() + kEventExpiryCheckInterval;
  const Kind& events = *FindKind(k8s::kEvents);
  std::vector<ObjectName> expired;
  for (const auto& [name, record] : store_.All(events)) {
    const Json event = record.Object();
    const std::string created = k8s::FindString(event, "metadata.creationTimestamp");
    const StatusOr<int64_t> last_ms =
        k8s::ParseTime(k8s::FindString(event, "series.lastObservedTime", created));
    if (last_ms.ok() && clock.WallTimeMs() - *last_ms > kEventLifeMs) expired.push_back(name);
  }
  // If a deletion fails, the next check finds the Event again.
  for (const ObjectName& name : expired) registry_.Delete(registry_.Locate(events, name), {}).IgnoreError();
}

Status GarbageCollector::Collect(const ObjectStore::Key& key, const std::string& uid) {
  if (!store_.HasUid(uid)) {
    for (const ObjectStore::Key& dependent : store_.DependentsOf(uid)) {
      const ObjectStore::Record* record = store_.Find(*dependent.first, dependent.second);
      if (record != nullptr) DOHLE_RETURN_IF_ERROR(Collect(dependent, UidOf(record->Object())));
    }
    return OkStatus();
  }
  const RequestTarget target = registry_.Locate(*key.first, key.second);
  if (target.object == nullptr) return OkStatus();
  // The process may have been killed between removing the last finalizer and erasing the object.
  if (CanBeErased(*target.object)) return registry_.Erase(target);
  if (IsDeleting(*target.object)) return Finalize(target);
  return IsOrphan(*target.object) ? DeleteGarbage(*target.kind, target.name) : OkStatus();
}

Status GarbageCollector::Finalize(const RequestTarget& target) {
  if (target.kind->resource != k8s::kNamespaces) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const bool empty, EmptyNamespace(target.name.name));
  if (!empty || !HasFinalizer(*target.object, kNamespaceFinalizer)) return OkStatus();
  Json after = *target.object;
  Json& metadata = after["metadata"];
  metadata["finalizers"] = FinalizersExcept(*target.object, kNamespaceFinalizer);
  if (metadata["finalizers"].empty()) metadata.erase("finalizers");
  const auto updated = registry_.Update(target, std::move(after), k8s::Subresource::kNone, target.Applied());
  return KeepOnlyDiskError(updated.status(), *target.kind, target.name);
}

Status GarbageCollector::DeleteGarbage(const Kind& kind, const ObjectName& name) {
  const RequestTarget target = registry_.Locate(kind, name);
  if (target.object == nullptr || IsDeleting(*target.object)) return OkStatus();
  return KeepOnlyDiskError(registry_.Delete(target, {}), kind, name);
}

StatusOr<bool> GarbageCollector::EmptyNamespace(const std::string& ns) {
  bool empty = true;
  for (const Kind& kind : AllKinds()) {
    if (!kind.resource.namespaced) continue;
    std::vector<ObjectName> inside;
    for (const auto& [name, record] : store_.All(kind)) {
      if (name.ns == ns) inside.push_back(name);
    }
    for (const ObjectName& name : inside) {
      DOHLE_RETURN_IF_ERROR(DeleteGarbage(kind, name));
      empty = empty && store_.Find(kind, name) == nullptr;
    }
  }
  return empty;
}

bool GarbageCollector::IsOrphan(const Json& object) const {
  const Json& owners = k8s::FindList(object, "metadata.ownerReferences");
  const auto exists = [&](const Json& owner) { return store_.HasUid(k8s::FindString(owner, "uid")); };
  return !owners.empty() && std::none_of(owners.begin(), owners.end(), exists);
}

}  // namespace dohle::local
