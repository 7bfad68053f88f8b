#include "operator/reconcile/decide/volumes/volume_replacement.h"

#include <fmt/core.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "operator/reconcile/common/kafka/testing/test_topology.h"
#include "operator/reconcile/decide/plan/safety.h"
#include "operator/reconcile/decide/volumes/testing/test_claims.h"

namespace dohle::reconcile {
namespace {

constexpr NodeId k0{0}, k1{1}, k2{2};
const std::vector<int32_t> kThree = {0, 1, 2};

VolumeReplacement Case(int32_t broker, bool in_progress = false) {
  return {broker, "class", 1000, in_progress};
}

std::string Plan(const std::vector<VolumeReplacement>& cases, const Topology* topology,
                 const std::vector<int32_t>& members = kThree,
                 const std::optional<std::string>& hold = std::nullopt) {
  const VolumeReplacementPlan plan = PlanVolumeReplacements(cases, members, topology, hold);
  std::string text;
  if (plan.node) text += fmt::format("{}: {}\n", *plan.node, plan.current.reason);
  for (const auto& waiting : plan.waiting) {
    text += fmt::format("{}: {} | {}{}\n", waiting.node, waiting.reason, waiting.obstacle.text,
                        waiting.obstacle.kind == Obstacle::Kind::kBrief ? "" : " (permanent)");
  }
  return text;
}

std::string RefusalOf(Intent intent, const Topology& topology, NodeId id) {
  return Judge(intent, {.id = id}, &topology).value_or(Obstacle{}).text;
}
std::string StopBlocker(const Topology& topology, NodeId id) {
  return DrainBlocker(topology, id).value_or(RefusalOf(Intent::kStopDrained, topology, id));
}

TEST(VolumeReplacementTest, ReportsWhyVolumeMustBeReplaced) {
  const auto why = [](const std::string& storage_class, const std::string& size, const Claim& claim) {
    api::StorageVolume volume;
    volume.size = size;
    if (!storage_class.empty()) volume.storage_class_name = storage_class;
    return ReplacementReason(volume, claim, DesiredVolumeSize(volume, std::nullopt, claim, {}));
  };
  const Claim slow = TestClaim("10Gi", R"({"spec":{"storageClassName":"slow"}})");
  EXPECT_EQ(why("slow", "10Gi", slow), "");
  EXPECT_EQ(why("", "10Gi", slow), "") << "any storage class is acceptable";
  EXPECT_EQ(why("slow", "20Gi", slow), "");
  EXPECT_EQ(why("fast", "20Gi", slow), "volume data must change from storage class slow to fast");
  EXPECT_EQ(why("fast", "10Gi", TestClaim("10Gi")),
            "volume data must change from storage class none to fast");
  EXPECT_EQ(why("slow", "5Gi", slow), "volume data must shrink from its size of 10Gi");
}

TEST(VolumeReplacementTest, ReplacesOneBrokerAtATimeWithActiveControllerLast) {
  TestTopology topology({0, 1, 2});
  const Topology& seen = *topology;
  EXPECT_EQ(Plan({Case(0), Case(1), Case(2)}, &seen),
            "1: class\n"
            "2: class | the volumes of broker 1 are replaced first\n"
            "0: class | the volumes of broker 1 are replaced first\n");
  EXPECT_EQ(Plan({Case(0), Case(1), Case(2, true)}, &seen),
            "2: class\n"
            "1: class | the volumes of broker 2 are replaced first\n"
            "0: class | the volumes of broker 2 are replaced first\n")
      << "a replacement in progress continues";
  EXPECT_EQ(Plan({Case(0)}, &seen), "0: class\n");
  EXPECT_EQ(Plan({}, &seen), "");
}

TEST(VolumeReplacementTest, WaitsWhileClusterIsUnstable) {
  EXPECT_EQ(Plan({Case(1)}, nullptr),
            "1: class | no broker answers, so the operator cannot check where the replicas are\n");
  EXPECT_EQ(Plan({Case(1, true)}, nullptr), "1: class\n")
      << "a replacement in progress is recognized without a topology";
  TestTopology away({0, 1, 2});
  EXPECT_EQ(Plan({Case(1)}, &*away, kThree, "brokers leave"), "1: class | brokers leave\n");
  EXPECT_EQ(Plan({Case(1, true)}, &*away, kThree, "brokers leave"), "1: class | brokers leave\n");
  EXPECT_EQ(Plan({Case(1)}, &*away, {0, 1, 2, 3}), "1: class | broker 3 is not serving\n");
  away.Fence(2);
  EXPECT_EQ(Plan({Case(1)}, &*away), "1: class | broker 2 is not serving\n");
  TestTopology closed({0, 1, 2});
  closed.Cordon(2);
  EXPECT_EQ(Plan({Case(1)}, &*closed), "1: class | broker 2 is still cordoned\n");
  TestTopology behind({0, 1, 2});
  behind.Topic("t", {{0, 1}});
  behind->partitions[0].in_sync = {k0};
  EXPECT_EQ(Plan({Case(2)}, &*behind), "2: class | partition t-0 has replicas that are not in sync\n");
  TestTopology moving({0, 1, 2});
  moving.Topic("t", {{0, 1}});
  moving->partitions[0].adding = {k1};
  EXPECT_EQ(Plan({Case(2)}, &*moving), "2: class | partitions are being reassigned, such as t-0\n");
  TestTopology voter({0, 1, 2});
  voter.SetLag(1, 60'000);
  EXPECT_EQ(Plan({Case(2)}, &*voter), "2: class | voter 1 has not caught up with the quorum leader\n");
}

TEST(VolumeReplacementTest, ReportsPermanentObstaclesWithRemedy) {
  TestTopology alone({0});
  EXPECT_EQ(Plan({Case(0)}, &*alone, {0}),
            "0: class | there is no other broker to hold the replicas during the replacement; add a broker, "
            "or revert the storage change (permanent)\n");
  EXPECT_EQ(Plan({{.node = 0, .reason = "deleted", .discarded = true}}, &*alone, {0}),
            "0: deleted | there is no other broker to hold the replicas during the replacement; add a broker"
            " (permanent)\n");
  TestTopology strict({0, 1, 2});
  strict.Topic("t", {{0, 1, 2}});
  EXPECT_EQ(Plan({Case(1)}, &*strict), "1: class\n") << "the replicas are copied back to the same broker";
  TestTopology refilling = strict;
  refilling->topics[0].min_in_sync_replicas = 2;
  refilling->partitions[0].in_sync = {k1, k2};
  EXPECT_EQ(Plan({Case(1)}, &*refilling), "1: class | partition t-0 has replicas that are not in sync\n");
  strict->topics[0].min_in_sync_replicas = 3;
  EXPECT_EQ(Plan({Case(1)}, &*strict),
            "1: class | partition t-0 would have 2 in-sync replicas while the broker is down, fewer than its "
            "min.insync.replicas of 3, and no other broker can take its replica; add a broker, or revert the "
            "storage change (permanent)\n");
  TestTopology large({0, 1, 2});
  large.Topic("t", {{1, 2}});
  large->partitions[0].bytes = 900;
  EXPECT_EQ(Plan({Case(1)}, &*large),
            "1: class | the broker holds 900 B, more than 85 % of the new size of 1000; request a larger "
            "size, or reduce the retention of topics (permanent)\n");
  large->partitions[0].bytes = 800;
  for (const int32_t id : kThree) large.Broker(id).disk_bytes = 1000, large.Broker(id).disk_free_bytes = 500;
  EXPECT_EQ(Plan({Case(1)}, &*large),
            "1: class | 800 B must move to the other brokers, which have room for only 700 B; enlarge their "
            "volumes, or add a broker (permanent)\n");
}

TEST(VolumeReplacementTest, StopsBrokerOnlyWhenNothingDependsOnIt) {
  TestTopology topology({0, 1, 2});
  topology.Topic("two", {{1, 2}}).Topic("three", {{0, 1, 2}});
  EXPECT_EQ(StopBlocker(*topology, k1), "the broker has not been cordoned yet");
  topology.Cordon(1);
  EXPECT_EQ(StopBlocker(*topology, k1), "1 replica must still move to other brokers");
  topology->partitions[0].adding = {k0};
  EXPECT_EQ(StopBlocker(*topology, k1), "the brokers are still copying 1 replica");
  topology->partitions[0].adding = {};
  topology->partitions[0].replicas = topology->partitions[0].in_sync = {k0, k2};
  EXPECT_EQ(StopBlocker(*topology, k1), "");
  topology->partitions[1].in_sync = {k1};
  EXPECT_EQ(StopBlocker(*topology, k1),
            "partition three-0 has no other in-sync replica, and no other broker can take its replica");
  EXPECT_TRUE(MustStartAgain({.id = k1}, *topology));
  topology->partitions[1].in_sync = {k0, k1, k2};
  EXPECT_FALSE(MustStartAgain({.id = k1}, *topology));
  topology.SetLag(0, 60'000);
  EXPECT_EQ(StopBlocker(*topology, k1),
            "the quorum would lose its majority without this broker, with only 1 of 3 voters caught up");
}

TEST(VolumeReplacementTest, WaitsForSubstituteVoter) {
  TestTopology topology({0, 1, 2, 3}, {0, 1, 2});
  topology.Cordon(1);
  EXPECT_EQ(StopBlocker(*topology, k1), "another broker must first replace this one as a voter");
  topology.Fence(3);
  EXPECT_EQ(StopBlocker(*topology, k1), "");
}

TEST(VolumeReplacementTest, DeletesVolumesOnlyWhenNoPartitionNeedsThem) {
  TestTopology topology({0, 1, 2});
  topology.Topic("three", {{0, 1, 2}});
  topology.Cordon(1);
  EXPECT_EQ(RefusalOf(Intent::kReleaseVolumes, *topology, k1),
            "the controller has not fenced the broker yet");
  topology.Fence(1);
  EXPECT_EQ(RefusalOf(Intent::kReleaseVolumes, *topology, k1),
            "partition three-0 still depends on the broker's replica")
      << "the replica is still listed as in sync";
  topology->partitions[0].in_sync = {k0, k2};
  EXPECT_EQ(RefusalOf(Intent::kReleaseVolumes, *topology, k1), "");
  topology->partitions[0].in_sync = {};
  EXPECT_EQ(RefusalOf(Intent::kReleaseVolumes, *topology, k1),
            "partition three-0 still depends on the broker's replica");
}

TEST(FailedVolumeReplacementTest, NeedsTheUserIfTheBrokerCannotReportItsCopies) {
  const Topology observed{};
  VolumeReplacement request;
  request.reason = "the user requests new volumes";
  request.last_copy = resources::LastCopy::kPossible;
  request.replaces_failed_volume = true;
  const VolumeReplacementPlan plan = PlanVolumeReplacements({request}, {0, 1, 2}, &observed, std::nullopt);
  ASSERT_EQ(plan.waiting.size(), 1u);
  EXPECT_EQ(plan.waiting[0].obstacle.kind, Obstacle::Kind::kNeedsUser);
  EXPECT_NE(plan.waiting[0].obstacle.text.find("spec.healing.mode"), std::string::npos);
}

}  // namespace
}  // namespace dohle::reconcile
