// An in-memory implementation of the Kubernetes API, for local mode (`--local`) and for tests. It persists
// the objects in a directory (see object_log.h). The class is not thread-safe and must be used on one
// executor.
//
// It implements the features that the operator and its users rely on: resource versions, generations,
// server-side apply, the status and scale subresources, optimistic concurrency, finalizers, graceful deletion
// of Pods, garbage collection by owner references, and resumable watches. It has no authorisation and no
// controllers, and its only admission is AddRule(). pod_runner.h runs the Pods.
//
// It differs from a real API server in these ways:
// - Only Apply() takes ownership of fields.
// - Later pages of a list show the current state, but carry the resource version of the first page. A watch
//   from that version delivers the changes in between.
// - A namespace does not have to exist before it is used.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/local/object_store.h"

namespace dohle::local {

// Sets defaults in `object` and validates it before it is stored. `before` is the stored object, or null on
// creation. To reject the object, return kInvalidArgument with the field's path. A rule may change the spec
// and the status, but not the name or the namespace.
using AdmissionRule = std::function<Status(k8s::Json& object, const k8s::Json* before)>;

class ApiStore : public k8s::Client {
 public:
  // Loads the objects that are stored in `directory`. If `directory` is empty, nothing is persisted. All
  // calls must come from `executor`, which also runs the garbage collection. `env` and `executor` must
  // outlive the store. Returns the errors of ObjectLog::Open().
  static StatusOr<std::unique_ptr<ApiStore>> Open(env::Env& env, env::Executor& executor,
                                                  const std::string& directory);
  // Ends all open watches with kUnavailable.
  ~ApiStore() override;

  // Adds a rule that runs on every write to an object of the kind `resource`. Rules run in the order in which
  // they were added. Add them before the first write.
  void AddRule(const k8s::Resource& resource, AdmissionRule rule);

  // Returns the resource version of the latest change. It increases with every change to any object.
  uint64_t version() const { return store_->version(); }

  env::Task<StatusOr<k8s::Json>> Get(k8s::Resource resource, k8s::ObjectName name) override;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override;
  env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> StartWatch(k8s::Resource resource,
                                                              k8s::WatchOptions options) override;
  env::Task<StatusOr<k8s::Json>> Create(k8s::Resource resource, k8s::Json object) override;
  env::Task<StatusOr<k8s::Json>> Replace(k8s::Resource resource, k8s::Json object,
                                         k8s::Subresource subresource) override;
  env::Task<StatusOr<k8s::Json>> Apply(k8s::Resource resource, k8s::Json object,
                                       k8s::ApplyOptions options) override;
  env::Task<StatusOr<k8s::Json>> MergePatch(k8s::Resource resource, k8s::ObjectName name, k8s::Json patch,
                                            k8s::Subresource subresource) override;
  env::Task<Status> Delete(k8s::Resource resource, k8s::ObjectName name, k8s::DeleteOptions options) override;

 private:
  struct Target {
    const Kind* kind;
    k8s::ObjectName name;
    const ObjectStore::Record* record = nullptr;  // Null if the object does not exist.
    std::shared_ptr<const k8s::Json> object;      // The stored object, or null.

    // Returns a JSON object that maps each field manager to the fields that it applied last.
    k8s::Json Applied() const;
  };

  ApiStore(env::Env& env, env::Executor& executor, std::shared_ptr<ObjectStore> store);

  StatusOr<Target> Locate(const k8s::Resource& resource, const k8s::ObjectName& name) const;
  StatusOr<Target> LocateNamed(const k8s::Resource& resource, const k8s::Json& object) const;
  // If `dry_run` is true, these methods validate the object but do not store it.
  StatusOr<k8s::Json> CreateNow(const Target& target, k8s::Json object, k8s::Json applied,
                                bool dry_run = false);
  // Replaces the stored object with `object`. `subresource` selects whether the status or the rest is taken.
  StatusOr<k8s::Json> UpdateNow(const Target& target, k8s::Json object, k8s::Subresource subresource,
                                k8s::Json applied, bool dry_run = false);
  StatusOr<k8s::Json> ApplyNow(const k8s::Resource& resource, const k8s::Json& object,
                               const k8s::ApplyOptions& options);
  StatusOr<k8s::Json> PatchNow(const k8s::Resource& resource, const k8s::ObjectName& name,
                               const k8s::Json& patch, k8s::Subresource subresource);
  Status DeleteNow(const k8s::Resource& resource, const k8s::ObjectName& name,
                   const k8s::DeleteOptions& options);
  Status RunRules(const Kind& kind, k8s::Json& object, const k8s::Json* before) const;
  Status Erase(const Target& target);
  // Returns true if neither a finalizer nor a grace period delays the removal of `object`.
  static bool CanBeErased(const k8s::Json& object);
  std::string NewUid();

  // Queues an object for the garbage collector. It may be an owner that was deleted or awaits a foreground
  // deletion, a new dependent, or a namespace that is being deleted.
  void CollectLater(ObjectStore::Key key, std::string uid);
  void CollectAll();
  // Deletes expired Events. It does nothing if it has run within the last minute.
  void DeleteExpiredEvents();
  // Processes the whole queue. If a disk write fails, it retries after a delay.
  void CollectGarbage();
  // Processes one entry of the queue. This method and the ones below return an error if a disk write fails.
  Status Collect(const ObjectStore::Key& key, const std::string& uid);
  Status CollectDependents(const std::string& uid);
  // Deletes an object unless it is already being deleted.
  Status DeleteGarbage(const Kind& kind, const k8s::ObjectName& name);
  bool HasOtherOwner(const k8s::Json& object) const;
  // Deletes all objects in a namespace. Returns true if none remains.
  StatusOr<bool> EmptyNamespace(const std::string& ns);

  env::Env& env_;
  env::Executor& executor_;
  const std::shared_ptr<ObjectStore> store_;
  std::map<const Kind*, std::vector<AdmissionRule>> rules_;
  std::deque<std::pair<ObjectStore::Key, std::string>> garbage_;
  // True while the garbage collector is failing on a disk error, so that the error is logged only once.
  bool disk_error_logged_ = false;
  env::MonotonicTime next_event_expiry_check_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace dohle::local
