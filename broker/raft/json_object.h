// Reads the small JSON files of a log directory: `quorum-state` and `metadata-progress`.
// Only the integers and strings of an object are of interest. This is the broker's only
// adapter for nlohmann-json. The functions may be called from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::raft {

// The top-level members of an object. Members of other types are omitted.
struct JsonObject {
  std::map<std::string, int64_t> integers;
  std::map<std::string, std::string> strings;

  // Returns the value of the member `name`, or nullopt if it is missing or not an integer.
  std::optional<int64_t> Int(const std::string& name) const;
};

// Returns kDataLoss if `text` is not exactly one JSON object, is longer than 64 KiB, or has more than 16
// levels of nesting.
StatusOr<JsonObject> ParseJsonObject(std::string_view text);

}  // namespace dohle::raft
