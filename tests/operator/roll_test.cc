// Tests rolling restarts after configuration changes, with a faulty API server, a faulty Kafka cluster and
// operator restarts at random times. No partition may fall below min.insync.replicas, and a failure must halt
// the rolling restart.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "tests/operator/scale_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

using Uids = std::map<int32_t, std::string>;

class RollTest : public ScaleFixture, public testing::TestWithParam<uint64_t> {
 protected:
  RollTest() : ScaleFixture(GetParam()) {}

  // Returns a spec that sets queued.max.requests, which a broker applies only after a restart.
  static Json RollSpec(int requests, const char* max_unavailable) {
    return {{"config", {{"queued.max.requests", std::to_string(requests)}}},
            {"roll", {{"maxUnavailable", max_unavailable}}}};
  }
  Uids Pods(const Ids& brokers) {
    Uids uids;
    for (const int32_t id : brokers)
      uids[id] = k8s::FindString(Get(k8s::kPods, "quickstart-broker-" + std::to_string(id)), "metadata.uid");
    return uids;
  }
  static int64_t CountUnchanged(const Uids& before, const Uids& after) {
    return std::count_if(before.begin(), before.end(),
                         [&](const auto& pod) { return after.at(pod.first) == pod.second; });
  }
  Json Degraded() {
    const Json conditions = Cluster()["status"]["conditions"];
    const auto degraded = std::find_if(conditions.begin(), conditions.end(),
                                       [](const Json& c) { return c["type"] == "Degraded"; });
    return degraded == conditions.end() ? Json::object() : *degraded;
  }
};

TEST_P(RollTest, FailingCanaryHaltsRollingRestart) {
  const Ids all = {0, 1, 2, 3, 4, 5, 6, 7, 8};
  StartOperator();
  ApplySpec(9, RollSpec(400, "1"));
  ASSERT_TRUE(Ready(all));
  kafka_.CreateTopic("t", 18, 3, 2);
  const Uids before = Pods(all);
  kafka_.SetCanaryError("the record is too large");
  ApplySpec(9, RollSpec(401, "1"));
  world_.RunFor(absl::Minutes(1));
  const Json degraded = Degraded();
  EXPECT_EQ(degraded["reason"], "RollHalted") << k8s::WriteJson(degraded, 1);
  const std::string message = degraded["message"];
  EXPECT_EQ(
      message.find("The rolling restart has halted: the canary (a test write and read) has failed for "), 0U)
      << message;
  EXPECT_NE(message.find("the record is too large"), std::string::npos) << message;
  EXPECT_GE(events_.Count("RollHalted"), 1) << events_.Text();
  const Uids halted = Pods(all);
  EXPECT_GE(CountUnchanged(before, halted), 1);
  EXPECT_LT(CountUnchanged(before, halted), 9);
  EXPECT_EQ(kafka_.running(), all);

  const int64_t written = faulty_->writes();
  world_.RunFor(absl::Minutes(2));
  EXPECT_EQ(Pods(all), halted);
  EXPECT_LE(faulty_->writes() - written, 20) << "a status that counts seconds would be written every second";
  kafka_.SetCanaryError("");
  ASSERT_TRUE(Ready(all));
  EXPECT_EQ(CountUnchanged(before, Pods(all)), 0);
  EXPECT_EQ(CountUnchanged(halted, Pods(all)), 9 - CountUnchanged(before, halted))
      << "no broker is restarted twice";
  ExpectNoViolations();
}

TEST_P(RollTest, KeepsMinInSyncReplicasDespiteFaultsAndOperatorRestarts) {
  const Ids all = {0, 1, 2, 3, 4, 5};
  env::Random& random = node_.env().random;
  StartOperator();
  ApplySpec(6, RollSpec(400, "33%"));
  ASSERT_TRUE(Ready(all));
  kafka_.CreateTopic("strict", 12, 3, 2);
  kafka_.CreateTopic("pairs", 6, 2, 1);
  kafka_.CreateTopic("single", 2, 1);  // Its brokers must restart alone.
  Faults(true);
  for (int round = 0; round < Scaled(3, 8); ++round) {
    // Each change interrupts the previous rolling restart, and the operator is sometimes restarted too.
    const char* const widths[] = {"1", "33%", "100%"};
    ApplySpec(6, RollSpec(401 + round, widths[random.Below(3)]));
    world_.RunFor(absl::Milliseconds(static_cast<int64_t>(random.Below(40'000))));
    if (random.Below(2) == 0) StartOperator();
  }
  const Uids before = Pods(all);
  ApplySpec(6, RollSpec(500, "100%"));
  world_.RunFor(absl::Seconds(20));
  Faults(false);
  ASSERT_TRUE(AwaitPhase("Ready", all, absl::Minutes(15)));
  EXPECT_EQ(CountUnchanged(before, Pods(all)), 0);
  EXPECT_EQ(kafka_.permitted(), all) << "a permit was requested for each serving broker";
  EXPECT_EQ(kafka_.ReplicasOf("strict").size(), 36U);
  ExpectNoViolations();
  world_.RunFor(absl::Minutes(2));
  const int64_t writes = faulty_->writes();
  world_.RunFor(absl::Minutes(Scaled(1, 10)));
  EXPECT_EQ(faulty_->writes(), writes) << "the operator wrote although nothing changed";
}

TEST_P(RollTest, ClientsGetTimeWithinAndBetweenRollingRestarts) {
  const Ids all = {0, 1, 2};
  const int32_t wait_s = api::Roll().client_reconnect_seconds;
  const auto apply = [&](int requests) {
    Json spec = RollSpec(requests, "1");
    spec["roll"]["clientReconnectSeconds"] = wait_s;
    ApplySpec(3, std::move(spec));
  };
  StartOperator();
  apply(400);
  ASSERT_TRUE(Ready(all));
  std::map<int32_t, env::MonotonicTime> last_down;
  for (int requests = 401; requests <= 402; ++requests) {
    const Uids before = Pods(all);
    apply(requests);
    const env::MonotonicTime deadline = world_.now() + absl::Minutes(5);
    while (kafka_.running() != all || CountUnchanged(before, Pods(all)) > 0) {
      ASSERT_TRUE(world_.now() < deadline);
      world_.RunFor(absl::Milliseconds(100));
      for (const int32_t id : all) {
        if (kafka_.running().contains(id)) continue;
        for (const auto& [other, time] : last_down)
          ASSERT_TRUE(other == id || world_.now() - time >= absl::Seconds(wait_s))
              << id << " after " << other;
        last_down[id] = world_.now();
      }
    }
  }
  EXPECT_EQ(last_down.size(), all.size());
  ExpectNoViolations();
}

INSTANTIATE_TEST_SUITE_P(Seeds, RollTest, testing::ValuesIn(Seeds(1, 6)));

}  // namespace
}  // namespace dohle::tests
