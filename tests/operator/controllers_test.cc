// Tests dedicated controllers with a faulty API server, a faulty Kafka cluster and operator restarts at
// random times. The number of controllers must converge to the spec, the quorum must migrate between brokers
// and dedicated controllers, and every voter must always have the controller role.

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/operator/scale_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

Json Dedicated(int replicas, const char* policy = "Retain") {
  return {{"controllers", {{"mode", "Dedicated"}, {"replicas", replicas}}},
          {"storage", {{"scaleDownPolicy", policy}}}};
}

class ControllersTest : public ScaleFixture, public testing::TestWithParam<uint64_t> {
 protected:
  ControllersTest() : ScaleFixture(GetParam()) {}

  Json Claim(int32_t id) {
    return Get(k8s::kPersistentVolumeClaims, "data-quickstart-controller-" + std::to_string(id));
  }
};

TEST_P(ControllersTest, StartAsVotersAndScale) {
  StartOperator();
  ApplySpec(3, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  EXPECT_EQ(kafka_.registered(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.controllers(), (Ids{1000, 1001, 1002}));
  const Json status = Cluster()["status"];
  EXPECT_EQ(status["controllers"].size(), 3U);
  EXPECT_EQ(status["brokers"].size(), 3U);
  EXPECT_TRUE(status["controllers"][0]["active"].get<bool>() &&
              status["controllers"][2]["votes"].get<bool>());
  EXPECT_EQ(status["selector"], "app.kubernetes.io/component=broker,dohle.dev/cluster=quickstart");
  ApplySpec(3, Dedicated(5));
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002, 1003, 1004}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002, 1003, 1004}));
  ApplySpec(3, Dedicated(1));
  ASSERT_TRUE(Ready({0, 1, 2, 1000}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000}));
  EXPECT_EQ(Claim(1004)["metadata"]["annotations"]["dohle.dev/removal"], "done");
  // The retained claims are reused, and are deleted if the policy requires it.
  ApplySpec(3, Dedicated(3, "Delete"));
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  EXPECT_TRUE(Claim(1003).is_null() && Claim(1004).is_null());
  EXPECT_EQ(Claim(1002)["metadata"]["annotations"]["dohle.dev/removal"], "none");
  ExpectNoViolations();
  world_.RunFor(absl::Seconds(30));
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(10));
  EXPECT_EQ(faulty_->writes(), writes) << "the operator wrote although nothing changed";
}

