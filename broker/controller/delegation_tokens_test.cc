#include "broker/controller/delegation_tokens.h"

#include "broker/controller/periodic_tasks.h"
#include "broker/controller/testing/test_cluster.h"

namespace dohle::controller {
namespace {

class DelegationTokensTest : public ::testing::Test {
 protected:
  DelegationTokensTest() {
    cluster_.config.delegation_token_secret_key = "key";
    cluster_.config.delegation_token_expiry_time_ms = 100;
    cluster_.config.delegation_token_max_lifetime_ms = 250;
    cluster_.config.delegation_token_expiry_check_interval_ms = 10;
    cluster_.wall_ms = 1000;
  }

  kafka::CreateDelegationTokenResponse Create(std::string renewer = "bob", std::string requester = "alice") {
    kafka::CreateDelegationTokenRequest request;
    request.renewers.push_back({"User", std::move(renewer)});
    auto decision = CreateDelegationToken(cluster_.Context(), request, {"User", std::move(requester)});
    cluster_.Replay(decision.records);
    return std::move(decision.response);
  }
  std::string IdOf(const kafka::CreateDelegationTokenResponse& token) const {
    return FindTokenByHmac(cluster_.image(), "key", token.hmac);
  }
  TokenChangeResult Renew(const kafka::CreateDelegationTokenResponse& token, std::string user) {
    const TokenChange change{TokenChange::Kind::kRenew, IdOf(token), -1, {"User", std::move(user)}};
    const auto decision = ChangeDelegationToken(cluster_.Context(), change);
    cluster_.Replay(decision.records);
    return decision.response;
  }

  testing::TestCluster cluster_;
};

TEST_F(DelegationTokensTest, RenewsUpToTheMaximumLifetime) {
  const auto token = Create();
  EXPECT_EQ(token.expiry_timestamp_ms, 1100);
  EXPECT_EQ(Renew(token, "carol").error, ErrorCode::kDelegationTokenOwnerMismatch);
  cluster_.wall_ms = 1090;
  EXPECT_EQ(Renew(token, "bob").expiry_timestamp_ms, 1190);
  cluster_.wall_ms = 1180;
  EXPECT_EQ(Renew(token, "alice").expiry_timestamp_ms, 1250);
  cluster_.wall_ms = 1251;
  EXPECT_EQ(Renew(token, "alice").error, ErrorCode::kDelegationTokenExpired);
}

TEST_F(DelegationTokensTest, PeriodicallyRemovesOnlyExpiredTokens) {
  PeriodicTasks tasks;
  tasks.Reset(cluster_.Context());
  const auto older = Create();
  cluster_.wall_ms = 1101;
  const auto newer = Create();
  cluster_.now_ms += 10;
  const BrokerSessions sessions(9000);
  // The first decision may register the controller instead.
  for (int i = 0; i < 2; ++i) cluster_.Replay(tasks.DecideNext(cluster_.Context(), sessions).records);
  EXPECT_EQ(IdOf(older), "");
  EXPECT_EQ(IdOf(newer), newer.token_id.view());
}

TEST_F(DelegationTokensTest, RefusesLargeTokensAndNeedsASecretKey) {
  EXPECT_EQ(Create(std::string(kMaxTokenPrincipalsBytes, 'r')).error_code,
            kafka::ToCode(ErrorCode::kPolicyViolation));
  cluster_.config.delegation_token_secret_key = "";
  EXPECT_EQ(Create().error_code, kafka::ToCode(ErrorCode::kDelegationTokenAuthDisabled));
  EXPECT_TRUE(cluster_.image().others.empty());
}

TEST_F(DelegationTokensTest, OneUserGetsOnlyHalfOfTheTokens) {
  for (size_t i = 0; i < kMaxTokensPerRequester; ++i) ASSERT_EQ(Create().error_code, 0);
  EXPECT_EQ(Create().error_code, kafka::ToCode(ErrorCode::kPolicyViolation));
  EXPECT_EQ(Create("alice", "bob").error_code, 0);
}

}  // namespace
}  // namespace dohle::controller
