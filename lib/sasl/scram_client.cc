#include "lib/sasl/scram_client.h"

#include <mutex>
#include <utility>

#include "lib/sasl/scram_messages.h"

namespace dohle::sasl {
namespace {

// Other servers may allow more iterations than Apache Kafka, but a server must not occupy a thread for long.
constexpr int32_t kMaxAcceptedIterations = 100'000;

class ScramClient final : public ClientMechanism {
 public:
  ScramClient(ScramLogin login, env::BlockingPool& threads) : login_(std::move(login)), threads_(threads) {}
  std::string_view name() const override { return kafka::ScramMechanismName(login_.mechanism); }
  std::unique_ptr<ClientExchange> NewExchange(const env::Endpoint& server) override;

  const ScramLogin& login() const { return login_; }

  env::Task<std::string> SaltedPassword(std::string salt, int32_t iterations) {
    if (std::optional<std::string> known = Remembered(salt, iterations)) co_return *std::move(known);
    // The job owns its input, because it may outlive this coroutine when the process stops.
    absl::AnyInvocable<std::string()> job = [login = login_, salt, iterations] {
      return kafka::SaltPassword(login.mechanism, login.password, salt, iterations);
    };
    const std::string salted = co_await env::RunBlocking<std::string>(threads_, std::move(job));
    Remember(std::move(salt), iterations, salted);
    co_return salted;
  }

 private:
  std::optional<std::string> Remembered(std::string_view salt, int32_t iterations) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (salt != salt_ || iterations != iterations_) return std::nullopt;
    return salted_password_;
  }
  void Remember(std::string salt, int32_t iterations, std::string salted_password) {
    const std::lock_guard<std::mutex> lock(mutex_);
    salt_ = std::move(salt);
    iterations_ = iterations;
    salted_password_ = std::move(salted_password);
  }

  const ScramLogin login_;
  env::BlockingPool& threads_;
  std::mutex mutex_;  // The mutex guards the following members.
  std::string salt_;
  int32_t iterations_ = 0;
  std::string salted_password_;
};

class ScramClientExchange final : public ClientExchange {
 public:
  explicit ScramClientExchange(ScramClient& client) : client_(client) {}

  env::Task<StatusOr<ClientStep>> Respond(std::string_view challenge) override {
    if (nonce_.empty()) co_return First();
    if (!server_signature_.empty()) co_return CheckServerSignature(challenge);
    const std::optional<ScramServerFirst> first = ParseScramServerFirst(challenge);
    if (!first || !first->nonce.starts_with(nonce_) || first->nonce.size() == nonce_.size())
      co_return absl::UnauthenticatedError("the server's first SCRAM message is invalid");
    if (first->iterations < kafka::kMinScramIterations || first->iterations > kMaxAcceptedIterations) {
      co_return MakeStatus(StatusCode::kUnauthenticated,
                           "the server demands {} SCRAM iterations, but only {} to {} are accepted",
                           first->iterations, kafka::kMinScramIterations, kMaxAcceptedIterations);
    }
    const std::string salted_password = co_await client_.SaltedPassword(first->salt, first->iterations);
    co_return Final(challenge, first->nonce, salted_password);
  }

 private:
  ClientStep First() {
    const ScramLogin& login = client_.login();
    nonce_ = NewScramRandomText();
    first_bare_ = fmt::format("n={},r={}{}", EscapeScramName(login.user), nonce_,
                              login.is_token ? ",tokenauth=true" : "");
    return {"n,," + first_bare_};
  }

  ClientStep Final(std::string_view challenge, std::string_view nonce, std::string_view salted_password) {
    const kafka::ScramMechanism mechanism = client_.login().mechanism;
    const kafka::ScramKeys keys = *kafka::DeriveScramKeys(mechanism, salted_password);
    const std::string without_proof = fmt::format("c={},r={}", EncodeBase64("n,,"), nonce);
    const std::string signed_text = fmt::format("{},{},{}", first_bare_, challenge, without_proof);
    const std::string proof = ExclusiveOr(kafka::ScramHmac(mechanism, salted_password, "Client Key"),
                                          kafka::ScramHmac(mechanism, keys.stored_key, signed_text));
    server_signature_ = kafka::ScramHmac(mechanism, keys.server_key, signed_text);
    return {fmt::format("{},p={}", without_proof, EncodeBase64(proof))};
  }

  StatusOr<ClientStep> CheckServerSignature(std::string_view challenge) const {
    if (!kafka::EqualInConstantTime(ParseScramServerFinal(challenge).value_or(""), server_signature_))
      return absl::UnauthenticatedError("the server has not proven that it knows the SCRAM credential");
    return ClientStep{std::nullopt, /*complete=*/true};
  }

  ScramClient& client_;
  std::string nonce_;  // Empty before the first message.
  std::string first_bare_;
  std::string server_signature_;  // Empty before the last message.
};

std::unique_ptr<ClientExchange> ScramClient::NewExchange(const env::Endpoint&) {
  return std::make_unique<ScramClientExchange>(*this);
}

}  // namespace

std::unique_ptr<ClientMechanism> MakeScramClient(ScramLogin login, env::BlockingPool& threads) {
  return std::make_unique<ScramClient>(std::move(login), threads);
}

}  // namespace dohle::sasl
