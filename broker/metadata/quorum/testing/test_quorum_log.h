// A test fixture with an open, empty QuorumLog of node 1 on a simulated disk.
#pragma once

#include <gtest/gtest.h>

#include "broker/metadata/quorum/quorum_log.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::metadata {

class QuorumLogFixture : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(options.file_system->CreateDirectories(options.log_dir).ok());
    ASSERT_TRUE(quorum_log.Open().ok());
    ASSERT_TRUE(quorum_log.repair().Finish().ok());  // The quorum is new.
  }

  env::SimWorld world{1};
  env::SimNode& sim_node = world.AddNode("node");
  env::Env& node = sim_node.env();
  MetadataLogOptions options{.file_system = &node.file_system,
                             .clock = &node.clock,
                             .blocking_pool = &node.blocking_pool,
                             .log_dir = "/data",
                             .node_id = NodeId(1)};
  QuorumLog quorum_log{options};
};

}  // namespace dohle::metadata
