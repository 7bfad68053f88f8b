// Formats resources as the table that `kubectl get` would print. The function is pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::plugin {

// Returns a table of `objects` with their names and the printer columns of their kind. Columns that kubectl shows
// only with `-o wide` are left out. `now_ms` is the Unix time, from which ages are computed.
std::string ResourceTable(const k8s::Resource& resource, const std::vector<k8s::Json>& objects,
                          int64_t now_ms);

}  // namespace dohle::plugin
