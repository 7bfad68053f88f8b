#include "operator/resources/pod_overrides.h"

#include <cstdint>
#include <nlohmann/json.hpp>

#include "operator/api/encode.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr int64_t kImageUser = 65532;  // The user id in the image.

api::PodTemplate EffectiveTemplate(const ClusterContext& subject, Role role) {
  return subject.options.addressing == Addressing::kDns ? PodTemplateOf(subject.spec, role)
                                                        : api::PodTemplate{};
}

void AppendList(const Json& from, const char* key, Json& to) {
  for (const Json& item : k8s::FindList(from, key)) to[key].push_back(item);
}

void MergeSecurityContext(const Json& from, Json& to) {
  const Json* context = k8s::Find(from, "securityContext");
  if (context != nullptr && context->is_object()) to["securityContext"].merge_patch(*context);
}

Json WithRestrictedDefaults(const Json& stated) {
  Json container = stated;
  container["securityContext"] = ContainerSecurity();
  // The "restricted" standard does not require this, and many images write to their root file system.
  container["securityContext"].erase("readOnlyRootFilesystem");
  MergeSecurityContext(stated, container);
  return container;
}

}  // namespace

void ApplyPodTemplate(const ClusterContext& subject, Role role, Json& pod_spec) {
  const api::PodTemplate pod_template = EffectiveTemplate(subject, role);
  const Json stated = api::EncodeTrialFields(pod_template);
  if (pod_template.user_ids.value_or(subject.options.user_ids) == api::UserIds::kFixed) {
    // The groups follow the user. The kubelet gives a new user access to existing files only if fsGroup
    // changes too.
    const int64_t user = k8s::FindInt(stated, "securityContext.runAsUser", kImageUser);
    for (const char* key : {"runAsUser", "runAsGroup", "fsGroup"}) pod_spec["securityContext"][key] = user;
  }
  MergeSecurityContext(stated, pod_spec);
  AppendList(stated, "volumes", pod_spec);
  for (const Json& container : k8s::FindList(stated, "containers")) {
    if (k8s::FindString(container, "name") != kBrokerContainer) {
      pod_spec["containers"].push_back(WithRestrictedDefaults(container));
      continue;
    }
    Json& node = pod_spec["containers"].front();
    for (const char* key : {"env", "envFrom", "volumeMounts"}) AppendList(container, key, node);
    MergeSecurityContext(container, node);
    // The operator's init container runs the same image, so it needs the same permissions.
    if (pod_spec.contains("initContainers"))
      MergeSecurityContext(container, pod_spec["initContainers"].front());
  }
  for (const Json& container : k8s::FindList(stated, "initContainers"))
    pod_spec["initContainers"].push_back(WithRestrictedDefaults(container));
}

std::string PodTemplateDigest(const ClusterContext& subject, Role role) {
  const Json stated = api::EncodeTrialFields(EffectiveTemplate(subject, role));
  return stated.empty() ? "" : Digest(k8s::WriteJson(stated));
}

}  // namespace dohle::resources
