#include "operator/reconcile/decide/rolling/roll_steps.h"

#include <gtest/gtest.h>

#include "operator/reconcile/decide/membership/testing/test_objects.h"
#include "operator/reconcile/decide/rolling/testing/test_topology.h"

namespace dohle::reconcile {
namespace {

constexpr char kThree[] = R"({"brokers":3})";
constexpr char kChanged[] =
    R"({"brokers":3,"config":{"log.retention.hours":"1"},
        "podTemplate":{"spec":{"terminationGracePeriodSeconds":30}}})";

class ClusterRollTest : public testing::Test {
 protected:
  ClusterRollTest() : live_(ConvergedObjects(TestCluster(kThree))) {}

  std::vector<PendingRestart> Pending() const {
    return PlanObjects(cluster_, DesiredObjects(cluster_, live_, {}), live_).restarts;
  }

  std::vector<RollNode> Brokers() const {
    return RollNodes(NodePods(cluster_, live_), Pending(), [](NodeId) { return false; });
  }

  std::string Applied(const RollPlan& roll) const {
    RestartSteps steps = StepsOfRoll(roll, Pending(), cluster_);
    const Topology topology = RollTestTopology(3, 0);
    GrantWishes({cluster_.spec, ObserveNodes(cluster_, live_), &topology}, &steps.restarts);
    std::string text;
    for (const PlannedStep& step : Concatenate(steps.elections, steps.restarts)) {
      text +=
          fmt::format("{} {}: {}", step.description.action, step.description.object, step.description.reason);
      if (step.blocked()) text += " | " + step.Published().blocked_by;
      if (step.deletion() != nullptr && step.deletion()->permit()) {
        const AlterConfigs::Change& change = step.deletion()->permit()->changes.at(0);
        text += fmt::format(" | {} of broker {}: {}", change.key, change.name, change.value.value_or("-"));
      }
      text += "\n";
    }
    return text;
  }

  ClusterResource cluster_ = TestCluster(kChanged);
  LiveObjects live_;
};

TEST_F(ClusterRollTest, MarksBrokersThatNeedRestart) {
  const std::vector<RollNode> brokers = Brokers();
  ASSERT_EQ(brokers.size(), 3u);
  for (const RollNode& broker : brokers) {
    EXPECT_TRUE(broker.restart && broker.ready && broker.exists() && !broker.deleting) << broker.id.value();
  }
  cluster_ = TestCluster(kThree);
  for (const RollNode& broker : Brokers()) EXPECT_FALSE(broker.restart) << broker.id.value();
}

TEST_F(ClusterRollTest, WaveGetsPermitsAndOtherRestartsWait) {
  RollPlan roll;
  roll.wave = {NodeId(0), NodeId(2)};

  roll.wave_reason = "two at once";
  roll.wait_reason = "its turn comes";
  EXPECT_EQ(Applied(roll),
            "RestartBroker Pod/quickstart-broker-0: these settings changed after the Pod was created: config "
            "log.retention.hours, podTemplate.spec.terminationGracePeriodSeconds; two at once | "
            "dohle.restart.permit.ms "
            "of broker 0: 90000\n"
            "RestartBroker Pod/quickstart-broker-1: these settings changed after the Pod was created: config "
            "log.retention.hours, podTemplate.spec.terminationGracePeriodSeconds | its turn comes\n"
            "RestartBroker Pod/quickstart-broker-2: these settings changed after the Pod was created: config "
            "log.retention.hours, podTemplate.spec.terminationGracePeriodSeconds; two at once | "
            "dohle.restart.permit.ms "
            "of broker 2: 90000\n");
}

TEST_F(ClusterRollTest, OrdersStepsLikeWave) {
  RollPlan roll;
  roll.wave = {NodeId(1), NodeId(2), NodeId(0)};
  const RestartSteps steps = StepsOfRoll(roll, Pending(), cluster_);
  std::vector<NodeId> order;
  for (const PlannedStep& step : steps.restarts) order.push_back(step.restart()->node);
  EXPECT_EQ(order, roll.wave);
}

TEST_F(ClusterRollTest, NonServingBrokerNeedsNoPermit) {
  RollPlan roll;
  roll.wave = {NodeId(1)};
  roll.intent = Intent::kRestartUnready;
  roll.serves = false;
  roll.wave_reason = "the broker serves no clients";
  roll.wait_reason = "not now";
  EXPECT_NE(Applied(roll).find(
                "broker-1: these settings changed after the Pod was created: config log.retention.hours, "
                "podTemplate.spec.terminationGracePeriodSeconds; the broker serves no clients\n"),
            std::string::npos)
      << Applied(roll);
}

TEST_F(ClusterRollTest, ElectsLeadersBeforeOtherSteps) {
  RollPlan roll;
  roll.wait_reason = "leaders first";
  roll.preferred_elections = {{"t", 3}, {"t", 4}};
  EXPECT_TRUE(
      Applied(roll).starts_with("ElectLeaders Cluster/quickstart: the preferred replica takes over the "
                                "leadership of 2 partitions\n"))
      << Applied(roll);
}

}  // namespace
}  // namespace dohle::reconcile
