#include "operator/k8s/namespace_shares.h"

#include <gtest/gtest.h>

#include <deque>
#include <nlohmann/json.hpp>

#include "lib/env/sim/sim_world.h"
#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

class NamespaceSharesTest : public ::testing::Test {
 protected:
  static constexpr size_t kMiB = 1 << 20;

  // Charges objects of 100 KB until one is refused, and returns their number.
  int Fill(const Resource& kind, const std::string& ns) {
    Json object = NewObject(kind, {ns, "x"});
    object["data"] = std::string(100'000, 'x');
    int count = 0;
    while (shares_.ChargeObject(kind, object, charges_.emplace_back()).ok()) ++count;
    return count;
  }

  env::SimWorld world_{1};
  NamespaceShares shares_{world_.AddNode("operator").env().clock, 64 * kMiB};
  std::deque<ClientCharge> charges_;
};

TEST_F(NamespaceSharesTest, AFloodLeavesRoomForRevocationsAndForOtherNamespaces) {
  const int flood = Fill(kConfigMaps, "a");
  EXPECT_TRUE(shares_.ChargeResponse("a/main", "broker", kMiB).ok());
  EXPECT_GT(Fill(kPods, "a"), 10);
  EXPECT_LE(shares_.used_by("a"), shares_.share());
  EXPECT_EQ(Fill(kConfigMaps, "b"), flood);
  EXPECT_GT(Fill(kConfigMaps, "c"), 10);
}

TEST_F(NamespaceSharesTest, TheLargestResponseOfEachSourceStaysChargedUntilItsOwnerIsGone) {
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(shares_.ChargeResponse("a/one", "broker", 10 * kMiB).ok());
  EXPECT_TRUE(shares_.ChargeResponse("a/one", "other", 10 * kMiB).ok());
  world_.RunFor(absl::Minutes(5));
  EXPECT_TRUE(absl::IsResourceExhausted(shares_.ChargeResponse("a/two", "broker", 20 * kMiB)));
  EXPECT_EQ(shares_.RefusingResponses(), std::vector<std::string>{"a"});
  EXPECT_TRUE(shares_.ChargeResponse("a/one", "moved", 20 * kMiB).ok());
  shares_.RetainOwners([](const std::string& owner) { return owner == "a/two"; });
  EXPECT_TRUE(shares_.ChargeResponse("a/two", "broker", 20 * kMiB).ok());
}

TEST_F(NamespaceSharesTest, LargeResponsesLeaveRoomForNewObjects) {
  for (size_t bytes = 2 * kMiB; shares_.ChargeResponse("a/main", "broker", bytes).ok();) bytes += kMiB;
  EXPECT_GT(Fill(kTopics, "a"), 10);
}

TEST_F(NamespaceSharesTest, AReasonCountsOnlyForTheReadersOfItsKind) {
  using Cause = NamespaceShares::Cause;
  shares_.Ignore("a", "topics", {Cause::kListing, "they are being listed"});
  EXPECT_TRUE(shares_.IsListing("a"));
  shares_.Ignore("a", "topics", {Cause::kExceeded, "one is too large"});
  EXPECT_FALSE(shares_.IsListing("a"));
  EXPECT_NE(shares_.WhyIgnored("a", {"users"}).find("one is too large"), std::string::npos);
  EXPECT_EQ(shares_.WhyIgnored("a", {"topics"}), "");
}

TEST_F(NamespaceSharesTest, OnlyTheBusyStreamPauses) {
  EXPECT_EQ(shares_.Pace("a", false, 64 * kMiB), absl::ZeroDuration());
  EXPECT_EQ(shares_.Pace("a", false, 32 * kMiB), absl::Seconds(1));
  EXPECT_EQ(shares_.Pace("a", true, kMiB), absl::ZeroDuration());
  EXPECT_EQ(shares_.Pace("b", false, kMiB), absl::ZeroDuration());
}

}  // namespace
}  // namespace dohle::k8s
