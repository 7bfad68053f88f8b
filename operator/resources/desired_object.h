// An object that the operator wants to exist. This header includes all of nlohmann::json, so it is meant for
// the sources that build objects.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "operator/k8s/resource.h"

namespace dohle::resources {

struct DesiredObject {
  k8s::Resource resource;
  nlohmann::json body;                    // The fields that the operator sets with server-side apply.
  std::optional<std::string> blocked_by;  // The reason why the object cannot be created yet.
  // True for a claim that must not be created if admission would change its class or its size.
  bool exact = false;
};

}  // namespace dohle::resources
