#include "cli/topic/input_record.h"

#include <jansson.h>

#include <memory>

#include "absl/strings/escaping.h"

namespace dohle::cli {
namespace {

// Reads the field `name` or its variant in Base64. `bytes` stays empty if the field is null or absent.
Status ReadJsonBytes(const json_t* object, const std::string& name, std::optional<std::string>& bytes) {
  const json_t* plain = json_object_get(object, name.c_str());
  if (const json_t* encoded = json_object_get(object, (name + "_base64").c_str())) {
    if (plain != nullptr) return InvalidArgumentError("it has both {0} and {0}_base64", name);
    if (!json_is_string(encoded) ||
        !absl::Base64Unescape({json_string_value(encoded), json_string_length(encoded)}, &bytes.emplace()))
      return InvalidArgumentError("the field {}_base64 must be a string in Base64", name);
  } else if (json_is_string(plain)) {
    bytes.emplace(json_string_value(plain), json_string_length(plain));
  } else if (plain != nullptr && !json_is_null(plain)) {
    return InvalidArgumentError("the field {} must be a string or null", name);
  }
  return OkStatus();
}

std::optional<int64_t> JsonInteger(const json_t* object, const char* name) {
  const json_t* field = json_object_get(object, name);
  return json_is_integer(field) ? std::optional<int64_t>(json_integer_value(field)) : std::nullopt;
}

}  // namespace

StatusOr<InputRecord> ParseTextRecord(std::string_view line, std::string_view key_separator) {
  InputRecord record;
  if (!key_separator.empty()) {
    const size_t at = line.find(key_separator);
    if (at == std::string_view::npos)
      return InvalidArgumentError("it lacks the key separator '{}'", key_separator);
    record.key.emplace(line.substr(0, at));
    line.remove_prefix(at + key_separator.size());
  }
  record.value.emplace(line);
  return record;
}

StatusOr<InputRecord> ParseJsonRecord(std::string_view line) {
  json_error_t error;
  const std::unique_ptr<json_t, void (*)(json_t*)> json(
      json_loadb(line.data(), line.size(), JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error), json_decref);
  if (json == nullptr) return InvalidArgumentError("it is not a JSON object ({})", error.text);
  InputRecord record;
  DOHLE_RETURN_IF_ERROR(ReadJsonBytes(json.get(), "key", record.key));
  DOHLE_RETURN_IF_ERROR(ReadJsonBytes(json.get(), "value", record.value));
  if (!record.value && json_object_get(json.get(), "value") == nullptr)
    return absl::InvalidArgumentError("it needs the field value or value_base64");
  const json_t* headers = json_object_get(json.get(), "headers");
  if (headers != nullptr && !json_is_array(headers))
    return absl::InvalidArgumentError("the field headers must be an array");
  for (size_t i = 0; i < json_array_size(headers); ++i) {
    std::optional<std::string> key, value;
    DOHLE_RETURN_IF_ERROR(ReadJsonBytes(json_array_get(headers, i), "key", key));
    DOHLE_RETURN_IF_ERROR(ReadJsonBytes(json_array_get(headers, i), "value", value));
    if (!key) return absl::InvalidArgumentError("each header must be an object with a key");
    record.headers.push_back({*std::move(key), std::move(value)});
  }
  record.timestamp_ms = JsonInteger(json.get(), "timestamp");
  record.partition = JsonInteger(json.get(), "partition");
  return record;
}

}  // namespace dohle::cli
