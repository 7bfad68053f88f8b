// Adds and removes the operator's finalizers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

// Returns a merge patch that adds or removes `finalizer` and keeps all other finalizers. The API server
// rejects the patch with a conflict if the object has changed since `meta` was read. Pure.
k8s::Json FinalizerPatch(const k8s::ObjectMeta& meta, std::string_view finalizer, bool present);

// Removes `finalizer` from all objects of `kind` in the namespace `ns`, or in all namespaces if `ns` is
// empty, and returns the number of objects that it changed. A missing CRD is not an error.
//
// The operator must have stopped, because a running operator adds the finalizers again. Failed requests are
// retried for about half a minute, after which the last error is returned. `client` and `finalizer` must
// outlive the task, which runs on the client's executor.
env::Task<StatusOr<int64_t>> RemoveFinalizers(k8s::Client* client, k8s::Resource kind,
                                              std::string_view finalizer, std::string ns);

}  // namespace dohle::reconcile
