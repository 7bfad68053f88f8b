#include "operator/reconcile/healing/wipe_history.h"

#include "operator/reconcile/plan/object_steps.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {

void ReadWipeHistory(const ClusterResource& cluster, const LiveObjects& live, HealingInput* input) {
  input->wipe_history = resources::WipeHistoryName(cluster.meta.name.name);
  const RecordData entries = ReadRecord(cluster, live, input->wipe_history);
  for (HealNode& broker : input->brokers) {
    for (HealClaim& claim : broker.claims) {
      const auto found = entries.find(claim.name);
      if (found == entries.end()) continue;
      const std::string& entry = found->second;
      const size_t space = entry.find(' ');
      // An entry with the uid of the present claim announces a wipe that has not happened yet.
      if (space != std::string::npos && entry.substr(space + 1) != claim.uid)
        claim.replaced_for = entry.substr(0, space);
    }
  }
}

PlannedSteps RecordWipes(const ClusterResource& cluster, const LiveObjects& live, HealPlan* plan) {
  const std::string name = resources::WipeHistoryName(cluster.meta.name.name);
  const RecordData stored = ReadRecord(cluster, live, name);
  RecordData entries = stored;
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
  return {
      RecordStep(cluster, live, name, entries, "the operator records that a volume is about to be replaced")};
}

}  // namespace dohle::reconcile
