// An in-memory implementation of the Kubernetes API, for local mode (`--local`) and for tests. It persists
// the objects in a directory (see object_log.h). The class is not thread-safe and must be used on one
// executor.
//
// It implements the features that the operator and its users rely on: resource versions, generations,
// server-side apply, the status and scale subresources, optimistic concurrency, finalizers, graceful deletion
// of Pods, garbage collection by owner references, and resumable watches. It has no authorisation and no
// controllers, and its only admission is AddRule() and secret_rules.h. pod_runner.h runs the Pods.
//
// This class only interprets the requests. ObjectRegistry applies them to single objects, GarbageCollector
// follows up on deletions, and ObjectStore holds the objects.
//
// It differs from a real API server in these ways:
// - Only Apply() takes ownership of fields.
// - Later pages of a list show the current state, but carry the resource version of the first page. A watch
//   from that version delivers the changes in between.
// - A namespace does not have to exist before it is used.
// - Only MergePatch() supports the scale subresource, and it returns the whole object instead of a Scale.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/local/garbage_collector.h"
#include "operator/local/object_registry.h"
#include "operator/local/object_store.h"

namespace dohle::local {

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
  // Gives tests direct access to the objects and their changes.
  ObjectStore& objects() { return *store_; }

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
  ApiStore(env::Env& env, env::Executor& executor, std::shared_ptr<ObjectStore> store);

  // Returns kNotFound if the object does not exist.
  StatusOr<RequestTarget> LocateExisting(const k8s::Resource& resource, const k8s::ObjectName& name) const;
  // Validates the type and the metadata of `object`, and locates the object of that name, which need not
  // exist.
  StatusOr<RequestTarget> LocateNamed(const k8s::Resource& resource, const k8s::Json& object) const;
  StatusOr<k8s::Json> CreateObject(const RequestTarget& target, k8s::Json object, k8s::Json applied,
                                   bool dry_run);

  const env::Clock& clock_;
  const std::shared_ptr<ObjectStore> store_;  // Open watches share the store and may outlive this object.
  ObjectRegistry registry_;
  GarbageCollector collector_;
};

}  // namespace dohle::local
