#include "operator/reconcile/report/status_reporter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/observe/state/records_lost.h"

namespace dohle::reconcile {
namespace {

// Feeds observations of a five-broker Cluster to a reporter, with a clock that the test advances.
class StatusReporterTest : public ::testing::Test, public EventSink, public env::Clock {
 protected:
  StatusReporterTest() {
    cluster_.meta.uid = "uid";
    topology_.Topic("orders", {{0, 3, 4}, {1, 2, 3}});
    observed_.cluster = &cluster_;
    for (int32_t id = 0; id < 5; ++id)
      observed_.pods.push_back({.id = NodeId(id), .name = "pod", .ready = true});
  }

  env::MonotonicTime Now() const override { return env::MonotonicTime() + absl::Milliseconds(now_ms_); }
  int64_t WallTimeMs() const override { return now_ms_; }
  void Normal(const k8s::Resource&, const k8s::ObjectMeta&, std::string_view reason, std::string_view,
              std::string) override {
    events_.emplace_back(reason);
  }
  void Warning(const k8s::Resource&, const k8s::ObjectMeta&, std::string_view reason, std::string_view,
               std::string) override {
    events_.push_back("Warning " + std::string(reason));
  }

  // Advances the clock, makes a report, and returns the phase and the statuses of Ready and Degraded.
  std::string ReportAfter(int64_t seconds) {
    now_ms_ += seconds * 1000;
    observed_.topology = *topology_;
    status_ = reporter_.Report(Now(), &observed_);
    return fmt::format("{} Ready={} Degraded={}", api::PhaseName(status_.phase), Condition("Ready").status,
                       Condition("Degraded").status);
  }
  const api::Condition& Condition(std::string_view type) const {
    return *api::FindCondition(status_.conditions, type);
  }
  // Reports a healthy Cluster, and then takes away brokers 0 to 2.
  void LoseQuorum() {
    ReportAfter(1);
    cluster_.status = status_;
    for (size_t i = 0; i < 3; ++i) observed_.pods[i].ready = false;
    observed_.observe_status = MakeStatus(StatusCode::kDeadlineExceeded, "timed out");
  }

