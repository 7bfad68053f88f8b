// A minimal parser for the small JSON files in a log directory (`quorum-state`, `.kafka_cleanshutdown`). Each
// file is a single object, and only its numbers and strings are of interest. Nested values are skipped.
// Escape sequences other than \" and \\ are rejected, because Kafka never writes them in these files.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::raft {

class FlatJson {
 public:
  // Parses `text`. Returns kDataLoss if it is not exactly one JSON object.
  static StatusOr<FlatJson> Parse(std::string_view text);

  // Return the value of the member `name`, or nullopt if the member is missing or has another type.
  std::optional<int64_t> Int(std::string_view name) const;
  std::optional<std::string> String(std::string_view name) const;

 private:
  std::map<std::string, std::string, std::less<>> numbers_;
  std::map<std::string, std::string, std::less<>> strings_;
};

}  // namespace dohle::raft
