#include "operator/reconcile/observe/state/omitted_fields.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "lib/base/text_list.h"
#include "operator/api/decode.h"
#include "operator/api/encode.h"
#include "operator/api/security_fields.h"
#include "operator/reconcile/observe/state/kept_config.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

bool IsStated(const Json& object, std::string_view path) {
  const Json* value = k8s::Find(object, path);
  return value != nullptr && !value->is_null();
}

// Copies the value at the dotted `path` from `from` to `to`, unless `to` already has a value there. Does
// nothing if a parent in `to` is not an object; decoding reports that.
void CopyIfOmitted(const Json& from, std::string_view path, Json* to) {
  if (!IsStated(from, path) || IsStated(*to, path)) return;
  for (const std::string_view key : NonEmptyParts(path, '.')) {
    if (!to->is_object() && !to->is_null()) return;
    to = &(*to)[std::string(key)];
  }
  *to = *k8s::Find(from, path);
}

void KeepBrokers(const Json& earlier, Json* spec) {
  CopyIfOmitted(earlier, "brokers", spec);
  const int64_t max_brokers = k8s::FindInt(*spec, "autoscaling.maxBrokers", 0);
  if (max_brokers == 0) return;
  const int64_t min_brokers =
      k8s::FindInt(earlier, "autoscaling.minBrokers", k8s::FindInt(earlier, "brokers", 1));
  if (!IsStated(*spec, "autoscaling.minBrokers"))
    (*spec)["autoscaling"]["minBrokers"] = std::min(min_brokers, max_brokers);
  if (!IsStated(*spec, "brokers") && !k8s::FindBool(*spec, "autoscaling.dryRun", false))
    (*spec)["brokers"] = k8s::FindInt(*spec, "autoscaling.minBrokers", 1);
}

void KeepVoters(const Json& earlier, Json* spec) {
  if (!IsStated(*spec, "controllers.mode")) {
    for (const char* path : {"controllers.mode", "controllers.resources", "controllers.podTemplate"})
      CopyIfOmitted(earlier, path, spec);
  }
  const bool dedicated = k8s::FindString(*spec, "controllers.mode") == "Dedicated";
  // The settings of one mode do not carry over to the other.
  if (dedicated != (k8s::FindString(earlier, "controllers.mode") == "Dedicated")) return;
  CopyIfOmitted(earlier, "controllers.storage.size", spec);
  CopyIfOmitted(earlier, "controllers.storage.storageClassName", spec);
  const auto brokers = static_cast<int32_t>(k8s::FindInt(*spec, "brokers", 1));
  const int64_t voters = k8s::FindInt(earlier, "controllers.replicas", 0);
  if (dedicated || (voters > resources::DefaultVoterCount(brokers) && voters <= brokers))
    CopyIfOmitted(earlier, "controllers.replicas", spec);
}

void KeepVolumes(const Json& earlier, Json* spec) {
  CopyIfOmitted(earlier, "storage.volumes", spec);
  const Json* before = k8s::Find(earlier, "storage.volumes");
  const Json* stated = k8s::Find(*spec, "storage.volumes");
  if (before == nullptr || !before->is_array() || stated == nullptr || !stated->is_array()) return;
  Json& volumes = (*spec)["storage"]["volumes"];
  for (size_t i = 0; i < before->size(); ++i) {
    const Json& old = (*before)[i];
    const auto volume = std::find_if(volumes.begin(), volumes.end(), [&](const Json& candidate) {
      return k8s::FindString(candidate, "name") == k8s::FindString(old, "name");
    });
    if (volume == volumes.end()) {
      // The user has removed a volume from the list. The volume may hold data, which the CRD's validation
      // cannot check, so it is put back.
      volumes.insert(volumes.begin() + static_cast<ptrdiff_t>(std::min(i, volumes.size())), old);
      continue;
    }
    CopyIfOmitted(old, "size", &*volume);
    CopyIfOmitted(old, "storageClassName", &*volume);
  }
}

api::Protections KeepClusterProtections(Json earlier, const api::ClusterStatus& status, Json* spec) {
  // An omitted spec.link normally stays in effect. Once the link has no mirrors, it may be removed by
  // omission, because it protects nothing, and because every migration ends with its removal.
  if (earlier.is_object() && !IsStated(*spec, "link") && status.link && status.link->mirrors == 0)
    earlier.erase("link");
  return api::KeepProtections(k8s::kClusters, earlier, spec);
}

// A rollback to an older manifest can omit a protective setting, such as the authorisation, and also set
// spec.internalTls to false. The omitted setting stays in effect (see api/protections.h). If that setting
// needs internal TLS, this function keeps internal TLS on too.
void KeepInternalTls(Json* object, ClusterResource* cluster) {
  if (cluster->protections.kept.empty() || k8s::FindBool(*object, "spec.internalTls", true)) return;
  if (api::CheckWithoutInternalTls(api::DecodeClusterSpec(*object).value).empty()) return;
  (*object)["spec"]["internalTls"] = true;
  cluster->protections.kept += " Until then, internal TLS stays on although spec.internalTls is false.";
}

