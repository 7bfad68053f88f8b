// Suggests a correction for a misspelt name. The function is pure and may be called on any thread.
#pragma once

#include <span>
#include <string_view>

namespace dohle::api {

// Returns the element of `names` with the smallest edit distance to `name`, ignoring case. Returns an empty
// string if no element is similar enough.
std::string_view NearestName(std::string_view name, std::span<const std::string_view> names);

}  // namespace dohle::api
