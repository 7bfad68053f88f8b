#include "operator/reconcile/report/cluster_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/decide/membership/testing/test_objects.h"

namespace dohle::reconcile {
namespace {

// Returns the phase and one line for each condition, except for those that have their own tests.
std::string Conditions(const ClusterObservation& observation) {
  const api::ClusterStatus status = StatusOf(observation, 1000);
  std::string text = api::PhaseName(status.phase) + "\n";
  for (const api::Condition& c : status.conditions) {
    if (c.type != "FaultTolerant" && c.type != "Balanced")
      text += c.type + "=" + c.status + " " + c.reason + "\n";
  }
  return text;
}

class ClusterStatusTest : public testing::Test {
 protected:
  ClusterStatusTest() {
    observation_.cluster = &cluster_;
    observation_.pods = NodePods(cluster_, ConvergedObjects(cluster_));
    observation_.topology.cluster_id = "id";
    observation_.topology.brokers.push_back({.id = NodeId(0)});
    observation_.observe_status = OkStatus();
  }
  ClusterResource cluster_ = TestCluster();
  ClusterObservation observation_;
};

TEST_F(ClusterStatusTest, ReportsHealthyCluster) {
  EXPECT_EQ(Conditions(observation_),
            "Ready\nReady=True Ready\nProgressing=False UpToDate\nDegraded=False Healthy\n");
}

TEST_F(ClusterStatusTest, FaultToleranceIsUnknownIfNoRackIsKnown) {
  const auto tolerant = [&] {
    return api::FindCondition(StatusOf(observation_, 1000).conditions, "FaultTolerant")->status;
  };
  EXPECT_EQ(tolerant(), "True");
  cluster_.spec.rack_topology_key = "zone";
  EXPECT_EQ(tolerant(), "Unknown");
}

TEST_F(ClusterStatusTest, SuspendedUsersDegradeTheCluster) {
  observation_.suspended_users = {"billing"};
  EXPECT_EQ(Conditions(observation_),
            "Degraded\nReady=True Ready\nProgressing=False UpToDate\nDegraded=True AwaitingRestore\n");
}

TEST_F(ClusterStatusTest, NamesTheBrokersForWhichOfflinePartitionsWait) {
  cluster_.status.cluster_id = "id";
  observation_.topology.topics.emplace_back().name = "orders";
  observation_.topology.partitions.emplace_back().replicas = {NodeId(0), NodeId(2)};
  EXPECT_THAT(StatusOf(observation_, 1000).conditions,
              testing::Contains(
                  testing::Field(&api::Condition::message, testing::HasSubstr("waiting for broker 2,"))));
}

TEST_F(ClusterStatusTest, AnEmptyBrokerThatWaitsForReplicasIsReadyButNotUpToDate) {
  const auto balanced = [&] {
    return api::FindCondition(StatusOf(observation_, 1000).conditions, "Balanced")->status;
  };
  EXPECT_EQ(balanced(), "Unknown");
  observation_.plan.balance_verdict = {kReasonPending, "Balancing waits."};
  EXPECT_EQ(balanced(), "False");
  EXPECT_EQ(Conditions(observation_),
            "Ready\nReady=True Ready\nProgressing=True Pending\nDegraded=False Healthy\n");
  observation_.plan.balance_verdict = {kReasonUpToDate, "Nothing is left."};
  EXPECT_EQ(balanced(), "True");
}

TEST_F(ClusterStatusTest, ScaleSubresourceCountsOnlyBrokers) {
  // Otherwise a Pod that only has the cluster label, such as a client, would count as an idle broker.
  EXPECT_EQ(StatusOf(observation_, 1000).selector,
            "app.kubernetes.io/component=broker,dohle.dev/cluster=quickstart");
}

TEST_F(ClusterStatusTest, PendingStepsAreShownAndDelayReady) {
  observation_.plan.steps = PlanCluster(TestCluster(), DesiredObjects(cluster_, {}, {}), {});
  observation_.pods.assign(1, PodState{});
  observation_.starting = true;
  observation_.observe_status = FailedPreconditionError("no broker is ready");
  EXPECT_EQ(Conditions(observation_),
            "Creating\nReady=False Starting\nProgressing=True Pending\nDegraded=Unknown NotObserved\n");
  const api::ClusterStatus status = StatusOf(observation_, 1000);
  ASSERT_EQ(status.plan.size(), 8U);
  EXPECT_EQ(status.plan[7].object, "Pod/quickstart-broker-0");
}

TEST_F(ClusterStatusTest, ReportsAFenceOnlyIfTheUserHasSetOne) {
  observation_.pods.clear();
  observation_.observe_status = FailedPreconditionError("no broker is ready");
  EXPECT_THAT(Conditions(observation_), testing::HasSubstr("Ready=False WaitingForBrokers\n"));
  EXPECT_THAT(Conditions(observation_), testing::HasSubstr("Degraded=Unknown NotObserved\n"));
  observation_.membership.stopped = {0};
  EXPECT_THAT(Conditions(observation_), testing::HasSubstr("Degraded=False Stopped\n"));
}

TEST_F(ClusterStatusTest, UnresponsiveBrokerInReadyPodDegradesCluster) {
  observation_.observe_status = MakeStatus(StatusCode::kDeadlineExceeded, "no answer in 2 s");
  EXPECT_EQ(Conditions(observation_),
            "Degraded\nReady=False BrokerUnreachable\nProgressing=Unknown NotObserved\nDegraded=True "
            "BrokerUnreachable\n");
}

TEST_F(ClusterStatusTest, LaggingReplicasDegradeUnlessBrokerJustStarted) {
  cluster_.status.cluster_id = "id";
  observation_.topology.topics.emplace_back();
  PartitionInfo& partition = observation_.topology.partitions.emplace_back();
  partition.replicas = {observation_.pods[0].id, NodeId(7)};
  partition.in_sync = {NodeId(7)};
  partition.leader = NodeId(7);
  observation_.pods[0].started_ms = 500;
  EXPECT_EQ(Conditions(observation_),
            "Updating\nReady=True Ready\nProgressing=True WaitingForBrokers\nDegraded=False Healthy\n");
  observation_.pods[0].started_ms = -70'000;
  EXPECT_EQ(Conditions(observation_),
            "Degraded\nReady=True Ready\nProgressing=False UpToDate\nDegraded=True "
            "PartitionsUnderReplicated\n");
}

TEST_F(ClusterStatusTest, ReportsCauseOfFailingPod) {
  LiveObjects live = ConvergedObjects(cluster_);
  Store(live, k8s::kPods, *live["pods"].begin()->second->body,
        k8s::ReadJson(R"({"status":{"phase":"Pending","conditions":[{"type":"Ready","status":"False"}],
          "containerStatuses":[{"name":"broker","restartCount":4,
            "state":{"waiting":{"reason":"CrashLoopBackOff"}},"lastState":{"terminated":{"exitCode":1}}}]}})"));
  observation_.pods = NodePods(cluster_, live);
  observation_.observe_status = FailedPreconditionError("no broker is ready");
  EXPECT_EQ(Conditions(observation_),
            "Degraded\nReady=False PodFailing\nProgressing=True WaitingForBrokers\nDegraded=True "
            "PodFailing\n");
}

TEST_F(ClusterStatusTest, QuotesTheLastLogLineUnlessTheBrokerWasKilled) {
  const auto message_after = [&](int exit_code) {
    k8s::Json patch = k8s::ReadJson(R"({"status":{"conditions":[{"type":"Ready","status":"False"}],
        "containerStatuses":[{"name":"broker","state":{"waiting":{"reason":"CrashLoopBackOff"}}}]}})");
    patch["status"]["containerStatuses"][0]["lastState"]["terminated"] = {{"exitCode", exit_code},
                                                                          {"message", "the last line"}};
    LiveObjects live = ConvergedObjects(cluster_);
    Store(live, k8s::kPods, *live["pods"].begin()->second->body, patch);
    return NodePods(cluster_, live)[0].problem_message;
  };
  EXPECT_NE(message_after(1).find("the last line"), std::string::npos);
  EXPECT_EQ(message_after(137).find("the last line"), std::string::npos);
  EXPECT_NE(message_after(137).find("SIGKILL"), std::string::npos);
}

