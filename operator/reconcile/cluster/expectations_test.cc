#include "operator/reconcile/cluster/expectations.h"

#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"

namespace dohle::reconcile {
namespace {

class ExpectationsTest : public testing::Test {
 protected:
  void Show(const std::string& version, bool deleting = false) {
    k8s::ObjectMeta meta;
    meta.resource_version = version;
    if (deleting) meta.deletion_time_ms = 1;
    expected_.Seen(k8s::kPods, kPod, &meta);
  }
  void ShowGone() { expected_.Seen(k8s::kPods, kPod, nullptr); }
  void Answer(const std::string& version) { expected_.Expect(k8s::kPods, kPod, version); }
  bool pending() const { return expected_.Pending(k8s::kPods, kPod); }

  const k8s::ObjectName kPod{"ns", "pod"};
  env::SimWorld world_{1};
  Expectations expected_{world_.AddNode("operator").env().clock};
};

TEST_F(ExpectationsTest, WaitsForWrittenVersion) {
  Show("5");
  Answer("7");
  EXPECT_TRUE(pending());
  Show("6");  // This is an earlier change by another client.
  EXPECT_TRUE(pending());
  Show("7");
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, DoesNotWaitIfWatchEventCameFirst) {
  Show("7");
  Answer("7");
  EXPECT_FALSE(pending());
  Show("10");  // The scheduler's change arrives before the response.
  Answer("9");
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, AcceptsLaterVersion) {
  Answer("9");
  Show("10");
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, ADeletionIsSeenOnceItIsUnderWay) {
  Show("5");
  Answer(Expectations::kGone);
  EXPECT_TRUE(pending());
  Show("6", /*deleting=*/true);
  EXPECT_FALSE(pending());
  Answer(Expectations::kGone);
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, DoesNotWaitForDeletedObject) {
  Answer("7");
  EXPECT_TRUE(pending());
  ShowGone();
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, ALostWatchIsWaitedForTenSeconds) {
  Answer("7");
  world_.RunFor(kExpectationPatience - absl::Milliseconds(1));
  EXPECT_TRUE(pending());
  world_.RunFor(absl::Milliseconds(1));
  EXPECT_FALSE(pending());
}

TEST_F(ExpectationsTest, ErasesExpiredEntries) {
  expected_.Expect(k8s::kPods, {"ns", "other"}, "3");
  world_.RunFor(kExpectationPatience);
  Answer("7");
  EXPECT_EQ(expected_.size(), 1U);
}

}  // namespace
}  // namespace dohle::reconcile
