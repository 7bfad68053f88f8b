// Declares the input and the output of DecideTopic() (topic_plan.h), and helpers with which the planners fill
// in a TopicDecision. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "lib/backup/messages.h"
#include "lib/base/string_map.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/growth_obstacle.h"
#include "operator/api/kinds.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/controllers/topic/topic_config.h"
#include "operator/reconcile/controllers/topic/topic_owners.h"
#include "operator/reconcile/controllers/topic/topic_replication.h"
#include "operator/reconcile/controllers/topic/topic_resource.h"
#include "operator/reconcile/controllers/topic/topic_scaling.h"
#include "operator/reconcile/decide/tiering/uploaded_bytes.h"
#include "operator/reconcile/observe/scraping/broker_page.h"

namespace dohle::reconcile {

// The Kafka cluster that a group of Topics refers to.
struct KafkaCluster {
  // The states kNotAllowed and kNoCredentials apply only if `external` is true (see external_cluster.h).
  enum class State { kNotFound, kDeleting, kNotReady, kReady, kNotAllowed, kNoCredentials };
  State state = State::kReady;
  std::string name;       // The name in messages: "Cluster demo", or the bootstrap servers.
  std::string bootstrap;  // "host:port,host:port". Set in the state kReady.
  std::string message;    // Explains the states kNotReady, kNotAllowed and kNoCredentials.
  // True if the Topics use spec.bootstrapServers. The Topic reconciler then sets the replication throttle
  // itself.
  bool external = false;
  // The Cluster's desired and ready brokers and its default replication factor. All are 0 if `external`.
  int32_t brokers = 0;
  int32_t ready_brokers = 0;
  int32_t default_replicas = 0;
  // The Cluster's spec.balance.maxMovesInFlight. It is unset if the spec omits it, or if `external`.
  std::optional<int32_t> max_moves_in_flight;
  // The credentials for `bootstrap`, or null for plaintext.
  std::shared_ptr<const ClientSecurity> security;
  // True if the state has been kNotReady for longer than a restart takes. The state of the topics then counts
  // as unknown.
  bool outage = false;
  // Maps each topic that has refused writes for some seconds to a sentence with the cause. Empty if `external`.
  std::map<std::string, std::string> unwritable_topics;
  bool paused = false;  // True while the Cluster has spec.paused, which postpones the deletion of topics.
  TieringReports tiering;
  std::optional<api::Link> link;  // The Cluster's spec.link.
};

struct ObservedTopic {
  TopicId id;
  int32_t partitions = 0;
  int32_t replicas = 0;  // The replicas of the first partition, including those that are being added.
  bool uneven = false;   // True if another partition has a different number of replicas.
  bool internal = false;
  bool empty = false;  // True if it certainly has no records. It is only determined for deleted Topics.
};

// The state of the cluster that one reconcile pass observed.
struct ObservedCluster {
  KafkaCluster cluster;
  // If this is an error, the cluster did not respond and nothing is known about its topics.
  Status observe_status;
  int64_t unreachable_for_ms = 0;
  int64_t now_ms = 0;  // The Unix time of the observation.
  std::string cluster_id;
  int32_t brokers = 0;            // The number of registered brokers.
  bool brokers_arriving = false;  // True while the Cluster's missing brokers are expected within seconds.
  int32_t default_replicas = 0;   // The replication factor of Topics that omit it, or 0 if it is unknown.
  kafka::client::TopicConfigs inherited_config;  // See InheritedRetention().
  // The results of IsTornDown() and CheckTopicQuota(), which are only called if a Topic depends on them.
  StatusOr<bool> scope_deleted = absl::UnknownError("the namespace and the CRD were not checked");
  Status quota;
  std::map<std::string, backup::RestoreProgress> restores;  // The key is the name of the topic.
  // The topics that do not exist yet, but that the cluster link may still create as mirrors. Each value is a
  // clause that explains why the operator waits instead of creating the topic.
  std::map<std::string, std::string> awaited_mirrors;

