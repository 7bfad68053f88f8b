#include "broker/replica/isr/fetch_waiter.h"

#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

TEST(FetchWaiterTest, WakesWhenEnoughHasBecomeReadable) {
  FetchWaiter waiter(100);
  waiter.AddReadable(60);
  EXPECT_FALSE(waiter.woken());
  waiter.AddReadable(40);
  EXPECT_TRUE(waiter.woken());
}

TEST(FetchWaiterTest, WakeEndsWaitImmediately) {
  FetchWaiter waiter(100);
  waiter.Wake();
  EXPECT_TRUE(waiter.woken());
}

TEST(FetchListenersTest, KeepsOnlyActiveListeners) {
  FetchListeners listeners;
  auto waiting = std::make_shared<FetchWaiter>(1);
  auto woken = std::make_shared<FetchWaiter>(1);
  listeners.Add(waiting);
  listeners.Add(woken);
  listeners.Add(std::make_shared<FetchWaiter>(1));  // This one is destroyed immediately.
  woken->Wake();
  EXPECT_EQ(listeners.Live(), std::vector<std::shared_ptr<FetchListener>>{waiting});
}

// A consumer that polls an idle partition for days must not leak listeners.
TEST(FetchListenersTest, DoesNotGrowWithFinishedPolls) {
  FetchListeners listeners;
  std::vector<std::shared_ptr<FetchListener>> live;
  for (int i = 0; i < 3; ++i) {
    live.push_back(std::make_shared<FetchWaiter>(1));
    listeners.Add(live.back());
  }
  for (int i = 0; i < 100'000; ++i) {
    listeners.Add(std::make_shared<FetchWaiter>(1));
    ASSERT_LT(listeners.size(), 20U);
  }
  EXPECT_EQ(listeners.Live(), live);
}

TEST(FetchListenersTest, RegistersSessionOnlyOnce) {
  FetchListeners listeners;
  const auto session = std::make_shared<SessionListener>(NodeId(2), BrokerEpoch(7));
  listeners.Add(session);
  listeners.Add(std::make_shared<FetchWaiter>(1));  // This one is destroyed immediately.
  listeners.Add(session);
  EXPECT_EQ(listeners.Live(), std::vector<std::shared_ptr<FetchListener>>{session});
}

TEST(SessionListenerTest, ForwardsNotificationsToCurrentFetch) {
  SessionListener session(NodeId(2), BrokerEpoch(7));
  session.AddReadable(1);  // No fetch is waiting yet.
  const auto first = std::make_shared<FetchWaiter>(1);
  ASSERT_TRUE(session.Begin(first, 100));
  const auto second = std::make_shared<FetchWaiter>(1);
  ASSERT_TRUE(session.Begin(second, 200));
  session.AddReadable(1);
  EXPECT_FALSE(first->woken());
  EXPECT_TRUE(second->woken());
  EXPECT_FALSE(session.finished());
  EXPECT_EQ(session.active_follower()->since_ms, 200);
  EXPECT_FALSE(SessionListener().active_follower()) << "a consumer's session has no follower";
}

TEST(SessionListenerTest, ConsumerListenerExpiresWithoutFetches) {
  SessionListener consumer;
  SessionListener follower(NodeId(2), BrokerEpoch(7));
  for (int i = 0; i < 9'999; ++i) consumer.AddReadable(1);
  EXPECT_FALSE(consumer.finished());
  ASSERT_TRUE(consumer.Begin(nullptr, 0)) << "the count restarts at each fetch";
  for (int i = 0; i < 20'000; ++i) {
    consumer.AddReadable(1);
    follower.AddReadable(1);
  }
  EXPECT_TRUE(consumer.finished());
  EXPECT_FALSE(consumer.Begin(nullptr, 0)) << "partitions may have removed the listener";
  EXPECT_TRUE(consumer.finished());
  EXPECT_FALSE(follower.finished());
}

}  // namespace
}  // namespace dohle::replica
