// Parses server.properties, which has the format of java.util.Properties.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/config_def.h"

namespace dohle::server {

// Larger files are rejected, because they are unlikely to be configuration files.
inline constexpr size_t kMaxPropertiesBytes = size_t{1} << 20;

// Parses the text of a properties file. Supports comments (# and !), separators (=, : and whitespace),
// escapes (\t, \n, \r, \f and \uXXXX) and continuation lines. If a key is repeated, its last value is used.
// Non-ASCII bytes are kept unchanged as UTF-8, whereas Java reads them as Latin-1.
//
// Returns kInvalidArgument if the text is too large, or with the line number if an entry is malformed.
StatusOr<ConfigMap> ParseProperties(std::string_view text);

// One entry of a properties file.
struct PropertyLine {
  int number = 0;  // The line on which the entry begins, counted from 1.
  std::string key;
  std::string value;
  std::string error;  // If this is not empty, the entry is malformed and has no key or value.
};

// Parses the same format as ParseProperties(), but returns every entry in the order of the file, including
// repeated and malformed ones. Returns kInvalidArgument only if the file is too large.
StatusOr<std::vector<PropertyLine>> ParsePropertyLines(std::string_view text);

}  // namespace dohle::server