TEST_F(ClusterStatusTest, ReportsARepairThatDoesNotFinish) {
  observation_.awaiting_repair = {NodeId(0)};
  EXPECT_EQ(DegradedReason(StatusOf(observation_, 60'000)), "ReplicasDamaged");
  observation_.in_grace_period = true;
  EXPECT_EQ(DegradedReason(StatusOf(observation_, 60'000)), "");
}

TEST_F(ClusterStatusTest, ClaimsNoHealthWithoutTheMetricsOfABroker) {
  observation_.without_metrics = {NodeId(0)};
  EXPECT_NE(Conditions(observation_).find("Degraded=Unknown NotObserved"), std::string::npos);
  observation_.awaiting_repair = {NodeId(0)};
  EXPECT_EQ(DegradedReason(StatusOf(observation_, 60'000)), "ReplicasDamaged");
}

TEST_F(ClusterStatusTest, NamesTheMemoryLimitWhileAKilledContainerRunsAgain) {
  cluster_ = TestCluster(R"({"resources":{"limits":{"memory":"256Mi"}}})");
  LiveObjects live = ConvergedObjects(cluster_);
  Store(live, k8s::kPods, *live["pods"].begin()->second->body,
        k8s::ReadJson(R"({"status":{"conditions":[{"type":"Ready","status":"True"}],
          "containerStatuses":[{"name":"broker","restartCount":1,"state":{"running":{}},
            "lastState":{"terminated":{"reason":"OOMKilled","finishedAt":"1970-01-01T00:00:01Z"}}}]}})"));
  observation_.pods = NodePods(cluster_, live);
  const api::ClusterStatus status = StatusOf(observation_, 60'000);
  EXPECT_EQ(DegradedReason(status), "OutOfMemory");
  EXPECT_THAT(api::FindCondition(status.conditions, "Degraded")->message, testing::HasSubstr("256Mi"));
  EXPECT_EQ(StatusOf(observation_, 700'000).phase, api::ClusterPhase::kReady);
}

TEST_F(ClusterStatusTest, BlockedBackgroundStepDoesNotDegrade) {
  observation_.plan.steps = {
      BlockedStep({"ReassignPartitions", "Cluster/quickstart", "disks are to be relieved"},
                  Obstacle::Brief("no other has room"), Priority::kBackground)};
  EXPECT_EQ(Conditions(observation_),
            "Ready\nReady=True Ready\nProgressing=False UpToDate\nDegraded=False Healthy\n");
  EXPECT_EQ(StatusOf(observation_, 1000).plan.size(), 1U) << "the step is still shown in the plan";
  observation_.plan.steps[0] = BlockedStep({"A", "B", "c"}, Obstacle::NeedsUser("no other has room"));
  EXPECT_EQ(Conditions(observation_),
            "Degraded\nReady=True Serving\nProgressing=False StepBlocked\nDegraded=True StepBlocked\n");
}

TEST_F(ClusterStatusTest, HibernatingClusterIsNotDegraded) {
  cluster_.status.cluster_id = "id";
  observation_.topology.topics.emplace_back();
  observation_.topology.partitions.emplace_back().replicas = {NodeId(0)};
  observation_.pods[0].ready = false;
  EXPECT_THAT(Conditions(observation_), testing::HasSubstr("Degraded=True PartitionsOffline"));
  cluster_.spec.hibernated = true;
  EXPECT_EQ(Conditions(observation_),
            "Updating\nReady=False WaitingForBrokers\nProgressing=True WaitingForBrokers\nDegraded=False "
            "Healthy\n");
}

TEST_F(ClusterStatusTest, ReportsPausedCluster) {
  cluster_.spec.paused = true;
  EXPECT_EQ(Conditions(observation_),
            "Paused\nReady=True Ready\nProgressing=False Paused\nDegraded=False Healthy\n");
}

TEST_F(ClusterStatusTest, ReportsInvalidSpec) {
  cluster_ = TestCluster(R"({"brokers":-1})");
  EXPECT_FALSE(cluster_.errors.empty());
  EXPECT_EQ(Conditions(observation_),
            "Invalid\nReady=True Serving\nProgressing=False InvalidSpec\nDegraded=True InvalidSpec\n");
}

}  // namespace
}  // namespace dohle::reconcile
