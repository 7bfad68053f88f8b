#include "operator/runtime/election.h"

#include <gtest/gtest.h>

namespace dohle::runtime {
namespace {

using Action = Election::Action;

constexpr ElectionTimeouts kShort{absl::Seconds(3), absl::Seconds(2), absl::Milliseconds(250)};

env::MonotonicTime At(double seconds) {
  return env::MonotonicTime() + absl::Seconds(1000) + absl::Seconds(seconds);
}
std::optional<Election::ObservedLease> HeldBy(const char* holder, const char* version) {
  return Election::ObservedLease{holder, version, absl::Seconds(3)};
}

TEST(ElectionTest, FirstCandidateCreatesLeaseAndLeadsFromStartOfWrite) {
  Election a("a", kShort);
  EXPECT_EQ(a.Decide(std::nullopt, At(0)), Action::kCreate);
  EXPECT_FALSE(a.IsLeader(At(0)));
  a.Succeeded(At(0));
  EXPECT_TRUE(a.IsLeader(At(1.9)));
  EXPECT_FALSE(a.IsLeader(At(2)));
}

TEST(ElectionTest, LeaderRenews) {
  Election a("a", kShort);
  a.Succeeded(At(0));
  EXPECT_EQ(a.Decide(HeldBy("a", "1"), At(1)), Action::kRenew);
  a.Succeeded(At(1));
  EXPECT_TRUE(a.IsLeader(At(2.9)));
}

TEST(ElectionTest, CandidateWaitsUntilLeaseIsUnchangedForItsDuration) {
  Election b("b", kShort);
  EXPECT_EQ(b.Decide(HeldBy("a", "1"), At(0)), Action::kWait);
  EXPECT_EQ(b.Decide(HeldBy("a", "1"), At(2.9)), Action::kWait);
  EXPECT_EQ(b.Decide(HeldBy("a", "2"), At(2.95)), Action::kWait);  // The holder has renewed the Lease.
  EXPECT_EQ(b.Decide(HeldBy("a", "2"), At(5.9)), Action::kWait);
  EXPECT_EQ(b.Decide(HeldBy("a", "2"), At(5.95)), Action::kTake);
}

TEST(ElectionTest, OldLeaderStopsBeforeNewLeaderTakesOver) {
  Election a("a", kShort);
  Election b("b", kShort);
  a.Succeeded(At(0));
  // In the worst case, b sees the renewal immediately. Its timer can never start earlier than that of a.
  EXPECT_EQ(b.Decide(HeldBy("a", "1"), At(0)), Action::kWait);
  for (double t = 0; t < 6; t += 0.1) {
    if (b.Decide(HeldBy("a", "1"), At(t)) == Action::kTake) {
      EXPECT_FALSE(a.IsLeader(At(t)));
      return;
    }
  }
  FAIL() << "The Lease was never acquired.";
}

TEST(ElectionTest, DefaultLimitsAreConsistent) {
  const ElectionTimeouts limits;
  EXPECT_LT(limits.renew_deadline, limits.lease);
  EXPECT_EQ(limits.lease, absl::Seconds(absl::ToInt64Seconds(limits.lease)));
  // Even with 20% of jitter, the leader can retry one failed renewal before it loses leadership.
  EXPECT_LT(limits.retry * 1.2 + limits.request(), limits.renew_deadline);
}

TEST(ElectionTest, AReleasedLeaseIsTakenAtOnce) {
  Election b("b", kShort);
  EXPECT_EQ(b.Decide(HeldBy("", "5"), At(0)), Action::kTake);
}

TEST(ElectionTest, LeaderStopsWhenItSeesAnotherHolder) {
  Election a("a", kShort);
  a.Succeeded(At(0));
  EXPECT_EQ(a.Decide(HeldBy("b", "2"), At(0.5)), Action::kWait);
  EXPECT_FALSE(a.IsLeader(At(0.5)));
}

TEST(ElectionTest, HonoursLongerLeaseDurationOfHolder) {
  Election b("b", kShort);
  const std::optional<Election::ObservedLease> seen = Election::ObservedLease{"a", "1", absl::Seconds(15)};
  EXPECT_EQ(b.Decide(seen, At(0)), Action::kWait);
  EXPECT_EQ(b.Decide(seen, At(14)), Action::kWait);
  EXPECT_EQ(b.Decide(seen, At(15)), Action::kTake);
}

}  // namespace
}  // namespace dohle::runtime
