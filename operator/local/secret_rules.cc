#include "operator/local/secret_rules.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "operator/k8s/object.h"
#include "operator/local/admission_error.h"

namespace dohle::local {
namespace {

using k8s::Json;

// These limits are those of the Kubernetes API.
constexpr size_t kMaxSecretBytes = size_t{1} << 20;
constexpr size_t kMaxSecretKeyBytes = 253;

// A key becomes a file name, so it must not lead out of its directory.
bool IsSecretKey(const std::string& key) {
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.'; };
  return !key.empty() && key.size() <= kMaxSecretKeyBytes && key != "." && !key.starts_with("..") &&
         std::ranges::all_of(key, allowed);
}

void CheckSecretMap(const Json& secret, const std::string& field, std::vector<AdmissionError>& errors) {
  const Json* map = k8s::Find(secret, field);
  if (map == nullptr || map->is_null()) return;
  if (!map->is_object()) return errors.push_back({field, "Invalid value: must be a map"});
  for (const auto& [key, value] : map->items()) {
    const std::string path = field + "." + key;
    std::string decoded;
    if (!IsSecretKey(key)) {
      errors.push_back({path, "Invalid value: a key must consist of letters, digits, '-', '_' and '.'"});
    } else if (!value.is_string()) {
      errors.push_back({path, "Invalid value: must be a string. Put the value in quotes"});
    } else if (field == "data" && !absl::Base64Unescape(value.get_ref<const std::string&>(), &decoded)) {
      errors.push_back({path, "Invalid value: must be base64. Use stringData for plain text"});
    }
  }
}

void CheckSecretContent(const Json& secret, const Json* before, std::vector<AdmissionError>& errors) {
  const auto data = k8s::DecodedSecretData(secret);
  size_t bytes = 0;
  for (const auto& [key, value] : data) bytes += value.size();
  if (bytes > kMaxSecretBytes)
    errors.push_back({"data", fmt::format("Too long: must have at most {} bytes", kMaxSecretBytes)});
  const std::string type = k8s::FindString(secret, "type");
  for (const std::string key : {"tls.crt", "tls.key"}) {
    if (type == "kubernetes.io/tls" && !data.contains(key))
      errors.push_back({"data." + key, "Required value"});
  }
  if (before == nullptr) return;
  if (type != k8s::FindString(*before, "type"))
    errors.push_back({"type", "Invalid value: field is immutable"});
  if (k8s::FindBool(*before, "immutable", false) && data != k8s::DecodedSecretData(*before))
    errors.push_back({"data", "Forbidden: field is immutable when `immutable` is set"});
}

}  // namespace

Status AdmitSecret(Json& secret, const Json* before) {
  std::vector<AdmissionError> errors;
  CheckSecretMap(secret, "data", errors);
  CheckSecretMap(secret, "stringData", errors);
  if (!errors.empty()) return StatusOf(errors);
  const Json texts = secret.value("stringData", Json::object());
  secret.erase("stringData");
  for (const auto& [key, text] : texts.items())
    secret["data"][key] = absl::Base64Escape(text.get_ref<const std::string&>());
  if (k8s::FindString(secret, "type").empty()) secret["type"] = "Opaque";
  CheckSecretContent(secret, before, errors);
  return StatusOf(errors);
}

void RedactSecret(Json& secret) {
  if (secret.contains("data")) {
    for (Json& value : secret["data"]) value = "";
  }
  const Json* annotations = k8s::Find(secret, "metadata.annotations");
  if (annotations != nullptr && annotations->is_object())
    secret["metadata"]["annotations"].erase("kubectl.kubernetes.io/last-applied-configuration");
}

}  // namespace dohle::local
