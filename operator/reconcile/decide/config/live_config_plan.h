// Plans the changes of spec.config that need no restart (see resources/live_config.h). They are applied as
// cluster-wide dynamic broker configuration. The operator records its settings in an annotation of the
// ConfigMap, so that it never removes keys that other tools have set. All functions are pure.
#pragma once

#include <optional>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/live_config.h"

namespace dohle::reconcile {

using resources::ConfigValues;

struct LiveConfigPlan {
  std::vector<AlterConfigs::Change> changes;
  // The settings that the operator has made or has not removed yet. Store them before applying `changes`.
  ConfigValues remembered;
};

// Returns the changes that make the dynamic configuration match `desired`. `remembered` is the stored record,
// and `observed` is the current configuration, or nullopt if it is unknown. In that case there are no
// changes, and no key is dropped from the record.
//
// A key that is no longer desired is reset only if it still has the value that the operator set. It is reset
// to its value in `fallback`, which lists the keys that Kafka does not allow to be removed, or otherwise to
// Kafka's default. `fallback` has no effect on a key that is not in `remembered`.
LiveConfigPlan PlanLiveConfig(const ConfigValues& desired, const ConfigValues& remembered,
                              const std::optional<ConfigValues>& observed, const ConfigValues& fallback);

// Returns the ConfigMap that holds the record of the operator's settings.
ObjectKey SettingsRecordOf(const ClusterResource& cluster);

// Writes the updated record of the operator's settings into the ConfigMap in `desired`, and returns the steps
// that change the dynamic configuration, if any. `more` holds temporary settings in addition to the spec,
// namely the replication throttle.
//
// The throttle gets its own step, so that it is still set if the brokers reject a value from the spec. If
// log.retention.ms is removed from the spec, it stays set until all Pods run with the desired
// log.retention.hours and log.retention.minutes.
std::vector<PlannedStep> ApplyLiveConfig(const ClusterResource& cluster, const LiveObjects& live,
                                         const std::optional<ConfigValues>& observed,
                                         const ConfigValues& more, std::vector<DesiredObject>* desired);

}  // namespace dohle::reconcile
