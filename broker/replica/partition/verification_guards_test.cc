#include "broker/replica/partition/verification_guards.h"

#include <gtest/gtest.h>

namespace dohle::replica {
namespace {

TEST(VerificationGuardsTest, ForgetsOnlyTheGuardsThatNoRequestHolds) {
  VerificationGuards guards;
  const auto issue = [&guards](int64_t id) {
    return guards.Issue(ProducerId(id), ProducerEpoch(0), 0, LeaderEpoch(0));
  };
  const auto held = issue(0);
  for (int64_t id = 1; id < 5000; ++id) issue(id);
  EXPECT_LE(guards.size(), VerificationGuards::kMaxIdleEntries);
  EXPECT_EQ(issue(0), held);
}

TEST(VerificationGuardsTest, MarkerRevokesOnlyTheEpochsThatItCanEnd) {
  VerificationGuards guards;
  const auto issue = [&guards](int64_t id, int16_t epoch) {
    return guards.Issue(ProducerId(id), ProducerEpoch(epoch), 0, LeaderEpoch(0));
  };
  const auto older = issue(1, 4), same = issue(1, 5), other = issue(0, 4);
  guards.OnMarker({ProducerId(1), ProducerEpoch(5), true, 0, 2});
  EXPECT_NE(issue(1, 4), older);
  EXPECT_EQ(issue(1, 5), same);
  guards.OnMarker({ProducerId(1), ProducerEpoch(5), true, 0, 0});
  EXPECT_NE(issue(1, 5), same);
  EXPECT_EQ(issue(0, 4), other);
}

}  // namespace
}  // namespace dohle::replica
