// Tests the server's sessions together with the client's transport, in simulated time. The responses on the
// wire are compared with Apache Kafka's in tests/conformance/wire/test_sasl.py.
#include <gtest/gtest.h>

#include "broker/server/authentication/testing/test_sasl_server.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/sasl/sasl_transport.h"
#include "lib/sasl/scram_client.h"

namespace dohle::server {
namespace {

using kafka::client::BrokerConnection;

class SaslSessionTest : public testing::Test {
 protected:
  StatusOr<std::unique_ptr<BrokerConnection>> Open(env::Transport& transport) {
    return test_.Await(BrokerConnection::Open(transport, executor(), test_.endpoint, {}));
  }
  StatusOr<std::unique_ptr<BrokerConnection>> LogIn(std::string password) {
    mechanism_ = sasl::MakeScramClient({kafka::ScramMechanism::kSha256, "alice", std::move(password)},
                                       test_.client.blocking_pool);
    transport_ = std::make_unique<sasl::SaslTransport>(test_.client.transport, *mechanism_, "test");
    return Open(*transport_);
  }
  // Sends `count` requests one after the other, with a pause after each.
  static env::Task<Status> Beat(BrokerConnection& connection, int count, absl::Duration pause) {
    for (int i = 0; i < count; ++i) {
      kafka::HeartbeatRequest request;
      const auto response = co_await connection.Call<kafka::HeartbeatResponse>(std::move(request), 4);
      if (!response.ok()) co_return response.status();
      co_await env::Sleep(pause);
    }
    co_return OkStatus();
  }
  env::Executor& executor() { return *test_.client.executors.front(); }

  std::unique_ptr<sasl::ClientMechanism> mechanism_;
  std::unique_ptr<sasl::SaslTransport> transport_;
  TestSaslServer test_{env::TestSeed(), /*session_lifetime=*/absl::Seconds(5)};
};

TEST_F(SaslSessionTest, ConnectionWithOverlappingRequestsOutlivesManySessions) {
  test_.heartbeat_time = absl::Milliseconds(700);
  const auto connection = LogIn("secret");
  ASSERT_TRUE(connection.ok()) << connection.status();
  std::vector<env::Outcome<Status>> outcomes;
  for (const int pause_ms : {0, 130, 410})
    outcomes.push_back(env::Begin(executor(), Beat(**connection, 100, absl::Milliseconds(pause_ms))));
  test_.world.RunFor(absl::Minutes(5));
  for (const auto& outcome : outcomes) EXPECT_EQ(*outcome, OkStatus());
  EXPECT_EQ(test_.served_principals, std::vector<std::string>(300, "User:alice"));
}

TEST_F(SaslSessionTest, IdleConnectionLogsInAgainAfterItsSessionHasExpired) {
  const auto connection = LogIn("secret");
  ASSERT_TRUE(connection.ok()) << connection.status();
  EXPECT_EQ(test_.Await(Beat(**connection, 3, absl::Minutes(1))), OkStatus());
}

TEST_F(SaslSessionTest, ClosingDuringReauthenticationFailsTheWaitingRequest) {
  const auto connection = LogIn("secret");
  ASSERT_TRUE(connection.ok()) << connection.status();
  test_.world.RunFor(absl::Seconds(10));
  const auto outcome = env::Begin(executor(), Beat(**connection, 1, absl::ZeroDuration()));
  executor().Post([&] { (*connection)->Close(); });
  test_.world.RunFor(absl::Seconds(1));
  ASSERT_TRUE(outcome->has_value());
  EXPECT_TRUE(absl::IsUnavailable(**outcome));
}

TEST_F(SaslSessionTest, ServesNothingWithoutTheRightPassword) {
  EXPECT_TRUE(absl::IsUnauthenticated(LogIn("wrong").status()));
  const auto anonymous = Open(test_.client.transport);
  EXPECT_TRUE(absl::IsUnavailable(test_.Await(Beat(**anonymous, 1, absl::ZeroDuration()))));
  EXPECT_TRUE(test_.served_principals.empty());
}

TEST_F(SaslSessionTest, ClosesOnlyConnectionsThatDoNotAuthenticateInTime) {
  const auto silent = Open(test_.client.transport);
  const auto authenticated = LogIn("secret");
  test_.world.RunFor(kAuthenticationTimeout - absl::Seconds(2));
  EXPECT_FALSE((*silent)->closed());
  test_.world.RunFor(absl::Seconds(4));
  EXPECT_TRUE((*silent)->closed());
  EXPECT_FALSE((*authenticated)->closed());
}

}  // namespace
}  // namespace dohle::server
