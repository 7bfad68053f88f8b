// Tests scaling out and in, with a faulty API server, a faulty Kafka cluster and operator restarts at random
// times. The cluster must always converge to the latest spec without losing data.

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/operator/scale_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

class ScaleTest : public ScaleFixture, public testing::TestWithParam<uint64_t> {
 protected:
  ScaleTest() : ScaleFixture(GetParam()) {}
};

TEST_P(ScaleTest, ScalesOutAndIn) {
  StartOperator();
  ApplySpec(1);
  ASSERT_TRUE(Ready({0}));
  EXPECT_EQ(kafka_.voters(), (Ids{0}));
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  ApplySpec(5);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  kafka_.CreateTopic("t", 20, 3);
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.registered(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.ReplicasOf("t").size(), 60U);
  EXPECT_EQ(
      Get(k8s::kPersistentVolumeClaims, "data-quickstart-4")["metadata"]["annotations"]["dohle.dev/removal"],
      "done");
  // The scale-in is refused, and no replica is moved.
  ApplySpec(1);
  ASSERT_TRUE(AwaitPhase("Degraded", {0, 1, 2}));
  EXPECT_NE(k8s::WriteJson(Cluster()["status"]).find("topic t has 3 replicas"), std::string::npos);
  kafka_.DeleteTopic("t");
  ASSERT_TRUE(Ready({0}));
  EXPECT_EQ(kafka_.voters(), (Ids{0}));
  EXPECT_EQ(kafka_.registered(), (Ids{0}));
  // The retained claims are reused.
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  ExpectNoViolations();
}

