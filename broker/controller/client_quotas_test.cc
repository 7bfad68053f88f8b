#include "broker/controller/client_quotas.h"

#include "broker/controller/api_error.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

kafka::AlterClientQuotasRequest SetQuota(std::string name, const char* type = "user",
                                         const char* key = "producer_byte_rate") {
  kafka::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  entry.entity.push_back({type, kafka::Text(std::move(name))});
  entry.ops.push_back({key, 1024, false});
  return request;
}

class ClientQuotasTest : public ::testing::Test {
 protected:
  // Applies the request and returns the error of its first entity.
  ErrorCode Alter(const kafka::AlterClientQuotasRequest& request) {
    const auto decision = AlterClientQuotas(cluster.Context(), request);
    cluster.Replay(decision.records);
    return static_cast<ErrorCode>(decision.response.entries.at(0).error_code);
  }
  size_t stored_count() const { return cluster.image().others.size(); }

  testing::TestCluster cluster;
};

TEST_F(ClientQuotasTest, StoresAndRemovesAQuota) {
  auto request = SetQuota("u");
  EXPECT_EQ(Alter(request), ErrorCode::kNone);
  EXPECT_EQ(stored_count(), 1u);
  request.entries[0].ops[0].remove = true;
  EXPECT_EQ(Alter(request), ErrorCode::kNone);
  EXPECT_EQ(stored_count(), 0u);
  EXPECT_TRUE(AlterClientQuotas(cluster.Context(), request).records.empty());
}

TEST_F(ClientQuotasTest, StoresNothingForAnEntityThatIsOnlyValidatedOrHasAnError) {
  std::vector<kafka::AlterClientQuotasRequest> requests(4, SetQuota("u"));
  requests[0].validate_only = true;
  requests[1].entries[0].ops.push_back({"unknown", 1, false});
  requests[2].entries[0].ops.push_back(requests[0].entries[0].ops[0]);
  requests[3].entries.push_back(requests[0].entries[0]);
  for (const char* address : {"no.such.host", "::1%zone", "00001.2.3.4"})
    requests.push_back(SetQuota(address, "ip", "connection_creation_rate"));
  requests.push_back(SetQuota(std::string(kMaxSecurityFieldBytes + 1, 'u')));
  for (const auto& request : requests) {
    EXPECT_EQ(Alter(request), request.validate_only ? ErrorCode::kNone : ErrorCode::kInvalidRequest);
    EXPECT_EQ(stored_count(), 0u);
  }
}

TEST_F(ClientQuotasTest, AcceptsPlainAddresses) {
  for (const char* address : {"0.0.0.0", "10.0.0.1", "::1", "2001:db8::7"})
    EXPECT_EQ(Alter(SetQuota(address, "ip", "connection_creation_rate")), ErrorCode::kNone) << address;
}

TEST_F(ClientQuotasTest, LimitsTheNumberOfQuotas) {
  for (size_t i = 0; i < kMaxSecurityRecords; ++i)
    ASSERT_EQ(Alter(SetQuota(std::to_string(i))), ErrorCode::kNone);
  EXPECT_EQ(Alter(SetQuota("new")), ErrorCode::kPolicyViolation);
  EXPECT_EQ(Alter(SetQuota("0")), ErrorCode::kNone);
}

}  // namespace
}  // namespace dohle::controller
