#include "broker/raft/election_delays.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

// With the default timeouts, a time slot lasts 20 ms.
TEST(ElectionDelaysTest, GivesNoTimeSlotToTheLeaderOrToDeadNodes) {
  ElectionDelays delays(NodeId(4), RaftTimeouts(), 1);
  EXPECT_EQ(delays.StaggeredDelayMs(Voters({1, 2, 3, 4, 5}), NodeId(1)) / 20, 2);
  delays.MarkDead(NodeId(2));
  EXPECT_EQ(delays.StaggeredDelayMs(Voters({1, 2, 3, 4, 5}), NodeId(1)) / 20, 1);
}

TEST(ElectionDelaysTest, LaterSuccessorsWaitLonger) {
  const ElectionDelays delays(NodeId(1), RaftTimeouts(), 1);
  EXPECT_EQ(delays.SuccessorDelayMs(0, 4), 0);
  EXPECT_EQ(delays.SuccessorDelayMs(1, 4), 100);
  EXPECT_EQ(delays.SuccessorDelayMs(4, 4), 400);
}

}  // namespace
}  // namespace dohle::raft
