// Tests the Cluster reconciler against a faulty in-memory API server and a slow kubelet. The reconciler must
// converge from every state, and must not start or stop a Pod more often than necessary.

#include <gtest/gtest.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "lib/env/sleep.h"
#include "operator/resources/pod_parts.h"
#include "tests/operator/cluster_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

using k8s::Json;

env::Task<StatusOr<std::string>> ReportVersion(std::string version) { co_return version; }

class HealthyKafka : public reconcile::KafkaControl {
 public:
  env::Task<StatusOr<reconcile::Topology>> Observe(reconcile::KafkaAddress) override {
    if (!reachable) co_return MakeStatus(StatusCode::kUnavailable, "nobody answers");
    ++observations;
    if (delay > absl::ZeroDuration()) co_await env::Sleep(delay);
    reconcile::Topology topology;
    topology.cluster_id = "the-cluster";
    co_return topology;
  }
  env::Task<reconcile::Features> DescribeFeatures(reconcile::KafkaAddress) override { co_return features; }
  env::Task<Status> Execute(reconcile::KafkaAddress, reconcile::KafkaAction action) override {
    if (const auto* update = std::get_if<reconcile::UpdateFeature>(&action)) {
      features[update->feature].level = update->level;
      co_return OkStatus();
    }
    co_return MakeStatus(StatusCode::kUnimplemented, "nothing is asked of a single broker");
  }
  bool reachable = true;
  int observations = 0;
  absl::Duration delay;  // The time that a successful observation takes.
  reconcile::Features features = {{"metadata.version", {29, 29}}};
};

class ClusterControllerTest : public ClusterFixture, public testing::TestWithParam<uint64_t> {
 protected:
  ClusterControllerTest() : ClusterFixture(GetParam()) { Do(Kubelet()); }
  ~ClusterControllerTest() override { Crash(); }

  void StartOperator() {
    ClusterFixture::StartOperator(kafka_, [this](std::string) { return ReportVersion(version_); });
  }

  // Sets `brokers` explicitly, because the operator would otherwise write the field and raise the generation.
  env::Task<void> ApplyCluster(Json spec, Json annotations = Json::object()) {
    spec.emplace("brokers", 1);
    return ClusterFixture::ApplyCluster(std::move(spec), std::move(annotations));
  }

  env::Task<void> DeleteCluster() {
    const k8s::ObjectName name{"ns", "quickstart"};
    const k8s::DeleteOptions options;
    const Status deleted = co_await store_->Delete(k8s::kClusters, name, options);
    EXPECT_TRUE(deleted.ok()) << deleted;
  }

  // Pods become ready shortly after their creation, and disappear shortly after their deletion.
  env::Task<void> RunPod(Json pod) override {
    if (pods_.insert(k8s::FindString(pod, "metadata.uid")).second) ++started_;
    if (IsTerminating(pod)) {
      co_await Remove(std::move(pod));
      co_return;
    }
    if (IsRunning(pod)) co_return;
    if (k8s::FindString(pod, "spec.nodeName").empty()) {
      const Json on_node = OnNode();
      co_await Patch(k8s::kPods, k8s::FindString(pod, "metadata.name"), on_node);
    }
    // Simulates the init container that waits for the rack.
    if (k8s::Find(pod, "spec.initContainers") != nullptr) {
      const auto* pod_annotations = k8s::Find(pod, "metadata.annotations");
      if (pod_annotations == nullptr || !pod_annotations->contains("dohle.dev/rack-node")) co_return;
      racks_.push_back(pod_annotations->value("dohle.dev/rack", "?"));
    }
    const bool newer = pod["spec"]["containers"][0]["image"] == "b";
    version_ = newer ? "2.0.0" : "1.2.3";
    kafka_.features["metadata.version"].max = newer ? 30 : 29;
    co_await MarkRunning(std::move(pod));
  }
  // This is built outside of the coroutine, because g++ 12 cannot handle braced JSON literals in one.
  static Json OnNode() { return {{"spec", {{"nodeName", "n1"}}}}; }

