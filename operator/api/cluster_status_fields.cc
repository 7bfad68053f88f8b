// Describes the fields of a Cluster's status. cluster_fields.cc describes its spec.
#include <array>

#include "operator/api/controller_fields.h"
#include "operator/api/fields.h"

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 9> kPhases = {
    "Pending", "Creating", "Ready", "Updating", "Degraded", "Paused", "Hibernated", "Deleting", "Invalid"};

void DescribeBroker(FieldVisitor& v, BrokerStatus& b) {
  v.Integer32({.name = "id", .doc = "Its number (`node.id`).", .required = true}, b.id);
  v.PlainText({.name = "pod", .doc = "Its Pod."}, b.pod);
  v.PlainText({.name = "node", .doc = "The Node that it runs on."}, b.node);
  v.PlainText({.name = "version", .doc = "The version of the broker."}, b.version);
  v.Boolean({.name = "ready", .doc = "Whether it serves clients."}, b.ready);
  v.Integer64({.name = "leaders", .doc = "Partitions that it leads."}, b.leaders);
  v.Integer64({.name = "replicas", .doc = "Partitions that it holds."}, b.replicas);
  v.Integer64({.name = "bytes", .doc = "Bytes that they take on its volumes."}, b.bytes);
}

void DescribeListenerStatus(FieldVisitor& v, ListenerStatus& l) {
  v.PlainText({.name = "name", .doc = "The listener of the spec.", .required = true}, l.name);
  v.PlainText({.name = "type", .doc = "Its type."}, l.type);
  v.PlainText({.name = "bootstrap", .doc = "What clients take as `bootstrap.servers`."}, l.bootstrap);
}

void DescribePlanStep(FieldVisitor& v, PlanStep& step) {
  v.PlainText({.name = "action", .doc = "What is done, in one word."}, step.action);
  v.PlainText({.name = "object", .doc = "To what, as `Pod/NAME`."}, step.object);
  v.PlainText({.name = "reason", .doc = "Why."}, step.reason);
  v.PlainText({.name = "blockedBy", .doc = "What it waits for, if it does."}, step.blocked_by);
}

void DescribeImageRecord(FieldVisitor& v, ImageRecord& record) {
  v.PlainText({.name = "image", .doc = "The image.", .required = true}, record.image);
  v.PlainText({.name = "version", .doc = "The version of its broker."}, record.version);
  v.Pairs({.name = "levels", .doc = "The highest levels that it serves, by feature."}, record.levels);
}

void DescribeUpgradeStatus(FieldVisitor& v, UpgradeStatus& u) {
  v.PlainText({.name = "image", .doc = "The last image that all brokers ran and were ready with."}, u.image);
  v.PlainText({.name = "version", .doc = "The version that it is."}, u.version);
  v.Time({.name = "since", .doc = "Since when all brokers run it."}, u.since_ms);
  v.PlainText(
      {.name = "availableImage",
       .doc = "The image that the operator came with, if the brokers run another one and `spec.image` "
              "isn't set."},
      u.available);
  v.Pairs({.name = "levels", .doc = "The feature levels that are in force."}, u.levels);
  v.PlainText(
      {.name = "levelsOf", .doc = "The version whose levels they are: brokers can't go back before it."},
      u.levels_of);
  v.PlainText({.name = "plan", .doc = "The id of the levels that wait to be raised."}, u.plan);
  v.ListOf({.name = "images", .doc = "The last images that all brokers ran, the present one last."}, u.images,
           DescribeImageRecord);
}

void DescribeTopicAtRisk(FieldVisitor& v, TopicAtRisk& topic) {
  v.PlainText({.name = "name", .doc = "The name of the Kafka topic."}, topic.name);
  v.PlainText({.name = "message", .doc = "Explains why the topic is at risk."}, topic.message);
}

void DescribeFaultTolerance(FieldVisitor& v, FaultToleranceStatus& status) {
  v.Integer64({.name = "topicsAtRisk",
               .doc = "The number of topics that the failure of one broker would take offline or close to "
                      "producers that use `acks=all`."},
              status.topics_at_risk);
  v.ListOf({.name = "topics", .doc = "The first 50 of those topics, sorted by name."}, status.topics,
           DescribeTopicAtRisk);
}

void DescribeStatus(FieldVisitor& v, ClusterStatus& s) {
  v.Integer64({.name = "observedGeneration", .doc = "The generation of the spec that this is about."},
              s.observed_generation);
  v.TextChoice({.name = "phase", .doc = "All of it in one word."}, kPhases, s.phase);
  DescribeConditions(v, s.conditions);
  v.Integer32({.name = "replicas", .doc = "Brokers that have a pod."}, s.replicas);
  v.Integer32({.name = "readyReplicas", .doc = "Brokers that serve clients."}, s.ready_replicas);
  v.PlainText({.name = "selector", .doc = "The labels of the pods, for the scale subresource."}, s.selector);
  v.PlainText({.name = "clusterId", .doc = "Kafka's id of the cluster."}, s.cluster_id);
  v.ListOf({.name = "brokers", .doc = "Every broker.", .list_key = "id"}, s.brokers, DescribeBroker);
  DescribeControllerStatuses(v, s.controllers);
  v.ListOf({.name = "listeners", .doc = "Where clients connect.", .list_key = "name"}, s.listeners,
           DescribeListenerStatus);
  v.Integer64({.name = "offlinePartitions", .doc = "Partitions that have no leader."}, s.offline_partitions);
  v.Integer64({.name = "underReplicatedPartitions", .doc = "Partitions that lack replicas in sync."},
              s.under_replicated_partitions);
  v.Group({.name = "faultTolerance", .doc = "Reports which topics depend on a single broker."},
          [&](FieldVisitor& w) { DescribeFaultTolerance(w, s.fault_tolerance); });
  v.ListOf({.name = "plan", .doc = "What the operator will do next, in this order, and why."}, s.plan,
           DescribePlanStep);
  v.Group({.name = "balance", .doc = "Plans that even out loads, by id."}, [&](FieldVisitor& w) {
    w.PlainText({.name = "plan", .doc = "The plan that waits for approval or is being carried out."},
                s.balance.plan);
    w.PlainText({.name = "finished", .doc = "The last plan that was approved and carried out."},
                s.balance.finished);
  });
  v.Group({.name = "upgrade", .doc = "What the brokers run."},
          [&](FieldVisitor& w) { DescribeUpgradeStatus(w, s.upgrade); });
  DescribeAutoscaling(v, s.autoscaling);
  v.Raw({.name = "effective",
         .doc = "The values in effect for the fields that keep their value when they are omitted. The object "
                "has the same structure as `spec`."},
        s.effective);
}

}  // namespace

void Describe(FieldVisitor& visitor, ClusterStatus& status) {
  visitor.Group({.name = "status", .doc = "What is there. Written by the operator."},
                [&](FieldVisitor& v) { DescribeStatus(v, status); });
}

}  // namespace dohle::api
