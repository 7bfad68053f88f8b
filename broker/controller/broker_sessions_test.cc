// Tests the sessions of three unfenced brokers.
#include <gtest/gtest.h>

#include "broker/controller/broker_sessions.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

class BrokerSessionsTest : public ::testing::Test {
 protected:
  static constexpr int64_t kSessionMs = 9000;

  BrokerSessionsTest() {
    cluster.AddBrokers({1, 2, 3});
    sessions.Reset(cluster.image(), 0);
  }

  testing::TestCluster cluster;
  BrokerSessions sessions{kSessionMs};
};

TEST_F(BrokerSessionsTest, TheFormerControllersSessionEndsSooner) {
  sessions.Reset(cluster.image(), 10'000, NodeId(2), 2000);
  EXPECT_EQ(sessions.ExpiredBrokers(cluster.image(), 10'000 + kSessionMs - 2000),
            (std::vector<NodeId>{NodeId(2)}));
  EXPECT_TRUE(sessions.ExpiredBrokers(cluster.image(), 10'000 + kSessionMs - 2001).empty());
  sessions.Reset(cluster.image(), 10'000, NodeId(2), 10 * kSessionMs);
  EXPECT_TRUE(sessions.ExpiredBrokers(cluster.image(), 10'000 + kSessionMs / 2).empty())
      << "the broker may still be alive";
}

TEST_F(BrokerSessionsTest, OnlyTheSessionOfABrokerWithLateHeartbeatsGrows) {
  BrokerSessions patient(kSessionMs, /*patient=*/true);
  patient.Reset(cluster.image(), 0);
  for (int64_t now_ms = 2000; now_ms <= 8000; now_ms += 2000) patient.Touch(NodeId(1), 0, now_ms);
  patient.EndSession(NodeId(2));
  patient.Touch(NodeId(2), 0, 8000);
  patient.Touch(NodeId(3), 0, 8000);
  EXPECT_EQ(patient.ExpiredBrokers(cluster.image(), 8000 + kSessionMs), (std::vector{NodeId(1), NodeId(2)}));
  EXPECT_TRUE(patient.HasValidSession(NodeId(3), 23'999));
  EXPECT_FALSE(patient.HasValidSession(NodeId(3), 24'000));
}

TEST_F(BrokerSessionsTest, OnlyABrokerThatStandsStillBehindAnotherIsStalled) {
  for (int64_t now_ms = 0; now_ms <= 120'000; now_ms += 2000) {
    const int64_t slow_offset = now_ms / 25'000;
    EXPECT_FALSE(sessions.IsStalled(NodeId(1), 1000, now_ms));
    EXPECT_FALSE(sessions.IsStalled(NodeId(2), slow_offset, now_ms));
    EXPECT_EQ(sessions.IsStalled(NodeId(3), 999, now_ms), now_ms > BrokerSessions::kMaxStallMs);
    sessions.Touch(NodeId(1), 1000, now_ms);
    sessions.Touch(NodeId(2), slow_offset, now_ms);
    sessions.Touch(NodeId(3), 999, now_ms);
  }
  EXPECT_FALSE(sessions.IsStalled(NodeId(3), 1000, 122'000));
}

TEST_F(BrokerSessionsTest, ASlowBrokerGetsMoreTimeToLearnOfItsHandover) {
  sessions.Touch(NodeId(1), 1000, 0);
  for (const int64_t now_ms : {0, 2000}) sessions.Touch(NodeId(2), 10, now_ms);
  for (const NodeId broker : {NodeId(2), NodeId(3)}) {
    for (const int64_t now_ms : {8000, 10'000}) sessions.Touch(broker, 20, now_ms);
    sessions.NoteHandover(broker, Offset(1000));
  }
  EXPECT_TRUE(sessions.IsStalled(NodeId(3), 20, 14'000));
  EXPECT_FALSE(sessions.IsStalled(NodeId(2), 20, 21'999)) << "its last update has taken six seconds";
  EXPECT_TRUE(sessions.IsStalled(NodeId(2), 20, 22'000));
}

TEST_F(BrokerSessionsTest, ReportsExpiredSessionsAndNextExpiry) {
  EXPECT_EQ(sessions.NextExpiryMs(cluster.image()), kSessionMs);
  sessions.Touch(NodeId(1), 0, 100);
  sessions.Touch(NodeId(2), 0, 200);
  sessions.Touch(NodeId(3), 0, 300);
  EXPECT_EQ(sessions.NextExpiryMs(cluster.image()), kSessionMs + 100);
  EXPECT_TRUE(sessions.ExpiredBrokers(cluster.image(), kSessionMs + 99).empty());
  EXPECT_EQ(sessions.ExpiredBrokers(cluster.image(), kSessionMs + 100), (std::vector<NodeId>{NodeId(1)}));
  cluster.SetFenced(1, true);
  EXPECT_TRUE(sessions.ExpiredBrokers(cluster.image(), kSessionMs + 100).empty());
  EXPECT_EQ(sessions.NextExpiryMs(cluster.image()), kSessionMs + 200);
}

TEST_F(BrokerSessionsTest, TheRegistrationOffsetFallsBackToTheBrokerEpoch) {
  sessions.Register(NodeId(1), /*new_incarnation=*/true, Offset(17));
  EXPECT_EQ(sessions.RegistrationOffset(cluster.image(), NodeId(1)), Offset(17));
  sessions.Reset(cluster.image(), 0);
  EXPECT_EQ(sessions.RegistrationOffset(cluster.image(), NodeId(1)), Offset(10));
  EXPECT_EQ(sessions.RegistrationOffset(cluster.image(), NodeId(4)), kNoOffset);
}

}  // namespace

}  // namespace dohle::controller
