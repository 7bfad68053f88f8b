#include "operator/reconcile/status/status_reporter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/reconcile/kafka/testing/test_topology.h"
#include "operator/reconcile/status/cluster_summary.h"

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
    observed_.summary = Summarize(observed_.topology);
    status_ = reporter_.Report(Now(), &observed_);
    return fmt::format("{} Ready={} Degraded={}", status_.phase, Condition("Ready").status,
                       Condition("Degraded").status);
  }
  const api::Condition& Condition(std::string_view type) const {
    return *api::FindCondition(status_.conditions, type);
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

TEST_F(StatusReporterTest, ALongWaitDoesNotCountAsAStalledPlan) {
  PlannedStep& step = observed_.steps.emplace_back();
  step.description = {"AlterConfig", "Cluster/main", "a setting has changed", "the window is closed"};
  step.waiting = step.long_wait = true;
  ReportAfter(1);
  ReportAfter(3600);
  EXPECT_EQ(reporter_.ProgressOf(cluster_.meta.name).progressed_ms, std::nullopt);
  step.long_wait = false;
  ReportAfter(1);
  EXPECT_EQ(reporter_.ProgressOf(cluster_.meta.name).progressed_ms, now_ms_);
}

TEST_F(StatusReporterTest, DrainingShowsProgressAndEmitsTwoEvents) {
  ReportAfter(1);
  observed_.membership.leaving = {3, 4};
  observed_.moves.bytes = int64_t{1600} << 20;
  observed_.throttle_bytes_per_second = 100 << 20;
  ReportAfter(1);
  EXPECT_EQ(Condition("Progressing").message,
            "Draining brokers 3 and 4: 3 replicas and 1.6 GiB left, about 20 s");
  // The measured rate of 40 MiB/s replaces the throttle as the basis of the estimate.
  observed_.moves.bytes = int64_t{1200} << 20;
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
  observed_.observe_status = MakeStatus(StatusCode::kUnavailable, "no active controller");
  EXPECT_EQ(ReportAfter(1), "Updating Ready=True Degraded=False");
  EXPECT_EQ(ReportAfter(10), "Degraded Ready=False Degraded=True");
  observed_.observe_status = OkStatus();
  EXPECT_EQ(ReportAfter(1), "Ready Ready=True Degraded=False");
  EXPECT_THAT(events_, ::testing::ElementsAre("Warning BrokerUnreachable", "AllBrokersReady"));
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
  observed_.node_problems = {
      {"BrokerHung", "broker 0"}, {"DiskFailed", "broker 2"}, {"DiskFailed", "broker 3"}};
  ReportAfter(1);
  EXPECT_EQ(Condition("Degraded").reason, "DiskFailed");
  EXPECT_EQ(Condition("Degraded").message, "broker 2");
}

}  // namespace
}  // namespace dohle::reconcile
