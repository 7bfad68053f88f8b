#include "tests/product/script.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/product/checks.h"
#include "tests/support/test_scale.h"

namespace dohle::product {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(ScriptTest, ParsesWordsAndBlocks) {
  const auto steps = ParseScript("# A comment.\none a \"b c\" {x: 1}\n\ntwo\n  y:\n    z: 2\n");
  ASSERT_TRUE(steps.ok()) << steps.status();
  ASSERT_EQ(steps->size(), 2u);
  EXPECT_THAT(steps->front().words, ElementsAre("a", "b c"));
  EXPECT_EQ(steps->front().block, "{x: 1}\n");
  EXPECT_EQ(steps->back().line, 4);
  EXPECT_EQ(steps->back().block, "y:\n  z: 2\n");
  EXPECT_FALSE(ParseScript("one \"a").ok());
}

TEST(ScriptTest, SelectsAndComparesValues) {
  const k8s::Json object = k8s::ReadJson(R"({"a": [{"id": 1, "x.y/z": "one"}, {"id": 2, "b": [3, 4]}]})");
  EXPECT_EQ(ValueAt(object, "a[0][x.y/z]"), "one");
  EXPECT_EQ(ValueAt(object, "a[id=2].b"), "[3,4]");
  EXPECT_EQ(ValueAt(object, "a.#"), "2");
  EXPECT_EQ(ValueAt(object, "a[5].b"), "null");
  EXPECT_TRUE(Compare("9", "<", "10").ok());
  EXPECT_FALSE(Compare("10", ">", "10").ok());
  EXPECT_FALSE(Compare("null", "<=", "10").ok());
}

TEST(ScriptTest, ReportsAFailedStepWithTheHistoryAndTheConditions) {
  const Outcome outcome = RunScenario("cluster main {brokers: 1}\nwait healthy\nwait 1s not healthy", 1, {});
  EXPECT_FALSE(outcome.passed);
  EXPECT_THAT(outcome.report, HasSubstr("line 3 (wait 1s not healthy): the check holds"));
  EXPECT_THAT(outcome.report, HasSubstr("Pod/main-broker-0 is ready on node-0."));
  EXPECT_THAT(outcome.report, HasSubstr("  Ready=True"));
}

TEST(ScriptTest, RejectsAMistypedCheckEvenIfItIsNegated) {
  EXPECT_THAT(RunScenario("expect not helthy", 1, {}).report, HasSubstr("there is no check"));
}

TEST(ScriptTest, ReportsAFailedAssertionWithTheHistory) {
  const Extension add_abort = [](Script& script) {
    script.AddCommand("abort", 0, [](const Step& step) {
      DOHLE_CHECK(step.name != "abort");
      return OkStatus();
    });
  };
  const Outcome outcome = RunScenario("sleep 2s\nabort", 1, {add_abort});
  EXPECT_FALSE(outcome.passed);
  EXPECT_THAT(outcome.report, HasSubstr("0:02.000 > abort"));
  EXPECT_THAT(outcome.report, HasSubstr("internal invariant broken"));
}

TEST(ScriptTest, NamesThePowerCutThatMakesARequestTimeOut) {
  constexpr std::string_view kText = R"(
    cluster main {brokers: 1, internalTls: false}
    topic t {partitions: 1, replicas: 1, config: {flush.messages: 1}}
    wait healthy
    clients t classic 1
    sleep-until 20s
    write-back
    power-cut main-broker-0
    sleep 40s
    recover
    audit)";
  const Outcome outcome = RunScenario(kText, 1, AllExtensions());
  ASSERT_TRUE(outcome.passed) << outcome.report;
  EXPECT_THAT(outcome.history, testing::Contains(HasSubstr("because a fault ended its connection at 20.0s")));
}

TEST(ScriptTest, TheSameSeedYieldsTheSameHistory) {
  constexpr std::string_view kText = R"(
    cluster main {brokers: 3, objectStorage: {url: "s3://archive/main", backup: {}}}
    patch Cluster/main {spec: {rack: {topologyKey: topology.kubernetes.io/zone}}}
    topic orders {partitions: 6, replicas: 3}
    wait healthy
    api-errors for 20s
    bucket-errors for 20s
    power-cut main-broker-1 for 10s
    patch Cluster/main {spec: {brokers: 4}}
    sleep 15s
    restart-operator
    wait healthy)";
  for (const uint64_t seed : Seeds(1, 10)) {
    const Outcome first = RunScenario(kText, seed, AllExtensions());
    ASSERT_TRUE(first.passed) << first.report;
    // The second process inherits another heap, and the order of hash tables depends on their addresses.
    const Outcome second = RunScenario(kText, seed, AllExtensions());
    ASSERT_EQ(first.history.size(), second.history.size()) << "DOHLE_SEED=" << seed;
    for (size_t i = 0; i < first.history.size(); ++i)
      ASSERT_EQ(first.history[i], second.history[i]) << "DOHLE_SEED=" << seed;
  }
}

TEST(ScriptTest, AWorldCanBeDestroyedDuringFaults) {
  const Extension run_another_world = [](Script& outer) {
    Script inner(1);
    const Status status =
        inner.Run("cluster main {brokers: 1}\nwait healthy\nfreeze main-broker-0\nsleep 1s");
    if (!status.ok()) outer.world().Fail(Message(status));
  };
  const Outcome outcome = RunScenario("sleep 1s", 1, {run_another_world});
  EXPECT_TRUE(outcome.passed) << outcome.report;
}

}  // namespace
}  // namespace dohle::product
