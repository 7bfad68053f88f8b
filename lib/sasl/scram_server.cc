#include "lib/sasl/scram_server.h"

#include <utility>

#include "lib/sasl/scram_messages.h"

namespace dohle::sasl {
namespace {

class ScramServerExchange final : public ServerExchange {
 public:
  ScramServerExchange(kafka::ScramMechanism mechanism, ScramAccounts& accounts)
      : mechanism_(mechanism), accounts_(accounts) {}

  env::Task<ServerStep> Evaluate(std::string_view token) override {
    if (!nonce_.empty()) co_return EvaluateFinal(token);
    const std::optional<ScramClientFirst> first = ParseScramClientFirst(token);
    if (!first) co_return ServerStep::Failure("The first message is malformed.");
    if (!first->authorization_id.empty() && first->authorization_id != first->user) {
      co_return ServerStep::Failure(
          "The authorization id differs from the user name.",
          "Authentication failed: Client requested an authorization id that is different from username");
    }
    // The decoy is computed for known users too, so that both cases take about the same time.
    account_.credential = Decoy(first->user, first->token_authentication);
    accounts_complete_ = accounts_.is_complete();
    std::optional<ScramAccount> found =
        co_await accounts_.Find(mechanism_, first->user, first->token_authentication);
    known_ = found.has_value();
    if (known_) account_ = *std::move(found);
    client_nonce_size_ = first->nonce.size();
    nonce_ = std::string(first->nonce) + NewScramRandomText();
    std::string challenge = fmt::format("r={},s={},i={}", nonce_, EncodeBase64(account_.credential.salt),
                                        account_.credential.iterations);
    signed_prefix_ = fmt::format("{},{},", first->bare, challenge);
    co_return ServerStep::Challenge(std::move(challenge));
  }

 private:
  ScramCredential Decoy(std::string_view name, bool is_token) const {
    const std::string seed =
        kafka::ScramHmac(mechanism_, accounts_.decoy_key(), fmt::format("{}:{}", is_token, name));
    const std::string no_key(seed.size(), '\0');
    return {ScramRandomText(seed), kafka::kMinScramIterations, {no_key, no_key}};
  }

  bool IsExpectedNonce(std::string_view nonce) const {
    return nonce == nonce_ || nonce == nonce_.substr(0, client_nonce_size_) + nonce_;
  }

  ServerStep EvaluateFinal(std::string_view token) {
    const std::optional<ScramClientFinal> last = ParseScramClientFinal(token);
    if (!last) return ServerStep::Failure("The last message is malformed.");
    if (!IsExpectedNonce(last->nonce)) return ServerStep::Failure("The last message has the wrong nonce.");
    const kafka::ScramKeys& keys = account_.credential.keys;
    const std::string signed_text = signed_prefix_ + std::string(last->without_proof);
    const std::string signature = kafka::ScramHmac(mechanism_, keys.stored_key, signed_text);
    if (last->proof.size() != signature.size()) return ServerStep::Failure("The proof has the wrong size.");
    const std::string stored_key = kafka::ScramHash(mechanism_, ExclusiveOr(signature, last->proof));
    if (!kafka::EqualInConstantTime(stored_key, keys.stored_key) || !known_) return Reject();
    return ServerStep::Success(
        std::move(account_.identity),
        "v=" + EncodeBase64(kafka::ScramHmac(mechanism_, keys.server_key, signed_text)));
  }

  ServerStep Reject() const {
    if (!accounts_complete_) {
      return ServerStep::RetriableFailure(
          "The credential is unknown or wrong, but this node has not loaded all credentials yet.");
    }
    // An unknown name is not logged, because it may be a password that was typed into the wrong field.
    if (!known_) return ServerStep::Failure("The user or the delegation token does not exist.");
    return ServerStep::Failure(
        fmt::format("The password of user {} is wrong.", account_.identity.principal.name));
  }

  const kafka::ScramMechanism mechanism_;
  ScramAccounts& accounts_;
  ScramAccount account_;
  bool known_ = false;
  bool accounts_complete_ = false;
  std::string nonce_;  // The nonces of the client and the server. It is empty before the first message.
  size_t client_nonce_size_ = 0;
  std::string signed_prefix_;  // The first two messages, as they appear in AuthMessage.
};

class ScramServer final : public ServerMechanism {
 public:
  ScramServer(kafka::ScramMechanism mechanism, ScramAccounts& accounts)
      : mechanism_(mechanism), accounts_(accounts) {}
  std::string_view name() const override { return kafka::ScramMechanismName(mechanism_); }
  std::unique_ptr<ServerExchange> NewExchange() override {
    return std::make_unique<ScramServerExchange>(mechanism_, accounts_);
  }

 private:
  const kafka::ScramMechanism mechanism_;
  ScramAccounts& accounts_;
};

}  // namespace

ScramCredential MakeScramCredential(kafka::ScramMechanism mechanism, std::string_view password,
                                    std::string salt, int32_t iterations) {
  const std::string salted_password = kafka::SaltPassword(mechanism, password, salt, iterations);
  return {std::move(salt), iterations, *kafka::DeriveScramKeys(mechanism, salted_password)};
}

std::unique_ptr<ServerMechanism> MakeScramServer(kafka::ScramMechanism mechanism, ScramAccounts& accounts) {
  return std::make_unique<ScramServer>(mechanism, accounts);
}

}  // namespace dohle::sasl
