#include "operator/reconcile/observe/state/existing_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/observe/state/claim.h"
#include "operator/reconcile/observe/state/internal_tls.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/reconcile/observe/state/omitted_fields.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/live_config.h"
#include "operator/resources/names.h"
#include "operator/resources/objects.h"
#include "operator/resources/pod_settings.h"
#include "operator/resources/quorum.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

const OwnedObject* FindConfigMap(const ClusterResource& cluster, const LiveObjects& live) {
  return FindLive(live, k8s::kConfigMaps,
                  {cluster.meta.name.ns, resources::ConfigMapName(cluster.meta.name.name)});
}

// Summarises the claims of one volume over all nodes.
struct ExistingVolume {
  int64_t size_bytes = 0;  // The largest size that the spec requested. Automatic growth does not count.
  std::set<std::string> storage_classes;
};

// Summarises the claims of all nodes that may still hold data.
struct ExistingNodes {
  std::set<int32_t> brokers, controllers;
  std::map<std::string, ExistingVolume> broker_volumes;  // The key is the name of the volume.
  ExistingVolume controller_volume;
};

ExistingNodes FindExistingNodes(const Nodes& records) {
  ExistingNodes nodes;
  for (const Claim* claim : records.AllClaims()) {
    const bool dedicated = resources::IsDedicated(claim->node);
    const bool drained =
        claim->removal == resources::Removal::kStopping || claim->removal == resources::Removal::kDone;
    if (claim->node < 0 || drained || claim->deleting || (!dedicated && claim->volume.empty())) continue;
    (dedicated ? nodes.controllers : nodes.brokers).insert(claim->node);
    ExistingVolume* volume = dedicated ? &nodes.controller_volume : &nodes.broker_volumes[claim->volume];
    if (claim->unbound) continue;
    volume->size_bytes =
        std::max(volume->size_bytes, claim->specified > 0 ? claim->specified : claim->requested);
    volume->storage_classes.insert(claim->storage_class);
  }
  return nodes;
}

// Sets the size and the storage class in `settings` to those of the claims.
void UpdateVolumeSettings(const ClusterResource& cluster, const ExistingVolume& volume, Json* settings) {
  if (volume.size_bytes <= 0) return;
  if (api::ParseQuantity(k8s::FindString(*settings, "size")) != volume.size_bytes)
    (*settings)["size"] = api::FormatQuantity(volume.size_bytes);
  // If the spec never named a storage class, do not record one, so that new claims keep using the default
  // class. For a Cluster that was recreated on existing claims, it is unknown whether the earlier spec named
  // one, so assume that it did.
  const bool named = settings->erase("storageClassName") > 0 || cluster.status.observed_generation == 0;
  // If the claims have different classes, record none. Recording one would make the operator replace the
  // volumes of the other class.
  if (named && volume.storage_classes.size() == 1 && !volume.storage_classes.begin()->empty())
    (*settings)["storageClassName"] = *volume.storage_classes.begin();
}

// Returns the properties that the operator last wrote for the user, without the operator's own defaults.
Json ConfigOfConfigMap(const ClusterResource& cluster, const LiveObjects& live) {
  Json config = RememberedLiveConfig(cluster, live);
  const OwnedObject* map = FindConfigMap(cluster, live);
  const Json* data = map == nullptr ? nullptr : k8s::Find(*map->body, "data");
  if (data == nullptr || !data->is_object()) return config;
  api::ClusterSpec large;
  large.brokers = api::kMaxBrokers;
  const resources::ConfigValues defaults = resources::DefaultConfig(large);
  const std::string properties = data->value(std::string(resources::kPropertiesFile), "");
  const std::vector<std::string> lines = absl::StrSplit(properties, '\n');
  for (const std::string& line : lines) {
    const std::pair<std::string, std::string> entry = absl::StrSplit(line, absl::MaxSplits('=', 1));
    const auto default_value = defaults.find(entry.first);
    if (default_value == defaults.end() || default_value->second != entry.second) config.emplace(entry);
  }
  return config;
}

