#include "lib/sasl/plain.h"

#include <algorithm>
#include <utility>

#include "lib/kafka/scram.h"

namespace dohle::sasl {
namespace {

// Passwords are compared by their digests, so that the time of a comparison does not reveal their lengths.
std::string Digest(std::string_view text) { return kafka::ScramHash(kafka::ScramMechanism::kSha256, text); }

// The keys are digests too, so that the time of a lookup does not reveal similar user names.
using PasswordDigests = std::map<std::string, std::string>;

class PlainServerExchange final : public ServerExchange {
 public:
  explicit PlainServerExchange(const PasswordDigests& digests) : digests_(digests) {}

  env::Task<ServerStep> Evaluate(std::string_view token) override {
    const StatusOr<PlainMessage> message = ParsePlainMessage(token);
    if (!message.ok())
      co_return ServerStep::Failure("The token is malformed.", std::string(Message(message.status())));
    const auto found = digests_.find(Digest(message->user));
    const std::string offered = Digest(message->password);
    const bool known = found != digests_.end();
    const bool matches = kafka::EqualInConstantTime(offered, known ? found->second : offered);
    if (!known || !matches) {
      co_return ServerStep::Failure(known ? fmt::format("The password of user {} is wrong.", message->user)
                                          : "The user does not exist.",
                                    "Authentication failed: Invalid username or password");
    }
    if (!message->authorization_id.empty() && message->authorization_id != message->user) {
      co_return ServerStep::Failure(
          "The authorization id differs from the user name.",
          "Authentication failed: Client requested an authorization id that is different from username");
    }
    Identity identity;
    identity.principal.name = message->user;
    co_return ServerStep::Success(std::move(identity));
  }

 private:
  const PasswordDigests& digests_;
};

class PlainServer final : public ServerMechanism {
 public:
  explicit PlainServer(const std::map<std::string, std::string>& passwords) {
    for (const auto& [user, password] : passwords) digests_.emplace(Digest(user), Digest(password));
  }
  std::string_view name() const override { return kPlain; }
  std::unique_ptr<ServerExchange> NewExchange() override {
    return std::make_unique<PlainServerExchange>(digests_);
  }

 private:
  PasswordDigests digests_;
};

class PlainClientExchange final : public ClientExchange {
 public:
  explicit PlainClientExchange(const std::string& token) : token_(token) {}
  env::Task<StatusOr<ClientStep>> Respond(std::string_view) override {
    ClientStep step{token_, /*complete=*/true};
    co_return step;
  }

 private:
  const std::string& token_;
};

class PlainClient final : public ClientMechanism {
 public:
  explicit PlainClient(std::string token) : token_(std::move(token)) {}
  std::string_view name() const override { return kPlain; }
  std::unique_ptr<ClientExchange> NewExchange(const env::Endpoint&) override {
    return std::make_unique<PlainClientExchange>(token_);
  }

 private:
  const std::string token_;
};

}  // namespace

StatusOr<PlainMessage> ParsePlainMessage(std::string_view token) {
  // Apache Kafka stops counting at four.
  const auto parts = std::min<std::ptrdiff_t>(1 + std::ranges::count(token, '\0'), 4);
  if (parts != 3) {
    return InvalidArgumentError("Invalid SASL/PLAIN response: expected 3 tokens, got {}", parts);
  }
  const size_t first = token.find('\0');
  const size_t second = token.rfind('\0');
  const PlainMessage message{token.substr(0, first), token.substr(first + 1, second - first - 1),
                             token.substr(second + 1)};
  if (message.user.empty()) return InvalidArgumentError("Authentication failed: username not specified");
  if (message.password.empty()) return InvalidArgumentError("Authentication failed: password not specified");
  return message;
}

std::unique_ptr<ServerMechanism> MakePlainServer(const std::map<std::string, std::string>& passwords) {
  return std::make_unique<PlainServer>(passwords);
}

std::unique_ptr<ClientMechanism> MakePlainClient(std::string_view user, std::string_view password) {
  return std::make_unique<PlainClient>(fmt::format("{0}{1}{0}{2}", '\0', user, password));
}

}  // namespace dohle::sasl