  env::Task<void> MakeNode(Json labels) {
    Json node = k8s::NewObject(k8s::kNodes, {"", "n1"});
    node["metadata"]["labels"] = std::move(labels);
    return Apply(k8s::kNodes, std::move(node), "kubelet");
  }
  bool ReadyAt(int64_t generation) {
    const Json cluster = Cluster();
    return k8s::FindString(cluster, "status.phase") == "Ready" &&
           k8s::FindInt(cluster, "status.observedGeneration", 0) == generation;
  }
  bool BecomesReady(int64_t generation, absl::Duration within = absl::Minutes(5)) {
    const env::MonotonicTime end = world_.now() + within;
    while (world_.now() < end) {
      if (ReadyAt(generation)) return true;
      world_.RunFor(absl::Milliseconds(200));
    }
    return false;
  }

  static Json Soaking(const std::string& image) {
    return {{"image", image}, {"upgrade", {{"soakSeconds", 900}}}};
  }
  void UpgradeFromAToB() {
    StartOperator();
    Do(ApplyCluster(Soaking("a")));
    ASSERT_TRUE(BecomesReady(1));
    Do(ApplyCluster(Soaking("b")));
    ASSERT_TRUE(BecomesReady(2));
  }

  HealthyKafka kafka_;
  std::string version_;  // The version of the running broker.
  std::set<std::string> pods_;
  int started_ = 0;
  std::vector<std::string> racks_;  // The rack with which each broker Pod started.
};

TEST_P(ClusterControllerTest, ASlowApiServerDegradesNothing) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  faulty_->Set({.timeout_probability = 0.5, .max_delay = absl::Seconds(8)});
  for (int second = 0; second < 3600; ++second) {
    // The drift gives the operator a step that can time out.
    if (second % 60 == 0)
      Do(Patch(k8s::kServiceAccounts, "quickstart-broker", {{"automountServiceAccountToken", true}}));
    world_.RunFor(absl::Seconds(1));
    ASSERT_NE(Phase(), "Degraded") << Cluster()["status"]["conditions"];
  }
}

TEST_P(ClusterControllerTest, BecomesReadyAndThenStopsWriting) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1, absl::Seconds(10)));
  EXPECT_EQ(started_, 1);
  const Json status = Cluster()["status"];
  EXPECT_EQ(status["clusterId"], "the-cluster");
  EXPECT_EQ(status["brokers"][0]["version"], "1.2.3");
  world_.RunFor(absl::Seconds(30));
  const int64_t writes = faulty_->writes();
  const int64_t heartbeats = faulty_->heartbeats();
  world_.RunFor(absl::Minutes(30));
  EXPECT_EQ(faulty_->writes(), writes) << "the operator wrote although nothing changed";
  EXPECT_GE(faulty_->heartbeats() - heartbeats, 25);
  EXPECT_LE(faulty_->heartbeats() - heartbeats, 31);
}

TEST_P(ClusterControllerTest, ConvergesDespiteFaultsAndOperatorRestarts) {
  faulty_->Set(
      {.before = 0.15, .after = 0.15, .conflict = 0.05, .watch = 0.02, .max_delay = absl::Milliseconds(500)});
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  EXPECT_EQ(started_, 1);
  StartOperator();
  Do(ApplyCluster({{"config", {{"log.retention.hours", "1"}}}}));
  ASSERT_TRUE(BecomesReady(2));
  EXPECT_EQ(started_, 2);
  StartOperator();
  ASSERT_TRUE(BecomesReady(2));
  faulty_->Set({});
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(started_, 2) << "a broker was restarted for no reason";
}

