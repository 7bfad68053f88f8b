// Decides whether an entry of a properties file is meant as a setting. The function is pure.
//
// If a value continues on the next line without a backslash, that line becomes an entry of its own. Its key can then be a
// part of a private key, a password or a token, so no message may repeat it.
#pragma once

#include <string_view>

namespace dohle::server {

// Returns true if `key` is a key of the broker, resembles one, or has a value and the usual form of dotted words.
bool LooksLikeSetting(std::string_view key, std::string_view value);

}  // namespace dohle::server
