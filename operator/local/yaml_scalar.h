// Gives YAML scalars the meaning that they have for kubectl, which reads YAML 1.1 and converts it to JSON.
// The functions are pure and may be called on any thread.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::local {

// The tag of a scalar that has neither quotes nor an explicit tag.
inline constexpr std::string_view kPlainYamlTag = "?";

// Returns the value of the scalar `text`. `tag` is kPlainYamlTag or a resolved tag such as
// "tag:yaml.org,2002:int". A scalar with an unknown tag is a string, and bytes that are not UTF-8 become
// U+FFFD. Fails with kInvalidArgument if the text does not fit its tag, or if JSON cannot represent the
// value.
StatusOr<k8s::Json> ResolveYamlScalar(std::string_view tag, const std::string& text);

// Returns `number` as kubectl sends it. A whole number such as 1e3 or 2.0 becomes an integer.
k8s::Json KubectlNumber(double number);

// Returns the string that `key` becomes as the key of a JSON object. For example, the key `yes` becomes
// "true". Fails with kInvalidArgument if the key is null or a collection.
StatusOr<std::string> YamlKeyText(const k8s::Json& key);

}  // namespace dohle::local
