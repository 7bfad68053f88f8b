#include "operator/local/garbage_collector.h"

#include "operator/local/testing/registry_fixture.h"

namespace dohle::local {
namespace {

class GarbageCollectorTest : public RegistryTest {
 protected:
  GarbageCollectorTest() {
    Create("owner");
    Create("dependent", OwnedBy("owner"));
  }

  std::unique_ptr<GarbageCollector> collector_ =
      std::make_unique<GarbageCollector>(*node_.env().executors[0], store_, registry_);
};

TEST_F(GarbageCollectorTest, KeepsDependentWhileItsOwnerExists) {
  collector_->CollectAll();
  world_.RunFor(absl::Seconds(1));
  EXPECT_NE(Target("dependent").object, nullptr);
}

TEST_F(GarbageCollectorTest, FindsOrphanThatWasNeverQueued) {
  ASSERT_TRUE(registry_.Delete(Target("owner"), {}).ok());
  collector_->CollectAll();
  EXPECT_NE(Target("dependent").object, nullptr) << "The collector must not delete during the call.";
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(Target("dependent").object, nullptr);
}

TEST_F(GarbageCollectorTest, DestructionCancelsPendingWork) {
  ASSERT_TRUE(registry_.Delete(Target("owner"), {}).ok());
  collector_->CollectAll();
  collector_.reset();
  world_.RunFor(absl::Seconds(1));
  EXPECT_NE(Target("dependent").object, nullptr);
}

}  // namespace
}  // namespace dohle::local