// The new operator generates different Pods, a different server.properties and a different default image for
// the same Cluster.
TEST_P(ClusterControllerTest, OperatorUpgradeRestartsNoBroker) {
  faulty_->Set({.before = 0.1, .after = 0.1, .conflict = 0.05, .max_delay = absl::Milliseconds(200)});
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  world_.RunFor(absl::Seconds(30));
  const Json before = Get(k8s::kPods, "quickstart-broker-0");

  options_.addressing = resources::Addressing::kPodIp;
  options_.broker_image = "dohle-broker:tomorrow";
  const Json theirs = {{"data", {{"server.properties", "an.older.operator=wrote it"}}}};
  Do(Patch(k8s::kConfigMaps, "quickstart-config", theirs));
  const Json label = {{"metadata", {{"labels", {{"app.kubernetes.io/part-of", nullptr}}}}}};
  Do(Patch(k8s::kPods, "quickstart-broker-0", label));
  StartOperator();
  world_.RunFor(absl::Minutes(5));
  EXPECT_TRUE(ReadyAt(1)) << k8s::WriteJson(Get(k8s::kClusters, "quickstart")["status"], 1);
  EXPECT_EQ(started_, 1);
  Json pod = Get(k8s::kPods, "quickstart-broker-0");
  EXPECT_EQ(pod["metadata"]["uid"], before["metadata"]["uid"]);
  EXPECT_EQ(pod["spec"], before["spec"]);
  EXPECT_EQ(pod["metadata"]["labels"], before["metadata"]["labels"]) << "mutable fields are repaired";
  EXPECT_FALSE(Get(k8s::kConfigMaps, resources::PropertiesMapOf(pod)).is_null());
  const Json upgrade = Get(k8s::kClusters, "quickstart")["status"]["upgrade"];
  EXPECT_EQ(upgrade["image"], "dohle-broker:latest");
  EXPECT_EQ(upgrade["availableImage"], "dohle-broker:tomorrow");
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(faulty_->writes(), writes);

  // The next restart applies the new Pod spec, whatever its cause. The new image is applied only on request.
  const Json roll = {{"metadata", {{"annotations", {{"dohle.dev/roll", "1"}}}}}};
  Do(Patch(k8s::kClusters, "quickstart", roll));
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(started_, 2);
  pod = Get(k8s::kPods, "quickstart-broker-0");
  EXPECT_NE(pod["spec"]["containers"][0]["args"], before["spec"]["containers"][0]["args"]);
  EXPECT_EQ(pod["spec"]["containers"][0]["image"], "dohle-broker:latest");
  Do(ApplyCluster({{"upgrade", {{"defaultImage", "Follow"}}}}));
  ASSERT_TRUE(BecomesReady(2));
  EXPECT_EQ(started_, 3);
  EXPECT_EQ(Get(k8s::kPods, "quickstart-broker-0")["spec"]["containers"][0]["image"],
            "dohle-broker:tomorrow");
}

TEST_P(ClusterControllerTest, KeepsImageWhenFieldIsRemoved) {
  StartOperator();
  Do(ApplyCluster({{"image", "registry.example/dohle:7"}}));
  ASSERT_TRUE(BecomesReady(1));
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(2));
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(started_, 1);
}

TEST_P(ClusterControllerTest, WakesUpWhenTheMaintenanceWindowOpens) {
  StartOperator();
  Do(ApplyCluster(Soaking("a")));
  ASSERT_TRUE(BecomesReady(1));
  const auto now = [&] { return absl::FromUnixMillis(node_.env().clock.WallTimeMs()); };
  const absl::TimeZone utc = absl::UTCTimeZone();
  const absl::Time opens = absl::FromCivil(absl::ToCivilMinute(now(), utc) + 3, utc);
  // The periodic passes then fall in the middle between two multiples of their interval.
  world_.RunFor(opens - now() - absl::Minutes(1) - reconcile::kClusterResync / 2);
  Json window = {{"start", absl::FormatTime("%H:%M", opens, utc)},
                 {"end", absl::FormatTime("%H:%M", opens + absl::Hours(1), utc)}};
  Json spec = Soaking("b");
  spec["maintenance"]["windows"] = Json::array({window});
  Do(ApplyCluster(spec));
  world_.RunFor(opens - now() - absl::Milliseconds(10));
  EXPECT_EQ(started_, 1);
  EXPECT_TRUE(ReadyAt(2));
  world_.RunFor(absl::Milliseconds(500));
  EXPECT_EQ(Cluster()["status"]["maintenance"]["restarts"]["open"], true);
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(started_, 2);
}

TEST_P(ClusterControllerTest, RenamedListenerDoesNotWaitForTheMaintenanceWindow) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  const absl::Time opens = absl::FromUnixMillis(node_.env().clock.WallTimeMs()) + absl::Hours(12);
  Json spec = k8s::ReadJson(R"({"listeners":[{"name":"renamed"}],"maintenance":{"windows":[{}]}})");
  Json& window = spec["maintenance"]["windows"][0];
  window["start"] = absl::FormatTime("%H:%M", opens, absl::UTCTimeZone());
  window["end"] = absl::FormatTime("%H:%M", opens + absl::Hours(1), absl::UTCTimeZone());
  Do(ApplyCluster(spec));
  ASSERT_TRUE(BecomesReady(2));
  EXPECT_EQ(started_, 2);
}

