#include "operator/api/decode.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "operator/api/config_value.h"
#include "operator/api/reader.h"
#include "operator/api/validate.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

template <typename T>
Decoded<T> DecodeSpec(const Json& object, UnknownFields unknown) {
  Decoded<T> decoded;
  decoded.errors = DecodeFields(object, FieldsOf(decoded.value), unknown);
  for (auto& [key, value] : decoded.value.config) {
    if (!IsSecretConfigKey(key)) value = WithoutExponent(value);
  }
  Validate(k8s::NameOf(object).name, decoded.value, decoded.errors);
  return decoded;
}

template <typename T>
T DecodeStatus(const Json& object) {
  T status;
  DecodeFields(object, FieldsOf(status));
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

std::vector<FieldError> DecodeFields(const Json& object, const BoundFields& fields, UnknownFields unknown) {
  std::vector<FieldError> errors;
  if (!object.is_object()) {
    errors.push_back({"", "the resource must be a JSON object"});
    return errors;
  }
  Reader reader(object, "", unknown, errors);
  fields(reader);
  return errors;
}

Decoded<ClusterSpec> DecodeClusterSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<ClusterSpec>(object, unknown);
}
Decoded<TopicSpec> DecodeTopicSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<TopicSpec>(object, unknown);
}
ClusterStatus DecodeClusterStatus(const Json& object) { return DecodeStatus<ClusterStatus>(object); }
TopicStatus DecodeTopicStatus(const Json& object) { return DecodeStatus<TopicStatus>(object); }

}  // namespace dohle::api
