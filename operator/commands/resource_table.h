// Formats resources as the table that `kubectl get` would print. The function is pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/api/kinds.h"
#include "operator/k8s/json.h"

namespace dohle {

// Returns a table of `objects` with their names and the printer columns of `kind`. Columns that kubectl shows
// only with `-o wide` are left out. `now_ms` is the Unix time, from which ages are computed.
std::string ResourceTable(const api::Kind& kind, const std::vector<const k8s::Json*>& objects,
                          int64_t now_ms);

}  // namespace dohle