TEST_P(ScaleTest, OmittedBrokerCountKeepsBrokersDespiteFaultsAndRestarts) {
  StartOperator();
  ApplySpec(5);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}));
  Faults(true);
  Do(ApplyCluster(Json::object()));
  for (int round = 0; round < 8; ++round) {
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(node_.env().random.Below(2'000))));
    StartOperator();
    ASSERT_EQ(kafka_.running().size(), 5U);
  }
  Faults(false);
  ASSERT_TRUE(Ready({0, 1, 2, 3, 4}));
  EXPECT_EQ(k8s::FindInt(Cluster(), "spec.brokers", 0), 5);
  ExpectNoViolations();
}

TEST_P(ScaleTest, ConvergesDespiteFaultsAndOperatorRestarts) {
  Faults(true);
  StartOperator();
  int desired_brokers = 3;
  ApplySpec(desired_brokers);
  Ids all;
  for (int round = 0; round < 8; ++round) {
    // Each change interrupts the previous one, and the operator is sometimes restarted too.
    desired_brokers = 1 + static_cast<int>(node_.env().random.Below(7));
    ApplySpec(desired_brokers);
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(node_.env().random.Below(20'000))));
    if (node_.env().random.Below(2) == 0) StartOperator();
    if (round == 2 && !kafka_.registered().empty()) kafka_.CreateTopic("t", 6, 1);
  }
  Faults(false);
  world_.RunFor(absl::Minutes(2));
  const env::MonotonicTime end = world_.now() + absl::Minutes(10);
  while (world_.now() < end &&
         (Phase() != "Ready" || static_cast<int>(kafka_.running().size()) != desired_brokers))
    world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Phase(), "Ready") << k8s::WriteJson(Cluster()["status"], 1);
  EXPECT_EQ(static_cast<int>(kafka_.running().size()), desired_brokers);
  EXPECT_EQ(kafka_.registered(), kafka_.running());
  EXPECT_EQ(static_cast<int>(kafka_.voters().size()), desired_brokers >= 7   ? 5
                                                      : desired_brokers >= 3 ? 3
                                                                             : 1);
  ExpectNoViolations();
  world_.RunFor(absl::Seconds(30));
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(faulty_->writes(), writes) << "the operator wrote although nothing changed";
}

TEST_P(ScaleTest, RemovesBrokersNamedInAnnotation) {
  StartOperator();
  ApplySpec(4);
  ASSERT_TRUE(Ready({0, 1, 2, 3}));
  kafka_.CreateTopic("t", 8, 2);
  ApplySpec(3, Json::object(), {{"dohle.dev/remove-brokers", "0"}});
  ASSERT_TRUE(Ready({1, 2, 3}));
  EXPECT_EQ(kafka_.voters(), (Ids{1, 2, 3}));
  ExpectNoViolations();
}

TEST_P(ScaleTest, DeletesClaimsWithDeletePolicy) {
  StartOperator();
  const Json policy = {{"storage", {{"scaleDownPolicy", "Delete"}}}};
  ApplySpec(3, policy);
  ASSERT_TRUE(Ready({0, 1, 2}));
  ApplySpec(2, policy);
  ASSERT_TRUE(Ready({0, 1}));
  EXPECT_EQ(kafka_.voters().size(), 1U);
  EXPECT_TRUE(Get(k8s::kPersistentVolumeClaims, "data-quickstart-2").is_null());
  EXPECT_FALSE(Get(k8s::kPersistentVolumeClaims, "data-quickstart-1").is_null());
}

Json Storage(const char* storage_class, const char* size) {
  return {
      {"storage", {{"volumes", {{{"name", "data"}, {"size", size}, {"storageClassName", storage_class}}}}}}};
}

TEST_P(ScaleTest, ReplacesVolumesOneBrokerAtATime) {
  StartOperator();
  ApplySpec(3, Storage("slow", "20Gi"));
  ASSERT_TRUE(Ready({0, 1, 2}));
  kafka_.CreateTopic("spread", 6, 3);
  kafka_.CreateTopic("single", 6, 1);
  ApplySpec(3, Storage("fast", "10Gi"));
  size_t min_voters = 3;
  const env::MonotonicTime end = world_.now() + absl::Minutes(10);
  const auto done = [&] {
    int fast = 0;
    for (const char* id : {"0", "1", "2"}) {
      const Json claim = Get(k8s::kPersistentVolumeClaims, std::string("data-quickstart-") + id);
      const bool is = k8s::FindString(claim, "spec.storageClassName") == "fast" &&
                      k8s::FindString(claim, "spec.resources.requests.storage") == "10Gi";
      fast += is ? 1 : 0;
    }
    return fast == 3;
  };
  while (world_.now() < end && !done()) {
    world_.RunFor(absl::Milliseconds(100));
    min_voters = std::min(min_voters, kafka_.running().size());
  }
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(min_voters, 2U);
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  world_.RunFor(absl::Minutes(2));  // The replicas are rebalanced during this time.
  EXPECT_EQ(kafka_.ReplicasOf("spread").size(), 18U);
  EXPECT_EQ(kafka_.ReplicasOf("single").size(), 6U);
  ExpectNoViolations();
}

TEST_P(ScaleTest, ReplacesVolumesDespiteFaultsAndSpecChanges) {
  Faults(true);
  StartOperator();
  ApplySpec(3, Storage("slow", "20Gi"));
  world_.RunFor(absl::Minutes(1));
  kafka_.CreateTopic("spread", 6, 3);
  kafka_.CreateTopic("single", 6, 1);
  for (int round = 0; round < 6; ++round) {
    const bool fast = node_.env().random.Below(2) == 0;
    ApplySpec(3 + static_cast<int>(node_.env().random.Below(2)),
              Storage(fast ? "fast" : "slow", fast ? "10Gi" : "20Gi"));
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(node_.env().random.Below(60'000))));
    if (node_.env().random.Below(2) == 0) StartOperator();
  }
  ApplySpec(3, Storage("fast", "10Gi"));
  Faults(false);
  ASSERT_TRUE(AwaitPhase("Ready", {0, 1, 2}, absl::Minutes(20)));
  for (const char* id : {"0", "1", "2"}) {
    const Json claim = Get(k8s::kPersistentVolumeClaims, std::string("data-quickstart-") + id);
    EXPECT_EQ(k8s::FindString(claim, "spec.storageClassName"), "fast");
  }
  world_.RunFor(absl::Seconds(30));  // The last broker becomes a voter once it has caught up.
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.ReplicasOf("spread").size(), 18U);
  ExpectNoViolations();
}

// The spec requests new volumes and a scale-in that is refused. The operator must not lose track of a broker
// while its claims are being replaced.
TEST_P(ScaleTest, ReplacesVolumesWhileScaleInIsRefused) {
  StartOperator();
  ApplySpec(3, Storage("slow", "20Gi"));
  ASSERT_TRUE(Ready({0, 1, 2}));
  kafka_.CreateTopic("spread", 6, 3);
  ApplySpec(2, Storage("fast", "20Gi"));
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(kafka_.running(), (Ids{0, 1, 2}));
  for (const char* id : {"0", "1", "2"}) {
    const Json claim = Get(k8s::kPersistentVolumeClaims, std::string("data-quickstart-") + id);
    EXPECT_EQ(k8s::FindString(claim, "spec.storageClassName"), "fast") << id;
  }
  ExpectNoViolations();
}

// A quota rejects the new broker's Pod. The volumes of the existing brokers must still be expanded.
TEST_P(ScaleTest, RejectedNewBrokerDoesNotBlockOtherChanges) {
  StartOperator();
  ApplySpec(3, Storage("slow", "10Gi"));
  ASSERT_TRUE(Ready({0, 1, 2}));
  store_->AddRule(k8s::kPods, [](Json& pod, const Json*) -> Status {
    if (k8s::FindString(pod, "metadata.name") != "quickstart-broker-3") return OkStatus();
    return MakeStatus(StatusCode::kPermissionDenied, "exceeded quota: pods");
  });
  ApplySpec(4, Storage("slow", "20Gi"));
  world_.RunFor(absl::Minutes(1));
  const Json claim = Get(k8s::kPersistentVolumeClaims, "data-quickstart-0");
  EXPECT_EQ(k8s::FindString(claim, "spec.resources.requests.storage"), "20Gi");
  const std::string text = k8s::WriteJson(Cluster()["status"]);
  EXPECT_NE(text.find("exceeded quota"), std::string::npos) << text;
}

TEST_P(ScaleTest, HibernatesAndResumes) {
  StartOperator();
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  kafka_.CreateTopic("t", 3, 3);
  kafka_.MustServe(false);
  ApplySpec(3, {{"hibernated", true}});
  ASSERT_TRUE(AwaitPhase("Hibernated", {}));
  StartOperator();
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(Phase(), "Hibernated");
  EXPECT_EQ(kafka_.running(), (Ids{}));
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  ExpectNoViolations();
}

TEST_P(ScaleTest, FencedBrokersStayStopped) {
  StartOperator();
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  ApplySpec(3, Json::object(), {{"dohle.dev/fence", "1"}});
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(kafka_.running(), (Ids{0, 2}));
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  ExpectNoViolations();
}

// The lost voter may have been the active controller, in which case its successor has never had contact with
// it.
TEST_P(ScaleTest, ReplacesUnavailableVoterWithSpareBroker) {
  StartOperator();
  ApplySpec(4);
  ASSERT_TRUE(Ready({0, 1, 2, 3}));
  ASSERT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  const auto lost = static_cast<int32_t>(GetParam() % 3);
  ApplySpec(4, Json::object(), {{"dohle.dev/fence", std::to_string(lost)}});
  world_.RunFor(absl::Seconds(100));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2})) << "the broker may still recover";
  world_.RunFor(absl::Seconds(80));
  Ids others = {0, 1, 2, 3};
  others.erase(lost);
  EXPECT_EQ(kafka_.voters(), others);
  ApplySpec(4);
  ASSERT_TRUE(Ready({0, 1, 2, 3}));
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(kafka_.voters(), others) << "no voter is removed for the returning broker";
  ExpectNoViolations();
}

// A voter that has lost its disk has lost its votes too, so it must rejoin with a new directory ID.
TEST_P(ScaleTest, NodeWithLostClaimRejoinsAsNewVoter) {
  StartOperator();
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  Do([](k8s::Client* store) -> env::Task<void> {
    const k8s::ObjectName claim{"ns", "data-quickstart-1"};
    const k8s::ObjectName pod{"ns", "quickstart-broker-1"};
    const k8s::DeleteOptions options;
    static_cast<void>(co_await store->Delete(k8s::kPersistentVolumeClaims, claim, options));
    static_cast<void>(co_await store->Delete(k8s::kPods, pod, options));
  }(store_.get()));
  kafka_.Fail(1);
  kafka_.Wipe(1);
  world_.RunFor(absl::Seconds(10));
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  ExpectNoViolations();
}

INSTANTIATE_TEST_SUITE_P(Seeds, ScaleTest, testing::ValuesIn(Seeds(1, 8)));

}  // namespace
}  // namespace dohle::tests
