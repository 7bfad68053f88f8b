#include "operator/reconcile/healing/wipe_history.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/resources/cluster_context.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

const OwnedObject* FindWipeHistory(const ClusterResource& cluster, const LiveObjects& live) {
  const auto maps = live.find(k8s::kConfigMaps.plural);
  if (maps == live.end()) return nullptr;
  const auto found = maps->second.find({cluster.meta.name.ns, WipeHistoryName(cluster)});
  if (found == maps->second.end() || !found->second->meta.ControlledBy(cluster.meta.uid)) return nullptr;
  return found->second.get();
}

Json WipeEntries(const OwnedObject* history) {
  const Json* data = history == nullptr ? nullptr : k8s::Find(*history->body, "data");
  return data != nullptr && data->is_object() ? *data : Json::object();
}

}  // namespace

std::string WipeHistoryName(const ClusterResource& cluster) { return cluster.meta.name.name + "-healing"; }

void ReadWipeHistory(const ClusterResource& cluster, const LiveObjects& live, HealingInput* input) {
  input->wipe_history = WipeHistoryName(cluster);
  const Json entries = WipeEntries(FindWipeHistory(cluster, live));
  for (HealBroker& broker : input->brokers) {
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

void RecordWipes(const ClusterResource& cluster, const LiveObjects& live, HealPlan* plan,
                 std::vector<PlannedStep>* steps) {
  const OwnedObject* history = FindWipeHistory(cluster, live);
  const Json stored = WipeEntries(history);
  Json entries = stored;
  for (const HealStep& step : plan->steps) {
    if (step.kind == HealStep::Kind::kDeleteClaim && !step.blocked())
      entries[step.object] = step.cause + " " + step.uid;
  }
  if (entries == stored) return;
  for (HealStep& step : plan->steps) {
    if (step.cause.empty() || step.blocked()) continue;
    step.blocked_by = "the operator must record the replacement first";
    step.waiting = true;
  }
  const resources::Options any_options;  // The metadata does not depend on the options.
  PlannedStep record;
  record.resource = k8s::kConfigMaps;
  record.name = {cluster.meta.name.ns, WipeHistoryName(cluster)};
  record.creates = history == nullptr;
  Json body = resources::NewClusterObject({cluster.meta, cluster.spec, any_options}, k8s::kConfigMaps,
                                          record.name.name);
  body["data"] = std::move(entries);
  record.body = std::make_shared<const Json>(std::move(body));
  record.description = {"ApplyConfigMap", "ConfigMap/" + record.name.name,
                        "the operator records that a volume is about to be replaced", ""};
  steps->insert(steps->begin(), std::move(record));
}

}  // namespace dohle::reconcile