TEST_P(ClusterControllerTest, RaisesFeatureLevelsAfterSoakAndThenRefusesRollback) {
  ASSERT_NO_FATAL_FAILURE(UpgradeFromAToB());
  world_.RunFor(absl::Minutes(7));
  Json status = Get(k8s::kClusters, "quickstart")["status"];
  EXPECT_TRUE(ReadyAt(2)) << k8s::WriteJson(status, 1);
  EXPECT_EQ(status["upgrade"]["version"], "2.0.0");
  EXPECT_EQ(status["upgrade"]["levels"]["metadata.version"], "29");
  EXPECT_EQ(status["plan"][0]["blockedBy"].get<std::string>().find("the soak period lasts until "), 0U)
      << k8s::WriteJson(status, 1);
  const std::string since = status["upgrade"]["since"];

  StartOperator();
  world_.RunFor(absl::Minutes(6));
  EXPECT_EQ(kafka_.features["metadata.version"].level, 29);
  EXPECT_EQ(Get(k8s::kClusters, "quickstart")["status"]["upgrade"]["since"], since);
  world_.RunFor(absl::Minutes(3));
  EXPECT_EQ(kafka_.features["metadata.version"].level, 30);
  EXPECT_NE(
      events_.Text().find("RaiseFeatureLevel: Feature/metadata.version: the operator raises metadata.version "
                          "from 29 to 30, because 2.0.0 has been running on 1 broker since "),
      std::string::npos)
      << events_.Text();
  status = Get(k8s::kClusters, "quickstart")["status"];
  EXPECT_EQ(status["upgrade"]["finalizedVersion"], "2.0.0");
  EXPECT_FALSE(status.contains("plan")) << k8s::WriteJson(status, 1);

  Do(ApplyCluster(Soaking("a")));
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(started_, 2);
  EXPECT_EQ(Phase(), "Degraded");
  const std::string refusal = Get(k8s::kClusters, "quickstart")["status"]["plan"][0]["blockedBy"];
  EXPECT_EQ(refusal.find("image a contains 1.2.3, which supports metadata.version only up to 29, but the "
                         "cluster is at level 30"),
            0U)
      << refusal;
  Do(ApplyCluster(Soaking("b")));
  EXPECT_TRUE(BecomesReady(4));
  EXPECT_EQ(started_, 2);
}

TEST_P(ClusterControllerTest, AllowsRollbackDuringSoak) {
  ASSERT_NO_FATAL_FAILURE(UpgradeFromAToB());
  world_.RunFor(absl::Minutes(10));
  Do(ApplyCluster(Soaking("a")));
  ASSERT_TRUE(BecomesReady(3));
  world_.RunFor(absl::Minutes(20));
  EXPECT_EQ(kafka_.features["metadata.version"].level, 29);
  EXPECT_TRUE(ReadyAt(3));
  EXPECT_EQ(started_, 3);
}

TEST_P(ClusterControllerTest, RepairsDrift) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  Do(Patch(k8s::kServices, "quickstart-bootstrap",
           {{"spec", {{"selector", {{"dohle.dev/cluster", "another"}}}}}}));
  world_.RunFor(absl::Seconds(15));
  const Json selector = Get(k8s::kServices, "quickstart-bootstrap")["spec"]["selector"];
  EXPECT_EQ(selector["dohle.dev/cluster"], "quickstart");
}

TEST_P(ClusterControllerTest, ReportsConflictWithForeignObject) {
  Json service = k8s::NewObject(k8s::kServices, {"ns", "quickstart-bootstrap"});
  service["spec"]["type"] = "ExternalName";
  Do([](k8s::Client* store, Json object) -> env::Task<void> {
    EXPECT_TRUE((co_await store->Create(k8s::kServices, std::move(object))).ok());
  }(store_.get(), service));
  StartOperator();
  Do(ApplyCluster(Json::object()));
  world_.RunFor(absl::Seconds(30));
  EXPECT_EQ(Phase(), "Degraded");
  EXPECT_EQ(Get(k8s::kServices, "quickstart-bootstrap")["spec"], service["spec"]);
  const std::string text = k8s::WriteJson(Cluster()["status"]);
  EXPECT_NE(text.find("delete or rename it"), std::string::npos) << text;
}

