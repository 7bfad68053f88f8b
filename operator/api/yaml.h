// Converts JSON to readable YAML. The function is pure and may be called on any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace dohle::api {

// Returns one YAML document in block style that ends with a newline. Keys keep their order. Strings are
// quoted if YAML 1.1 or 1.2 would otherwise read them as another type.
std::string ToYaml(const nlohmann::json& value);

}  // namespace dohle::api
