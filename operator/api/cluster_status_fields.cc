// Describes the fields of a Cluster's status. cluster_fields.cc describes its spec.
#include <array>

#include "operator/api/fields.h"
#include "operator/api/link_fields.h"
#include "operator/api/maintenance_fields.h"
#include "operator/api/object_storage_fields.h"
#include "operator/api/security_fields.h"

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 9> kPhases = {
    "Pending", "Creating", "Ready", "Updating", "Degraded", "Paused", "Hibernated", "Deleting", "Invalid"};

void DescribeController(FieldVisitor& v, ControllerStatus& c) {
  v.Scalar({.name = "id", .doc = "The controller's id (`node.id`).", .required = true}, c.id);
  v.Scalar({.name = "pod", .doc = "The name of the controller's Pod."}, c.pod);
  v.Scalar({.name = "node", .doc = "The Node on which the controller runs."}, c.node);
  v.Scalar({.name = "rack", .doc = "The controller's zone. It is absent while it is unknown."}, c.rack);
  v.Scalar({.name = "version", .doc = "The version of the controller."}, c.version);
  v.Scalar({.name = "ready", .doc = "True if the controller is ready. It is absent while it is unknown."},
           c.ready);
  v.Scalar({.name = "voter",
            .doc = "True if the controller votes in the metadata quorum. It is absent while it is unknown."},
           c.votes);
  v.Scalar(
      {.name = "active", .doc = "True if this is the active controller. It is absent while it is unknown."},
      c.active);
}

void DescribeBroker(FieldVisitor& v, BrokerStatus& b) {
  v.Scalar({.name = "id", .doc = "The broker's id (`node.id`).", .required = true}, b.id);
  v.Scalar({.name = "pod", .doc = "The name of the broker's Pod."}, b.pod);
  v.Scalar({.name = "node", .doc = "The Node on which the broker runs."}, b.node);
  v.Scalar({.name = "rack", .doc = "The broker's zone (`broker.rack`). It is absent while it is unknown."},
           b.rack);
  v.Scalar({.name = "version", .doc = "The version of the broker."}, b.version);
  v.Scalar({.name = "ready", .doc = "True if the broker serves clients. It is absent while it is unknown."},
           b.ready);
  v.Scalar({.name = "leaders",
            .doc = "The number of partitions that the broker leads. Internal topics do not count. It is "
                   "absent while it is unknown."},
           b.leaders);
  v.Scalar({.name = "replicas",
            .doc = "The number of replicas on the broker. Internal topics do not count. It is absent while "
                   "it is unknown."},
           b.replicas);
  v.Scalar({.name = "bytes",
            .doc = "The total size of the broker's replicas in bytes. It is absent while it is unknown."},
           b.bytes);
}

void DescribeNodeId(FieldVisitor& v, int32_t& id) {
  v.Scalar({.name = "id", .doc = "The id of the broker or dedicated controller.", .required = true}, id);
}

void DescribeListenerStatus(FieldVisitor& v, ListenerStatus& l) {
  v.Scalar({.name = "name", .doc = "The name of the listener in the spec.", .required = true}, l.name);
  v.Scalar({.name = "bootstrap", .doc = "The address that clients use as `bootstrap.servers`."}, l.bootstrap);
  v.Scalar({.name = "protocol", .doc = "The value that clients use as `security.protocol`."}, l.protocol);
}

void DescribePlanStep(FieldVisitor& v, PlanStep& step) {
  v.Scalar({.name = "action", .doc = "The kind of step, such as `RestartBroker`."}, step.action);
  v.Scalar({.name = "object", .doc = "The object that the step changes, such as `Pod/NAME`."}, step.object);
  v.Scalar({.name = "reason", .doc = "Explains why the step is needed."}, step.reason);
  v.Scalar(
      {.name = "blockedBy", .doc = "Explains why the step has to wait. It is absent if the step can run."},
      step.blocked_by);
}

