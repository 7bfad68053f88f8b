// Warns about a Cluster's spec with conditions and events. The conditions exist only while there is
// something to report, and they affect neither the phase nor the other conditions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/condition.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/state/cluster_resource.h"

namespace dohle::reconcile {

// Adds, updates or removes UnknownConfig and ConfigKept in `conditions`. `kept_volumes` is VolumeApproval::kept, and
// `now_ms` is the wall clock time. The function is pure.
void SetConfigWarnings(const ClusterResource& cluster, const std::string& kept_volumes, int64_t now_ms,
                       std::vector<api::Condition>* conditions);

// Sets the condition `type` with the message `warning`, or removes it if that is empty. The function is pure.
void SetWarning(const ClusterResource& cluster, const char* type, const char* reason,
                const std::string& warning, int64_t now_ms, std::vector<api::Condition>* conditions);

// Emits one Warning event for each of these conditions, and for those about throttles, rewritten objects and ignored
// fields, if it is new in `after` or has another message than in `before`. Must be
// called on the executor of `events`.
void EmitConfigWarnings(const ClusterResource& cluster, const std::vector<api::Condition>& before,
                        const std::vector<api::Condition>& after, EventSink* events);

}  // namespace dohle::reconcile