TEST_P(ControllersTest, QuorumMigratesToDedicatedControllersAndBack) {
  StartOperator();
  ApplySpec(3);
  ASSERT_TRUE(Ready({0, 1, 2}));
  kafka_.CreateTopic("t", 6, 3);
  ApplySpec(3, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  EXPECT_EQ(kafka_.controllers(), (Ids{1000, 1001, 1002}));
  ApplySpec(3);  // Omitting the field keeps the dedicated controllers.
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  ApplySpec(3, {{"controllers", {{"mode", "Combined"}, {"replicas", 3}}}});
  ASSERT_TRUE(Ready({0, 1, 2}));
  EXPECT_EQ(kafka_.voters(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.controllers(), (Ids{0, 1, 2}));
  EXPECT_EQ(kafka_.ReplicasOf("t").size(), 18U);
  ExpectNoViolations();
}

TEST_P(ControllersTest, ConvergesDespiteFaultsAndOperatorRestarts) {
  Faults(true);
  StartOperator();
  int brokers = 3, controllers = 1;
  ApplySpec(brokers, Dedicated(controllers));
  for (int round = 0; round < 8; ++round) {
    // With zero dedicated controllers, the brokers are the voters.
    const auto sort = static_cast<int>(node_.env().random.Below(4));
    controllers = sort == 0 ? 0 : 2 * sort - 1;
    brokers = 1 + static_cast<int>(node_.env().random.Below(5));
    const Json brokers_vote = {{"controllers", {{"mode", "Combined"}, {"replicas", brokers >= 3 ? 3 : 1}}}};
    ApplySpec(brokers, controllers == 0 ? brokers_vote : Dedicated(controllers));
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(node_.env().random.Below(40'000))));
    if (node_.env().random.Below(2) == 0) StartOperator();
    if (round == 2 && !kafka_.registered().empty()) kafka_.CreateTopic("t", 6, 1);
  }
  Faults(false);
  const auto all = static_cast<size_t>(brokers + controllers);
  const env::MonotonicTime end = world_.now() + absl::Minutes(15);
  world_.RunFor(absl::Minutes(2));
  while (world_.now() < end && (Phase() != "Ready" || kafka_.running().size() != all))
    world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Phase(), "Ready") << k8s::WriteJson(Cluster()["status"], 1);
  EXPECT_EQ(kafka_.running().size(), all);
  EXPECT_EQ(kafka_.registered().size(), static_cast<size_t>(brokers));
  const size_t voters = controllers > 0 ? static_cast<size_t>(controllers) : brokers >= 3 ? 3U : 1U;
  EXPECT_EQ(kafka_.voters().size(), voters);
  EXPECT_EQ(*kafka_.voters().begin() >= 1000, controllers > 0);
  EXPECT_EQ(kafka_.controllers().size(), static_cast<size_t>(controllers > 0 ? controllers : brokers));
  ExpectNoViolations();
}

TEST_P(ControllersTest, AreRestartedOneAtATimeBeforeTheBrokers) {
  StartOperator();
  ApplySpec(3, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  Json changed = Dedicated(3);
  changed["config"] = {{"num.partitions", "7"}};
  ApplySpec(3, changed);
  size_t min_voters = 3;
  bool brokers_went_first = false;
  std::map<std::string, std::string> before;
  for (const char* pod :
       {"broker-0", "broker-1", "broker-2", "controller-1000", "controller-1001", "controller-1002"})
    before[pod] = k8s::FindString(Get(k8s::kPods, std::string("quickstart-") + pod), "metadata.uid");
  const auto is_new = [&](const std::string& pod) {
    const Json now = Get(k8s::kPods, "quickstart-" + pod);
    return !now.is_null() && k8s::FindString(now, "metadata.uid") != before[pod];
  };
  const auto all_controllers = [&] {
    return is_new("controller-1000") && is_new("controller-1001") && is_new("controller-1002");
  };
  const env::MonotonicTime end = world_.now() + absl::Minutes(5);
  while (world_.now() < end && !(is_new("broker-0") && is_new("broker-1") && is_new("broker-2"))) {
    world_.RunFor(absl::Milliseconds(100));
    min_voters = std::min(min_voters, kafka_.controllers().size());
    const bool any_broker = is_new("broker-0") || is_new("broker-1") || is_new("broker-2");
    brokers_went_first = brokers_went_first || (any_broker && !all_controllers());
  }
  EXPECT_TRUE(all_controllers());
  EXPECT_FALSE(brokers_went_first);
  EXPECT_EQ(min_voters, 2U);
  ASSERT_TRUE(Ready({0, 1, 2, 1000, 1001, 1002}));
  for (const int32_t id : {1000, 1001, 1002}) EXPECT_TRUE(kafka_.permitted().contains(id)) << id;
  ExpectNoViolations();
}

TEST_P(ControllersTest, AreFencedOnlyIfMajorityRemains) {
  StartOperator();
  ApplySpec(1, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  ApplySpec(1, Dedicated(3), {{"dohle.dev/fence", "1001"}});
  ASSERT_TRUE(Ready({0, 1000, 1002}));
  EXPECT_TRUE(kafka_.permitted().contains(1001));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002})) << "the controller remains a voter";
  ApplySpec(1, Dedicated(3), {{"dohle.dev/fence", "1001,1002"}});
  ASSERT_TRUE(AwaitPhase("Degraded", {0, 1000, 1002}));
  EXPECT_NE(k8s::WriteJson(Cluster()["status"]["plan"])
                .find("only 1 of 3 controllers would keep running, which is not a majority, so the quorum "
                      "would have no leader; fence at most 1 of them"),
            std::string::npos)
      << k8s::WriteJson(Cluster()["status"]["plan"], 1);
  ApplySpec(1, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  ExpectNoViolations();
}

TEST_P(ControllersTest, ReplaceVolumesOneAtATimeDespiteFaults) {
  const auto sized = [](const char* size) {
    Json spec = Dedicated(3);
    spec["controllers"]["storage"] = {{"size", size}};
    return spec;
  };
  StartOperator();
  ApplySpec(1, sized("2Gi"));
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  std::map<int32_t, std::string> before;
  for (const int32_t id : {1000, 1001, 1002}) before[id] = k8s::FindString(Claim(id), "metadata.uid");
  Faults(true);
  ApplySpec(1, sized("1Gi"));
  size_t min_voters = 3;
  const env::MonotonicTime end = world_.now() + absl::Minutes(15);
  const auto is_new = [&](int32_t id) {
    const Json claim = Claim(id);
    return !claim.is_null() && k8s::FindString(claim, "metadata.uid") != before[id];
  };
  while (world_.now() < end && !(is_new(1000) && is_new(1001) && is_new(1002))) {
    for (int i = 0; i < 50; ++i) {
      world_.RunFor(absl::Milliseconds(100));
      min_voters = std::min(min_voters, kafka_.controllers().size());
    }
    if (node_.env().random.Below(4) == 0) StartOperator();
  }
  Faults(false);
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  EXPECT_EQ(min_voters, 2U);
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  for (const int32_t id : {1000, 1001, 1002}) {
    EXPECT_TRUE(is_new(id)) << id;
    EXPECT_EQ(k8s::FindString(Claim(id), "spec.resources.requests.storage"), "1Gi");
  }
  ExpectNoViolations();
}

TEST_P(ControllersTest, HibernateAndResumeWithBrokers) {
  StartOperator();
  ApplySpec(2, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1, 1000, 1001, 1002}));
  Json hibernated = Dedicated(3);
  hibernated["hibernated"] = true;
  kafka_.MustServe(false);
  ApplySpec(2, hibernated);
  ASSERT_TRUE(AwaitPhase("Hibernated", {}));
  StartOperator();
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(Phase(), "Hibernated");
  ApplySpec(2, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1, 1000, 1001, 1002}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  ExpectNoViolations();
}

// A controller that has lost its disk has lost its votes too, so it must rejoin with a new directory ID.
TEST_P(ControllersTest, NodeWithLostClaimRejoinsAsNewVoter) {
  StartOperator();
  ApplySpec(1, Dedicated(3));
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  Do([](k8s::Client* store) -> env::Task<void> {
    const k8s::ObjectName claim{"ns", "data-quickstart-controller-1001"};
    const k8s::ObjectName pod{"ns", "quickstart-controller-1001"};
    const k8s::DeleteOptions options;
    static_cast<void>(co_await store->Delete(k8s::kPersistentVolumeClaims, claim, options));
    static_cast<void>(co_await store->Delete(k8s::kPods, pod, options));
  }(store_.get()));
  kafka_.Fail(1001);
  kafka_.Wipe(1001);
  world_.RunFor(absl::Seconds(10));
  ASSERT_TRUE(Ready({0, 1000, 1001, 1002}));
  EXPECT_EQ(kafka_.voters(), (Ids{1000, 1001, 1002}));
  ExpectNoViolations();
}

INSTANTIATE_TEST_SUITE_P(Seeds, ControllersTest, testing::ValuesIn(Seeds(1, 8)));

}  // namespace
}  // namespace dohle::tests
