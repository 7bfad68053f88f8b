#include "operator/reconcile/healing/wipe_history.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/ownership/ownership.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

const OwnedObject* FindWipeHistory(const ClusterResource& cluster, const LiveObjects& live) {
  const OwnedObject* map = FindLive(
      live, k8s::kConfigMaps, {cluster.meta.name.ns, resources::WipeHistoryName(cluster.meta.name.name)});
  return map != nullptr && BelongsToCluster(map->meta, cluster.meta) ? map : nullptr;
}

Json WipeEntries(const OwnedObject* history) {
  const Json* data = history == nullptr ? nullptr : k8s::Find(*history->body, "data");
  return data != nullptr && data->is_object() ? *data : Json::object();
}

}  // namespace

void ReadWipeHistory(const ClusterResource& cluster, const LiveObjects& live, HealingInput* input) {
  input->wipe_history = resources::WipeHistoryName(cluster.meta.name.name);
  const Json entries = WipeEntries(FindWipeHistory(cluster, live));
  for (HealNode& broker : input->brokers) {
    for (HealClaim& claim : broker.claims) {
      const auto found = entries.find(claim.name);
      if (found == entries.end() || !found->is_string()) continue;
      const std::string entry = found->get<std::string>();
      const size_t space = entry.find(' ');
      // An entry with the uid of the present claim announces a wipe that has not happened yet.
      if (space != std::string::npos && entry.substr(space + 1) != claim.uid)
        claim.replaced_for = entry.substr(0, space);
    }
  }
}

PlannedSteps RecordWipes(const ClusterResource& cluster, const LiveObjects& live, HealPlan* plan) {
  const OwnedObject* history = FindWipeHistory(cluster, live);
  const Json stored = WipeEntries(history);
  Json entries = stored;
  for (const HealStep& step : plan->steps) {
    if (step.kind == HealStep::Kind::kDeleteClaim && !step.blocked())
      entries[step.object] = step.cause + " " + step.uid;
  }
  if (entries == stored) return {};
  for (HealStep& step : plan->steps) {
    if (step.cause.empty() || step.blocked()) continue;
    step.blocked_by = "the operator must record the replacement first";
    step.waiting = true;
  }
  const resources::Options any_options;  // The metadata does not depend on the options.
  const ObjectKey key{k8s::kConfigMaps,
                      {cluster.meta.name.ns, resources::WipeHistoryName(cluster.meta.name.name)}};
  Json body =
      resources::NewClusterObject({cluster.meta, cluster.spec, any_options}, key.resource, key.name.name);
  body["data"] = std::move(entries);
  return {PlannedStep{
      {"ApplyConfigMap", ObjectText(key), "the operator records that a volume is about to be replaced"},
      ApplyObject{key, std::make_shared<const Json>(std::move(body)), /*creates=*/history == nullptr}}};
}

}  // namespace dohle::reconcile
