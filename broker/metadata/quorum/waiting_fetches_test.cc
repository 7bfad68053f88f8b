#include "broker/metadata/quorum/waiting_fetches.h"

#include <gtest/gtest.h>

namespace dohle::metadata {
namespace {

TEST(WaitingFetchesTest, WakesForRecordsButNotForACommittedNoOp) {
  WaitingFetches fetches;
  fetches.RecordAppend(Offset(5), /*idle=*/true);
  const WaitingFetches::Signal behind = fetches.Add(Offset(5), Offset(5));
  const WaitingFetches::Signal uninformed = fetches.Add(Offset(6), Offset(4));
  const WaitingFetches::Signal current = fetches.Add(Offset(6), Offset(5));
  fetches.WakeReady(Offset(6), Offset(6));
  EXPECT_TRUE(behind->settled());
  EXPECT_TRUE(uninformed->settled());
  EXPECT_FALSE(current->settled());
  fetches.WakeAll();
  EXPECT_TRUE(current->settled());
}

}  // namespace
}  // namespace dohle::metadata
