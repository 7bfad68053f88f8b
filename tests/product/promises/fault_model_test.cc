#include "tests/product/promises/fault_model.h"

#include <gtest/gtest.h>

namespace dohle::product::promises {
namespace {

std::set<NodeId> NodeIds(std::initializer_list<int32_t> ids) {
  std::set<NodeId> nodes;
  for (const int32_t id : ids) nodes.emplace(id);
  return nodes;
}

// The Cluster has four brokers, of which three vote. Only the last one has the partition "single-0".
Placement FourBrokers() {
  return {.partitions = {{"orders-0", {NodeIds({0, 1, 2}), NodeIds({0, 1, 2}), 3, 2}},
                         {"audit-0", {NodeIds({1, 2, 3}), NodeIds({1, 2, 3}), 3, 2}},
                         {"single-0", {NodeIds({3}), NodeIds({3}), 1, 1}}},
          .voters = NodeIds({0, 1, 2})};
}

Damage DamageTo(FaultKind kind, int32_t node, std::initializer_list<const char*> logs) {
  Damage damage{.kind = kind, .placement = FourBrokers()};
  for (const char* log : logs) damage.logs.emplace(NodeId(node), log);
  return damage;
}

TEST(FaultModelTest, TheDamagedReplicasOfEachPartitionDetermineTheTier) {
  using enum FaultKind;
  using enum Tier;
  constexpr const char* kMetadata = "__cluster_metadata-0";
  const struct {
    const char* name;
    std::vector<Damage> damages;
    Tier tier;
  } rows[] = {
      {"no damage", {}, kFirst},
      {"one node", {DamageTo(kEmptyDisk, 0, {"orders-0", kMetadata})}, kFirst},
      {"one replica twice",
       {DamageTo(kCorruptFiles, 0, {"orders-0"}), DamageTo(kEmptyDisk, 0, {"orders-0"})},
       kFirst},
      {"different partitions",
       {DamageTo(kCorruptFiles, 0, {"orders-0"}), DamageTo(kRemoveFiles, 1, {"audit-0"})},
       kFirst},
      {"a log outside of the assignment",
       {DamageTo(kEmptyDisk, 0, {"orders-0"}), DamageTo(kEmptyDisk, 3, {"orders-0", kMetadata})},
       kFirst},
      {"two replicas",
       {DamageTo(kEmptyDisk, 0, {"orders-0"}), DamageTo(kDeleteClaim, 1, {"orders-0"})},
       kSecond},
      {"an only replica", {DamageTo(kLoseNode, 3, {"single-0"})}, kSecond},
      {"two of three voters",
       {DamageTo(kRemoveFiles, 0, {kMetadata}), DamageTo(kRemoveFiles, 1, {kMetadata})},
       kSecond},
      {"one power cut", {DamageTo(kPowerCut, 0, {"orders-0", kMetadata})}, kFirst},
      {"two power cuts",
       {DamageTo(kPowerCut, 0, {"orders-0"}), DamageTo(kPowerCut, 1, {"orders-0"})},
       kUnflushed},
      {"a power cut and a lost volume",
       {DamageTo(kPowerCut, 0, {"orders-0"}), DamageTo(kEmptyDisk, 1, {"orders-0"})},
       kSecond},
      {"an object", {Damage{kCorruptObjects}}, kSecond},
  };
  for (const auto& row : rows) EXPECT_EQ(NameOf(TierOf(row.damages)), NameOf(row.tier)) << row.name;
}

TEST(FaultModelTest, ABrokerIsNeededOnlyByAPartitionThatIsJustWritable) {
  Placement placement = FourBrokers();
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(0), placement, {}), std::nullopt);
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(3), placement, {}), std::nullopt)
      << "An only replica must restart.";
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(0), placement, NodeIds({3})), std::nullopt);
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(0), placement, NodeIds({1})), "orders-0");
  placement.partitions["orders-0"].in_sync = NodeIds({0, 1});
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(0), placement, {}), "orders-0");
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(2), placement, {}), std::nullopt);
  placement.partitions["orders-0"].in_sync = NodeIds({0});
  EXPECT_EQ(FindPartitionThatNeeds(NodeId(0), placement, {}), std::nullopt) << "It refuses writes already.";
}

}  // namespace
}  // namespace dohle::product::promises
