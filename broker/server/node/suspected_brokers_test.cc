#include "broker/server/node/suspected_brokers.h"

#include <gtest/gtest.h>

#include <memory>

#include "broker/metadata/delta.h"
#include "lib/env/env.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

constexpr NodeId kSuspect{2};
constexpr absl::Duration kTestTimeout = absl::Seconds(1);

class SuspectedBrokersTest : public testing::Test {
 protected:
  SuspectedBrokersTest()
      : world_(1), env_(world_.AddNode("node-1").env()), suspected_(env_.clock, kTestTimeout) {}

  // Starts waiting for kSuspect. The result is infinite until the wait ends, and then holds its duration.
  std::shared_ptr<absl::Duration> BeginToWait() {
    auto took = std::make_shared<absl::Duration>(absl::InfiniteDuration());
    env::Spawn(*env_.executors.front(), Wait(&suspected_, &env_, took));
    world_.RunFor(absl::ZeroDuration());
    return took;
  }
  static env::Task<void> Wait(SuspectedBrokers* suspected, env::Env* env,
                              std::shared_ptr<absl::Duration> took) {
    const env::MonotonicTime began = env->clock.Now();
    co_await suspected->WaitWhileSuspected(kSuspect);
    *took = env->clock.Now() - began;
  }
  void Publish(bool fenced) {
    auto image = std::make_shared<metadata::MetadataImage>();
    metadata::BrokerRegistration registration;
    registration.id = kSuspect;
    registration.fenced = fenced;
    image->cluster.brokers.Set(kSuspect, registration);
    suspected_.RecordChanges({image, image, {}});
  }

  env::SimWorld world_;
  env::Env& env_;
  SuspectedBrokers suspected_;
};

TEST_F(SuspectedBrokersTest, DoesNotWaitWithoutLostConnection) {
  EXPECT_FALSE(suspected_.Suspects(kSuspect));
  EXPECT_EQ(*BeginToWait(), absl::ZeroDuration());
}

TEST_F(SuspectedBrokersTest, WakesAllWaitersWhenBrokerIsFenced) {
  suspected_.OnConnectionLost(kSuspect);
  EXPECT_TRUE(suspected_.Suspects(kSuspect));
  EXPECT_FALSE(suspected_.Suspects(NodeId(3)));
  const auto first = BeginToWait();
  const auto second = BeginToWait();
  world_.RunFor(absl::Milliseconds(20));
  Publish(false);
  world_.RunFor(absl::Milliseconds(5));
  EXPECT_EQ(*first, absl::InfiniteDuration()) << "The change does not resolve the suspicion.";
  Publish(true);
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_LE(*first, absl::Milliseconds(26));
  EXPECT_LE(*second, absl::Milliseconds(26));
  EXPECT_FALSE(suspected_.Suspects(kSuspect));
}

TEST_F(SuspectedBrokersTest, SuspicionEndsWhenBrokerResponds) {
  suspected_.OnConnectionLost(kSuspect);
  const auto wait = BeginToWait();
  world_.RunFor(absl::Milliseconds(20));
  suspected_.OnResponse(kSuspect);
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_LE(*wait, absl::Milliseconds(21));
}

TEST_F(SuspectedBrokersTest, RepeatedLossDoesNotRestartTimeout) {
  suspected_.OnConnectionLost(kSuspect);
  world_.RunFor(absl::Milliseconds(400));
  const auto wait = BeginToWait();
  world_.RunFor(kTestTimeout);
  EXPECT_EQ(*wait, kTestTimeout - absl::Milliseconds(400));
  suspected_.OnConnectionLost(kSuspect);
  EXPECT_FALSE(suspected_.Suspects(kSuspect))
      << "The controller can reach the broker, although this node cannot.";
  suspected_.OnResponse(kSuspect);
  suspected_.OnConnectionLost(kSuspect);
  EXPECT_TRUE(suspected_.Suspects(kSuspect));
}

}  // namespace
}  // namespace dohle::server
