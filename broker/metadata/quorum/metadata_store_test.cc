#include "broker/metadata/quorum/metadata_store.h"

#include <gtest/gtest.h>

#include "broker/metadata/metadata_log.h"
#include "broker/raft/divergence.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::metadata {
namespace {

// The node's older snapshots still exist. They must not affect a follower that continues from the end of the
// fetched snapshot.
TEST(MetadataStoreTest, IgnoresSnapshotsOlderThanFetchedSnapshot) {
  env::SimWorld world(1);
  env::FileSystem& files = world.AddNode("node").env().file_system;
  ASSERT_TRUE(files.CreateDirectories("/data").ok());
  MetadataStore store(files, "/data/__cluster_metadata-0");
  ASSERT_TRUE(store.Open(kafka::BrokerSettings(), 0).ok());
  const raft::OffsetAndEpoch own{Offset(10), LeaderEpoch(3)}, fetched{Offset(30), LeaderEpoch(6)};
  store.AddSnapshot(own);
  EXPECT_EQ(store.EarliestSnapshot(), own);
  store.AddSnapshot(fetched);
  ASSERT_TRUE(store.ResetLogToLatestSnapshot().ok());
  EXPECT_EQ(store.StartOffset(), fetched.offset);
  EXPECT_EQ(store.EarliestSnapshot(), fetched);
  const raft::FetchPosition next = CheckFetchPosition(store, fetched.offset, fetched.epoch);
  EXPECT_FALSE(next.snapshot || next.diverging);
  EXPECT_EQ(CheckFetchPosition(store, Offset(20), LeaderEpoch(6)).snapshot, fetched);
}

}  // namespace
}  // namespace dohle::metadata
