// Completes the pending deletions of one Kafka cluster. The sweeper deletes each topic whose grace period is
// over. If a topic must stay, for example because a new Topic manages it, the sweeper only removes the
// pending deletion.
//
// The class is not thread-safe. It must be used on one executor, and its tasks must not overlap.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/deletion_store.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

// The minimum interval between two attempts to delete expired topics. A new sweeper also waits this long
// before its first attempt, so that local mode has time to read manifests that may cancel a deletion.
inline constexpr absl::Duration kSweepInterval = absl::Seconds(10);
// If a topic still cannot be deleted this long after the end of its grace period, the operator gives up and
// leaves the topic in Kafka.
inline constexpr int64_t kMaxOverdueMs = int64_t{7} * 24 * 3600 * 1000;

class DeletionSweeper {
 public:
  // The references must outlive the sweeper. `can_act` is called immediately before topics are deleted.
  DeletionSweeper(const env::Clock& clock, k8s::Client& api, EventSink& events, const TopicOwners& owners,
                  std::function<bool()> can_act);

  // Handles `inputs->pending`, which must not be empty, and returns the ids of the topics that it has deleted.
  // Failures are reported as events and retried by a later call. `kafka` may be null if the cluster is not
  // ready. If `snapshot` has all topics, the pending deletions of topics that no longer exist end early. The
  // arguments must outlive the task.
  env::Task<std::vector<TopicId>> Sweep(KafkaClient* kafka, const TopicInputs* inputs,
                                        const TopicSnapshot* snapshot);

 private:
  using Deletions = std::vector<PendingDeletionRef>;

  // Ends each deletion whose topic, according to a broker, does not exist or has been recreated.
  env::Task<void> EndIfGone(KafkaClient* kafka, Deletions unlisted);
  // Reads the Topics and the stored records again, without a cache. Removes each deletion from `due` that has
  // been cancelled or changed, or whose topic another Topic may refer to.
  env::Task<Status> Confirm(const TopicInputs* inputs, Deletions* due);
  env::Task<std::vector<TopicId>> Delete(KafkaClient* kafka, Deletions due);
  void Leave(const PendingDeletion& deletion, std::string_view cause);
  void Postpone(const PendingDeletion& deletion, std::string_view cause);

  const env::Clock& clock_;
  k8s::Client& api_;
  EventSink& events_;
  const TopicOwners& owners_;
  const std::function<bool()> can_act_;
  env::MonotonicTime next_attempt_;
  DeletionStore::Changes ended_;  // The records that the current sweep removes.
  StringSet postponed_;           // The ids of the topics whose delay has been reported.
};

}  // namespace dohle::reconcile