// Returns a replacement for a missing `status.effective`. The caller adds the numbers and sizes.
Json ReconstructSettings(const ClusterResource& cluster, const LiveObjects& live,
                         const ExistingNodes& nodes) {
  Json settings = {{"config", ConfigOfConfigMap(cluster, live)}};
  for (const auto& [name, volume] : nodes.broker_volumes) {
    // If the spec lists volumes, do not add one that it omits. The claim of such a volume keeps its node from
    // starting instead (adoption/volume_identity.h).
    if (!cluster.listed_volumes ||
        std::ranges::count(cluster.spec.storage.volumes, name, &api::StorageVolume::name) > 0)
      settings["storage"]["volumes"].push_back({{"name", name}});
  }
  if (!nodes.controllers.empty()) settings["controllers"]["mode"] = "Dedicated";
  return settings;
}

// Removes the volumes from `settings` that were requested but never got a bound claim. Omitting such a volume
// from the spec then reverts the request.
void ForgetUnusedVolumes(const ClusterResource& cluster, const Nodes& records, Json* settings) {
  const Json* volumes = k8s::Find(*settings, "storage.volumes");
  if (volumes == nullptr || !volumes->is_array()) return;
  const std::vector<const Claim*> claims = records.AllClaims();
  Json used = Json::array();
  for (const Json& volume : *volumes) {
    const auto holds_data = [&](const Claim* claim) {
      return claim->node >= 0 && !resources::IsDedicated(claim->node) && !claim->unbound &&
             claim->volume == k8s::FindString(volume, "name");
    };
    if (std::ranges::any_of(claims, holds_data)) used.push_back(volume);
  }
  if (!used.empty()) {
    (*settings)["storage"]["volumes"] = std::move(used);
  } else if (!claims.empty() && cluster.status.cluster_id.empty()) {
    settings->erase("storage");
  }
}

// Returns true if the brokers still form the quorum, and dedicated controllers have Pods that do not start.
bool ControllersNeverStarted(const ClusterResource& cluster, const std::optional<resources::Quorum>& quorum) {
  const auto& controllers = cluster.status.controllers;
  return quorum && !quorum->dedicated && !controllers.empty() &&
         std::ranges::count(controllers, api::Observed(false), &api::ControllerStatus::ready) ==
             std::ssize(controllers);
}

void UpdateBrokerSettings(const ClusterResource& cluster, const ExistingNodes& nodes, Json* settings) {
  if (nodes.brokers.empty()) return;
  (*settings)["brokers"] =
      std::max<int64_t>(k8s::FindInt(*settings, "brokers", 0), std::ssize(nodes.brokers));
  if (k8s::FindList(*settings, "storage.volumes").empty()) return;
  for (Json& volume : (*settings)["storage"]["volumes"]) {
    const auto existing = nodes.broker_volumes.find(k8s::FindString(volume, "name"));
    if (existing != nodes.broker_volumes.end()) UpdateVolumeSettings(cluster, existing->second, &volume);
  }
}

void UpdateControllerSettings(const ClusterResource& cluster, const Nodes& records,
                              const ExistingNodes& nodes, Json* settings) {
  if (k8s::FindString(*settings, "controllers.mode") != "Dedicated") return;
  if (ControllersNeverStarted(cluster, records.quorum)) {
    settings->erase("controllers");
    return;
  }
  if (nodes.controllers.empty()) return;
  const int64_t rounded_up_to_odd = std::ssize(nodes.controllers) | 1;
  Json& controllers = (*settings)["controllers"];
  controllers["replicas"] = std::max(k8s::FindInt(controllers, "replicas", 0), rounded_up_to_odd);
  if (!controllers["storage"].is_object() || nodes.controller_volume.size_bytes <= 0)
    controllers["storage"] = Json::object();
  UpdateVolumeSettings(cluster, nodes.controller_volume, &controllers["storage"]);
}

