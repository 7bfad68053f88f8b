#include "operator/local/kinds.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string>

#include "lib/base/error_cause.h"
#include "operator/api/kinds.h"
#include "operator/api/regular_expression.h"
#include "operator/k8s/object.h"
#include "operator/k8s/resource.h"
#include "operator/local/admission_error.h"

namespace dohle::local {
namespace {

using k8s::Json;

// These limits are DNS1123SubdomainMaxLength, DNS1123LabelMaxLength (also LabelValueMaxLength) and
// TotalAnnotationSizeLimitB in the Kubernetes API.
constexpr size_t kMaxSubdomain = 253;
constexpr size_t kMaxLabel = 63;
constexpr size_t kMaxAnnotationBytes = size_t{256} << 10;

constexpr auto kBuiltInKinds = std::to_array<Kind>({
    {.resource = k8s::kPods, .has_status = true, .graceful_deletion = true},
    {.resource = k8s::kPersistentVolumeClaims, .has_status = true},
    {.resource = k8s::kPersistentVolumes, .has_status = true},
    {.resource = k8s::kStorageClasses},
    {.resource = k8s::kServices, .has_status = true},
    {.resource = k8s::kConfigMaps},
    {.resource = k8s::kSecrets},
    {.resource = k8s::kServiceAccounts},
    {.resource = k8s::kResourceQuotas, .has_status = true},
    {.resource = k8s::kNodes, .has_status = true},
    {.resource = k8s::kNamespaces, .has_status = true},
    {.resource = k8s::kPodDisruptionBudgets, .has_status = true},
    {.resource = k8s::kNetworkPolicies},
    {.resource = k8s::kLeases},
    {.resource = k8s::kEvents},
    {.resource = k8s::kCustomResourceDefinitions, .has_status = true},
});

// The following patterns are those of k8s.io/apimachinery/pkg/util/validation.

bool IsLabel(std::string_view text) {
  static const auto pattern = api::RegularExpression::Constant("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$");
  return text.size() <= kMaxLabel && pattern.MatchesPartOf(text);
}

// Kubernetes does not limit the parts of a subdomain to the length of a label.
bool IsSubdomain(std::string_view text) {
  static const auto pattern =
      api::RegularExpression::Constant("^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$");
  return text.size() <= kMaxSubdomain && pattern.MatchesPartOf(text);
}

// Returns true if `text` is valid as the name part of a label's key, or as a label's value.
bool IsQualified(std::string_view text) {
  static const auto pattern = api::RegularExpression::Constant("^([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$");
  return text.size() <= kMaxLabel && pattern.MatchesPartOf(text);
}

bool IsKey(std::string_view text) {
  const size_t slash = text.find('/');
  if (slash == std::string_view::npos) return IsQualified(text);
  return IsSubdomain(text.substr(0, slash)) && IsQualified(text.substr(slash + 1));
}

Status FieldError(std::string path, std::string message) {
  return StatusOf({AdmissionError{std::move(path), std::move(message)}});
}

Status CheckPairs(const Json& object, std::string_view field, bool values_are_labels) {
  const std::string path = "metadata." + std::string(field);
  const Json* pairs = k8s::Find(object, path);
  if (pairs == nullptr || pairs->is_null()) return OkStatus();
  if (!pairs->is_object()) return FieldError(path, "Invalid value: must be a map");
  size_t bytes = 0;
  for (const auto& [key, value] : pairs->items()) {
    if (!IsKey(key)) {
      return FieldError(
          path, fmt::format("Invalid value: \"{}\": a key must consist of at most 63 letters, digits, '-', "
                            "'_' and '.', optionally preceded by a DNS name and '/'",
                            key));
    }
    if (!value.is_string()) return FieldError(path + "." + key, "Invalid value: must be a string");
    const auto& text = value.get_ref<const std::string&>();
    bytes += key.size() + text.size();
    if (values_are_labels && !text.empty() && !IsQualified(text)) {
      return FieldError(
          path + "." + key,
          fmt::format("Invalid value: \"{}\": a label's value must consist of at most 63 letters, "
                      "digits, '-', '_' and '.', and must begin and end with a letter or digit",
                      text));
    }
  }
  if (bytes > kMaxAnnotationBytes)
    return FieldError(path, fmt::format("Too long: must have at most {} bytes", kMaxAnnotationBytes));
  return OkStatus();
}

}  // namespace

std::span<const Kind> AllKinds() {
  static const std::vector<Kind>* const kAll = [] {
    auto* kinds = new std::vector<Kind>;
    for (const api::Kind& kind : api::Kinds())
      kinds->push_back({.resource = kind.resource, .has_status = true, .scale_field = kind.scale_field});
    kinds->insert(kinds->end(), kBuiltInKinds.begin(), kBuiltInKinds.end());
    return kinds;
  }();
  return *kAll;
}

const Kind* FindKind(const k8s::Resource& resource) {
  const auto found = std::ranges::find(AllKinds(), resource, &Kind::resource);
  return found == AllKinds().end() ? nullptr : &*found;
}

const Kind* FindKind(std::string_view api_version, std::string_view name) {
  for (const Kind& kind : AllKinds()) {
    if (kind.resource.kind == name && kind.resource.ApiVersion() == api_version) return &kind;
  }
  return nullptr;
}

Status CheckMetadata(const Kind& kind, const Json& object) {
  const std::string name = k8s::FindString(object, "metadata.name");
  const std::string ns = k8s::FindString(object, "metadata.namespace");
  if (name.empty()) return FieldError("metadata.name", "Required value");
  const bool label = kind.resource == k8s::kServices || kind.resource == k8s::kNamespaces;
  if (label ? !IsLabel(name) : !IsSubdomain(name)) {
    const Status invalid = FieldError(
        "metadata.name",
        fmt::format("Invalid value: \"{}\": a name must consist of lower case letters, digits{} and '-', "
                    "begin and end with a letter or digit, and have at most {} characters",
                    name, label ? "" : ", '.'", label ? kMaxLabel : kMaxSubdomain));
    return WithCause(invalid, ErrorCause::kInvalidName);
  }
  if (kind.resource.namespaced ? !IsLabel(ns) : !ns.empty()) {
    return FieldError(
        "metadata.namespace",
        fmt::format("Invalid value: \"{}\": {}", ns,
                    kind.resource.namespaced ? "must be a DNS label" : "this kind has no namespace"));
  }
  DOHLE_RETURN_IF_ERROR(CheckPairs(object, "labels", true));
  return CheckPairs(object, "annotations", false);
}

}  // namespace dohle::local