  // Returns true if the pass has seen the cluster's topics.
  bool available() const { return cluster.state == KafkaCluster::State::kReady && observe_status.ok(); }
};

// The state of one Topic and its Kafka topic. The pointers are borrowed for the duration of a call.
struct TopicInput {
  const TopicResource* resource = nullptr;
  // The status and the finalizer as last written. They can be newer than `resource`.
  const api::TopicStatus* status = nullptr;
  bool finalizer = false;
  int64_t deletion_seen_ms = 0;  // The Unix time when this process first saw the deletion, or 0.
  TopicOwnership ownership;
  PendingDeletionRef pending;                            // The pending deletion of the topic, or null.
  const ObservedTopic* topic = nullptr;                  // Null if the topic does not exist.
  const kafka::client::TopicConfigs* configs = nullptr;  // Null if they were not read this time.
  const ObservedReplication* replication = nullptr;      // Null if it was not read this time.
  bool creation_unconfirmed = false;                     // A request to create the topic got no response.
  std::optional<api::TopicMetrics> metrics;              // Unset if nothing has been measured yet.
  std::optional<TopicScaling> scaling;                   // Unset if autoscaling is off or has no data yet.
  // Set if the topic is about to grow, and that could harm a client (see growth_review.h).
  std::optional<kafka::GrowthObstacle> growth_obstacle;
  // Unset without spec.preserveKeyOrder, and while it is unknown.
  std::optional<KeyOrderMeasurement> key_order;
  // A message about consumers that still read only the partitions that existed before the topic grew (see
  // unread_partitions.h). It is empty if there are none, and unset while that is unknown.
  std::optional<std::string> unread_partitions;
};

struct TopicDecision {
  enum class Finalizer { kKeep, kAdd, kRemove };
  // The finalizer is added before any action in Kafka, and removed after all of them.
  Finalizer finalizer = Finalizer::kKeep;
  // A decision creates the topic, deletes it, or changes it. With spec.restore, creating means restoring.
  std::optional<kafka::client::NewTopic> create;
  std::optional<kafka::client::TopicGrowth> grow;
  std::optional<kafka::client::TopicConfigChange> alter;
  std::optional<TopicId> remove;
  // If set, this pending deletion must be stored before the finalizer is removed.
  PendingDeletionRef schedule;
  // If true, the Topic gets the annotation kTopicIdAnnotation.
  bool annotate = false;
  // If set, the reconciler starts the next reassignments towards this target.
  std::optional<ReplicaTarget> replicas;
  // If true, the Topic declines to manage the topic, and the reconciler calls TopicOwners::Release().
  bool release_claim = false;
  // The events to record and the status to store after the actions have succeeded.
  std::vector<ResourceEvent> events;
  api::TopicStatus status;
  // If set, the Topic is reconciled again after this time even if nothing changes.
  std::optional<absl::Duration> requeue_after;

  // These two add an event with a formatted note.
  template <typename... Args>
  void Inform(std::string_view reason, fmt::format_string<Args...> note, Args&&... args) {
    events.push_back({false, std::string(reason), fmt::format(note, std::forward<Args>(args)...)});
  }
  template <typename... Args>
  void Warn(std::string_view reason, fmt::format_string<Args...> note, Args&&... args) {
    events.push_back({true, std::string(reason), fmt::format(note, std::forward<Args>(args)...)});
  }

  // Returns true if the decision creates, grows, reconfigures or deletes the topic. A change of `replicas`
  // does not count.
  bool has_actions() const { return create || grow || alter || remove; }
};

// Sets the Ready condition and the topic name in `decision.status`. `cause` is the reason of the condition.
// If `cause` is kReasonMovingReplicas, the Progressing condition is set to the same values. Otherwise the
// Progressing condition is removed.
void SetReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed, bool ready,
              std::string_view cause, std::string message);
// Sets Ready to False, and emits a warning if the reason is new.
void ReportNotReady(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                    std::string_view cause, std::string message);
// Corrects `decision.status` where it reports more than the operator has observed. If the cluster is
// unavailable and the Topic is not Ready, the measurements become unknown. If the topic refuses writes, the
// Topic is no longer Ready.
void WithdrawUnsupportedClaims(TopicDecision& decision, const TopicInput& input,
                               const ObservedCluster& observed);
// Makes `decision` remove the finalizer if the Topic has it.
void DropFinalizer(TopicDecision& decision, const TopicInput& input);

}  // namespace dohle::reconcile
