// A test fixture for the parts of Raft. The local node has the id 1, and the voters are 1, 2 and 3.
#pragma once

#include "broker/raft/testing/test_raft_node.h"

namespace dohle::raft {

class MembershipFixture : public testing::Test {
 protected:
  void AppendRecords(std::initializer_list<int> epochs) {
    for (const int epoch : epochs) log.Append({LeaderEpoch(epoch), 0, std::nullopt});
  }

  SimLog log{Voters({1, 2, 3})};
  RaftConfig config{.local = VoterOf(1).key,
                    .voters = Voters({1, 2, 3}),
                    .local_endpoints = VoterOf(1).endpoints,
                    .log = &log};
  Membership membership{config};
};

}  // namespace dohle::raft
