// Tests the switch of internal TLS with a faulty API server, operator restarts and other changes at random
// times. Running nodes must never be more than one stage apart, and the switch must finish.

#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>
#include <random>

#include "operator/resources/pod_settings.h"
#include "tests/operator/scale_fixture.h"
#include "tests/support/test_scale.h"

namespace dohle::tests {
namespace {

class InternalTlsTest : public ScaleFixture, public testing::TestWithParam<uint64_t> {
 protected:
  InternalTlsTest() : ScaleFixture(GetParam()) {}

  env::Task<void> RunPod(Json pod) override {
    const std::string name = k8s::FindString(pod, "metadata.name");
    if (IsTerminating(pod)) {
      stages_.erase(name);
    } else {
      const auto record = pod["metadata"]["annotations"]["dohle.dev/pod-settings"].get<std::string>();
      stages_[name] = static_cast<int>(resources::ReadRecordedSecurity(record).internal_tls);
      for (const auto& [other, stage] : stages_)
        EXPECT_LE(std::abs(stage - stages_[name]), 1) << name << ", " << other;
    }
    return ScaleFixture::RunPod(std::move(pod));
  }

  void ApplyTls(int brokers, bool enabled, Json spec = Json::object()) {
    spec["internalTls"] = enabled;
    ApplySpec(brokers, std::move(spec));
  }
  void RunAWhile() { world_.RunFor(absl::Milliseconds(random_() % 6000)); }
  void ExpectSettled(bool enabled, const Ids& nodes) {
    Faults(false);
    ASSERT_TRUE(AwaitPhase("Ready", nodes, absl::Minutes(20)));
    EXPECT_EQ(k8s::FindString(Cluster(), "status.internalTls"), enabled ? "Required" : "Disabled");
    for (const auto& [name, stage] : stages_) EXPECT_EQ(stage, enabled ? 3 : 0) << name;
  }

  std::mt19937_64 random_{GetParam()};
  std::map<std::string, int> stages_;  // The stage of each running node, by the name of its Pod.
};

TEST_P(InternalTlsTest, SurvivesFaultsOperatorRestartsAndScaling) {
  StartOperator();
  ApplyTls(3, false);
  ExpectSettled(false, {0, 1, 2});
  for (const bool enabled : {true, false}) {
    Faults(true);
    ApplyTls(enabled ? 3 : 5, enabled);
    RunAWhile();
    StartOperator();
    RunAWhile();
    ApplyTls(enabled ? 5 : 3, enabled);
    RunAWhile();
    StartOperator();
    ExpectSettled(enabled, enabled ? Ids{0, 1, 2, 3, 4} : Ids{0, 1, 2});
  }
  ExpectNoViolations();
}

TEST_P(InternalTlsTest, DedicatedControllersSurviveReversals) {
  const Json spec = {{"controllers", {{"mode", "Dedicated"}, {"replicas", 3}}}};
  const Ids nodes = {0, 1, 2, 1000, 1001, 1002};
  StartOperator();
  ApplyTls(3, false, spec);
  ExpectSettled(false, nodes);
  for (const bool enabled : {true, false, true, false, true}) {
    ApplyTls(3, enabled, spec);
    RunAWhile();
    RunAWhile();
  }
  ExpectSettled(true, nodes);
  ExpectNoViolations();
}

TEST_P(InternalTlsTest, HibernationFinishesTheSwitch) {
  StartOperator();
  ApplyTls(3, false);
  ExpectSettled(false, {0, 1, 2});
  ApplyTls(3, true);
  RunAWhile();
  ApplyTls(3, true, {{"hibernated", true}});
  ASSERT_TRUE(AwaitPhase("Hibernated", {}));
  ApplyTls(3, true);
  ExpectSettled(true, {0, 1, 2});
}

INSTANTIATE_TEST_SUITE_P(Seeds, InternalTlsTest, testing::ValuesIn(Seeds(1, 8)));

}  // namespace
}  // namespace dohle::tests
