// The JSON type of Kubernetes objects. This header only declares the type, so sources that access a value
// must also include <nlohmann/json.hpp>.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace dohle::k8s {

using Json = nlohmann::json;

// Use the following functions instead of Json::parse() and Json::dump(). Those are templates, which add
// seconds to the compile time of every source that calls them.

// Parses `text`. If it is not valid JSON, is_discarded() is true for the result. For untrusted input, use
// ParseJson() from object.h instead.
Json ReadJson(std::string_view text);
// Serialises `json` on one line, or with `indent` spaces for each level. Invalid UTF-8 is replaced.
std::string WriteJson(const Json& json, int indent = -1);

}  // namespace dohle::k8s
