// Reads and edits common fields of Kubernetes objects. The functions accept any JSON and treat a field
// of the wrong type as missing. They may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::local {

// Returns the string for `key`, which may contain dots, in the map at `path`, such as "metadata.labels".
std::optional<std::string> MapEntry(const k8s::Json& object, std::string_view path, const std::string& key);

std::string UidOf(const k8s::Json& object);
// Returns true if `object` has a deletionTimestamp.
bool IsDeleting(const k8s::Json& object);
// Returns spec.terminationGracePeriodSeconds of a Pod, or its default.
int64_t GracePeriodSeconds(const k8s::Json& pod);

bool HasFinalizer(const k8s::Json& object, std::string_view finalizer);
// Returns the finalizers of `object` other than `finalizer`, as an array.
k8s::Json FinalizersExcept(const k8s::Json& object, std::string_view finalizer);

// Replaces the metadata that only the server writes, such as the uid, with that of `stored`. If `stored` is
// null, removes those fields. `object` must be a JSON object.
void KeepServerFields(k8s::Json& object, const k8s::Json* stored);

}  // namespace dohle::local
