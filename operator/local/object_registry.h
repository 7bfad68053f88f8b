// The life cycle of one object in local mode: admission, creation, updates, finalizers, grace periods and
// removal. It corresponds to the generic registry of kube-apiserver. The class is not thread-safe.
//
// The registry never changes another object than the one that it is asked to change. It reports the objects
// that a change may affect, and garbage_collector.h deals with them. Every method that writes also returns
// the errors of ObjectStore.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/local/object_store.h"

namespace dohle::local {

// This finalizer keeps a namespace until it is empty. Kubernetes stores it in spec.finalizers, whereas local
// mode uses metadata.finalizers.
inline constexpr std::string_view kNamespaceFinalizer = "kubernetes";

// Sets defaults in `object` and validates it before it is stored. `before` is the stored object, or null on
// creation. To reject the object, return kInvalidArgument with the field's path. A rule may change the spec
// and the status, but not the name or the namespace.
using AdmissionRule = std::function<Status(k8s::Json& object, const k8s::Json* before)>;

// The object that a request addresses. Changing that object invalidates `record`, and `object` keeps the
// old content. Call Locate() again before another Create(), Update() or Delete().
struct RequestTarget {
  const Kind* kind;
  k8s::ObjectName name;
  const ObjectStore::Record* record = nullptr;  // Null if the object does not exist.
  std::shared_ptr<const k8s::Json> object;      // The stored object, or null.

  // Returns a JSON object that maps each field manager to the fields that it applied last.
  k8s::Json Applied() const;
};

class ObjectRegistry {
 public:
  // Reports an object that may need garbage collection: a new dependent, an object that is being deleted or
  // was removed, or the owner or the namespace of a removed object. It must not call the registry.
  using OnGarbage = std::function<void(ObjectStore::Key key, std::string uid)>;

  // `env` and `store` must outlive the registry.
  ObjectRegistry(env::Env& env, ObjectStore& store, OnGarbage on_garbage)
      : env_(env), store_(store), on_garbage_(std::move(on_garbage)) {}

  // Adds a rule that runs on every creation and update of an object of this kind, after the earlier rules.
  void AddRule(const Kind& kind, AdmissionRule rule) { rules_[&kind].push_back(std::move(rule)); }

  RequestTarget Locate(const Kind& kind, const k8s::ObjectName& name) const;

  // Stores a new object and returns it. `applied` has the form of RequestTarget::Applied(). If `dry_run` is
  // true, the object is only validated. Returns kAlreadyExists, or the error of an admission rule.
  StatusOr<k8s::Json> Create(const RequestTarget& target, k8s::Json object, k8s::Json applied, bool dry_run);
  // Works like Create(), but replaces the target, which must exist. `subresource` selects whether the status
  // or the rest of `object` is taken. An object that is being deleted disappears with its last finalizer.
  // The caller must check the resource version and the uid of `object`, because this method ignores them.
  StatusOr<k8s::Json> Update(const RequestTarget& target, k8s::Json object, k8s::Subresource subresource,
                             k8s::Json applied, bool dry_run = false);
  // Removes the target, which must exist, or marks it as being deleted if a finalizer or a grace period
  // delays the removal. Returns kAborted if a precondition in `options` fails.
  Status Delete(const RequestTarget& target, const k8s::DeleteOptions& options);
  // Removes the target immediately. Does nothing if it no longer exists.
  Status Erase(const RequestTarget& target);

 private:
  Status Admit(const Kind& kind, k8s::Json& object, const k8s::Json* before) const;

  env::Env& env_;
  ObjectStore& store_;
  const OnGarbage on_garbage_;
  std::map<const Kind*, std::vector<AdmissionRule>> rules_;
};

// Returns true if `object` is being deleted, and neither a finalizer nor a grace period delays its removal.
bool CanBeErased(const k8s::Json& object);

}  // namespace dohle::local
