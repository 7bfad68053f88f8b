#include "broker/controller/scram_credentials.h"

#include "absl/strings/escaping.h"
#include "broker/controller/api_error.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

kafka::AlterUserScramCredentialsRequest SetCredential(std::string user, int8_t mechanism = 1) {
  kafka::AlterUserScramCredentialsRequest request;
  request.upsertions.push_back({std::move(user), mechanism, 4096, "salt", "password"});
  return request;
}

// Applies the request and returns the error of its first user.
ErrorCode AlterCredentials(testing::TestCluster& cluster,
                           const kafka::AlterUserScramCredentialsRequest& request) {
  const auto decision = AlterUserScramCredentials(cluster.Context(), request);
  cluster.Replay(decision.records);
  return static_cast<ErrorCode>(decision.response.results.at(0).error_code);
}

// The expected values were computed with Python's hmac and hashlib modules.
TEST(ScramCredentials, StoresTheKeysOfRfc5802) {
  testing::TestCluster cluster;
  const auto keys = [&](int8_t mechanism) {
    const auto request = SetCredential("u", mechanism);
    const auto decision = AlterUserScramCredentials(cluster.Context(), request);
    const auto& record = std::get<kafka::UserScramCredentialRecord>(decision.records.at(0).record);
    return absl::BytesToHexString(std::string(record.stored_key.view())) +
           absl::BytesToHexString(std::string(record.server_key.view()));
  };
  EXPECT_EQ(keys(1),
            "4c9ea20c26d87b21da5268f16f0a5bebdae177bc989bef11997975d9f9283a50"
            "6521087318b5ff20e00576f8f5da0e32bc88452017d7027e1d4b7dc07398188e");
  EXPECT_EQ(keys(2),
            "bec78a2311684ed1f09a646d91a7f47399d1ad8bca7ca3d6016218eebde2ec05"
            "cecfd46135b7dd2808e3071cb8ade780248387d1cde0af38ff24d9af8f8a4b7a"
            "3b6ab8ba140ae50512f12f8d8134092886cce2525446cd5327e8d50183371b20"
            "3f56ae48ec375d8d206a286027310769369405cc17716ac30c4177b8e07196d2");
}

// Apache Kafka's controller cannot replay the removal of a credential that does not exist.
TEST(ScramCredentials, RemovesOnlyAnExistingCredential) {
  testing::TestCluster cluster;
  kafka::AlterUserScramCredentialsRequest removal;
  removal.deletions.push_back({"u", 1});
  EXPECT_EQ(AlterCredentials(cluster, SetCredential("u")), ErrorCode::kNone);
  EXPECT_EQ(AlterCredentials(cluster, removal), ErrorCode::kNone);
  EXPECT_TRUE(cluster.image().others.empty());
  EXPECT_EQ(AlterCredentials(cluster, removal), ErrorCode::kResourceNotFound);
}

TEST(ScramCredentials, NeedsAMetadataVersionThatHasTheRecord) {
  testing::TestCluster cluster(*metadata::MetadataVersionByName("3.5-IV1"), /*elr=*/false);
  EXPECT_EQ(AlterCredentials(cluster, SetCredential("u")), ErrorCode::kUnsupportedVersion);
}

TEST(ScramCredentials, LimitsTheSizeOfTheMetadata) {
  testing::TestCluster cluster;
  EXPECT_EQ(AlterCredentials(cluster, SetCredential(std::string(kMaxSecurityFieldBytes + 1, 'u'))),
            ErrorCode::kUnacceptableCredential);
  for (size_t i = 0; i < kMaxSecurityRecords; ++i)
    ASSERT_EQ(AlterCredentials(cluster, SetCredential(std::to_string(i))), ErrorCode::kNone);
  EXPECT_EQ(AlterCredentials(cluster, SetCredential("new")), ErrorCode::kPolicyViolation);
  EXPECT_EQ(AlterCredentials(cluster, SetCredential("0")), ErrorCode::kNone);
}

}  // namespace
}  // namespace dohle::controller
