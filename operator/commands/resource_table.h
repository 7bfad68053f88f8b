// Formats resources as the table that `kubectl get` would print. The function is pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/k8s/json.h"

namespace dohle {

// Returns a table of `objects` with their names and the printer columns of `definition`, which is a
// CustomResourceDefinition. Columns that kubectl shows only with `-o wide` are left out. `now_ms` is the Unix
// time, from which ages are computed.
std::string ResourceTable(const k8s::Json& definition, const std::vector<const k8s::Json*>& objects,
                          int64_t now_ms);

}  // namespace dohle
