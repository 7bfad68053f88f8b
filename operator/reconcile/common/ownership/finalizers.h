// Adds and removes the operator's finalizers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

// Keeps a deleted claim, and therefore its volume, until the operator has saved its data (see
// volumes/deleted_claims.h).
inline constexpr std::string_view kClaimFinalizer = "dohle.dev/data";

// Returns a merge patch that adds or removes `finalizer` and keeps all other finalizers. The API server
// rejects the patch with a conflict if the object has changed since `meta` was read. Pure.
k8s::Json FinalizerPatch(const k8s::ObjectMeta& meta, std::string_view finalizer, bool present);

// Removes kClaimFinalizer from the claim `name`, if the claim meets the preconditions in `deletion`. It then
// updates those preconditions, so that they still hold for the changed claim. Returns kAborted if they do not
// hold, and kNotFound if the claim no longer exists. The pointers must outlive the task.
env::Task<Status> ReleaseClaim(k8s::Client* client, k8s::ObjectName name, k8s::DeleteOptions* deletion);

// Returns advice for a deleted claim that keeps its finalizer although no Cluster or no operator is left to
// remove it. The text explains how to keep the data of the claim `name`, and how to release the claim.
std::string AdviceForKeptClaim(const k8s::ObjectName& name);

// Removes `finalizer` from all objects of `kind` in the namespace `ns`, or in all namespaces if `ns` is
// empty, and returns the number of objects that it changed. A missing CRD is not an error. A deleted claim keeps
// its finalizer and causes a warning, unless its namespace is known to be deleted too.
//
// The operator must have stopped, because a running operator adds the finalizers again. Failed requests are
// retried for about half a minute, after which the last error is returned. `client` and `finalizer` must
// outlive the task, which runs on the client's executor.
env::Task<StatusOr<int64_t>> RemoveFinalizers(k8s::Client* client, k8s::Resource kind,
                                              std::string_view finalizer, std::string ns);

// Calls RemoveFinalizers() concurrently for each finalizer of the operator in each of `namespaces`, or in all
// namespaces if that list is empty. It logs the results, and returns the first error.
env::Task<Status> RemoveAllFinalizers(k8s::Client* client, std::vector<std::string> namespaces);

// Makes one attempt to remove the operator's finalizers from the deleted objects of every namespace that is
// being deleted, even if the namespace is no longer watched. `client` must outlive the task.
//
// The operator's Roles are deleted together with the namespace, so this function uses neither their
// permissions nor a cache. Removing the finalizers skips no cleanup, because the operator deletes no topic
// and retains no volume for the objects of a deleted namespace (see IsTornDown()).
env::Task<Status> ReleaseDeletedNamespaces(k8s::Client* client);

}  // namespace dohle::reconcile
