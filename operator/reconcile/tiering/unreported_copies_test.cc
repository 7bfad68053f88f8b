#include "operator/reconcile/tiering/unreported_copies.h"

#include <gtest/gtest.h>

namespace dohle::reconcile {
namespace {

// Observes the only partition on the broker `host`, and returns the number of copies on broker 0, or -1.
int32_t CopiesOfFirstBroker(UnreportedCopies& copies, int32_t host, bool down,
                            const std::set<NodeId>& recorded = {}) {
  Topology topology;
  BrokerInfo& broker = topology.brokers.emplace_back();
  broker.id = NodeId(0);
  broker.fenced = down;
  if (!down) broker.unverified_copies = 0;
  topology.topics.emplace_back().id = Uuid(1, 2);
  topology.partitions.emplace_back().replicas.push_back(NodeId(host));
  copies.Observe(recorded, &topology);
  return topology.brokers[0].unverified_copies.value_or(-1);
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
