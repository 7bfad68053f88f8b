// Names the nodes of a Cluster in messages for the user.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>

#include "operator/resources/names.h"

namespace dohle::resources {

// Returns a text such as "broker 3" or "controller 1000".
inline std::string NodeText(int32_t id) { return fmt::format("{} {}", ComponentOf(id), id); }

// Returns a text such as "Broker/3" or "Controller/1000", which names the object of a step in status.plan.
inline std::string NodeObjectText(int32_t id) {
  return fmt::format("{}/{}", IsDedicated(id) ? "Controller" : "Broker", id);
}

}  // namespace dohle::resources