void DescribeImageRecord(FieldVisitor& v, ImageRecord& record) {
  v.Scalar({.name = "image", .doc = "The name of the image.", .required = true}, record.image);
  v.Scalar({.name = "version", .doc = "The version of the broker in the image."}, record.version);
  v.Pairs({.name = "levels", .doc = "The highest level that the image supports for each feature."},
          record.levels);
}

void DescribeUpgradeStatus(FieldVisitor& v, UpgradeStatus& u) {
  v.Scalar({.name = "image", .doc = "The most recent image with which all brokers were ready."}, u.image);
  v.Scalar({.name = "version", .doc = "The version of the broker in that image."}, u.version);
  v.Time({.name = "since", .doc = "The time since which all brokers have run that image."}, u.since_ms);
  v.Scalar({.name = "availableImage",
            .doc = "The operator's default image. It is present if the brokers run another image and "
                   "`spec.image` is not set."},
           u.available);
  v.Scalar(
      {.name = "imageIfOmitted",
       .doc = "The image that the brokers have run without `spec.image`, and to which they return if you "
              "remove that field."},
      u.image_if_omitted);
  v.Pairs({.name = "levels", .doc = "The feature levels that are in effect."}, u.levels);
  v.Scalar({.name = "finalizedVersion",
            .doc = "The version to which the feature levels were last raised. Brokers cannot return to an "
                   "older version."},
           u.finalized_version);
  v.Scalar(
      {.name = "planId", .doc = "The id with which a pending raise of the feature levels can be approved."},
      u.plan);
  v.ListOf({.name = "images",
            .doc = "The most recent images that all brokers have run. The current image comes last."},
           u.images, DescribeImageRecord);
}

void DescribeQuorumRecovery(FieldVisitor& v, QuorumRecoveryStatus& status) {
  v.Scalar({.name = "phase",
            .doc = "`Observing` while nodes may only be restarting, `Proposed` while a plan waits for "
                   "approval, and `Recovering` after the approval."},
           status.phase);
  v.Scalar({.name = "planId", .doc = "The id with which the proposed recovery can be approved."},
           status.plan);
  v.Scalar(
      {.name = "message", .doc = "Describes the proposal and what may be lost, or why there is no proposal."},
      status.message);
  v.Scalar({.name = "request",
            .doc = "The approved request, until the survivor has carried it out. Its format is internal."},
           status.request);
  v.Scalar({.name = "generation", .doc = "Increases with each finished recovery."}, status.generation);
}

void DescribePendingTopicDeletion(FieldVisitor& v, PendingTopicDeletion& d) {
  v.Scalar({.name = "topicName", .doc = "The name of the Kafka topic."}, d.topic_name);
  v.Scalar({.name = "topicId", .doc = "The id of the Kafka topic."}, d.topic_id);
  v.Scalar({.name = "resource", .doc = "The deleted Topic, as `namespace/name`."}, d.resource);
  v.Time({.name = "deletionTime", .doc = "The time at which the grace period ends."}, d.delete_after_ms);
}

void DescribeTopicAtRisk(FieldVisitor& v, TopicAtRisk& topic) {
  v.Scalar({.name = "name", .doc = "The name of the Kafka topic."}, topic.name);
  v.Scalar({.name = "message", .doc = "Explains why the topic is at risk."}, topic.message);
}

