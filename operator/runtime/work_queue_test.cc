#include "operator/runtime/work_queue.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "lib/env/sim/sim_world.h"
#include "lib/env/sleep.h"
#include "operator/runtime/controller.h"

namespace dohle::runtime {
namespace {

class WorkQueueTest : public testing::Test {
 protected:
  WorkQueueTest() : world_(1), node_(world_.AddNode("operator")), executor_(*node_.env().executors[0]) {}
  ~WorkQueueTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  // Runs `work` on the executor, and then everything that becomes runnable without advancing the time.
  void Do(absl::AnyInvocable<void()> work) {
    executor_.Post(std::move(work));
    world_.RunFor(absl::ZeroDuration());
  }
  // A worker that records each name and spends `turn_` on it.
  env::Task<void> Work() {
    while (const std::optional<k8s::ObjectName> name = co_await queue_.Next()) {
      began_.push_back(name->name);
      co_await env::Sleep(turn_);
      queue_.Done(*name);
    }
    ended_ = true;
  }

  env::SimWorld world_;
  env::SimNode& node_;
  env::Executor& executor_;
  WorkQueue queue_{executor_, node_.env().random, {absl::Milliseconds(100), absl::Seconds(1)}};
  std::vector<std::string> began_;
  absl::Duration turn_ = absl::Seconds(1);
  bool ended_ = false;
  const k8s::ObjectName a_{"ns", "a"}, b_{"ns", "b"};
};

using Names = std::vector<std::string>;

TEST_F(WorkQueueTest, ANameAddedTwiceIsHandedOutOnce) {
  Do([&] {
    queue_.Add(a_);
    queue_.Add(b_);
    queue_.Add(a_);
    EXPECT_EQ(queue_.depth(), 2U);
    env::Spawn(executor_, Work());
  });
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(began_, (Names{"a", "b"}));
}

TEST_F(WorkQueueTest, NamespacesTakeTurns) {
  Do([&] {
    for (const char* name : {"1", "2", "3"}) queue_.Add({"busy", name});
    queue_.Add(a_);
    env::Spawn(executor_, Work());
  });
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(began_, (Names{"1", "a", "2", "3"}));
}

TEST_F(WorkQueueTest, OneNamespaceCannotOccupyAllWorkers) {
  Do([&] {
    queue_.LimitPerNamespace(2);
    for (const char* name : {"1", "2", "3"}) queue_.Add({"busy", name});
    for (int i = 0; i < 3; ++i) env::Spawn(executor_, Work());
  });
  Do([&] { queue_.Add(a_); });
  EXPECT_EQ(began_, (Names{"1", "2", "a"}));
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(began_.size(), 4U);
}

TEST_F(WorkQueueTest, NameAddedDuringProcessingIsRequeuedAfterDone) {
  Do([&] {
    env::Spawn(executor_, Work());
    env::Spawn(executor_, Work());
    queue_.Add(a_);
  });
  Do([&] {
    queue_.Add(a_);
    queue_.Add(a_);
  });
  world_.RunFor(absl::Milliseconds(900));
  EXPECT_EQ(began_, (Names{"a"}));
  world_.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(began_, (Names{"a", "a"}));
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(began_, (Names{"a", "a"}));
}

TEST_F(WorkQueueTest, EarliestDelayWins) {
  Do([&] {
    env::Spawn(executor_, Work());
    queue_.AddAfter(a_, absl::Seconds(10));
    queue_.AddAfter(a_, absl::Seconds(2));
    queue_.AddAfter(a_, absl::Seconds(5));
  });
  world_.RunFor(absl::Milliseconds(1900));
  EXPECT_EQ(began_, Names{});
  world_.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(began_, (Names{"a"}));
  world_.RunFor(absl::Seconds(20));
  EXPECT_EQ(began_, (Names{"a"}));
}

TEST_F(WorkQueueTest, BackOffGrowsUntilForget) {
  Do([&] {
    absl::Duration last;
    for (int i = 0; i < 8; ++i) last = queue_.AddAfterFailure(a_);
    EXPECT_GE(last, absl::Milliseconds(500));
    EXPECT_LE(last, absl::Seconds(1));
    queue_.Forget(a_);
    EXPECT_LE(queue_.AddAfterFailure(a_), absl::Milliseconds(100));
  });
}

TEST_F(WorkQueueTest, StopWakesBlockedWorkers) {
  Do([&] { env::Spawn(executor_, Work()); });
  Do([&] {
    queue_.Stop();
    queue_.Add(a_);
  });
  EXPECT_TRUE(ended_);
  EXPECT_EQ(began_, Names{});
}

// A fixture whose reconciler fails three times and then succeeds.
class ControllerTest : public WorkQueueTest {
 protected:
  env::Task<Reconciled> Reconcile(k8s::ObjectName name) {
    began_.push_back(name.name);
    if (failures_-- > 0) co_return UnavailableError("not now");
    co_return std::nullopt;
  }
  // Alternates between a call that starts background work and a call that fails.
  env::Task<Reconciled> StartOrFail(WorkQueue* queue, k8s::ObjectName name) {
    began_.push_back(name.name);
    if (began_.size() % 2 == 0) co_return UnavailableError("not now");
    queue->Add(name);
    co_return kUnfinished;
  }
  int failures_ = 3;
};

TEST_F(ControllerTest, RetriesUntilReconcileSucceeds) {
  Controller controller("test", executor_, node_.env().random,
                        [this](k8s::ObjectName name) { return Reconcile(std::move(name)); });
  Do([&] {
    controller.Start(2);
    controller.queue().Add(a_);
  });
  world_.RunFor(absl::Minutes(5));
  EXPECT_EQ(began_, (Names{"a", "a", "a", "a"}));
  // The workers must end before the controller is destroyed.
  Do([&] { env::Spawn(executor_, controller.Stop()); });
}

TEST_F(ControllerTest, UnfinishedCallsDoNotResetTheBackOff) {
  Controller controller("test", executor_, node_.env().random, [&](k8s::ObjectName name) {
    return StartOrFail(&controller.queue(), std::move(name));
  });
  Do([&] {
    controller.Start(1);
    controller.queue().Add(a_);
  });
  world_.RunFor(absl::Minutes(1));
  EXPECT_GT(began_.size(), 10u);
  EXPECT_LT(began_.size(), 30u);
  Do([&] { env::Spawn(executor_, controller.Stop()); });
}

}  // namespace
}  // namespace dohle::runtime
