#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/sasl/plain.h"
#include "lib/sasl/scram_client.h"
#include "lib/sasl/scram_messages.h"
#include "lib/sasl/scram_server.h"

namespace dohle::sasl {
namespace {

using kafka::ScramMechanism;
using Kind = ServerStep::Kind;

// Knows the user "a,=b" with the password "secret".
class OneAccount final : public ScramAccounts {
 public:
  env::Task<std::optional<ScramAccount>> Find(ScramMechanism mechanism, std::string name, bool) override {
    if (name != "a,=b") co_return std::nullopt;
    ScramAccount account;
    account.credential = MakeScramCredential(mechanism, "secret", "salt");
    account.identity.principal.name = name;
    co_return std::move(account);
  }
  bool is_complete() const override { return complete; }
  std::string_view decoy_key() const override { return "key"; }

  bool complete = true;
};

class MechanismsTest : public testing::Test {
 protected:
  template <typename T>
  T Await(env::Task<T> task) {
    return *env::RunInWorld(world_, *env_.executors.front(), std::move(task));
  }
  std::string TokenFor(std::string_view challenge) { return *Await(client_->Respond(challenge))->token; }

  // Starts an exchange, and returns the client's last message.
  std::string Begin(ScramMechanism mechanism, std::string user, std::string password) {
    server_mechanism_ = MakeScramServer(mechanism, accounts_);
    client_mechanism_ =
        MakeScramClient({mechanism, std::move(user), std::move(password)}, env_.blocking_pool);
    server_ = server_mechanism_->NewExchange();
    client_ = client_mechanism_->NewExchange({});
    const ServerStep challenge = Await(server_->Evaluate(TokenFor("")));
    EXPECT_EQ(challenge.kind, Kind::kChallenge);
    return TokenFor(challenge.token);
  }
  ServerStep LogIn(ScramMechanism mechanism, std::string user, std::string password) {
    const std::string last = Begin(mechanism, std::move(user), std::move(password));
    return Await(server_->Evaluate(last));
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
  OneAccount accounts_;
  std::unique_ptr<ServerMechanism> server_mechanism_;
  std::unique_ptr<ClientMechanism> client_mechanism_;
  std::unique_ptr<ServerExchange> server_;
  std::unique_ptr<ClientExchange> client_;
};

TEST_F(MechanismsTest, ScramAuthenticatesBothSides) {
  for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const ServerStep step = LogIn(mechanism, "a,=b", "secret");
    ASSERT_EQ(step.kind, Kind::kSuccess);
    EXPECT_EQ(step.identity.principal.name, "a,=b");
    for (const char* forged : {"", "v=", "v=AAAA", "e=other-error"})
      EXPECT_TRUE(absl::IsUnauthenticated(Await(client_->Respond(forged)).status())) << forged;
    EXPECT_TRUE(Await(client_->Respond(step.token))->complete);
  }
}

TEST_F(MechanismsTest, ScramFailsAlikeForUnknownUsersAndWrongPasswords) {
  for (const bool complete : {true, false}) {
    accounts_.complete = complete;
    for (const char* user : {"a,=b", "nobody"}) {
      const ServerStep step = LogIn(ScramMechanism::kSha256, user, "wrong");
      EXPECT_EQ(step.kind, complete ? Kind::kFailure : Kind::kRetriableFailure);
      EXPECT_EQ(step.client_message, "");
    }
  }
}

TEST_F(MechanismsTest, ScramRefusesTheLastMessageOfAnotherExchange) {
  const std::string recorded = Begin(ScramMechanism::kSha256, "a,=b", "secret");
  Begin(ScramMechanism::kSha256, "a,=b", "secret");
  EXPECT_EQ(Await(server_->Evaluate(recorded)).reason, "The last message has the wrong nonce.");
}

TEST_F(MechanismsTest, ScramClientRefusesWeakOrCostlyChallenges) {
  const auto mechanism = MakeScramClient({ScramMechanism::kSha256, "a", "b"}, env_.blocking_pool);
  for (const char* rest : {"x,s=AAAA,i=1", "x,s=AAAA,i=2000000000", ",s=AAAA,i=4096"}) {
    client_ = mechanism->NewExchange({});
    const std::string first = TokenFor("");
    const std::string challenge = first.substr(first.find("r=")) + rest;
    EXPECT_TRUE(absl::IsUnauthenticated(Await(client_->Respond(challenge)).status())) << rest;
  }
}

// The values are the example of RFC 7677, section 3.
TEST(ScramKeys, MatchTheExampleOfTheRfc) {
  const ScramCredential credential =
      MakeScramCredential(ScramMechanism::kSha256, "pencil", *DecodeBase64("W22ZaJ0SNY7soEsUEjb6gQ=="));
  const std::string nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const std::string text =
      "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=" + nonce;
  EXPECT_EQ(EncodeBase64(kafka::ScramHmac(ScramMechanism::kSha256, credential.keys.server_key, text)),
            "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

TEST_F(MechanismsTest, PlainNeedsTheUsersOwnPassword) {
  const auto server = MakePlainServer({{"alice", "a"}, {"bob", "b"}});
  const auto log_in = [&](const char* user, const char* password) {
    client_mechanism_ = MakePlainClient(user, password);
    client_ = client_mechanism_->NewExchange({});
    return Await(server->NewExchange()->Evaluate(TokenFor("")));
  };
  EXPECT_EQ(log_in("alice", "a").identity.principal.name, "alice");
  EXPECT_EQ(log_in("alice", "b").kind, Kind::kFailure);
  EXPECT_EQ(log_in("carol", "b").kind, Kind::kFailure);
  EXPECT_EQ(log_in("alice", "b").client_message, log_in("carol", "b").client_message);
}

}  // namespace
}  // namespace dohle::sasl
