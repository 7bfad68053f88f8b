// Reads the state of a Kafka cluster that the decisions about its Topics need, with a few batched requests.
// The class is not thread-safe. It must be used on one executor, and its calls must not overlap.
#pragma once

#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/topic/topic_brokers.h"
#include "operator/reconcile/controllers/topic/topic_pass.h"

namespace dohle::reconcile {

class TopicObserver {
 public:
  // `clock` and `owners` must outlive the observer.
  TopicObserver(const env::Clock& clock, TopicOwners& owners) : clock_(clock), owners_(owners) {}

  // Adds the brokers, the topics and their configurations to `snapshot`, whose `observed.cluster` must be
  // set. It also calls TopicOwners::Claim() for each candidate, and stores the result in the candidate. The
  // arguments must outlive the task.
  //
  // If `full_resync` is true or there are many candidates, all topics of the cluster are listed, and
  // otherwise only those of the candidates. Returns an error if the cluster does not respond. After an error
  // about a single topic, only the data for that topic is missing from the snapshot.
  env::Task<Status> Observe(KafkaClient* kafka, bool full_resync, std::vector<TopicCandidate>* candidates,
                            TopicSnapshot* snapshot);

  // Hides topics that the operator has just deleted from the observations of the next minute, because a
  // broker that has not learned of the deletion yet still lists them.
  void IgnoreDeleted(const std::vector<TopicId>& topics);

 private:
  void AddTopic(const std::string& name, const kafka::client::TopicDescription& topic,
                TopicSnapshot& snapshot) const;
  env::Task<Status> ListAllTopics(KafkaClient* kafka, TopicSnapshot* snapshot) const;
  env::Task<Status> DescribeCandidates(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                       TopicSnapshot* snapshot) const;
  void ClaimTopic(TopicCandidate& candidate, const TopicSnapshot& snapshot);
  // Returns true if the decision about `resource` depends on the brokers' defaults.
  bool NeedsBrokerConfig(const TopicResource& resource, bool full_resync,
                         const TopicSnapshot& snapshot) const;

  const env::Clock& clock_;
  TopicOwners& owners_;
  TopicBrokers brokers_;
  // The deleted topics, each with the time at which its entry expires.
  absl::flat_hash_map<TopicId, env::MonotonicTime> deleted_;
};

// Adds the readers of the topics to `snapshot` if a candidate is about to grow. The
// arguments must outlive the task.
env::Task<void> ObserveReaders(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                               const TopicInputs* inputs, TopicSnapshot* snapshot);

// Returns the planner's input for `candidate`, which points into `snapshot`. Returns nothing if the snapshot
// lacks data that the decision needs, in which case the Topic must wait for a later pass.
//
// If the cluster is unavailable, or if the Topic has an invalid spec and is not being deleted, the result has
// no data from Kafka. A null TopicInput::topic then does not mean that the topic is missing.
std::optional<TopicInput> PlannerInput(const TopicCandidate& candidate, const TopicSnapshot& snapshot,
                                       const TopicInputs& inputs);

}  // namespace dohle::reconcile
