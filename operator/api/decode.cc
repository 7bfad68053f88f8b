#include "operator/api/decode.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "operator/api/config_value.h"
#include "operator/api/reader.h"
#include "operator/api/validate.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

template <typename T>
std::vector<FieldError> Read(const Json& object, UnknownFields unknown, T& value) {
  std::vector<FieldError> errors;
  if (!object.is_object()) {
    errors.push_back({"", "the resource must be a JSON object"});
    return errors;
  }
  Reader reader(object, "", unknown, errors);
  Describe(reader, value);
  return errors;
}

std::string MetadataName(const Json& object) {
  if (!object.is_object()) return {};
  const auto metadata = object.find("metadata");
  if (metadata == object.end() || !metadata->is_object()) return {};
  const auto name = metadata->find("name");
  return name != metadata->end() && name->is_string() ? name->get<std::string>() : std::string();
}

template <typename T>
Decoded<T> DecodeSpec(const Json& object, UnknownFields unknown) {
  Decoded<T> decoded;
  decoded.errors = Read(object, unknown, decoded.value);
  for (auto& [key, value] : decoded.value.config) {
    if (!IsSecretConfigKey(key)) value = WithoutExponent(value);
  }
  Validate(MetadataName(object), decoded.value, decoded.errors);
  return decoded;
}

template <typename T>
T DecodeStatus(const Json& object) {
  T status;
  Read(object, UnknownFields::kIgnored, status);
  return status;
}

}  // namespace

std::string ToString(const std::vector<FieldError>& errors) {
  std::string text;
  for (const FieldError& error : errors) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : "; ", error.path, error.path.empty() ? "" : " ",
                        error.message);
  }
  return text;
}

Decoded<ClusterSpec> DecodeClusterSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<ClusterSpec>(object, unknown);
}
Decoded<TopicSpec> DecodeTopicSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<TopicSpec>(object, unknown);
}
Decoded<UserSpec> DecodeUserSpec(const Json& object, UnknownFields unknown) {
  Decoded<UserSpec> decoded;
  decoded.errors = Read(object, unknown, decoded.value);
  Validate(MetadataName(object), decoded.value, decoded.errors);
  return decoded;
}
UserStatus DecodeUserStatus(const Json& object) { return DecodeStatus<UserStatus>(object); }
ClusterStatus DecodeClusterStatus(const Json& object) { return DecodeStatus<ClusterStatus>(object); }
TopicStatus DecodeTopicStatus(const Json& object) { return DecodeStatus<TopicStatus>(object); }

}  // namespace dohle::api