void DescribeZone(FieldVisitor& v, ZoneStatus& zone) {
  v.Scalar({.name = "name", .doc = "The value of the label `spec.rack.topologyKey`.", .required = true},
           zone.name);
  v.ListOf({.name = "nodes", .doc = "The brokers and dedicated controllers in the zone."}, zone.nodes,
           DescribeNodeId);
  v.Scalar({.name = "brokers", .doc = "The number of brokers in the zone."}, zone.brokers);
  v.Scalar({.name = "readyBrokers",
            .doc = "The number of those that serve clients. It is absent while it is unknown.",
            .minimum = 0,
            .maximum = INT32_MAX},
           zone.ready_brokers);
  v.Scalar(
      {.name = "partitionsSurvive",
       .doc = "True if all partitions would accept writes with `acks=all` without the zone. It is absent "
              "while it is unknown."},
      zone.partitions_survive);
  v.Scalar(
      {.name = "quorumSurvives",
       .doc = "True if the metadata quorum would keep its majority without the zone. It is absent while it "
              "is unknown."},
      zone.quorum_survives);
  v.Scalar(
      {.name = "survivesLoss",
       .doc = "True if both the partitions and the quorum would survive. It is absent while it is unknown."},
      zone.survives_loss);
  v.Scalar({.name = "message", .doc = "Explains why `survivesLoss` is not true."}, zone.message);
}

void DescribeFaultTolerance(FieldVisitor& v, FaultToleranceStatus& status) {
  v.Scalar({.name = "topicsAtRisk",
            .doc = "The number of topics that the failure of one broker would take offline or make "
                   "unavailable to producers that use `acks=all`. It is absent while it is unknown."},
           status.topics_at_risk);
  v.ListOf({.name = "topics", .doc = "The first 50 of those topics, sorted by name."}, status.topics,
           DescribeTopicAtRisk);
  v.ListOf({.name = "zones",
            .doc = "States whether the cluster survives the loss of each zone.",
            .list_key = "name"},
           status.zones, DescribeZone);
}

void DescribeOperation(FieldVisitor& v, ProgressStatus& p) {
  v.Scalar({.name = "operation", .doc = "The kind of operation, such as `RollingRestart`."}, p.operation);
  v.Scalar({.name = "unit", .doc = "The thing that is counted, such as `restart` or `replica`."}, p.unit);
  v.Scalar({.name = "total", .doc = "The largest value that `remaining` has had."}, p.total);
  v.Scalar({.name = "remaining", .doc = "The number of units that are not finished."}, p.remaining);
  v.Scalar({.name = "totalBytes", .doc = "The largest value that `remainingBytes` has had."}, p.total_bytes);
  v.Scalar({.name = "remainingBytes", .doc = "The number of bytes that still have to be copied."},
           p.remaining_bytes);
}

// Describes status.lastHeartbeatTime, status.progress and status.summary.
void DescribeProgress(FieldVisitor& v, ClusterStatus& s) {
  v.Time({.name = "lastHeartbeatTime",
          .doc = "The time at which the operator last wrote this status. It writes an unchanged status again "
                 "after a minute, so a time that is more than two minutes old means that it has stopped."},
         s.heartbeat_ms);
  v.OptionalObject({.name = "progress", .doc = "The progress of the long operation that is running."},
                   s.progress, DescribeOperation);
  v.Group({.name = "summary", .doc = "The texts that `kubectl get` shows. Programs should not parse them."},
          [&](FieldVisitor& w) {
            w.Scalar({.name = "brokers", .doc = "The ready and the desired brokers, such as `2/3`."},
                     s.brokers_summary);
          });
}

