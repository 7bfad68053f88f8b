// Tests the search for the start of a new group. The tests in lag/ cover the other uses of a history.
#include "lib/kafka/partition_history.h"

#include <gtest/gtest.h>

namespace dohle::kafka {
namespace {

// A parent and its child each had ten records when the group joined, and have got five more since.
class StartOfLatestGroupTest : public testing::Test {
 protected:
  static constexpr int64_t kJoinedMs = 100'000;
  static constexpr uint32_t kMember = 7, kStranger = 8;

  StartOfLatestGroupTest() {
    for (LogHistory& log : logs_) {
      log.history.arrivals.Add(10, 1000, 2000);
      log.history.arrivals.Add(15, kJoinedMs + 500, kJoinedMs + 1500);
    }
  }
  OffsetLookups& lookups() { return logs_[0].history.lookups; }
  std::vector<int64_t> Start() const { return StartOfLatestGroup(logs_, std::vector{kMember}, kJoinedMs); }

  const std::vector<int64_t> at_join_{10, 10};
  std::vector<LogHistory> logs_{2};
};

TEST_F(StartOfLatestGroupTest, NeedsALookupOfAMemberAfterItHasJoined) {
  lookups().Add(kMember, 0, kJoinedMs - 10'000);
  lookups().Add(kStranger, 10, kJoinedMs + 10);
  EXPECT_TRUE(Start().empty());
  lookups().Add(kMember, 10, kJoinedMs + 10);
  EXPECT_EQ(Start(), at_join_);
}

TEST_F(StartOfLatestGroupTest, AnyLookupOfAnOlderRecordIsAVeto) {
  lookups().Add(kMember, 10, kJoinedMs + 10);
  logs_[1].history.lookups.Add(kMember, 9, kJoinedMs + 90'000);
  EXPECT_TRUE(Start().empty());
}

TEST_F(StartOfLatestGroupTest, APartitionWithoutOldRecordsProvesNothing) {
  logs_[0].log_start_offset = 10;
  lookups().Add(kMember, 10, kJoinedMs + 10);
  EXPECT_TRUE(Start().empty());
}

TEST_F(StartOfLatestGroupTest, TheFetchDecidesIfAClientHasLookedUpBothEnds) {
  for (const int64_t offset : {10, 0}) lookups().Add(kMember, offset, kJoinedMs + 10, /*port=*/1);
  lookups().OnFetch(/*port=*/2, 10);
  EXPECT_TRUE(Start().empty()) << "another connection has fetched";
  lookups().OnFetch(1, 10);
  EXPECT_EQ(Start(), at_join_);
}

TEST_F(StartOfLatestGroupTest, AReaderThatHasCaughtUpHasStillStartedAtTheBeginning) {
  lookups().Add(kMember, 0, kJoinedMs + 10, /*port=*/1);
  lookups().OnFetch(1, 0);
  lookups().Add(kMember, 10, kJoinedMs + 20, 1);
  lookups().OnFetch(1, 10);
  EXPECT_TRUE(Start().empty());
}

TEST_F(StartOfLatestGroupTest, RoundsDownIfTheArrivalsAreOnlyKnownRoughly) {
  logs_[1].history.arrivals = {};
  logs_[1].history.arrivals.Add(4, 1000, 2000);
  logs_[1].history.arrivals.Add(100, kJoinedMs - 1000, kJoinedMs + 1000);
  lookups().Add(kMember, 10, kJoinedMs + 10);
  EXPECT_EQ(Start(), (std::vector<int64_t>{10, 4}));
}

}  // namespace
}  // namespace dohle::kafka
