// Builds the URL paths and queries of the Kubernetes API. The functions are pure. See
// https://kubernetes.io/docs/reference/using-api/api-concepts/
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/client.h"

namespace dohle::k8s {

using Query = std::vector<std::pair<std::string, std::string>>;

// Returns a path such as "/api/v1/namespaces/NS/pods", or "/api/v1/pods" if `ns` is empty. The caller must
// pass an empty `ns` for a cluster-scoped kind, because this function does not check the kind's scope.
std::string CollectionPath(const Resource& resource, const std::string& ns);
// Returns a path such as ".../NAME" or ".../NAME/status". Returns kInvalidArgument if the name is not a valid
// path segment, or if the namespace is missing for a namespaced kind or present for a cluster-scoped kind.
// The check matters, because a DELETE with an empty name would delete the whole collection.
StatusOr<std::string> ObjectPath(const Resource& resource, const ObjectName& name,
                                 Subresource subresource = Subresource::kNone);
// Returns a query such as "?a=b&c=d" with percent-encoded values. Pairs with an empty value are omitted. The
// result is empty if no pair remains.
std::string QueryString(const Query& query);

}  // namespace dohle::k8s
