#include "lib/recovery/proposal.h"

#include <gtest/gtest.h>

namespace dohle::recovery {
namespace {

// Returns a node of a quorum whose voters are the nodes below `voters`.
Report Intact(int32_t id, int32_t epoch, int64_t end, int32_t voters = 3) {
  Report node{.cluster_id = "c",
              .node = id,
              .directory = "d" + std::to_string(id),
              .controller = true,
              .last_epoch = epoch,
              .end_offset = end};
  for (int32_t voter = 0; voter < voters; ++voter) node.voters[voter] = "d" + std::to_string(voter);
  return node;
}

Report Emptied(int32_t id) { return {.node = id, .directory = "new", .controller = true, .abstains = true}; }

TEST(ProposalTest, RefusesWhileAQuorumExistsOrCanForm) {
  Report leader = Intact(0, 1, 10);
  leader.leads = true;
  EXPECT_FALSE(Propose({leader}, {}, 0).ok());
  EXPECT_FALSE(Propose({Intact(0, 1, 10), Intact(1, 1, 5), Emptied(2)}, {}, 0).ok());
}

TEST(ProposalTest, RefusesWithoutASurvivor) {
  EXPECT_FALSE(Propose({}, {0}, 0).ok());
  EXPECT_FALSE(Propose({Emptied(0), Emptied(1)}, {}, 0).ok());
}

TEST(ProposalTest, ANodeWithAnotherDirectoryCannotVote) {
  Report replaced = Intact(1, 1, 10);
  replaced.directory = "new";
  EXPECT_TRUE(Propose({Intact(0, 1, 10), replaced}, {}, 0).ok());
}

TEST(ProposalTest, ChoosesTheNewestLog) {
  const auto survivor = [](const std::vector<Report>& nodes) {
    return Propose(nodes, {}, 0).value().request.survivor;
  };
  EXPECT_EQ(survivor({Intact(0, 1, 99, 5), Intact(1, 2, 50, 5)}), 1);
  EXPECT_EQ(survivor({Intact(0, 1, 10), Intact(7, 1, 11)}), 7);
  EXPECT_EQ(survivor({Intact(0, 9, 10), Intact(7, 1, kGenerationOffsets)}), 7);
}

TEST(ProposalTest, SilentVotersMayStillCompleteAMajority) {
  EXPECT_TRUE(Propose({Intact(0, 1, 10), Emptied(1)}, {}, 0).value().may_return);
  EXPECT_FALSE(Propose({Intact(0, 1, 10), Emptied(1), Emptied(2)}, {3}, 0).value().may_return);
}

TEST(ProposalTest, ListsThePartitionsWithoutASurvivingReplica) {
  Report survivor = Intact(0, 1, 10);
  const auto lists = [&](std::string_view text) {
    return Propose({survivor, Emptied(1)}, {}, 0).value().description.find(text) != std::string::npos;
  };
  EXPECT_TRUE(lists("it is unknown which have survived"));
  survivor.placements = std::vector<Placement>{{"safe", 0, {0, 1}, {0}}};
  EXPECT_TRUE(lists("Every partition has a surviving replica"));
  const std::vector<Placement> placements{{"__x", 0, {1}, {1}},
                                          {"a", 2, {1, 2}, {1}},
                                          {"a", 0, {2}, {}},
                                          {"b", 1, {0, 1}, {1}},
                                          {"safe", 0, {0}, {0}}};
  std::string page;
  for (const Placement& placement : placements) page += Encode(placement);
  page += EncodeEndOfPlacements(placements.size());
  survivor.placements = ParsePlacements(page);
  EXPECT_TRUE(
      lists("3 partitions have no surviving replica:\n  a: 0, 2\n  __x: 0\n"
            "1 partition has only surviving replicas that may lack records:\n  b: 1\n"));
  EXPECT_FALSE(lists("safe"));
  EXPECT_FALSE(ParsePlacements(page.substr(0, page.find('\n') + 1))) << "the page is incomplete";
}

TEST(ProposalTest, ARequestAppliesOnlyToTheApprovedLog) {
  const Request request = Propose({Intact(0, 1, 10)}, {}, 0).value().request;
  EXPECT_TRUE(request.Promotes(Intact(0, 1, 10)));
  EXPECT_FALSE(request.Promotes(Intact(0, 1, 11)));
  EXPECT_FALSE(request.Promotes(Intact(1, 1, 10)));
  EXPECT_FALSE(request.Supersedes(0));
}

TEST(ProposalTest, MessagesSurviveEncoding) {
  const Request request = Propose({Intact(0, 1, 10), Emptied(1)}, {}, 4).value().request;
  EXPECT_EQ(ParseRequest(Encode(request)), request);
  EXPECT_EQ(ParseReport(Encode(Intact(0, 1, 10))), Intact(0, 1, 10));
  EXPECT_FALSE(ParseRequest(Encode(Request{.generation = INT64_MAX})));
  EXPECT_FALSE(ParseRequest("generation=1"));
  EXPECT_FALSE(ParseReport(""));
}

}  // namespace
}  // namespace dohle::recovery
