#include "broker/controller/acls.h"

#include "broker/controller/request_limits.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

kafka::CreateAclsRequest AllowReading(const std::vector<std::string>& topics) {
  kafka::CreateAclsRequest request;
  for (const std::string& topic : topics)
    request.creations.push_back({2, std::string(topic), 3, "User:a", "*", 3, 3});
  return request;
}

kafka::DeleteAclsRequest DeleteEveryAcl(size_t filters) {
  kafka::DeleteAclsRequest request;
  request.filters.assign(filters, {1, std::nullopt, 1, std::nullopt, std::nullopt, 1, 1});
  return request;
}

// Apache Kafka can neither load two equal ACLs nor replay the removal of an ACL that does not exist.
TEST(Acls, WritesOneRecordForEachAcl) {
  testing::TestCluster cluster;
  cluster.Replay(CreateAcls(cluster.Context(), AllowReading({"a", "a"})).records);
  cluster.Replay(CreateAcls(cluster.Context(), AllowReading({"a", "b"})).records);
  EXPECT_EQ(cluster.image().acls.size(), 2u);
  const auto deletion = DeleteAcls(cluster.Context(), DeleteEveryAcl(2));
  EXPECT_EQ(deletion.records.size(), 2u);
  EXPECT_EQ(deletion.response.filter_results.at(1).matching_acls.size(), 2u);
  cluster.Replay(deletion.records);
  EXPECT_EQ(cluster.image().acls.size(), 0u);
}

TEST(Acls, RejectsTextThatOtherNodesWouldReadDifferently) {
  testing::TestCluster cluster;
  const auto decision =
      CreateAcls(cluster.Context(), AllowReading({"\xff", std::string(kMaxSecurityFieldBytes + 1, 'a')}));
  EXPECT_TRUE(decision.records.empty());
  for (const auto& result : decision.response.results)
    EXPECT_EQ(result.error_code, kafka::ToCode(ErrorCode::kInvalidRequest));
}

TEST(Acls, DeletesNothingIfTheFiltersMatchTooMuch) {
  testing::TestCluster cluster;
  cluster.Replay(CreateAcls(cluster.Context(), AllowReading({"a", "b"})).records);
  const auto decision = DeleteAcls(cluster.Context(), DeleteEveryAcl(kMaxRecordsPerRequest / 2 + 1));
  EXPECT_TRUE(decision.records.empty());
  EXPECT_EQ(decision.response.filter_results.at(0).error_code, kafka::ToCode(ErrorCode::kInvalidRequest));
}

}  // namespace
}  // namespace dohle::controller
