#include "cli/cluster/health.h"

#include <gtest/gtest.h>

namespace dohle::cli {
namespace {

std::string ProblemKinds(const HealthObservation& observation) {
  std::string kinds;
  for (const HealthProblem& problem : FindHealthProblems(observation))
    kinds += fmt::format("{};", problem.kind);
  return kinds;
}

TEST(HealthTest, AReassignmentExcusesOnlyTheReplicasThatItAdds) {
  HealthObservation observation;
  auto& partition = observation.partitions[{"a", 0}];
  partition = {0, NodeId(1), {NodeId(1), NodeId(2), NodeId(3)}, {NodeId(1), NodeId(2)}};
  EXPECT_EQ(ProblemKinds(observation), "under_replicated;");
  observation.reassignments[{"a", 0}].adding = {NodeId(3)};
  EXPECT_EQ(ProblemKinds(observation), "");
  partition.isr.pop_back();
  EXPECT_EQ(ProblemKinds(observation), "under_replicated;");
}

TEST(HealthTest, ALongListOfPartitionsIsShortened) {
  HealthObservation observation;
  for (int32_t i = 0; i < 5; ++i) observation.partitions[{"a", i}].leader = kNoNode;
  EXPECT_EQ(FindHealthProblems(observation).at(0).text,
            "5 partitions have no leader: a-0, a-1, a-2 and 2 more.");
}

TEST(HealthTest, ALossIsAProblemUntilItIsAcknowledged) {
  HealthObservation observation;
  observation.losses = {{.topic = "a", .partition = 0}};
  EXPECT_EQ(ProblemKinds(observation), "lost_records;");
  observation.losses[0].acknowledged_ms = 1;
  EXPECT_EQ(ProblemKinds(observation), "");
}

TEST(HealthTest, ASilentVoterLagsEvenIfNoRecordWasWritten) {
  HealthObservation observation;
  observation.quorum.voters = {{NodeId(1), {}, 7, 50'000}, {NodeId(2), {}, 7, 40'000}};
  EXPECT_EQ(ProblemKinds(observation), "");
  --observation.quorum.voters[1].last_caught_up_ms;
  EXPECT_EQ(ProblemKinds(observation), "lagging_voter;");
}

TEST(HealthTest, ADirectoryOfUnknownSizeIsNotFull) {
  HealthObservation observation;
  observation.directories = {{.path = "/a"},
                             {.path = "/b", .online = false},
                             {.path = "/c", .total_bytes = 1 << 30, .usable_bytes = 1 << 20}};
  EXPECT_EQ(ProblemKinds(observation), "offline_log_dir;full_log_dir;");
}

}  // namespace
}  // namespace dohle::cli
