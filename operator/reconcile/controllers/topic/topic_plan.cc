#include "operator/reconcile/controllers/topic/topic_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "lib/base/check.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/key_order.h"
#include "operator/api/config_keys.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/controllers/base/kept_protections.h"
#include "operator/reconcile/controllers/topic/growth_review.h"
#include "operator/reconcile/controllers/topic/key_order_plan.h"
#include "operator/reconcile/controllers/topic/topic_deletion.h"
#include "operator/reconcile/controllers/topic/topic_link.h"
#include "operator/reconcile/controllers/topic/topic_restore.h"

namespace dohle::reconcile {
namespace {

using api::DeletionPolicy;

constexpr absl::Duration kReplicationPoll = absl::Seconds(1);
constexpr absl::Duration kConflictPoll = absl::Seconds(2);
constexpr const char* kMatchesSpec = "The topic matches its spec.";

bool IsChangingReplicas(const api::TopicStatus& status) {
  return ReadyReason(status) == kReasonMovingReplicas || ReadyReason(status) == kReasonStepBlocked;
}
// Returns true if the current spec has been applied, so that any difference is a change made in Kafka.
bool WasSettled(const TopicInput& input) {
  return IsReady(*input.status) && input.status->observed_generation == input.resource->meta.generation;
}

// Only a Topic that would delete its topic has the finalizer.
void UpdateFinalizer(TopicDecision& decision, const TopicInput& input, DeletionPolicy policy) {
  const bool wanted = policy == DeletionPolicy::kDelete && (input.topic == nullptr || !input.topic->internal);
  if (wanted && !input.finalizer) decision.finalizer = TopicDecision::Finalizer::kAdd;
  if (!wanted) DropFinalizer(decision, input);
}

// Stores the policy in the status, so that Retain stays in effect if the spec's field is removed later.
void RecordDeletionPolicy(const api::TopicSpec& spec, api::TopicStatus& status) {
  if (spec.deletion_policy || !status.topic_id.empty()) {
    status.deletion_policy = EffectiveDeletionPolicy(spec, status);
  } else if (status.deletion_policy == DeletionPolicy::kDelete) {
    status.deletion_policy.reset();
  }
}

void DecideConflict(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  // After a restore, this Topic's status may also contain the topic's id, which would make it compete with
  // the real owner. Clear the status to prevent that.
  decision.status = {};
  decision.status.conditions = input.status->conditions;
  api::RemoveCondition(decision.status.conditions, kDegradedCondition);
  decision.status.deletion_policy = input.status->deletion_policy;
  decision.status.observed_generation = input.resource->meta.generation;
  decision.status.cluster_id = observed.cluster_id;
  decision.requeue_after = kConflictPoll;
  DropFinalizer(decision, input);
  if (input.pending != nullptr && !MayCancel(*input.resource, input.pending->topic)) {
    decision.release_claim = true;
    return ReportNotReady(
        decision, input, observed, kReasonResourceConflict,
        fmt::format(
            "Topic {} belongs to the deleted Topic {}, and will be deleted with its records after {}. Only a "
            "Topic in that namespace can cancel the deletion. Wait, or use another spec.topicName.",
            input.resource->KafkaName(), ToString(input.pending->topic.meta.name),
            k8s::FormatTime(input.pending->delete_after_ms)));
  }
  ReportNotReady(
      decision, input, observed, kReasonResourceConflict,
      fmt::format("The Topic {} already manages topic {} in this Kafka cluster, so this Topic has no "
                  "effect. Delete this Topic, or create it again with another spec.topicName.",
                  ToString(*input.ownership.other_owner), input.resource->KafkaName()));
}

// A new Topic refers to a Kafka topic whose deletion is pending, so it becomes the owner. The sweeper drops
// the pending deletion only after this status has been stored, so the topic always has an owner.
void CancelDeletion(TopicDecision& decision, const TopicInput& input) {
  const api::TopicStatus& deleted = input.pending->topic.status;
  decision.status.cluster_id = deleted.cluster_id;
  decision.status.topic_id = deleted.topic_id;
  decision.status.origin = deleted.origin;
  decision.requeue_after = absl::ZeroDuration();
  decision.Inform("TopicDeletionCancelled", "Cancelled the deletion of topic {}.",
                  input.resource->KafkaName());
}

void DecideCreation(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const api::TopicSpec& spec = input.resource->spec;
  const api::TopicStatus& status = *input.status;
  const bool had_topic = !status.topic_id.empty();
  decision.status.observed_generation = input.resource->meta.generation;
  if (spec.restore && (status.restore || !input.resource->annotated_id.empty())) {
    decision.requeue_after = kConflictPoll;
    return ReportNotReady(decision, input, observed, kReasonRestoreFailed,
                          "The restored topic no longer exists. To restore it again, delete this Topic and "
                          "create it again. To get an empty topic, remove spec.restore.");
  }
  decision.status.mirror = false;
  if (AwaitsMirror(decision, input, observed)) return;
  if (!had_topic && !observed.quota.ok())
    return ReportNotReady(decision, input, observed, kReasonQuotaExceeded,
                          std::string(Message(observed.quota)));
  // If the Kafka topic is created again, the fields that the spec omits get the values from the status, which
  // describes the previous topic.
  int32_t replicas = spec.replicas.value_or(std::max(observed.default_replicas, status.replicas));
  if (observed.brokers_arriving && observed.brokers < replicas && replicas <= observed.cluster.brokers) {
    SetReady(decision, input, observed, false, kReasonWaitingForBrokers,
             fmt::format("The topic will be created when {} brokers are available.", replicas));
    decision.requeue_after = kReplicationPoll;
    return;
  }
  if (!spec.replicas) replicas = std::min(replicas, observed.brokers);
  if (observed.brokers > 0 && replicas > observed.brokers) {
    return ReportNotReady(
        decision, input, observed, kReasonInvalidSpec,
        fmt::format("Topic {} cannot have {} replicas, because the cluster has {}. Add brokers, or "
                    "set spec.replicas to at most {}.",
                    input.resource->KafkaName(), replicas, CountText(observed.brokers, "broker"),
                    observed.brokers));
  }
  // The reason Pending records that the operator is about to create the topic (see below). KafkaError counts
  // too, because a failed attempt sets it. Alternating between the two would write the status at every
  // attempt.
  const bool announced = ReadyReason(status) == kReasonPending || ReadyReason(status) == kReasonKafkaError;
  if (spec.adoption_policy == api::AdoptionPolicy::kRefuse && !had_topic && !announced && !spec.restore) {
    // Record the intention before creating the topic. If the operator restarts just after the creation, it
    // then accepts the existing topic instead of refusing to adopt it.
    SetReady(decision, input, observed, false, kReasonPending, "The topic is about to be created.");
    decision.requeue_after = absl::ZeroDuration();
    return;
  }
  UpdateFinalizer(decision, input, DeletionPolicyAsCreator(spec, status));
  kafka::client::NewTopic& topic = decision.create.emplace();
  topic.name = input.resource->KafkaName();
  topic.partitions = spec.partitions.value_or(std::max(status.partitions, 1));
  if (spec.autoscaling)
    topic.partitions =
        std::max(topic.partitions, std::min(status.partitions, spec.autoscaling->max_partitions));
  topic.replication_factor =
      static_cast<int16_t>(replicas > 0 ? replicas : -1);  // -1 is the brokers' default.
  topic.configs = WantedTopicConfig(spec, status.key_order);
  const kafka::client::TopicConfigs kept(status.kept_config.begin(), status.kept_config.end());
  for (auto& pair : PlanTopicConfig(spec.config, kept, {}).kept) topic.configs.push_back(std::move(pair));
  if (had_topic) {
    decision.Warn("TopicRecreated", "Topic {} was deleted outside the operator. Created it again, empty.",
                  topic.name);
  } else {
    decision.Inform("TopicCreated", "Created topic {} with {}.", topic.name,
                    CountText(topic.partitions, "partition"));
  }
}

// Starts to manage an existing topic. Returns false if the adoption policy forbids that.
bool Adopt(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const TopicResource& resource = *input.resource;
  if (input.status->topic_id == ToString(input.topic->id)) return true;
  const std::string& name = resource.KafkaName();
  const bool had_topic = !input.status->topic_id.empty();
  if (ContradictsRestore(input, observed)) {
    DropFinalizer(decision, input);
    decision.release_claim = true;
    RefuseRestore(decision, input, observed);
    return false;
  }
  const bool created = !had_topic && (input.creation_unconfirmed || input.status->restore);
  const bool announced = !had_topic && ReadyReason(*input.status) == kReasonPending;
  const bool restored = resource.spec.restore || resource.annotated_id == ToString(input.topic->id);
  if (!created && !announced && !restored && resource.spec.adoption_policy == api::AdoptionPolicy::kRefuse) {
    DropFinalizer(decision, input);
    decision.release_claim = true;
    ReportNotReady(
        decision, input, observed, kReasonAdoptionRefused,
        fmt::format("Topic {} already exists, and spec.adoptionPolicy is Refuse. Set it to Adopt to manage "
                    "the existing topic, or use another spec.topicName.",
                    name));
    return false;
  }
  // This Topic lost a conflict, and the owner has since been deleted. Because it uses spec.bootstrapServers,
  // it may belong to another tenant. Its configuration and deletion policy must not take effect on the former
  // owner's topic until its spec is changed.
  if (resource.spec.bootstrap_servers && ReadyReason(*input.status) == kReasonResourceConflict &&
      input.status->observed_generation == resource.meta.generation) {
    decision.release_claim = true;
    ReportNotReady(
        decision, input, observed, kReasonResourceConflict,
        fmt::format("Topic {} was managed by another Topic, which has been deleted. To adopt the topic, "
                    "change the spec of this Topic, or delete this Topic and create it again.",
                    name));
    return false;
  }
  // The reason Pending shows only that the operator meant to create the topic, and not that it did. Such a
  // topic counts as adopted, so that by default it is retained when the Topic is deleted.
  decision.status.origin = created ? api::TopicOrigin::kCreated : api::TopicOrigin::kAdopted;
  if (created) {
    decision.Inform("TopicCreated", "Created topic {}.", name);
  } else if (had_topic) {
    decision.Warn("TopicReplaced",
                  "Topic {} was deleted and created again outside the operator. Adopted the new topic.",
                  name);
  } else {
    const bool retained = EffectiveDeletionPolicy(resource.spec, decision.status) == DeletionPolicy::kRetain;
    decision.Inform("TopicAdopted", "Adopted the existing topic {}. Deleting this Topic will {} it.", name,
                    retained ? "retain" : "delete");
  }
  return true;
}

std::string DescribeKeptConfig(const std::string& topic, const api::StringPairs& kept) {
  return fmt::format(
      "Topic {} keeps {}, which spec.config omits, because the brokers' defaults could delete records "
      "sooner. To change a value, set it in spec.config.",
      topic, absl::StrJoin(kept, " and ", absl::PairFormatter("=")));
}

void DecideConfigs(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  if (input.configs == nullptr) return;
  const std::string& name = input.resource->KafkaName();
  TopicConfigPlan plan = PlanTopicConfig(WantedTopicConfig(input.resource->spec, decision.status.key_order),
                                         *input.configs, observed.inherited_config);
  // If the cluster tiers topics by default, the Kafka controller sets this property itself. Do not warn that
  // the spec omits it.
  if (observed.cluster.tiering.enabled)
    std::erase_if(plan.kept, [](const auto& kept) { return kept.first == "remote.storage.enable"; });
  // A restored or adopted topic may have grown with key order preserved, although its Topic lacks
  // spec.preserveKeyOrder. Keep its settings, because removing the partitioner makes the brokers permanently
  // discard the offsets that keep the keys in order. To give up the order, the user must set
  // spec.preserveKeyOrder and then remove it.
  if (!input.resource->spec.preserve_key_order && !input.status->key_order &&
      input.configs->contains(kafka::kGrowthsProperty)) {
    std::erase_if(plan.changes, [](const auto& change) {
      return change.first == kafka::kPartitionerProperty || change.first == kafka::kLateRecordsProperty;
    });
  }
  const api::StringPairs& known = input.status->kept_config;
  if (!std::includes(known.begin(), known.end(), plan.kept.begin(), plan.kept.end()))
    decision.Warn(kReasonSettingKept, "{}", DescribeKeptConfig(name, plan.kept));
  decision.status.kept_config = std::move(plan.kept);
  if (plan.changes.empty()) return;
  const std::string changes = absl::StrJoin(plan.changes, ", ", [](std::string* text, const auto& change) {
    *text +=
        change.second ? fmt::format("set {}={}", change.first, *change.second) : "removed " + change.first;
  });
  const bool adopted = input.status->key_order && decision.status.key_order &&
                       input.status->key_order->partitioner != decision.status.key_order->partitioner;
  if (WasSettled(input) && !adopted && !input.status->mirror) {
    decision.Warn("ConfigDriftCorrected",
                  "The configuration of topic {} differed from the spec. Restored it: {}.", name, changes);
  } else {
    decision.Inform("ConfigChanged", "Changed the configuration of topic {}: {}.", name, changes);
  }
  decision.alter = {name, std::move(plan.changes)};
}

void Grow(TopicDecision& decision, const TopicInput& input, int32_t desired) {
  const TopicResource& resource = *input.resource;
  const int32_t current = input.topic->partitions;
  decision.grow = {resource.KafkaName(), desired, desired - current};
  decision.status.partitions = desired;
  std::string note =
      fmt::format("Grew topic {} from {} to {} partitions.", resource.KafkaName(), current, desired);
  if (desired > resource.spec.MinPartitions() && decision.status.autoscaling)
    note += " " + decision.status.autoscaling->message;
  decision.Inform("PartitionsGrown", "{}", note);
}

void ReportScaling(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                   const std::optional<TopicScaling>& scaling) {
  std::optional<api::AutoscalingStatus>& status = decision.status.autoscaling;
  status = ScalingStatus(input.resource->spec, input.status->autoscaling, scaling, observed.now_ms);
  if (!status || (input.status->autoscaling && input.status->autoscaling->reason == status->reason)) return;
  const std::string note =
      fmt::format("Did not add partitions to topic {}. {}", input.resource->KafkaName(), status->message);
  if (IsGrowthBlocked(*status)) {
    decision.Warn("PartitionsNotGrown", "{}", note);
  } else if (input.resource->spec.autoscaling->dry_run && status->wanted > input.topic->partitions) {
    decision.Inform("PartitionsNotGrown", "{}", note);
  }
}

// Returns true if `status` proves that the topic had no more replicas than the spec when the status was
// written. Even if the Topic was not Ready, the reasons below prove that, because a pass reports them only
// after it has compared the replicas with the spec.
bool HadNoSurplusReplicas(const api::TopicStatus& status) {
  const std::string_view cause = ReadyReason(status);
  if (IsReady(status)) return cause != kReasonExtraReplicas;
  return cause == kReasonPartitionsUnwritable || cause == kReasonSettingKept || cause == kReasonKeysPaused ||
         cause == kReasonReadOnly || cause == kReasonWaitingForBrokers ||
         cause == kReasonWaitingForApproval || cause == kReasonGrowthBlocked ||
         cause == kReasonPartitionsUnread;
}

// Returns true if the user has lowered spec.replicas. Only then does the operator remove replicas. It keeps
// extra replicas that an adopted topic already had, or that a manual reassignment added. It also keeps them
// if a failure has overwritten the status, so that their origin is unknown.
bool ReductionIsRequested(const TopicInput& input) {
  const api::TopicStatus& status = *input.status;
  const std::optional<int32_t>& replicas = input.resource->spec.replicas;
  if (!replicas || status.topic_id != ToString(input.topic->id)) return false;
  if (IsChangingReplicas(status)) return true;
  if (!HadNoSurplusReplicas(status)) return false;
  return status.observed_generation != input.resource->meta.generation && status.replicas > *replicas;
}

// Returns true if it has set the Ready condition.
bool DecideReplicas(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  if (input.replication == nullptr) return false;
  const std::optional<int32_t>& replicas = input.resource->spec.replicas;
  const api::Condition* progress = api::FindCondition(input.status->conditions, kProgressingCondition);
  const ReplicationRequest request = {
      .target = {.replicas = replicas.value_or(observed.default_replicas), .is_minimum = !replicas},
      .reduction_requested = ReductionIsRequested(input),
      .desired_brokers = observed.cluster.brokers,
      .brokers_arriving = observed.brokers_arriving,
      .elapsed_ms = progress == nullptr ? 0 : observed.now_ms - progress->last_transition_time_ms};
  ReplicationDecision replication =
      DecideReplication(input.resource->KafkaName(), request, *input.replication);
  const bool was_changing = IsChangingReplicas(*input.status);
  if (replication.reason.empty()) {
    if (was_changing) decision.Inform("ReplicasChanged", "{}", replication.message);
    return false;
  }
  if (replication.reason == kReasonInvalidSpec) {
    ReportNotReady(decision, input, observed, replication.reason, std::move(replication.message));
    return true;
  }
  decision.replicas = replication.change;
  if (replication.change || observed.brokers_arriving) decision.requeue_after = kReplicationPoll;
  if (replication.change && !was_changing) decision.Inform(replication.reason, "{}", replication.message);
  SetReady(decision, input, observed, true, replication.reason, std::move(replication.message));
  return true;
}

// Returns the message about consumers that do not read the topic's new partitions, or "" if there are none.
// Adds a warning event when the message changes.
std::string ReportUnreadPartitions(TopicDecision& decision, const TopicInput& input) {
  const api::Condition* ready = api::FindCondition(input.status->conditions, kReadyCondition);
  const std::string before = ReadyReason(*input.status) == kReasonPartitionsUnread ? ready->message : "";
  std::string message = input.unread_partitions.value_or(before);
  if (!message.empty() && message != before) decision.Warn(kReasonPartitionsUnread, "{}", message);
  return message;
}

void DecideExisting(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const api::TopicSpec& spec = input.resource->spec;
  const std::string& name = input.resource->KafkaName();
  const ObservedTopic& topic = *input.topic;
  api::TopicStatus& status = decision.status;
  status.observed_generation = input.resource->meta.generation;
  if (!Adopt(decision, input, observed)) return;
  UpdateFinalizer(decision, input, EffectiveDeletionPolicy(spec, status));
  status.cluster_id = observed.cluster_id;
  status.topic_id = ToString(topic.id);
  // The annotation lets a Topic recognize its Kafka topic after a restore that drops the status. Only a Topic
  // that could not simply adopt the topic again needs it.
  decision.annotate = input.resource->annotated_id != status.topic_id &&
                      (spec.adoption_policy == api::AdoptionPolicy::kRefuse || input.ownership.successor ||
                       (spec.restore && !ContradictsRestore(input, observed)));
  status.partitions = topic.partitions;
  status.replicas = input.replication == nullptr ? topic.replicas : input.replication->min_replicas;
  if (ReportTopicRestore(decision, input, observed)) return;
  ReportKeyOrder(decision, input);
  DecideConfigs(decision, input, observed);
  if (input.metrics) status.SetMetrics(*input.metrics);
  if (ReportMirror(decision, input)) {
    if (DecideReplicas(decision, input, observed)) return;
    return SetReady(
        decision, input, observed, true, kReasonReadOnly,
        fmt::format("Topic {} is a read-only mirror. It has the source's partitions and copied settings, "
                    "such as the retention. The spec applies to them after the promotion.",
                    name));
  }
  const ReviewedGrowth growth = ReviewGrowth(decision, input, observed);
  ReportScaling(decision, input, observed, growth.scaling);
  if (topic.partitions < growth.partitions) Grow(decision, input, growth.partitions);
  if (DecideReplicas(decision, input, observed)) return;
  const int32_t max_partitions =
      spec.autoscaling ? spec.autoscaling->max_partitions : spec.partitions.value_or(topic.partitions);
  if (ContradictsRestore(input, observed)) {
    RefuseRestore(decision, input, observed);
  } else if (const api::Condition* blocked = api::FindCondition(status.conditions, kDegradedCondition)) {
    const api::Condition copy = *blocked;  // SetReady() can move the conditions.
    SetReady(decision, input, observed, false, copy.reason, copy.message);
  } else if (status.key_order && status.key_order->phase == api::KeyOrderPhase::kSwitching) {
    SetReady(decision, input, observed, true, kReasonKeysPaused,
             "The keys that move to new partitions are paused for up to 30 seconds, and beyond that while "
             "their old partition has no leader or the Cluster has no active controller.");
  } else if (std::string unread = ReportUnreadPartitions(decision, input); !unread.empty()) {
    SetReady(decision, input, observed, true, kReasonPartitionsUnread, std::move(unread));
  } else if (topic.partitions > max_partitions) {
    SetReady(
        decision, input, observed, true, kReasonSettingKept,
        fmt::format("Topic {0} has {1} partitions, and the spec allows {2}. Kafka cannot remove partitions. "
                    "Set spec.{3} to {1}.",
                    name, topic.partitions, max_partitions,
                    spec.autoscaling ? "autoscaling.maxPartitions" : "partitions"));
  } else if (!status.kept_config.empty()) {
    SetReady(decision, input, observed, true, kReasonSettingKept,
             DescribeKeptConfig(name, status.kept_config));
  } else {
    SetReady(decision, input, observed, true, kReasonReady, kMatchesSpec);
  }
}

void DecideWithoutCluster(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  const KafkaCluster& cluster = observed.cluster;
  // Keep the reason ResourceConflict while an external cluster is unavailable. It is the only record that
  // this Topic lost a conflict, which Adopt() needs to know.
  if (cluster.external && ReadyReason(*input.status) == kReasonResourceConflict) return;
  switch (cluster.state) {
    case KafkaCluster::State::kNotFound:
      DropFinalizer(decision, input);
      return ReportNotReady(
          decision, input, observed, kReasonClusterNotFound,
          fmt::format("{} does not exist in this namespace. Create it. If spec.cluster is wrong, delete "
                      "this Topic, and then create it with the correct value.",
                      cluster.name));
    case KafkaCluster::State::kDeleting:
      DropFinalizer(decision, input);
      return ReportNotReady(decision, input, observed, kReasonClusterNotFound,
                            fmt::format("{} is being deleted.", cluster.name));
    case KafkaCluster::State::kNotReady:
      // The Cluster reports its own state, so its Topics emit no event. They also stay Ready while the
      // Cluster only restarts.
      if (WasSettled(input) && !cluster.outage) return;
      return SetReady(decision, input, observed, false, kReasonClusterNotReady,
                      cluster.message.empty()
                          ? fmt::format("{} is not ready yet.", cluster.name)
                          : fmt::format("{} is not ready yet: {}", cluster.name, cluster.message));
    case KafkaCluster::State::kNotAllowed:
      return ReportNotReady(decision, input, observed, kReasonAccessDenied, cluster.message);
    case KafkaCluster::State::kNoCredentials:
      return ReportNotReady(decision, input, observed, kReasonSecretUnusable, cluster.message);
    case KafkaCluster::State::kReady:
      if (observed.unreachable_for_ms < (WasSettled(input) ? kReadyUnreachableGraceMs : kUnreachableGraceMs))
        return;
      return ReportNotReady(
          decision, input, observed, kReasonBrokerUnreachable,
          fmt::format("Cannot reach {}: {}", cluster.name, Message(observed.observe_status)));
  }
}

// Checks the promises of TopicDecision for a Topic that is not being deleted.
void CheckDecision(const TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed) {
  using Finalizer = TopicDecision::Finalizer;
  const api::TopicSpec& spec = input.resource->spec;
  DOHLE_CHECK(!decision.remove && !decision.schedule);
  DOHLE_CHECK(decision.finalizer != (input.finalizer ? Finalizer::kAdd : Finalizer::kRemove));
  if (!decision.has_actions() && !decision.replicas) return;
  // Only a valid Topic that manages its topic may change anything in Kafka.
  DOHLE_CHECK(observed.available() && input.resource->errors.empty());
  DOHLE_CHECK(!input.ownership.other_owner && !decision.release_claim);
  DOHLE_CHECK(decision.create.has_value() == (input.topic == nullptr));
  if (decision.create && DeletionPolicyAsCreator(spec, *input.status) == DeletionPolicy::kDelete) {
    DOHLE_CHECK(decision.finalizer == (input.finalizer ? Finalizer::kKeep : Finalizer::kAdd));
  }
  if (decision.grow) {
    DOHLE_CHECK(decision.grow->partitions > input.topic->partitions);
    DOHLE_CHECK(!input.growth_obstacle || decision.grow->partitions <= input.resource->approved_partitions);
    DOHLE_CHECK(decision.grow->partitions <=
                std::max(spec.MinPartitions(), spec.autoscaling ? spec.autoscaling->max_partitions : 0));
  }
  // Without spec.replicas, a topic never loses replicas.
  DOHLE_CHECK(!decision.replicas || decision.replicas->is_minimum == !spec.replicas);
}

}  // namespace

TopicDecision DecideTopic(const TopicInput& input, const ObservedCluster& observed) {
  if (input.resource->meta.deleting()) return DecideDeletion(input, observed);
  TopicDecision decision;
  decision.status = *input.status;
  if (input.pending != nullptr && input.status->topic_id.empty() && !input.ownership.other_owner) {
    CancelDeletion(decision, input);
  } else if (!input.resource->errors.empty()) {
    decision.status.observed_generation = input.resource->meta.generation;
    ReportNotReady(decision, input, observed, kReasonInvalidSpec, input.resource->errors);
  } else if (!observed.available()) {
    DecideWithoutCluster(decision, input, observed);
  } else if (input.ownership.other_owner) {
    DecideConflict(decision, input, observed);
  } else if (input.topic == nullptr) {
    DecideCreation(decision, input, observed);
  } else {
    DecideExisting(decision, input, observed);
  }
  RecordDeletionPolicy(input.resource->spec, decision.status);
  ReportProtections(*input.resource, observed.now_ms, &decision.status);
  WithdrawUnsupportedClaims(decision, input, observed);
  CheckDecision(decision, input, observed);
  return decision;
}

void Complete(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
              const TopicId& created) {
  if (!decision.create) return;
  decision.status.cluster_id = observed.cluster_id;
  decision.status.topic_id = ToString(created);
  decision.status.origin = api::TopicOrigin::kCreated;
  decision.annotate = input.resource->spec.adoption_policy == api::AdoptionPolicy::kRefuse;
  decision.status.partitions = decision.create->partitions;
  decision.status.key_order.reset();
  if (const auto& order = input.resource->spec.preserve_key_order)
    decision.status.key_order = api::KeyOrderStatus{.partitioner = order->partitioner};
  api::RemoveCondition(decision.status.conditions, kDegradedCondition);
  decision.status.replicas = std::max<int32_t>(decision.create->replication_factor, 0);
  if (decision.status.replicas == 0) decision.requeue_after = kReplicationPoll;
  RecordDeletionPolicy(input.resource->spec, decision.status);
  SetReady(decision, input, observed, true, kReasonReady, kMatchesSpec);
}

void Fail(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
          const Status& cause) {
  const TopicResource& resource = *input.resource;
  if (resource.meta.deleting()) return FailDeletion(decision, input, observed, cause);
  const bool responded = kafka::client::KafkaError(cause).has_value();
  decision.events.clear();
  decision.status = *input.status;
  if (responded) decision.status.observed_generation = resource.meta.generation;
  RecordDeletionPolicy(resource.spec, decision.status);
  ReportProtections(resource, observed.now_ms, &decision.status);
  ReportNotReady(decision, input, observed, responded ? kReasonKafkaError : kReasonBrokerUnreachable,
                 api::ExplainTopicConfigError(Message(cause)));
}

void ReportBlocked(TopicDecision& decision, const TopicInput& input, const ObservedCluster& observed,
                   const std::string& cause) {
  const std::string message =
      fmt::format("Cannot change the replicas of topic {} yet: {}.", input.resource->KafkaName(), cause);
  // Without spec.replicas, the topic follows the cluster's default replication factor. That is briefly
  // blocked whenever a new broker starts, so warn only if spec.replicas is set.
  if (input.resource->spec.replicas && ReadyReason(*input.status) != kReasonStepBlocked)
    decision.Warn(kReasonStepBlocked, "{}", message);
  SetReady(decision, input, observed, true, kReasonStepBlocked, message);
}

bool NeedsConfigs(const TopicResource& resource, const api::TopicStatus& status, const ObservedTopic* topic) {
  if (topic == nullptr || resource.meta.deleting()) return false;
  return resource.spec.preserve_key_order || !IsReady(status) ||
         status.observed_generation != resource.meta.generation || status.topic_id != ToString(topic->id);
}

bool NeedsReplication(const TopicResource& resource, const api::TopicStatus& status,
                      const ObservedTopic& topic, const ObservedCluster& observed) {
  if (resource.meta.deleting() || !resource.errors.empty()) return false;
  const bool off_target = resource.spec.replicas ? topic.replicas != *resource.spec.replicas
                                                 : topic.replicas < observed.default_replicas;
  return off_target || topic.uneven || IsChangingReplicas(status) ||
         (status.topic_id == ToString(topic.id) && status.replicas != topic.replicas);
}

bool HasPendingScalingDecision(const TopicResource& resource, const api::TopicStatus& status,
                               const std::optional<TopicScaling>& scaling) {
  if (!scaling || !resource.spec.autoscaling || resource.meta.deleting()) return false;
  return DesiredPartitions(resource.spec, scaling) > status.partitions ||
         !SameScaling(ScalingStatus(resource.spec, status.autoscaling, scaling, 0), status.autoscaling);
}

}  // namespace dohle::reconcile
