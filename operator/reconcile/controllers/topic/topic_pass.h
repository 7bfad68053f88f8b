// The values that the stages of one reconcile pass hand to each other (see topic_reconciler.h). Their
// pointers are valid until the pass ends.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/client/topic_readers.h"
#include "operator/k8s/client.h"
#include "operator/k8s/namespace_shares.h"
#include "operator/reconcile/common/kafka/lookup_turns.h"
#include "operator/reconcile/controllers/topic/deletion_store.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"
#include "operator/reconcile/controllers/topic/topic_record.h"

namespace dohle::reconcile {

// The maximum number of Topics that one pass changes. It bounds the memory use, and it lets statuses appear
// while a large backlog is being processed.
inline constexpr size_t kMaxTopicsPerPass = 2000;

// The input of one reconcile pass. All callbacks are optional.
struct TopicInputs {
  KafkaCluster cluster;
  std::vector<TopicRef> topics;  // All Topics that refer to the cluster, in any order.
  // The number of Topics in the namespace. The interval between full resyncs grows with this number
  // (see ResyncInterval()), which limits the work of the operator.
  size_t total_topics = 0;
  // Returns the measurements of a topic, if there are any.
  std::function<std::optional<api::TopicMetrics>(const std::string& topic)> metrics;
  // Returns the brokers' recent measurements of a topic's key order, or nothing unless all brokers have
  // reported.
  std::function<std::optional<KeyOrderMeasurement>(const std::string& topic)> key_order;
  // Returns the result of UnreadPartitions::Check(), or nothing without a current measurement.
  std::function<std::optional<std::string>(const std::string& topic, int32_t partitions)> unread_partitions;
  // Returns the autoscaler's decision for a topic, if there is one.
  std::function<std::optional<TopicScaling>(const std::string& topic)> scaling;
  // Returns true if the replicas of all these topics may be copied now. Each pass calls it again until it
  // returns true. If it is not set, copying is always allowed.
  std::function<bool(const std::set<std::string>& topics)> may_copy;
  // Returns true if the Topic with this name and uid still exists. A Topic that is no longer in `topics` need
  // not have been deleted, because a change of its credentials moves it to another reconciler.
  std::function<bool(const k8s::ObjectName& name, const std::string& uid)> exists;
  // The store for the pending deletions of all clusters. If it is null, a topic that needs a grace period is
  // never deleted.
  DeletionStore* deletions = nullptr;
  std::vector<PendingDeletionRef> pending;  // The pending deletions that were requested through this address.
  // Returns true if a deleted Topic of this cluster is waiting for the removal of its finalizer right now.
  std::function<bool()> deletion_waiting;
  // Returns an error if the namespace has no quota left for another topic.
  std::function<env::Task<Status>()> check_quota;
  // If `shares` is set, the brokers' responses count against the memory limit for the namespace of `owner`.
  k8s::NamespaceShares* shares = nullptr;
  std::string owner;
  LookupTurns* lookups = nullptr;  // It is optional.
  // Before it deletes a topic, the sweeper lists the Topics that could refer to it, using this selector. The
  // selector excludes the other namespaces that have ignored Topics.
  k8s::Selector rivals;
  // If it is not empty, only Topics in these namespaces can reach the Kafka cluster.
  std::set<std::string, std::less<>> reaching;
  // Checks the namespaces that `rivals` excludes. Returns one in which an ignored Topic may refer to the
  // Kafka topic `topic`, or "" if there is none.
  std::function<std::string(const std::string& topic)> ignored_rival;
};

// A Topic that this pass examines.
struct TopicCandidate {
  const TopicResource* resource = nullptr;
  TopicRecord* record = nullptr;
  bool in_slice = false;  // True if it is this Topic's turn to refresh its configuration and measurements.
  // Several Topics can name the same Kafka topic, and this field records which of them manages it (see
  // topic_owners.h). It is unset if the cluster was not observed. It is also unset if the Topic has an
  // invalid spec and is not being deleted, because such a Topic only reports its errors.
  std::optional<TopicOwnership> ownership;

  bool owns_topic() const { return ownership && !ownership->other_owner; }
  const api::TopicStatus& status() const { return record->StatusOf(*resource); }
};

// The state of the Kafka cluster that this pass observed. The maps are keyed by topic name.
struct TopicSnapshot {
  ObservedCluster observed;
  kafka::client::ClusterDescription cluster;
  StringMap<ObservedTopic> topics;
  bool has_all_topics = false;  // If false, `topics` covers only the candidates.
  StringSet unknown;            // The topics that could not be described.
  StringMap<kafka::client::TopicConfigs> configs;
  Topology topology;  // It is only fetched if replication factors or throttles need attention.
  StringMap<ObservedReplication> replication;
  std::optional<kafka::client::TopicReaders> readers;  // They are only read if a topic is about to grow.
  // The result of FindProducerObstacle() for each topic with spec.preserveKeyOrder that is about to gain
  // partitions.
  StringMap<std::optional<kafka::GrowthObstacle>> producer_obstacles;
};

// A Topic that needs an action or a write in this pass.
struct TopicChange {
  TopicRecord* record = nullptr;
  TopicInput input;
  TopicDecision decision;
  Status failure;         // The error of a failed action or write, or OK.
  bool reported = false;  // True if `decision.status` shows `failure`.

  // Stops working on the Topic in this pass because of `error`. The status shows the error only if the
  // failures continue for a minute.
  void Abandon(Status error) {
    failure = std::move(error);
    reported = false;
    decision.status = *input.status;
    decision.events.clear();
  }
};
using TopicChanges = std::vector<TopicChange>;

}  // namespace dohle::reconcile