// Keeps objectStorage in `settings` as long as some Pod still uses it, and removes it once its removal is
// complete.
void UpdateObjectStorage(const ClusterResource& cluster, const Nodes& records, Json* settings) {
  if (!settings->is_object()) return;
  for (const auto& [id, node] : records.by_id) {
    Json used = resources::RecordedObjectStorage(node.pod.settings);
    if (used.is_null()) continue;
    if (!settings->contains("objectStorage")) (*settings)["objectStorage"] = std::move(used);
    return;
  }
  if (IsRemovingObjectStorage(cluster.status)) settings->erase("objectStorage");
}

// Adds an error if the claims belong to several volumes and the spec does not list them. The order matters
// because the first volume holds the metadata log, and the claims do not record which one that is.
void RequireVolumeOrder(const ExistingNodes& nodes, ClusterResource* cluster) {
  if (nodes.broker_volumes.size() < 2 || cluster->listed_volumes) return;
  std::vector<std::string> names;
  for (const auto& [name, volume] : nodes.broker_volumes) names.push_back(name);
  cluster->errors.push_back(
      {"spec.storage.volumes",
       fmt::format("is required, because the existing claims belong to several volumes ({}) and do not "
                   "record their order. List the volumes in their original order",
                   fmt::join(names, ", "))});
}

// Adds an error if a claim belongs to a static quorum. The operator would otherwise treat it like a claim
// without annotations, and configure a new quorum on it.
void RefuseStaticQuorum(const Nodes& records, ClusterResource* cluster) {
  for (const Claim* claim : records.AllClaims()) {
    if (!claim->static_quorum) continue;
    cluster->errors.push_back(
        {"spec.storage",
         fmt::format("cannot use the claim {}, which belongs to a static quorum. The operator "
                     "runs only dynamic quorums. Create a Cluster with another name",
                     claim->name)});
    return;
  }
}

}  // namespace

resources::ConfigValues RememberedLiveConfig(const ClusterResource& cluster, const LiveObjects& live) {
  const OwnedObject* map = FindConfigMap(cluster, live);
  if (map == nullptr) return {};
  resources::ConfigValues values;
  const Json json = k8s::ReadJson(map->meta.Annotation(resources::kLiveConfigAnnotation));
  if (!json.is_object()) return values;
  for (const auto& [key, value] : json.items()) {
    if (value.is_string()) values[key] = value.get<std::string>();
  }
  return values;
}

ClusterResource WithExistingSettings(ClusterResource cluster, const LiveObjects& live) {
  const Nodes records = ObserveNodes(cluster, live);
  const ExistingNodes nodes = FindExistingNodes(records);
  const bool recorded = !cluster.status.effective.empty();
  Json settings =
      recorded ? k8s::ReadJson(cluster.status.effective) : ReconstructSettings(cluster, live, nodes);
  ForgetUnusedVolumes(cluster, records, &settings);
  UpdateBrokerSettings(cluster, nodes, &settings);
  UpdateControllerSettings(cluster, records, nodes, &settings);
  UpdateObjectStorage(cluster, records, &settings);
  ResolveSpec(settings, &cluster);
  // Postpone hibernation while a running Pod uses a deleted claim. Stopping that Pod would erase the volume,
  // and replacing the volume needs all other nodes to run.
  if (std::ranges::any_of(records.AllClaims(), &Claim::deleted_under_pod)) cluster.spec.hibernated = false;
  if (!recorded) RequireVolumeOrder(nodes, &cluster);
  RefuseStaticQuorum(records, &cluster);
  const InternalTlsState tls = ReadInternalTls(cluster, live);
  cluster.spec.internal_tls = tls.wanted;
  if (cluster.errors.empty()) cluster.errors = CheckSecurityChange(cluster.spec, tls);
  return cluster;
}

}  // namespace dohle::reconcile
