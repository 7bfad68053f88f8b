#include "operator/resources/canonical_spec.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "operator/api/config_value.h"
#include "operator/api/quantity.h"

namespace dohle::resources {
namespace {

using k8s::Json;

// The admission plugin DefaultTolerationSeconds adds these tolerations to every Pod.
constexpr const char* kDefaultTolerations =
    R"([{"key":"node.kubernetes.io/not-ready","operator":"Exists","effect":"NoExecute","tolerationSeconds":"300"},)"
    R"({"key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute","tolerationSeconds":"300"}])";

// Replaces each number with its string, so that `cpu: 1` and `cpu: "1"` compare equal.
void StringifyNumbers(Json& value) {
  if (value.is_number()) value = api::CanonicalConfigValue(k8s::WriteJson(value));
  if (!value.is_structured()) return;
  for (Json& item : value) StringifyNumbers(item);
}

// Sorts all lists, and removes the fields that are null or empty collections.
void SortAndPrune(Json& value) {
  if (!value.is_structured()) return;
  for (Json& item : value) SortAndPrune(item);
  if (value.is_array()) {
    std::multiset<std::string> sorted;
    for (const Json& item : value) sorted.insert(k8s::WriteJson(item));
    value.clear();
    for (const std::string& item : sorted) value.push_back(k8s::ReadJson(item));
    return;
  }
  for (auto it = value.begin(); it != value.end();) {
    // An empty selector matches everything, whereas an absent one matches nothing.
    const bool selector = it->is_object() && it.key().ends_with("Selector");
    it = it->empty() && !selector ? value.erase(it) : std::next(it);
  }
}

void EraseDefault(Json& object, const std::string& key, const std::string& default_value) {
  const auto found = object.find(key);
  if (found != object.end() && *found == default_value) object.erase(key);
}

void CanonicalizeResources(Json& resources) {
  if (!resources.is_object()) return;
  for (const char* name : {"limits", "requests"}) {
    Json& quantities = resources[name];
    if (!quantities.is_object()) quantities = Json::object();
    for (Json& quantity : quantities) {
      if (!quantity.is_string()) continue;
      if (const auto milli = api::ParseMilliQuantity(quantity.get<std::string>()))
        quantity = fmt::format("{}m", *milli);
    }
  }
  // The API server uses the limit as the default of the request.
  for (const auto& [name, limit] : resources["limits"].items()) {
    Json& request = resources["requests"][name];
    if (request.is_null()) request = limit;
  }
}

void CanonicalizeTolerations(Json& tolerations) {
  if (!tolerations.is_array()) return;
  const Json defaults = k8s::ReadJson(kDefaultTolerations);
  std::set<std::string> distinct;
  for (Json& toleration : tolerations) {
    SortAndPrune(toleration);
    for (const char* key : {"key", "operator", "value", "effect"}) EraseDefault(toleration, key, "");
    EraseDefault(toleration, "operator", "Equal");
    if (std::find(defaults.begin(), defaults.end(), toleration) == defaults.end())
      distinct.insert(k8s::WriteJson(toleration));
  }
  tolerations.clear();
  for (const std::string& toleration : distinct) tolerations.push_back(k8s::ReadJson(toleration));
}

void CanonicalizeSpreadConstraints(Json& constraints) {
  if (!constraints.is_array()) return;
  for (Json& constraint : constraints) {
    EraseDefault(constraint, "minDomains", "1");
    EraseDefault(constraint, "nodeAffinityPolicy", "Honor");
    EraseDefault(constraint, "nodeTaintsPolicy", "Ignore");
  }
}

}  // namespace

Json CanonicalSpecField(std::string_view path, Json value) {
  const std::string_view field = path.substr(path.rfind('.') + 1);
  if (field == "authorization" || path == "link.tls") return value;  // An empty object enables it.
  StringifyNumbers(value);
  if (field == "resources") CanonicalizeResources(value);
  if (field == "tolerations") CanonicalizeTolerations(value);
  if (field == "topologySpreadConstraints") CanonicalizeSpreadConstraints(value);
  const bool has_default = field == "affinity" || field == "topologySpreadConstraints";
  if (has_default || field == "resources" || field == "tolerations" || field == "imagePullSecrets")
    SortAndPrune(value);
  return value.empty() && !has_default ? Json(nullptr) : value;
}

}  // namespace dohle::resources
