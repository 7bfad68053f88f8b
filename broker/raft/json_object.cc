#include "broker/raft/json_object.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace dohle::raft {

std::optional<int64_t> JsonObject::Int(const std::string& name) const {
  const auto found = integers.find(name);
  return found == integers.end() ? std::nullopt : std::optional(found->second);
}

StatusOr<JsonObject> ParseJsonObject(std::string_view text) {
  using nlohmann::json;
  constexpr size_t kMaxBytes = 64 << 10;
  constexpr int kMaxDepth = 16;
  const Status malformed(StatusCode::kDataLoss, "not a JSON object");
  // The library would treat a zero byte as the end of the text, and so overlook the damage.
  if (text.size() > kMaxBytes || text.find('\0') != std::string_view::npos) return malformed;
  // Neither the parser nor the destructor is recursive, so the depth can be checked afterwards.
  int max_depth = 0;
  const auto measure = [&max_depth](int depth, json::parse_event_t, json&) {
    max_depth = std::max(max_depth, depth);
    return true;
  };
  const json parsed = json::parse(text, measure, /*allow_exceptions=*/false);
  if (!parsed.is_object() || max_depth > kMaxDepth) return malformed;
  JsonObject object;
  // Reading a value of another type would throw, and no caller can catch an exception.
  for (const auto& [name, value] : parsed.get_ref<const json::object_t&>()) {
    const bool too_large = value.is_number_unsigned() && value.get<uint64_t>() > uint64_t{INT64_MAX};
    if (value.is_number_integer() && !too_large) object.integers[name] = value.get<int64_t>();
    if (value.is_string()) object.strings[name] = value.get_ref<const std::string&>();
  }
  return object;
}

}  // namespace dohle::raft