  int64_t now_ms_ = 1'000'000;
  ClusterResource cluster_;
  TestTopology topology_{{0, 1, 2, 3, 4}};
  ClusterObservation observed_;
  api::ClusterStatus status_;
  std::vector<std::string> events_;
  StatusReporter reporter_{*this, *this};
};

TEST_F(StatusReporterTest, ANewClusterWaitsForAllBrokersButARunningOneDoesNot) {
  observed_.pods[4].ready = false;
  EXPECT_EQ(ReportAfter(1), "Creating Ready=False Degraded=False");
  observed_.pods[4].ready = true;
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
  cluster_.status = status_;
  observed_.pods[4].ready = false;
  EXPECT_EQ(ReportAfter(1), "Updating Ready=True Degraded=False");
  EXPECT_EQ(Condition("Ready").reason, "Serving");
}

TEST_F(StatusReporterTest, ALossDegradesTheClusterUntilItIsAcknowledged) {
  ReportAfter(1);
  observed_.losses = std::vector<kafka::Loss>{{.topic = "orders", .partition = 1}};
  events_.clear();
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=True Degraded=True");
  EXPECT_THAT(Condition("RecordsLost").message, ::testing::HasSubstr("orders-1"));
  EXPECT_TRUE(IsReadyApartFromLosses(status_));
  cluster_.status = status_;
  const int64_t since_ms = Condition("Degraded").last_transition_time_ms;
  observed_.pods[4].ready = false;
  EXPECT_EQ(ReportAfter(1), "Updating Ready=True Degraded=True");
  observed_.pods[4].ready = true;
  const auto losses = std::exchange(observed_.losses, std::nullopt);
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=True Degraded=True");
  EXPECT_EQ(Condition("Degraded").last_transition_time_ms, since_ms);
  observed_.losses = losses;
  observed_.losses->front().acknowledged_ms = 1;
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
  EXPECT_EQ(api::FindCondition(status_.conditions, "RecordsLost"), nullptr);
  EXPECT_THAT(events_, ::testing::ElementsAre("Warning RecordsLost", "LossesAcknowledged"));
}

TEST_F(StatusReporterTest, AClusterWhoseLossesAreUnknownIsNotCalledHealthy) {
  observed_.losses.reset();
  ReportAfter(1);
  EXPECT_EQ(Condition("Degraded").status, "Unknown");
}

TEST_F(StatusReporterTest, ALongWaitDoesNotCountAsAStalledPlan) {
  PlannedStep& step = observed_.plan.steps.emplace_back();
  step.description = {"AlterConfig", "Cluster/main", "a setting has changed"};
  step.obstacle = Obstacle::Long("the window is closed");
  ReportAfter(1);
  ReportAfter(3600);
  EXPECT_EQ(reporter_.ProgressOf(cluster_.meta.name).progressed_ms, std::nullopt);
  step.obstacle->kind = Obstacle::Kind::kBrief;
  ReportAfter(1);
  EXPECT_EQ(reporter_.ProgressOf(cluster_.meta.name).progressed_ms, now_ms_);
}

TEST_F(StatusReporterTest, CountsInternalReplicasOnlyWhenNoOthersAreLeft) {
  topology_.Topic("__consumer_offsets", {{0, 1, 2}, {2, 3, 4}, {4, 0, 1}});
  topology_.Topic("__transaction_state", {{3, 2, 1}});
  observed_.membership.leaving = {4};
  ReportAfter(1);
  EXPECT_EQ(Condition("Progressing").message, "Draining broker 4: 1 replica left");
  EXPECT_EQ(status_.brokers.at(0).leaders, api::Observed<int64_t>(1));
  EXPECT_EQ(status_.brokers.at(0).replicas, api::Observed<int64_t>(1));

  topology_ = TestTopology({0, 1, 2, 3, 4});
  topology_.Topic("orders", {{0, 1, 2}}).Topic("__consumer_offsets", {{2, 3, 4}, {4, 0, 1}});
  ReportAfter(1);
  EXPECT_EQ(Condition("Progressing").message, "Draining broker 4: 2 internal replicas left");
}

TEST_F(StatusReporterTest, DrainingShowsProgressAndEmitsTwoEvents) {
  ReportAfter(1);
  observed_.membership.leaving = {3, 4};
  observed_.plan.moves.bytes = int64_t{1600} << 20;
  observed_.plan.throttle_bytes_per_second = 100 << 20;
  ReportAfter(1);
  EXPECT_EQ(Condition("Progressing").message,
            "Draining brokers 3 and 4: 3 replicas and 1.6 GiB left, about 20 s");
  // The measured rate of 40 MiB/s replaces the throttle as the basis of the estimate.
  observed_.plan.moves.bytes = int64_t{1200} << 20;
  ReportAfter(10);
  EXPECT_EQ(Condition("Progressing").message,
            "Draining brokers 3 and 4: 3 replicas and 1.2 GiB left, about 30 s");
  EXPECT_EQ(Condition("Ready").status, "True");
  // A copy that has stalled gets no estimate.
  ReportAfter(60);
  EXPECT_EQ(Condition("Progressing").message, "Draining brokers 3 and 4: 3 replicas and 1.2 GiB left");
  observed_.membership.leaving.clear();
  ReportAfter(1);
  ReportAfter(1);
  EXPECT_THAT(events_, ::testing::ElementsAre("DrainingBrokers", "OperationFinished"));
}

TEST_F(StatusReporterTest, ABriefFailureIsNotReportedButALastingOneIs) {
  ReportAfter(1);
  cluster_.status = status_;
  observed_.observe_status = UnavailableError("no active controller");
  EXPECT_EQ(ReportAfter(1), "Updating Ready=True Degraded=Unknown");
  EXPECT_EQ(ReportAfter(10), "Degraded Ready=False Degraded=True");
  observed_.observe_status = OkStatus();
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
  EXPECT_THAT(events_, ::testing::ElementsAre("Warning BrokerUnreachable", "Ready"));
}

TEST_F(StatusReporterTest, ALostQuorumIsNamedAndMakesAllFiguresUnknown) {
  LoseQuorum();
  EXPECT_EQ(ReportAfter(1), "Updating Ready=False Degraded=Unknown");
  EXPECT_EQ(OutageMessage(status_), "");
  cluster_.spec.paused = true;
  EXPECT_EQ(ReportAfter(10), "Degraded Ready=False Degraded=True");
  EXPECT_EQ(Condition("Degraded").reason, "NoQuorum");
  EXPECT_THAT(Condition("Degraded").message, ::testing::HasSubstr("broker 0, broker 1 and broker 2 are not"));
  EXPECT_EQ(Condition("FaultTolerant").status, "Unknown");
  EXPECT_FALSE(status_.offline_partitions.known() || status_.brokers[4].leaders.known());
  EXPECT_NE(OutageMessage(status_), "");
}

TEST_F(StatusReporterTest, AQuorumCanBeLostWhileAllPodsAreReady) {
  ReportAfter(1);
  observed_.observe_status = NoQuorumLeaderError();
  ReportAfter(1);
  ReportAfter(10);
  EXPECT_EQ(Condition("Ready").reason, "NoQuorum");
}

TEST_F(StatusReporterTest, CausesOutrankTheirSymptoms) {
  LoseQuorum();
  observed_.pods[0].problem_reason = "Unschedulable";
  observed_.pods[1].node = "n2";
  observed_.pods[1].kubelet_silent = true;
  observed_.plan.steps.push_back(
      BlockedStep({"RestartBroker", "Pod/p", "a change"}, Obstacle::NeedsUser("no broker answers")));
  ReportAfter(1);
  ReportAfter(10);
  EXPECT_EQ(Condition("Degraded").reason, "NodeDown");
  EXPECT_THAT(Condition("Degraded").message,
              ::testing::ContainsRegex("Node n2 is down.*quorum has no leader"));
  for (const char* reason : {"StorageClassUnusable", "QuorumLost", "ForeignVolume"}) {
    observed_.plan.steps.push_back(BlockedStep({"A", "B", "c"}, Obstacle::NeedsUser("d", reason)));
    ReportAfter(1);
    EXPECT_EQ(Condition("Ready").reason, reason);
    // The following reasons are reported for a Cluster that is being created.
    cluster_.meta.uid = reason;
    cluster_.status = {};
  }
}

TEST_F(StatusReporterTest, AStartDoesNotLastForEver) {
  observed_.pods[4].ready = false;
  ReportAfter(1);
  EXPECT_EQ(ReportAfter(299), "Creating Ready=False Degraded=False");
  ReportAfter(1);
  EXPECT_EQ(Condition("Degraded").reason, "PodFailing");
}

TEST_F(StatusReporterTest, IsNotReadyBelowMinInSyncReplicas) {
  topology_->topics[0].min_in_sync_replicas = 4;
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False") << "all three replicas are in sync";
  cluster_.status = status_;
  topology_->partitions[1].in_sync.pop_back();
  EXPECT_EQ(ReportAfter(1), "Updating Ready=False Degraded=Unknown");
  ReportAfter(10);
  EXPECT_EQ(Condition("Degraded").reason, "PartitionsUnwritable");
  EXPECT_TRUE(reporter_.UnwritableTopics(cluster_.meta.name).contains("orders"));
}

TEST_F(StatusReporterTest, IsNotReadyWhenALeaderHasOnlyItsReserveLeft) {
  topology_.Broker(0).log_dirs = {
      {.path = "/data", .total_bytes = 1000 << 20, .free_bytes = 52 << 20, .replicas = {{0}}}};
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
  EXPECT_TRUE(status_.brokers[0].bytes.known() && !status_.brokers[1].bytes.known());
  topology_.Broker(0).log_dirs[0].free_bytes = (50 << 20) + 100;
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=False Degraded=True");
  EXPECT_EQ(Condition("Ready").reason, "VolumeFull");
}

TEST_F(StatusReporterTest, AMissingAnswerDoesNotEndAFullVolume) {
  ReportAfter(1);
  topology_.Broker(0).log_dirs = {
      {.path = "/data", .total_bytes = 1000 << 20, .free_bytes = 0, .replicas = {{0}}}};
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=False Degraded=True");
  topology_.Broker(0).log_dirs.clear();
  topology_.Broker(0).silent = true;
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=False Degraded=True");
  observed_.observe_status = UnavailableError("no active controller");
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=False Degraded=True");
  EXPECT_EQ(Condition("Degraded").reason, "VolumeFull");
  observed_.observe_status = OkStatus();
  topology_.Broker(0).silent = false;
  topology_.Broker(0).log_dirs = {
      {.path = "/data", .total_bytes = 1000 << 20, .free_bytes = 500 << 20, .replicas = {{0}}}};
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
}

TEST_F(StatusReporterTest, IsNotReadyWhenALeaderKeepsLackingItsLog) {
  ReportAfter(1);
  topology_.Broker(0).log_dirs = {{.path = "/data"}};
  EXPECT_TRUE(ReportAfter(1).ends_with("Ready=True Degraded=False"));
  EXPECT_EQ(ReportAfter(60), "Degraded Ready=False Degraded=True");
  EXPECT_EQ(Condition("Degraded").reason, "PartitionsOffline");
}

TEST_F(StatusReporterTest, IsNotReadyWhenALeaderStaysSilent) {
  ReportAfter(1);
  topology_.Broker(0).silent = true;
  ReportAfter(1);
  EXPECT_EQ(ReportAfter(10), "Degraded Ready=False Degraded=True");
}

TEST_F(StatusReporterTest, AnOfflinePartitionIsReportedAtOnce) {
  ReportAfter(1);
  topology_->partitions[0].leader = kNoNode;
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=False Degraded=True");
}

TEST_F(StatusReporterTest, AReplicaThatIsBeingAddedIsNotMissing) {
  ReportAfter(1);
  topology_->partitions[0].replicas.push_back(NodeId(1));
  topology_->partitions[0].adding = {NodeId(1)};
  ReportAfter(1);
  EXPECT_EQ(ReportAfter(60), "Ready Ready=True Degraded=False");
}

TEST_F(StatusReporterTest, AClusterWithAnInvalidSpecStillServes) {
  ReportAfter(1);
  cluster_.errors.emplace_back();
  EXPECT_EQ(ReportAfter(1), "Invalid Ready=True Degraded=True");
}

TEST_F(StatusReporterTest, ReportsTheMostSevereAilment) {
  ReportAfter(1);
  observed_.plan.node_problems = {
      {"BrokerUnreachable", "broker 0"}, {"VolumeFailed", "broker 2"}, {"VolumeFailed", "broker 3"}};
  ReportAfter(1);
  EXPECT_EQ(Condition("Degraded").reason, "VolumeFailed");
  EXPECT_EQ(Condition("Degraded").message, "broker 2");
}

TEST_F(StatusReporterTest, TheLastEventAfterACrashReportsTheFullRecovery) {
  ReportAfter(1);
  events_.clear();
  PodState& pod = observed_.pods[4];
  pod.ready = false;
  pod.problem_reason = "PodFailing";
  pod.problem_message = "the broker has crashed";
  ReportAfter(1);
  pod.problem_reason = "";
  ReportAfter(1);
  pod.ready = true;
  ReportAfter(1);
  ReportAfter(1);
  EXPECT_THAT(events_, ::testing::ElementsAre("Warning PodFailing", "Serving", "Ready"));
}

TEST_F(StatusReporterTest, AFrozenBrokerIsReportedAtOnceAlthoughItsPodIsReady) {
  ReportAfter(1);
  topology_.Fence(4);
  EXPECT_THAT(ReportAfter(1), ::testing::EndsWith("Ready=True Degraded=False"))
      << "the broker may have just started";
  observed_.dropped_out = {NodeId(4)};
  EXPECT_EQ(ReportAfter(1), "Degraded Ready=True Degraded=True");
  EXPECT_THAT(Condition("Degraded").message, ::testing::StartsWith("Broker 4 is offline."));
  EXPECT_EQ(Condition("Ready").message, "4 of 5 brokers are serving.");
  EXPECT_EQ(status_.brokers[4].ready, api::Observed(false));
}

TEST_F(StatusReporterTest, ARestartedNodeCountsAsFailedUntilItServesButAPlannedRestartDoesNot) {
  const auto degraded = [&] {
    observed_.dropped_out.clear();
    ReportAfter(1);
    return Condition("Degraded").status;
  };
  PodState& pod = observed_.pods[4];
  EXPECT_EQ(degraded(), "False");
  reporter_.StepDone(cluster_, DeleteStep(Intent::kRestartHung, pod, "RestartHungBroker", "it hangs"));
  pod.ready = false;
  EXPECT_EQ(degraded(), "True");
  EXPECT_EQ(Condition("Degraded").reason, "BrokerUnreachable");
  pod.ready = true;
  topology_.Fence(4);
  EXPECT_EQ(degraded(), "True");
  topology_.Broker(4).fenced = false;
  EXPECT_EQ(degraded(), "False");
  reporter_.StepDone(cluster_, DeleteStep(Intent::kRestart, pod, "RestartBroker", "a change"));
  pod.ready = false;
  EXPECT_EQ(degraded(), "False");
}

TEST_F(StatusReporterTest, AnIgnoredClusterHasNoCountsOfReadyBrokers) {
  ReportAfter(1);
  ASSERT_EQ(status_.ready_replicas, api::Observed<int64_t>(5));
  status_ = reporter_.ReportIgnored(cluster_, "It is too large.");
  EXPECT_FALSE(status_.ready_replicas.known());
  EXPECT_TRUE(status_.brokers_summary.starts_with("?/"));
  EXPECT_FALSE(status_.brokers.at(0).ready.known() || status_.brokers.at(0).leaders.known());
}

}  // namespace
}  // namespace dohle::reconcile
