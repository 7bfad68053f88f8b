// The cached form of a Kubernetes object that has the operator's label. There are few such objects, so the
// informers keep them whole. An OwnedObject is not thread-safe, because ReadPodState() caches its result in
// it.
#pragma once

#include <map>
#include <memory>

#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

struct PodState;

struct OwnedObject {
  k8s::ObjectMeta meta;
  std::shared_ptr<const k8s::Json> body;  // The object without metadata.managedFields.
  // The cached result of ReadPodState(), which each reconcile pass calls many times.
  mutable std::shared_ptr<const PodState> pod_state = nullptr;
};

// Converts an object from the API server. It fails only if the metadata is invalid.
StatusOr<OwnedObject> ReadOwnedObject(const k8s::Json& object);

// The objects of one kind, by name.
using OwnedObjects = std::map<k8s::ObjectName, std::shared_ptr<const OwnedObject>>;

}  // namespace dohle::reconcile
