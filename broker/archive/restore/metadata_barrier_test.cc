#include "broker/archive/restore/metadata_barrier.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"

namespace dohle::archive {
namespace {

class MetadataBarrierTest : public ::testing::Test {
 protected:
  MetadataBarrierTest() { Apply(Offset(5)); }
  ~MetadataBarrierTest() override { world_.RunFor(absl::Seconds(1)); }

  env::Task<StatusOr<Offset>> Respond() {
    ++requests_;
    const StatusOr<Offset> offset = controller_;
    co_await env::Sleep(absl::Milliseconds(20));
    co_return offset;
  }
  void Apply(Offset offset) {
    const auto image = std::make_shared<metadata::MetadataImage>();
    image->provenance.last_contained_offset = offset;
    cache_.Set(image);
  }
  env::Outcome<bool> Begin() { return env::Begin(*env_.executors.front(), barrier_.Pass(false)); }
  bool Pass(bool knows_topics) {
    return env::RunInWorld(world_, *env_.executors.front(), barrier_.Pass(knows_topics)).value();
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("broker").env();
  metadata::MetadataCache cache_;
  StatusOr<Offset> controller_ = Offset(5);
  int requests_ = 0;
  MetadataBarrier barrier_{env_, cache_, [this] { return Respond(); }};
};

TEST_F(MetadataBarrierTest, WaitsForTheMetadataOfTheController) {
  EXPECT_TRUE(Pass(false));
  controller_ = Offset(6);
  EXPECT_FALSE(Pass(true));
  const auto passed = Begin();
  world_.RunFor(absl::Milliseconds(100));
  Apply(Offset(6));
  world_.RunFor(absl::Milliseconds(100));
  EXPECT_EQ(*passed, true);
}

TEST_F(MetadataBarrierTest, LaterCallersShareARequestThatIsNewerThanThem) {
  const auto first = Begin();
  world_.RunFor(absl::Milliseconds(5));
  controller_ = Offset(6);
  const auto second = Begin(), third = Begin();
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(*first, true);
  EXPECT_EQ(*second, false);
  EXPECT_EQ(*third, false);
  EXPECT_EQ(requests_, 2);
}

TEST_F(MetadataBarrierTest, OnlyKnownTopicsPassInALongOutage) {
  controller_ = absl::UnavailableError("There is no controller.");
  for (int second = 0; second < 15; ++second, world_.RunFor(absl::Seconds(1))) EXPECT_FALSE(Pass(true));
  EXPECT_TRUE(Pass(true));
  EXPECT_FALSE(Pass(false));
  world_.RunFor(absl::Minutes(1));
  EXPECT_FALSE(Pass(true));
  controller_ = absl::UnimplementedError("The controller is Apache Kafka.");
  EXPECT_TRUE(Pass(false));
}

}  // namespace
}  // namespace dohle::archive
