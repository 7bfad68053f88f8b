#include "broker/server/share_fetch/waiting_fetches.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

WaitingFetches::Signal Enqueue(WaitingFetches& waiting, bool may_decline = false) {
  const auto signal = std::make_shared<env::OneShot<bool>>();
  EXPECT_TRUE(waiting.Add(signal, waiting.changes(), may_decline));
  return signal;
}

TEST(WaitingFetchesTest, NewRecordsWakeTheOldestRequestThatStillWaits) {
  WaitingFetches waiting;
  const WaitingFetches::Signal signals[] = {Enqueue(waiting), Enqueue(waiting), Enqueue(waiting),
                                            Enqueue(waiting)};
  signals[0]->Set(false);
  waiting.AddReadable(100);
  EXPECT_TRUE(signals[1]->settled());
  EXPECT_FALSE(signals[2]->settled());
  waiting.Wake();
  EXPECT_TRUE(signals[2]->settled() && signals[3]->settled());
}

TEST(WaitingFetchesTest, ARequestThatWaitsForMoreBytesDoesNotDelayTheNextOne) {
  WaitingFetches waiting;
  const WaitingFetches::Signal signals[] = {Enqueue(waiting, /*may_decline=*/true), Enqueue(waiting)};
  waiting.AddReadable(100);
  EXPECT_TRUE(signals[0]->settled() && signals[1]->settled());
}

TEST(WaitingFetchesTest, ARequestThatHasMissedAChangeDoesNotWait) {
  WaitingFetches waiting;
  const uint64_t seen = waiting.changes();
  waiting.AddReadable(100);
  EXPECT_FALSE(waiting.Add(std::make_shared<env::OneShot<bool>>(), seen));
}

}  // namespace
}  // namespace dohle::server
