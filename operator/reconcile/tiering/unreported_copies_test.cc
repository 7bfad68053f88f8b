#include "operator/reconcile/tiering/unreported_copies.h"

#include <gtest/gtest.h>

#include <optional>

namespace dohle::reconcile {
namespace {

// Observes the only partition on the broker `host`, and returns broker 0, which is down unless it has a `report`.
BrokerInfo ObserveFirstBroker(UnreportedCopies& copies, int32_t host, std::optional<int32_t> report,
                              int64_t now_ms = 0, const std::set<NodeId>& recorded = {}) {
  Topology topology;
  BrokerInfo& broker = topology.brokers.emplace_back();
  broker.id = NodeId(0);
  broker.fenced = !report;
  broker.unverified_copies = report;
  topology.topics.emplace_back().id = Uuid(1, 2);
  topology.partitions.emplace_back().replicas.push_back(NodeId(host));
  copies.Observe(recorded, now_ms, &topology);
  return topology.brokers[0];
}

// Returns the number of copies on broker 0, or -1.
int32_t CopiesOfFirstBroker(UnreportedCopies& copies, int32_t host, bool down,
                            const std::set<NodeId>& recorded = {}) {
  const std::optional<int32_t> report = down ? std::nullopt : std::optional<int32_t>(0);
  return ObserveFirstBroker(copies, host, report, 0, recorded).unverified_copies.value_or(-1);
}

TEST(UnreportedCopiesTest, OnlyABrokerThatWasWatchedSinceAReportWithoutCopiesIsCleared) {
  UnreportedCopies copies;
  EXPECT_FALSE(ObserveFirstBroker(copies, 0, std::nullopt).kept_replicas) << "the operator has restarted";
  ObserveFirstBroker(copies, 0, 0);
  EXPECT_TRUE(ObserveFirstBroker(copies, 0, std::nullopt, 30'000).kept_replicas);
  ObserveFirstBroker(copies, 0, 0, 30'000);
  EXPECT_FALSE(ObserveFirstBroker(copies, 0, std::nullopt, 100'000).kept_replicas);
  ObserveFirstBroker(copies, 0, 2, 100'000);
  EXPECT_FALSE(ObserveFirstBroker(copies, 0, std::nullopt, 100'000).kept_replicas);
}

TEST(UnreportedCopiesTest, AMoveJustBeforeAFailureCountsUntilTheClaimsRecordIt) {
  UnreportedCopies copies;
  EXPECT_EQ(CopiesOfFirstBroker(copies, 0, /*down=*/false), 0);
  for (int pass = 0; pass < 2; ++pass) EXPECT_EQ(CopiesOfFirstBroker(copies, 1, /*down=*/true), 1);
  EXPECT_EQ(CopiesOfFirstBroker(copies, 1, /*down=*/true, {NodeId(0)}), -1);
  EXPECT_EQ(CopiesOfFirstBroker(copies, 1, /*down=*/true), -1) << "the user has removed the record";
}

TEST(UnreportedCopiesTest, AMoveAfterTheFailureLeavesNoCopy) {
  UnreportedCopies copies;
  EXPECT_EQ(CopiesOfFirstBroker(copies, 0, /*down=*/false), 0);
  EXPECT_EQ(CopiesOfFirstBroker(copies, 0, /*down=*/true), -1);
  EXPECT_EQ(CopiesOfFirstBroker(copies, 1, /*down=*/true), -1);
}

}  // namespace
}  // namespace dohle::reconcile
