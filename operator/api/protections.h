// Enforces the rule that only an explicit value ends a protection. A protection is a field whose description has
// IfOmitted::kProtects (fields.h), such as a listener's `tls`.
//
// A null, a deleted line and a rollback to an older manifest all reach the operator as an omitted field. The CRDs
// cannot refuse that edit, because a rollback must succeed. Instead, each resource records its protections in
// status.effective, and the operator puts the omitted ones back before it decodes the spec.
//
// The functions are pure, accept any JSON, and may be called on any thread.
#pragma once

#include <string>

#include "operator/api/value_types.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::api {

struct Protections {
  // The protections in effect, in the structure of a spec. It is empty if there are none.
  RawJson in_effect;
  // Sentences that name each protection that the spec omits, and how to end it. It is empty if there are none.
  std::string kept;
};

// Copies the protections that `spec` omits from `earlier`, which is the status.effective of a resource of that
// kind. An omitted list or optional object returns as a whole if it has held a protection. The items of a stated
// list are matched by their key, so removing an item removes its protections too.
Protections KeepProtections(const k8s::Resource& kind, const k8s::Json& earlier, k8s::Json* spec);

// Does the same for a whole resource, and returns the resource with the resulting spec. `protections` may be null.
k8s::Json WithProtections(const k8s::Resource& kind, k8s::Json object, Protections* protections = nullptr);

}  // namespace dohle::api
