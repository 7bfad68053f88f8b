// Carries out the decisions of one pass in Kafka, with one batch of requests for each kind of action.
//
// Each function skips the changes that have already failed, and stores the result of its action in the
// others. The tasks run on the executor of `kafka`, and their arguments must outlive them. `kafka` may be
// null if no change has an action.
#pragma once

#include <functional>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

// Writes the pending deletions of `changes` to `store`. They must all belong to one namespace. If `store` is
// null, those changes fail.
env::Task<void> ScheduleDeletions(DeletionStore* store, const ObservedCluster* observed,
                                  TopicChanges* changes);
// Returns the ids of the topics that no longer exist.
env::Task<std::vector<TopicId>> ExecuteDeletions(KafkaClient* kafka, const ObservedCluster* observed,
                                                 TopicChanges* changes);
env::Task<void> ExecuteCreations(KafkaClient* kafka, const ObservedCluster* observed, TopicChanges* changes);
// Adds partitions as partition_growth.h describes. `can_act` is called again immediately before they are
// added. If it returns false, the changes fail with kCancelled.
env::Task<void> ExecuteGrowths(KafkaClient* kafka, const ObservedCluster* observed, TopicChanges* changes,
                               std::function<bool()> can_act);
env::Task<void> ExecuteConfigChanges(KafkaClient* kafka, const ObservedCluster* observed,
                                     TopicChanges* changes);

// Records that an action has failed with `error`, and reports that in the status of the change. A transient
// error is reported only after it has occurred several times in a row. If the Topic is being deleted, every
// error is reported at once.
void FailChange(TopicChange& change, const ObservedCluster& observed, const Status& error);

}  // namespace dohle::reconcile