// This happens, for example, if the node port of a listener is already in use.
TEST_P(ClusterControllerTest, RejectedServiceDoesNotBlockPodCreation) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  faulty_->RejectApply("quickstart-bootstrap");
  Do(Patch(k8s::kServices, "quickstart-bootstrap",
           {{"spec", {{"selector", {{"dohle.dev/cluster", "another"}}}}}}));
  const std::string before = k8s::FindString(Get(k8s::kPods, "quickstart-broker-0"), "metadata.uid");
  Do(Remove(Get(k8s::kPods, "quickstart-broker-0")));
  world_.RunFor(absl::Minutes(2));
  const Json pod = Get(k8s::kPods, "quickstart-broker-0");
  EXPECT_TRUE(IsRunning(pod));
  EXPECT_NE(k8s::FindString(pod, "metadata.uid"), before);
  EXPECT_EQ(Phase(), "Degraded");
  const std::string text = k8s::WriteJson(Cluster()["status"]);
  EXPECT_NE(text.find("Service/quickstart-bootstrap"), std::string::npos) << text;
  faulty_->RejectApply("");
  EXPECT_TRUE(BecomesReady(1));
}

TEST_P(ClusterControllerTest, ForgetsFailureOfStepThatIsNoLongerNeeded) {
  const auto select = [this](const char* cluster) {
    Do(Patch(k8s::kServices, "quickstart-bootstrap",
             {{"spec", {{"selector", {{"dohle.dev/cluster", cluster}}}}}}));
    world_.RunFor(absl::Minutes(10));
  };
  const auto reports_failure = [this] {
    return k8s::WriteJson(Cluster()["status"]).find("StepFailed") != std::string::npos;
  };
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  faulty_->RejectApply("quickstart-bootstrap");
  select("another");
  ASSERT_TRUE(reports_failure());
  select("quickstart");
  ASSERT_TRUE(BecomesReady(1));
  // The next plan is not executed while the Cluster is paused, so it cannot fail.
  Do(ApplyCluster({{"paused", true}}));
  world_.RunFor(absl::Minutes(1));
  select("another");
  EXPECT_FALSE(reports_failure());
}

// This happens, for example, if the CRDs of an earlier version are installed.
TEST_P(ClusterControllerTest, ReportsRejectedStatusUpdate) {
  StartOperator();
  faulty_->RejectApply("quickstart");
  Do(ApplyCluster(Json::object()));
  world_.RunFor(absl::Minutes(2));
  EXPECT_GT(events_.Count("StatusRefused"), 0) << events_.Text();
  faulty_->RejectApply("");
  EXPECT_TRUE(BecomesReady(1));
}

// A Pod can be rejected for an invalid toleration, a request above its limit, or a missing PriorityClass.
TEST_P(ClusterControllerTest, KeepsPodIfItsReplacementWouldBeRejected) {
  store_->AddRule(k8s::kPods, [](Json& pod, const Json*) -> Status {
    if (k8s::FindString(pod, "spec.priorityClassName") != "missing") return OkStatus();
    return MakeStatus(StatusCode::kInvalidArgument, "no PriorityClass with name missing was found");
  });
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  const std::string before = k8s::FindString(Get(k8s::kPods, "quickstart-broker-0"), "metadata.uid");
  Do(ApplyCluster({{"podTemplate", {{"spec", {{"priorityClassName", "missing"}}}}}}));
  world_.RunFor(absl::Minutes(2));
  const Json pod = Get(k8s::kPods, "quickstart-broker-0");
  EXPECT_TRUE(IsRunning(pod));
  EXPECT_EQ(k8s::FindString(pod, "metadata.uid"), before);
  EXPECT_EQ(started_, 1);
  EXPECT_EQ(Phase(), "Degraded");
  const std::string refusal =
      "The step RestartBroker on Pod/quickstart-broker-0 failed: the running Pod is kept, because Kubernetes "
      "rejects its replacement: Pod \"quickstart-broker-0\" is invalid: no PriorityClass with name missing "
      "was found";
  const Json status = Cluster()["status"];
  const bool pod_annotations =
      std::any_of(status["conditions"].begin(), status["conditions"].end(), [&](const Json& condition) {
        return condition["type"] == "Degraded" && condition["message"] == refusal;
      });
  EXPECT_TRUE(pod_annotations) << k8s::WriteJson(status, 1);
  EXPECT_NE(events_.Text().find("StepFailed: " + refusal), std::string::npos) << events_.Text();
  Do(ApplyCluster(Json::object()));
  EXPECT_TRUE(BecomesReady(3));
  EXPECT_EQ(started_, 1);
}

