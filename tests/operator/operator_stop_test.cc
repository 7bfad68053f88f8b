// Tests the shutdown of the whole operator against a slow in-memory API server.

#include "operator/operator.h"

#include <gtest/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "operator/k8s/object.h"
#include "tests/operator/api_fixture.h"

namespace dohle::tests {
namespace {

class OperatorStopTest : public ApiFixture, public testing::TestWithParam<uint64_t> {
 protected:
  OperatorStopTest() : ApiFixture(GetParam()) {}
  ~OperatorStopTest() override { Crash(); }

  static env::Task<void> Start(Operator* dohle) {
    const Status started = co_await dohle->Start();
    EXPECT_TRUE(started.ok()) << started;
  }
  static env::Task<void> Stop(Operator* dohle, bool* stopped) {
    co_await dohle->Stop();
    *stopped = true;
  }
  std::string Leader() { return k8s::FindString(Get(k8s::kLeases, "dohle-operator"), "spec.holderIdentity"); }

  std::unique_ptr<Operator> operator_;
};

// main() destroys the API client after Stop(), so the lease must have been released by then.
TEST_P(OperatorStopTest, StopReleasesLeaseBeforeReturning) {
  Operator::Options options;
  options.identity = "a";
  options.lease = k8s::ObjectName{"ns", "dohle-operator"};
  options.http = {"127.0.0.1", 9404};
  operator_ = std::make_unique<Operator>(node_.env(), *faulty_, std::move(options));
  Do(Start(operator_.get()));
  ASSERT_TRUE(world_.RunUntil([&] { return operator_->synced(); }, absl::Minutes(1)));
  world_.RunFor(absl::Seconds(1));
  ASSERT_EQ(Leader(), "a");
  faulty_->Set({.max_delay = absl::Milliseconds(500)});
  bool stopped = false;
  Do(Stop(operator_.get(), &stopped));
  ASSERT_TRUE(world_.RunUntil([&] { return stopped; }, absl::Minutes(1)));
  EXPECT_EQ(Leader(), "");
}

INSTANTIATE_TEST_SUITE_P(Seeds, OperatorStopTest, testing::Range<uint64_t>(1, 5));

}  // namespace
}  // namespace dohle::tests
