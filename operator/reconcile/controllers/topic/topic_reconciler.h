// Reconciles all Topics of one Kafka cluster together. Each pass observes the cluster once, sends its
// requests in batches, and writes only the statuses that have changed.
//
//   TopicReconciler topics(env, executor, api, events, owners, is_leader);
//   absl::Duration again = co_await topics.RunOnce(std::move(inputs));  // Call this in a loop.
//
// This class owns the connection and the schedule of full resyncs, and runs the stages of a pass in order:
//
//   1. TopicTracker selects the Topics to examine.
//   2. TopicObserver and TopicReassigner read their state from Kafka.
//   3. DecideTopic() in topic_plan.h decides what to do.
//   4. TopicWriter adds the finalizers.
//   5. The functions of topic_actions.h and TopicReassigner change the topics in Kafka.
//   6. TopicWriter records the events and the statuses.
//   7. DeletionSweeper deletes the topics whose grace period has ended.
//
// Except for the pending deletions, all state is only in memory and is observed again after a restart.
//
// TopicReconciler is not thread-safe. It must be used on one executor, its passes must not overlap, and it
// must outlive them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "lib/env/env.h"
#include "operator/reconcile/controllers/topic/deletion_sweeper.h"
#include "operator/reconcile/controllers/topic/topic_observer.h"
#include "operator/reconcile/controllers/topic/topic_reassigner.h"
#include "operator/reconcile/controllers/topic/topic_tracker.h"
#include "operator/reconcile/controllers/topic/topic_writer.h"

namespace dohle::reconcile {

class TopicReconciler {
 public:
  // All objects that are passed by reference must outlive the reconciler. `is_leader` is called before each
  // change in Kafka, so that an operator that has lost its leadership stops acting. If it is not set, acting
  // is always allowed.
  TopicReconciler(env::Env& env, env::Executor& executor, k8s::Client& api, EventSink& events,
                  TopicOwners& owners, std::function<bool()> is_leader = nullptr);

  // Runs one reconcile pass. Returns the time after which the next pass is due even if nothing changes.
  env::Task<absl::Duration> RunOnce(TopicInputs inputs);
  // Makes a pass in progress end soon. The caller must not start another pass afterwards.
  void Close();

  // Returns the client of the cluster, or null if the cluster has not been ready yet. If the address or
  // the credentials change, a client that was returned earlier stays valid, but it is closed and its requests
  // fail.
  std::shared_ptr<KafkaClient> client() const { return kafka_; }
  // Returns true if the reconciler has no state left, so that it can be destroyed and recreated later.
  bool idle() const { return tracker_.empty() && !reassigner_.may_be_throttled(); }
  // Returns all Kafka topics as of the last full resync. The map is empty before the first one.
  const StringMap<ObservedTopic>& topics() const { return topics_; }

 private:
  void UseCluster(const TopicInputs& inputs);
  // Runs the stages 2 to 6. Returns false if some candidates were left for the next pass.
  env::Task<bool> Reconcile(const TopicInputs* inputs, bool full_resync,
                            std::vector<TopicCandidate>* candidates, TopicSnapshot* snapshot);
  env::Task<Status> Observe(const TopicInputs* inputs, bool full_resync,
                            std::vector<TopicCandidate>* candidates, TopicSnapshot* snapshot);
  env::Task<void> ObserveKubernetes(const TopicInputs* inputs, const std::vector<TopicCandidate>* candidates,
                                    TopicSnapshot* snapshot);
  env::Task<Status> Sweep(const TopicInputs* inputs, const TopicSnapshot* snapshot);
  // Runs `task`. If it takes long while a deleted Topic waits for the removal of its finalizer, this method
  // closes the Kafka client, which makes the task's requests fail. Unresponsive brokers therefore do not
  // block `kubectl delete`.
  env::Task<Status> YieldToDeletions(const TopicInputs* inputs, env::Task<Status> task);
  void Decide(const TopicCandidate& candidate, const TopicInputs& inputs, const TopicSnapshot& snapshot,
              TopicChanges& changes);
  env::Task<void> Act(const TopicInputs* inputs, const TopicSnapshot* snapshot, TopicChanges* changes);
  void RecordOutcome(const TopicChange& change) const;
  bool CanAct() const { return !closed_ && (!is_leader_ || is_leader_()); }
  env::MonotonicTime Now() const { return executor_.clock().Now(); }

  env::Transport& transport_;
  env::BlockingPool& pool_;
  env::Executor& executor_;
  k8s::Client& api_;
  TopicOwners& owners_;
  const std::function<bool()> is_leader_;
  TopicTracker tracker_;
  TopicObserver observer_;
  TopicReassigner reassigner_;
  TopicWriter writer_;
  DeletionSweeper sweeper_;

  KafkaCluster cluster_;
  KafkaAddress address_;  // The address and the credentials of kafka_.
  std::shared_ptr<KafkaClient> kafka_;
  // The reason why kafka_ is null although the cluster is ready.
  Status unusable_ = absl::InvalidArgumentError("the cluster has no address");
  std::optional<env::MonotonicTime> unreachable_since_;
  env::MonotonicTime next_resync_;
  StringMap<ObservedTopic> topics_;
  bool closed_ = false;
};

}  // namespace dohle::reconcile
