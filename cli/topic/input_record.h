// Pure functions that convert the input of `topic produce` to records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::cli {

// A record that owns its bytes. An absent key or value is null.
struct InputRecord {
  struct Header {
    std::string key;
    std::optional<std::string> value;
  };

  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<Header> headers;
  std::optional<int64_t> timestamp_ms;
  std::optional<int64_t> partition;
};

// Splits `line` into a key and a value at the first `key_separator`, and returns kInvalidArgument if there is
// none. With an empty separator, the whole line is the value.
StatusOr<InputRecord> ParseTextRecord(std::string_view line, std::string_view key_separator);

// Parses a line of RecordFormat::JsonLines(), or returns kInvalidArgument. Only the value is required, so that
// a misspelled field cannot create a tombstone. Unknown fields are ignored.
StatusOr<InputRecord> ParseJsonRecord(std::string_view line);

}  // namespace dohle::cli
