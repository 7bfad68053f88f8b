#include "operator/k8s/secret_data.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {

std::map<std::string, std::string> DecodedSecretData(const Json& secret) {
  std::map<std::string, std::string> values;
  const Json* data = Find(secret, "data");
  if (data == nullptr || !data->is_object()) return values;
  for (const auto& [key, encoded] : data->items()) {
    std::string value;
    if (encoded.is_string() && absl::Base64Unescape(encoded.get_ref<const std::string&>(), &value))
      values.emplace(key, std::move(value));
  }
  return values;
}

}  // namespace dohle::k8s
