#include "operator/strimzi/templates.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "operator/k8s/object.h"
#include "operator/resources/names.h"
#include "operator/strimzi/metadata.h"

namespace dohle::strimzi {
namespace {

// These fields of the part "pod" have the same name in the spec of a Pod template.
constexpr std::string_view kCopiedPodFields[] = {"priorityClassName", "securityContext", "volumes",
                                                 "terminationGracePeriodSeconds", "tolerations"};
constexpr std::string_view kUnusedParts[] = {
    "clusterCaCert", "clusterRoleBinding", "initContainer", "jmxSecret", "podSet", "statefulset"};
// Dohle reads variables with the prefix KAFKA_ as properties, but in Strimzi they configure the JVM.
constexpr std::string_view kJavaVariables[] = {"JAVA_", "JDK_", "KAFKA_", "STRIMZI_"};

// Returns true if the label `key` with `value` selects exactly the nodes of the Kafka resource.
bool SelectsOwnNodes(std::string_view key, const Json& value, const Renaming& renaming) {
  if (key == "strimzi.io/name") return value == renaming.from + "-kafka";
  return (key == kClusterLabel || key == "app.kubernetes.io/instance") && value == renaming.from;
}

bool IsStrimziPodLabel(std::string_view key, const Json& value) {
  return key.starts_with("strimzi.io/") || (key == "app.kubernetes.io/name" && value == "kafka");
}

// Makes the label selectors in `value` select the Cluster's Pods instead of the Kafka resource's. Returns false
// if they use one of Strimzi's labels that has no counterpart.
bool TranslateSelectors(Json& value, const Renaming& renaming) {
  if (!value.is_structured()) return !value.is_string() || !IsStrimziPodLabel(value.get<std::string>(), {});
  const std::string own_label(resources::kClusterLabel);
  const Json* values = k8s::Find(value, "values");
  if (values != nullptr && values->is_array() && values->size() == 1) {
    const std::string key = k8s::FindString(value, "key");
    if (IsStrimziPodLabel(key, values->front()) && !SelectsOwnNodes(key, values->front(), renaming))
      return false;
    if (SelectsOwnNodes(key, values->front(), renaming)) {
      value["key"] = own_label;
      value["values"] = Json::array({renaming.to});
    }
  }
  if (const Json* labels = k8s::Find(value, "matchLabels"); labels != nullptr && labels->is_object()) {
    Json translated = Json::object();
    for (auto it = labels->begin(); it != labels->end(); ++it) {
      const bool own = SelectsOwnNodes(it.key(), *it, renaming);
      if (!own && IsStrimziPodLabel(it.key(), *it)) return false;
      translated[own ? own_label : it.key()] = own ? Json(renaming.to) : *it;
    }
    value["matchLabels"] = std::move(translated);
  }
  return std::all_of(value.begin(), value.end(),
                     [&](Json& child) { return TranslateSelectors(child, renaming); });
}

std::optional<Json> TakeWithSelectors(const Field& field, const Renaming& renaming) {
  if (!field.present()) return std::nullopt;
  Json value;
  field.CopyTo(value, "");
  if (TranslateSelectors(value, renaming)) return std::optional<Json>(std::in_place, std::move(value));
  field.Report(Outcome::kNotConverted,
               "This rule selects Pods by a label that only Strimzi sets. Write it again with the labels "
               "dohle.dev/cluster and app.kubernetes.io/component.");
  return std::nullopt;
}

void ConvertPod(const Field& pod, const Renaming& renaming, Json& out) {
  for (const std::string_view key : kCopiedPodFields) pod[key].CopyTo(out, "spec." + std::string(key));
  CopyLabelsAndAnnotations(pod["metadata"], out, "metadata");
  pod["affinity"]["nodeAffinity"].CopyTo(out, "spec.affinity.nodeAffinity");
  for (const char* key : {"podAffinity", "podAntiAffinity"}) {
    if (auto rules = TakeWithSelectors(pod["affinity"][key], renaming))
      At(out, "spec.affinity")[key] = *std::move(rules);
  }
  for (const Field& constraint : pod["topologySpreadConstraints"].Items()) {
    if (auto rule = TakeWithSelectors(constraint, renaming))
      At(out, "spec.topologySpreadConstraints").push_back(*std::move(rule));
  }
}

// Returns the `podTemplate` for `templates`, which is empty if they add nothing to the Pods.
Json PodTemplateOf(const Templates& templates, const Renaming& renaming) {
  const Field pod = templates["pod"], container = templates["kafkaContainer"];
  Json out = Json::object();
  ConvertPod(pod, renaming, out);
  pod["tmpDirSizeLimit"].Report(Outcome::kNotNeeded, "Dohle needs no temporary directory.");
  Json node = Json::object();
  for (const char* key : {"securityContext", "volumeMounts"}) container[key].CopyTo(node, key);
  for (const Field& variable : container["env"].Items()) {
    if (StartsWithAny(variable["name"].PeekString(), kJavaVariables)) {
      variable.Report(Outcome::kNotNeeded, "This variable configures the JVM or Strimzi's scripts.");
    } else {
      variable.CopyTo(node["env"].emplace_back(), "");
    }
  }
  if (!node.empty()) {
    node["name"] = resources::kBrokerContainer;
    At(out, "spec.containers").push_back(std::move(node));
  }
  return out;
}

// All nodes of a Cluster run the same image, so they share the Secrets of all pools.
void ConvertPullSecrets(const Templates& templates, Json& spec) {
  for (const Field& secret : templates["pod"]["imagePullSecrets"].Items()) {
    Json& all = spec["imagePullSecrets"];
    if (std::none_of(all.begin(), all.end(), [&](const Json& known) { return secret.TakeIfEqual(known); }))
      secret.CopyTo(all.emplace_back(), "");
  }
}

void ReportOtherParts(const Templates& templates) {
  for (const std::string_view part : kUnusedParts)
    templates[part].Report(Outcome::kNotNeeded,
                           "A Cluster does not have the object that this template is for.");
  templates["podDisruptionBudget"].Report(Outcome::kNotConverted,
                                          "The operator manages the PodDisruptionBudget itself.");
  templates["serviceAccount"].Report(
      Outcome::kNotConverted,
      "A Cluster has no template for this object. Put the annotations for a workload identity into "
      "spec.objectStorage.serviceAccountAnnotations, and add others to the object itself.");
  templates["persistentVolumeClaim"].Report(
      Outcome::kNotConverted,
      "A Cluster has no template for this object. Add the labels and annotations to the "
      "object after the operator has created it.");
}

}  // namespace

void ConvertTemplates(const Templates& brokers, const std::optional<Templates>& controllers,
                      const Renaming& renaming, Json& spec) {
  ConvertPullSecrets(brokers, spec);
  const Json pod_template = PodTemplateOf(brokers, renaming);
  if (!pod_template.empty()) spec["podTemplate"] = pod_template;
  for (const char* part : {"bootstrapService", "brokersService"}) {
    const Field metadata = brokers[part]["metadata"];
    if (!metadata.present()) continue;
    metadata.Remark(Outcome::kChanged,
                    "These labels and annotations now apply to all Services of the Cluster.");
    CopyLabelsAndAnnotations(metadata, spec, "serviceMetadata");
  }
  ReportOtherParts(brokers);
  if (controllers) {
    ConvertPullSecrets(*controllers, spec);
    if (Json own = PodTemplateOf(*controllers, renaming); own != pod_template)
      At(spec, "controllers.podTemplate") = std::move(own);
    ReportOtherParts(*controllers);
  }
  for (const Field& part : brokers.kafka.Members()) {
    if (brokers.pool[part.key()].present() && (!controllers || controllers->pool[part.key()].present()))
      part.Report(Outcome::kNotNeeded, "The node pools override this field.");
  }
}

}  // namespace dohle::strimzi
