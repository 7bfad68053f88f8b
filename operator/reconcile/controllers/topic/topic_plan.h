// Decides what to do for one Topic. The input is the resource and the observed state of its Kafka topic. The
// output is the actions to take and the status to store after they have succeeded. All functions are pure.
//
// An earlier decision may have been carried out partly or completely and then forgotten. Decisions therefore
// depend only on the observed and the stored state, so that repeating one is harmless.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "operator/reconcile/controllers/topic/topic_decision.h"
#include "operator/reconcile/controllers/topic/topic_status.h"

namespace dohle::reconcile {

// An unreachable cluster is reported in a Topic's status only after these times. The first applies if the
// Topic is Ready for its current spec, and the second to all other Topics.
inline constexpr int64_t kReadyUnreachableGraceMs = 30'000;
inline constexpr int64_t kUnreachableGraceMs = 3'000;

// Returns the actions and the status for one Topic. The caller must pass the decision to Complete() after
// it has created the topic, and to Fail() to report that an action has failed.
TopicDecision DecideTopic(const TopicInput& input, const ObservedCluster& observed);

// Completes the status after the topic of `decision` has been created with the id `created`.
void Complete(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
              const TopicId& created);
// Replaces the status and the events of `decision` with a report of the failure `cause`. Gives up a deletion
// that has failed for too long (see topic_deletion.h).
void Fail(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
          const Status& cause);
// Reports in `decision` that no replica can be moved at the moment, for the reason `cause`.
void ReportBlocked(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                   const std::string& cause);

// Returns true if the decision needs TopicInput::configs.
bool NeedsConfigs(const TopicResource& resource, const api::TopicStatus& status, const ObservedTopic* topic);
// Returns true if the decision needs TopicInput::replication, which is expensive to read.
bool NeedsReplication(const TopicResource& resource, const api::TopicStatus& status,
                      const ObservedTopic& topic, const ObservedCluster& observed);

// Returns true if the autoscaler's latest decision has not been carried out or reported yet.
bool HasPendingScalingDecision(const TopicResource& resource, const api::TopicStatus& status,
                               const std::optional<TopicScaling>& scaling);

}  // namespace dohle::reconcile