TEST_P(ClusterControllerTest, QuotaUsedByOldPodDoesNotBlockRestart) {
  store_->AddRule(k8s::kPods, [](Json& pod, const Json*) -> Status {
    if (k8s::FindString(pod, "metadata.name") == "quickstart-broker-0") return OkStatus();
    return MakeStatus(StatusCode::kPermissionDenied, "exceeded quota: one, requested: pods=1, used: pods=1");
  });
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  Do(ApplyCluster({{"config", {{"log.retention.hours", "1"}}}}));
  EXPECT_TRUE(BecomesReady(2));
  EXPECT_EQ(started_, 2);
}

// The operator was paused before it could act, and another instance has become the leader.
TEST_P(ClusterControllerTest, FormerLeaderSendsNoKafkaChanges) {
  ASSERT_NO_FATAL_FAILURE(UpgradeFromAToB());
  world_.RunFor(absl::Minutes(7));
  is_leader_ = false;
  world_.RunFor(absl::Minutes(30));
  EXPECT_EQ(kafka_.features["metadata.version"].level, 29);
  is_leader_ = true;
  world_.RunFor(absl::Minutes(30));
  EXPECT_EQ(kafka_.features["metadata.version"].level, 30);
}

TEST_P(ClusterControllerTest, ReportsUnresponsiveBroker) {
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(BecomesReady(1));
  kafka_.reachable = false;
  world_.RunFor(absl::Seconds(15));
  EXPECT_EQ(Phase(), "Degraded");
  kafka_.reachable = true;
  EXPECT_TRUE(BecomesReady(1, absl::Seconds(15)));
  EXPECT_EQ(started_, 1);
}

TEST_P(ClusterControllerTest, ABrokerWaitsForItsRack) {
  Do(MakeNode(Json::object()));
  StartOperator();
  const Json spec = {{"rack", {{"topologyKey", "example.com/zone"}}}};
  Do(ApplyCluster(spec));
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(Phase(), "Degraded");
  const std::string text = k8s::WriteJson(Cluster()["status"]);
  EXPECT_NE(text.find("the Node has no label example.com/zone"), std::string::npos) << text;
  EXPECT_EQ(racks_, std::vector<std::string>{""});

  // When the rack becomes known, the broker is restarted exactly once.
  Do(MakeNode({{"example.com/zone", "a"}}));
  world_.RunFor(absl::Seconds(30));
  ASSERT_TRUE(BecomesReady(1));
  EXPECT_EQ(racks_, (std::vector<std::string>{"", "a"}));
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(faulty_->writes(), writes);
  EXPECT_EQ(started_, 2);
}

TEST_P(ClusterControllerTest, ARecreatedClusterDoesNotGetTheStatusOfItsPredecessor) {
  kafka_.delay = absl::Seconds(2);
  StartOperator();
  Do(ApplyCluster(Json::object()));
  ASSERT_TRUE(world_.RunUntil([&] { return kafka_.observations > 0; }, absl::Minutes(1)));
  // The Cluster is replaced while the only successful observation is in progress.
  kafka_.reachable = false;
  Do(DeleteCluster());
  world_.RunFor(absl::Milliseconds(100));
  Do(ApplyCluster(Json::object()));
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(k8s::FindString(Cluster(), "status.clusterId"), "");
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterControllerTest, testing::ValuesIn(Seeds(1, 6)));

}  // namespace
}  // namespace dohle::tests
