// Tests DecisionRunner with decisions that set one property.
#include <gtest/gtest.h>

#include "broker/controller/decision_runner.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/testing/test_cluster.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::controller {
namespace {

class DecisionRunnerTest : public ::testing::Test {
 protected:
  template <typename T>
  T Await(env::Task<T> task) {
    return env::RunInWorld(world_, *env_.executors[0], std::move(task)).value();
  }
  Status Activate() {
    return Await(runner_.Activate(log_.Lead(), [](const DecisionContext&) { return Changes(); }));
  }
  // Runs a decision that takes `batches` batches and responds with the number of the last one.
  StatusOr<int> RunBatches(int batches, std::optional<size_t> client_elements = std::nullopt) {
    return Await(runner_.Run<int>(
        [batches, count = 0](const DecisionContext&) mutable {
          Decision<int> decision;
          decision.records.push_back(
              ConfigChange({metadata::ConfigResourceType::kBroker, ""}, "key", "value"));
          decision.response = ++count;
          decision.more = count < batches;
          return decision;
        },
        client_elements));
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
  testing::TestCluster cluster_;
  testing::FakeMetadataLog log_{cluster_};
  DecisionRunner runner_{cluster_.config, log_, cluster_.validator, env_};
};

TEST_F(DecisionRunnerTest, RepeatsADecisionUntilItIsComplete) {
  ASSERT_TRUE(Activate().ok());
  EXPECT_EQ(RunBatches(3).value_or(0), 3);
  EXPECT_EQ(log_.batches, (std::vector<size_t>{1, 1, 1}));
}

TEST_F(DecisionRunnerTest, WritesNothingForAnOversizedRequestOrInAnotherEpoch) {
  ASSERT_TRUE(Activate().ok());
  EXPECT_EQ(RunBatches(1, kMaxRequestElements + 1).status().code(), StatusCode::kInvalidArgument);
  log_.Lead();
  EXPECT_EQ(RunBatches(1).status().code(), StatusCode::kUnavailable);
  EXPECT_TRUE(log_.batches.empty());
}

}  // namespace

}  // namespace dohle::controller