void DescribeStatus(FieldVisitor& v, ClusterStatus& s) {
  v.Scalar({.name = "observedGeneration", .doc = "The generation of the spec that this status describes."},
           s.observed_generation);
  v.EnumChoice({.name = "phase", .doc = "Summarises the conditions in one word."}, kPhases, s.phase);
  DescribeConditions(v, s.conditions);
  v.Scalar({.name = "replicas", .doc = "The number of brokers that have a Pod."}, s.replicas);
  v.Scalar({.name = "readyReplicas",
            .doc = "The number of brokers that serve clients. It is absent while it is unknown.",
            .minimum = 0,
            .maximum = INT32_MAX},
           s.ready_replicas);
  DescribeProgress(v, s);
  v.Scalar({.name = "selector", .doc = "The label selector of the broker Pods, for the scale subresource."},
           s.selector);
  v.Scalar({.name = "clusterId", .doc = "Kafka's id of the cluster."}, s.cluster_id);
  v.ListOf({.name = "brokers", .doc = "Describes each broker.", .list_key = "id"}, s.brokers, DescribeBroker);
  v.ListOf({.name = "controllers", .doc = "Describes each dedicated controller.", .list_key = "id"},
           s.controllers, DescribeController);
  v.ListOf({.name = "listeners", .doc = "The addresses to which clients connect.", .list_key = "name"},
           s.listeners, DescribeListenerStatus);
  DescribeSecurityStatus(v, s);
  v.Scalar({.name = "offlinePartitions",
            .doc = "The number of partitions that have no leader. Internal topics count only if no other "
                   "topic is affected. It is absent while it is unknown."},
           s.offline_partitions);
  v.Scalar({.name = "underReplicatedPartitions",
            .doc = "The number of partitions with a replica that is out of sync. Replicas that are still "
                   "being added do not count. Internal topics count only if no other topic is affected. It "
                   "is absent while it is unknown."},
           s.under_replicated_partitions);
  v.Scalar(
      {.name = "hangingTransactions",
       .doc =
           "The number of transactions that no coordinator will end, and that block consumers. It is absent "
           "while it is unknown, but only a successful search lowers it."},
      s.hanging_transactions);
  v.ListOf({.name = "lastKnownVoters", .doc = "The voters of the metadata quorum when it last had a leader."},
           s.last_known_voters, DescribeNodeId);
  v.Group({.name = "faultTolerance", .doc = "Reports which topics depend on a single broker or zone."},
          s.fault_tolerance, DescribeFaultTolerance);
  DescribeObjectStorageStatus(v, s.object_storage);
  DescribeBackupStatus(v, s.backup);
  DescribeRestoreStatus(v, s.restore);
  DescribeLinkStatus(v, s.link);
  v.ListOf({.name = "plan", .doc = "The operator's next steps, in order."}, s.plan, DescribePlanStep);
  v.Group({.name = "balance", .doc = "The ids of balancing plans, for `balance.mode: Approve`."},
          [&](FieldVisitor& w) {
            w.Scalar({.name = "planId", .doc = "The plan that waits for approval or is being carried out."},
                     s.balance.plan);
            w.Scalar({.name = "finishedPlanId", .doc = "The last plan that was approved and carried out."},
                     s.balance.finished);
          });
  v.Group({.name = "upgrade", .doc = "Describes the image and the feature levels of the brokers."}, s.upgrade,
          DescribeUpgradeStatus);
  v.OptionalObject(
      {.name = "quorumRecovery", .doc = "The recovery of a metadata quorum that has lost its majority."},
      s.quorum_recovery, DescribeQuorumRecovery);
  v.ListOf({.name = "pendingTopicDeletions",
            .doc = "The next 50 topics that will be deleted unless their Topics are applied again."},
           s.pending_topic_deletions, DescribePendingTopicDeletion);
  DescribeMaintenanceStatus(v, s.maintenance);
  DescribeAutoscaling(v, s.autoscaling, /*for_topic=*/false);
  v.Scalar(
      {.name = "volumePlanId",
       .doc = "The id with which the replacement of volumes can be approved. It is present while a volume "
              "is larger than the spec allows or has another class."},
      s.volume_plan);
  DescribeEffective(v, s.effective);
}

}  // namespace

void Describe(FieldVisitor& visitor, ClusterStatus& status) {
  visitor.Group({.name = "status", .doc = "The observed state of the Cluster. The operator writes it."},
                status, DescribeStatus);
}

std::string PhaseName(ClusterPhase phase) {
  static_assert(static_cast<size_t>(ClusterPhase::kUnset) == kPhases.size());
  return std::string(phase == ClusterPhase::kUnset ? "" : kPhases[static_cast<size_t>(phase)]);
}

}  // namespace dohle::api
