#include "operator/strimzi/metadata.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace dohle::strimzi {
namespace {

constexpr std::string_view kLastApplied = "kubectl.kubernetes.io/last-applied-configuration";
constexpr std::string_view kServerFields[] = {"creationTimestamp", "finalizers",      "generation", "uid",
                                              "managedFields",     "resourceVersion", "selfLink"};
constexpr std::string_view kFeatureSwitches[] = {"strimzi.io/kraft", "strimzi.io/node-pools"};
constexpr std::string_view kOwnerPrefixes[] = {"app.kubernetes.io/instance",
                                               "app.kubernetes.io/managed-by",
                                               "argocd.argoproj.io/instance",
                                               "argocd.argoproj.io/tracking-id",
                                               "helm.sh/chart",
                                               "helm.toolkit.fluxcd.io/",
                                               "kustomize.toolkit.fluxcd.io/name",
                                               "meta.helm.sh/"};
constexpr std::string_view kReservedLabelPrefixes[] = {"app.kubernetes.io/", "dohle.dev/"};

// Returns true if `entry`, which is a label or an annotation, belongs to the user. Settles it otherwise.
bool IsUserEntry(const Field& entry) {
  const std::string& key = entry.key();
  // A pool or a topic has been matched with its cluster by this label.
  if (key == kClusterLabel && entry.TakeString()) return false;
  if (key == kLastApplied) return false;
  if (StartsWithAny(key, kFeatureSwitches)) {
    entry.Report(Outcome::kNotNeeded, "Dohle always uses KRaft, and it has no node pools.");
  } else if (key.starts_with("strimzi.io/")) {
    entry.Report(
        Outcome::kNotConverted,
        "This is an instruction to Strimzi. The Dohle operator manages the new resource regardless of it.");
  } else if (StartsWithAny(key, kOwnerPrefixes)) {
    entry.Report(
        Outcome::kNotNeeded,
        "This marks the resource as owned by Helm, Argo CD or Flux, which could delete a copy that has it.");
  } else {
    return true;
  }
  return false;
}

// Copies the user's labels and annotations to `out`. They stay unsettled if `out` is null.
void ConvertInto(Source& source, Json* out) {
  const Field metadata = source.root()["metadata"];
  metadata["name"].TakeIfEqual(source.name());
  metadata["namespace"].TakeIfEqual(source.ns());
  constexpr std::string_view kMaintained = "Kubernetes and the operators maintain these fields themselves.";
  for (const std::string_view key : kServerFields) metadata[key].Report(Outcome::kNotNeeded, kMaintained);
  metadata["annotations"][kLastApplied].Report(Outcome::kNotNeeded, kMaintained);
  source.root()["status"].Report(Outcome::kNotNeeded, kMaintained);
  for (const char* map : {"labels", "annotations"}) {
    for (const Field& entry : metadata[map].Members()) {
      if (!IsUserEntry(entry) || out == nullptr) continue;
      if (const std::optional<std::string> value = entry.TakeString()) (*out)[map][entry.key()] = *value;
    }
  }
}

}  // namespace

bool StartsWithAny(std::string_view text, std::span<const std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return text.starts_with(prefix); });
}

Json ConvertMetadata(Source& source, const k8s::Resource& resource, const std::string& name) {
  Json metadata = {{"name", name}};
  if (!source.ns().empty()) metadata["namespace"] = source.ns();
  ConvertInto(source, &metadata);
  return {{"apiVersion", resource.ApiVersion()}, {"kind", resource.kind}, {"metadata", std::move(metadata)}};
}

void SettleIdentity(Source& source) { ConvertInto(source, nullptr); }

void CopyTemplateMap(const Field& map, Json& target, std::string_view path) {
  for (const Field& entry : map.Members()) {
    if (map.key() != "annotations" && StartsWithAny(entry.key(), kReservedLabelPrefixes)) {
      entry.Report(Outcome::kNotConverted,
                   "The operator reserves labels with this prefix. Use a label with another prefix.");
    } else if (const std::optional<std::string> value = entry.TakeString()) {
      At(target, path)[entry.key()] = *value;
    }
  }
}

void CopyLabelsAndAnnotations(const Field& parent, Json& target, std::string_view path) {
  for (const char* map : {"labels", "annotations"})
    CopyTemplateMap(parent[map], target, std::string(path) + "." + map);
}

}  // namespace dohle::strimzi
