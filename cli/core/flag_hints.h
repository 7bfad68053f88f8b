// Explains the flags that users know from Apache Kafka's scripts, rpk and kcat.
#pragma once

#include <string>
#include <string_view>

namespace dohle::cli {

// Returns a remark in parentheses, which starts with a space and names what the command `path` has instead of
// `flag`. Returns an empty string if there is no hint. The function is pure.
std::string FlagHint(std::string_view path, std::string_view flag);

}  // namespace dohle::cli
