// The JSON type of Kubernetes objects. This header only declares the type, so sources that access a value
// must also include <nlohmann/json.hpp>.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace dohle::k8s {

using Json = nlohmann::json;

// The parser is not recursive, but code that copies, walks or prints a value is. Deeper nesting could overflow
// the stack there.
inline constexpr int kMaxJsonNesting = 64;
bool NestsTooDeep(std::string_view text);

// Use the following functions instead of Json::parse() and Json::dump(). Those are templates, which add
// seconds to the compile time of every source that calls them.

// Parses `text`. If it is not valid JSON or nests too deep, is_discarded() is true for the result. ParseJson() in
// object.h also explains the failure.
Json ReadJson(std::string_view text);
// Serialises `json` on one line, or with `indent` spaces for each level. Invalid UTF-8 is replaced.
std::string WriteJson(const Json& json, int indent = -1);

}  // namespace dohle::k8s
