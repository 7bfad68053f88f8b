// The merge logic of server-side apply, after Kubernetes' structured-merge-diff. The functions are pure and
// may be called on any thread.
//
// The fields that a manager owns are represented by the object that it applied last. Lists are merged by the
// keys that the Kubernetes schemas declare, for example containers by name, ports by port and protocol, and
// conditions by type. Finalizers are merged as a set, and all other lists are replaced as a whole.
//
// Unlike on a real API server, only an apply takes ownership. A create, replace or patch changes values but
// leaves their ownership unchanged.
#pragma once

#include <string>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::local {

// Performs a server-side apply of the fields `desired` by `manager`. It updates the object `live`, and
// `applied`, which maps each manager to the fields that it applied last. Returns kAborted if another manager
// has a different value for a field and `force` is false. The caller must then discard `applied`.
Status ApplyFields(k8s::Json& live, k8s::Json& applied, const std::string& manager, k8s::Json desired,
                   bool force);

// The following functions are the steps of ApplyFields().

// Returns `live` with the fields of `applied` set. Null values in `applied` are ignored.
k8s::Json MergeFields(const k8s::Json& live, const k8s::Json& applied);

// Removes the fields from `live` that a manager applied in `previous` but omits in `applied`. A field is kept
// if one of the `others`, which are the objects of the other managers, contains it.
void RemoveFields(k8s::Json& live, const k8s::Json& previous, const k8s::Json& applied,
                  const std::vector<k8s::Json>& others);

// Removes the fields from `other`, the object of another manager, to which `applied` gives a different value.
// Returns the paths of these conflicting fields.
std::vector<std::string> TakeOver(k8s::Json& other, const k8s::Json& applied);

}  // namespace dohle::local
