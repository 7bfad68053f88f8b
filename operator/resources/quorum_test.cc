#include "operator/resources/quorum.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "lib/base/uuid.h"
#include "operator/resources/names.h"

namespace dohle::resources {
namespace {

constexpr char kUid[] = "0f0e0d0c-0b0a-4908-8706-050403020100";

TEST(QuorumTest, ChoosesOneThreeOrFiveVoters) {
  const std::vector<int32_t> voters = {1, 1, 3, 3, 3, 3, 5, 5};
  for (int32_t brokers = 1; brokers <= 8; ++brokers)
    EXPECT_EQ(DefaultVoterCount(brokers), voters[static_cast<size_t>(brokers - 1)]) << brokers;
  EXPECT_EQ(DefaultVoterCount(100), 5);
}

TEST(QuorumTest, AllBrokersOfANewQuorumAreControllers) {
  const Quorum quorum = NewQuorum(kUid, 3);
  EXPECT_EQ(quorum.initial_voters, (std::vector<int32_t>{0, 1, 2}));
  EXPECT_FALSE(quorum.formed);
  EXPECT_TRUE(quorum.IsController(7));
  EXPECT_FALSE(quorum.IsInitialVoter(3));
}

TEST(QuorumTest, InitialVotersHaveDistinctDirectoryIds) {
  std::set<std::string> seen;
  for (const char* cluster : {"Dw4NDAsKSQiHBgUEAwIBAA", "Dw4NDAsKSQiHBgUEAwIBAQ"}) {
    for (int32_t id = 0; id < 100; ++id) {
      const std::string directory = InitialVoterDirectoryId(cluster, id);
      EXPECT_TRUE(Uuid::Parse(directory) && !directory.starts_with('-')) << directory;
      EXPECT_TRUE(seen.insert(directory).second) << directory;
    }
  }
  // The id must be the same in every build, because an initial voter may restart before it is formatted.
  EXPECT_EQ(InitialVoterDirectoryId("Dw4NDAsKSQiHBgUEAwIBAA", 0), "x_jL2o_sRJCFLyumb83YHQ");
}

TEST(QuorumTest, IdsAreReadAndWritten) {
  EXPECT_EQ(ParseIds("0, 2,17"), (std::vector<int32_t>{0, 2, 17}));
  EXPECT_EQ(ParseIds(""), (std::vector<int32_t>{}));
  EXPECT_EQ(ParseIds("x,-1,3y,100,999,1009,,4"), (std::vector<int32_t>{4}));
  EXPECT_EQ(ParseIds("1000,1008"), (std::vector<int32_t>{1000, 1008})) << "dedicated controllers";
  EXPECT_EQ(IdsText({0, 2, 17}), "0,2,17");
}

TEST(QuorumTest, ClusterIdIsDerivedFromUid) {
  EXPECT_EQ(NewQuorum(kUid, 3).cluster_id, "Dw4NDAsKSQiHBgUEAwIBAA");
  EXPECT_NE(NewQuorum("0f0e0d0c-0b0a-4908-8706-050403020101", 3).cluster_id, "Dw4NDAsKSQiHBgUEAwIBAA");
  // These uids would give an id with a leading dash or a reserved id, or they are not UUIDs at all.
  for (const char* uid : {"f8000000-0000-4000-8000-000000000000", "00000000-0000-0000-0000-000000000000", "",
                          "x", "0f0e0d0c-0b0a-4908-8706-05040302010000"}) {
    const std::string id = NewQuorum(uid, 3).cluster_id;
    EXPECT_TRUE(Uuid::Parse(id)) << id;
    EXPECT_FALSE(id.starts_with('-')) << id;
  }
}

TEST(QuorumTest, RoundTripsThroughAnnotationsAndRejectsInvalidOnes) {
  const auto read = [](const k8s::Json& annotations) {
    const k8s::Json claim = {{"metadata", {{"name", "c"}, {"namespace", "n"}, {"annotations", annotations}}}};
    return ReadQuorum(*k8s::ReadMeta(claim));
  };
  Quorum quorum = NewQuorum(kUid, 3);
  EXPECT_EQ(read(QuorumAnnotations(quorum)), quorum);
  quorum.formed = true;
  EXPECT_EQ(read(QuorumAnnotations(quorum)), quorum);
  Quorum dedicated = NewQuorum(kUid, 3, api::kFirstControllerId);
  EXPECT_TRUE(dedicated.dedicated && dedicated.IsInitialVoter(1002) && !dedicated.IsInitialVoter(0));
  EXPECT_TRUE(dedicated.IsController(1000) && !dedicated.IsController(0));
  EXPECT_EQ(read(QuorumAnnotations(dedicated)), dedicated);
  dedicated.dedicated = false;
  EXPECT_EQ(read(QuorumAnnotations(dedicated)), dedicated);
  EXPECT_TRUE(dedicated.IsController(1000) && dedicated.IsController(0));
  EXPECT_EQ(read({{std::string(kClusterIdAnnotation), quorum.cluster_id}}), std::nullopt);
  EXPECT_EQ(read({{std::string(kInitialVotersAnnotation), "0,1,2"}}), std::nullopt);
  EXPECT_EQ(read(k8s::Json::object()), std::nullopt);
}

}  // namespace
}  // namespace dohle::resources