resources::ConfigValues EarlierConfig(const Json& earlier) {
  resources::ConfigValues values;
  const Json* config = k8s::Find(earlier, "config");
  if (config == nullptr || !config->is_object()) return values;
  for (const auto& [key, value] : config->items()) {
    if (value.is_string()) values[key] = value.get<std::string>();
  }
  return values;
}

}  // namespace

bool IsRemovingObjectStorage(const api::ClusterStatus& status) {
  const api::Condition* condition = api::FindCondition(status.conditions, kObjectStorageCondition);
  return condition != nullptr && condition->reason == kReasonStopping;
}

void ResolveSpec(const Json& earlier, ClusterResource* cluster) {
  Json object = {{"metadata", {{"name", cluster->meta.name.name}}}};
  Json& spec = object["spec"];
  if (!cluster->stated_spec.empty()) spec = k8s::ReadJson(cluster->stated_spec);
  cluster->brokers_omitted = !IsStated(spec, "brokers");
  cluster->listed_volumes.reset();
  if (IsStated(spec, "storage.volumes")) cluster->listed_volumes.emplace();
  for (const Json& volume : k8s::FindList(spec, "storage.volumes"))
    cluster->listed_volumes->push_back(k8s::FindString(volume, "name"));
  cluster->omitted_object_storage.clear();
  if (spec.is_object() || spec.is_null()) {
    KeepBrokers(earlier, &spec);
    KeepVoters(earlier, &spec);
    KeepVolumes(earlier, &spec);
    cluster->protections = KeepClusterProtections(earlier, cluster->status, &spec);
    if (IsStated(earlier, "objectStorage") && !IsStated(spec, "objectStorage"))
      cluster->omitted_object_storage = k8s::WriteJson(earlier["objectStorage"]);
    if (k8s::FindString(spec, "rack.topologyKey") == k8s::FindString(earlier, "rack.topologyKey"))
      CopyIfOmitted(earlier, "rack.zones", &spec);
    if (IsStated(spec, "objectStorage.backup"))
      CopyIfOmitted(earlier, "objectStorage.backup.retentionDays", &spec);
    // If the spec omits the encryption of a store that is in use, the earlier setting stays in effect. Nodes
    // that restarted without the keys would upload unencrypted records, and could not read the existing
    // objects.
    if (!cluster->status.cluster_id.empty() &&
        k8s::FindString(spec, "objectStorage.url") == k8s::FindString(earlier, "objectStorage.url"))
      CopyIfOmitted(earlier, "objectStorage.encryption", &spec);
    if (!IsRemovingObjectStorage(cluster->status)) CopyIfOmitted(earlier, "objectStorage", &spec);
    KeepInternalTls(&object, cluster);
  }
  api::Decoded<api::ClusterSpec> decoded = api::DecodeClusterSpec(object);
  cluster->spec = std::move(decoded.value);
  cluster->errors = std::move(decoded.errors);
  cluster->kept_config = KeptConfig(EarlierConfig(earlier), cluster->spec);
  api::StringPairs& config = cluster->spec.config;
  config.insert(config.end(), cluster->kept_config.begin(), cluster->kept_config.end());
  std::sort(config.begin(), config.end());
}

api::RawJson EffectiveSettings(const ClusterResource& cluster) {
  if (!cluster.errors.empty()) return cluster.status.effective;
  const Json spec = api::EncodeSpec(cluster.spec);
  Json effective = Json::object();
  for (const char* path :
       {"brokers", "controllers.replicas", "storage.volumes", "objectStorage", "autoscaling.minBrokers"}) {
    CopyIfOmitted(spec, path, &effective);
  }
  if (!cluster.spec.zones.empty()) effective["rack"] = spec["rack"];
  if (!cluster.omitted_object_storage.empty())
    effective["objectStorage"] = k8s::ReadJson(cluster.omitted_object_storage);
  if (cluster.spec.controllers.dedicated()) {
    effective["controllers"] = spec["controllers"];
    effective["controllers"]["replicas"] = cluster.spec.controllers.dedicated_replicas();
  }
  for (const auto& [key, value] : cluster.spec.config) {
    if (MayBeKept(key)) effective["config"][key] = value;
  }
  if (cluster.protections.in_effect.empty()) return k8s::WriteJson(effective);
  Json with_protections = k8s::ReadJson(cluster.protections.in_effect);
  with_protections.merge_patch(effective);
  return k8s::WriteJson(with_protections);
}

}  // namespace dohle::reconcile
