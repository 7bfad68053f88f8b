// Names the nodes of a Cluster in messages for the user.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "operator/resources/names.h"

namespace dohle::resources {

inline std::string_view NodeKind(int32_t id) { return IsDedicated(id) ? "controller" : "broker"; }
// Returns a text such as "broker 3" or "controller 1000".
inline std::string NodeText(int32_t id) { return fmt::format("{} {}", NodeKind(id), id); }

}  // namespace dohle::resources
