// Deletes the objects of local mode that are no longer needed: dependents whose owners no longer exist, the
// contents of deleted namespaces, and expired Events. It also completes the deletion of namespaces.
// The class is not thread-safe and must be used on one executor.
//
// The queue is only in memory, and CollectAll() rebuilds it after a restart. If a disk write fails, the
// collector retries until the write succeeds.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "lib/env/env.h"
#include "operator/local/object_registry.h"

namespace dohle::local {

class GarbageCollector {
 public:
  // All arguments must outlive the collector. Destroying the collector cancels its pending work.
  GarbageCollector(env::Executor& executor, const ObjectStore& store, ObjectRegistry& registry)
      : executor_(executor), store_(store), registry_(registry) {}

  // Queues an object that ObjectRegistry has reported. It is examined later, on the executor.
  void CollectLater(ObjectStore::Key key, std::string uid);
  // Queues all objects that have an owner or are being deleted, and deletes expired Events.
  void CollectAll();
  // Deletes expired Events. It does nothing if it has run within the last minute.
  void DeleteExpiredEvents();

 private:
  // Returns a callback that processes the queue, unless the collector has been destroyed.
  absl::AnyInvocable<void()> QueueProcessor();
  void ProcessQueue();
  // Processes one entry of the queue. This method and the ones below return an error if a disk write fails.
  Status Collect(const ObjectStore::Key& key, const std::string& uid);
  // If `target` is a namespace, deletes its objects, and removes its finalizer once none remains.
  Status Finalize(const RequestTarget& target);
  // Deletes an object unless it is already being deleted.
  Status DeleteGarbage(const Kind& kind, const k8s::ObjectName& name);
  // Deletes all objects in a namespace. Returns true if none remains.
  StatusOr<bool> EmptyNamespace(const std::string& ns);
  bool IsOrphan(const k8s::Json& object) const;

  env::Executor& executor_;
  const ObjectStore& store_;
  ObjectRegistry& registry_;
  std::deque<std::pair<ObjectStore::Key, std::string>> queue_;
  bool failing_ = false;  // True after a disk error, so that the error is logged only once.
  env::MonotonicTime next_event_expiry_check_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace dohle::local
