#include "broker/raft/voter_delays.h"

#include <gtest/gtest.h>

namespace dohle::raft {
namespace {

// Returns what becomes of a timeout of one second when a voter responds after `delay_ms`.
int64_t StretchedAfter(int64_t delay_ms, bool patient = true) {
  VoterDelays delays({.patient = patient});
  delays.Expect(NodeId(1), 0);
  delays.Expect(NodeId(1), delay_ms);
  EXPECT_EQ(delays.StretchMs(1000, delay_ms), 1000);
  delays.OnMessage(NodeId(1), delay_ms);
  return delays.StretchMs(1000, delay_ms);
}

TEST(VoterDelaysTest, AnIdleFetchStretchesNothing) { EXPECT_EQ(StretchedAfter(900), 1000); }
TEST(VoterDelaysTest, ASlowVoterStretchesAllTimeouts) { EXPECT_EQ(StretchedAfter(1500), 1500); }
TEST(VoterDelaysTest, OneStallAtMostDoublesThem) { EXPECT_EQ(StretchedAfter(7000), 2000); }
TEST(VoterDelaysTest, AnOutageStretchesNothing) { EXPECT_EQ(StretchedAfter(9000), 1000); }
TEST(VoterDelaysTest, ConfiguredTimeoutsAreKept) { EXPECT_EQ(StretchedAfter(1500, /*patient=*/false), 1000); }

}  // namespace
}  // namespace dohle::raft
