#include "lib/oauth/bearer_server.h"

#include <fmt/format.h>

#include <mutex>
#include <utility>

#include "lib/env/lane.h"
#include "lib/oauth/bearer_message.h"

namespace dohle::oauth {
namespace {

using sasl::ServerStep;

constexpr char kInvalidTokenChallenge[] = R"({"status":"invalid_token"})";
constexpr absl::Duration kMinKeyFetchInterval = absl::Seconds(5);

class BearerServer final : public sasl::ServerMechanism {
 public:
  BearerServer(env::Env& env, BearerServerOptions options)
      : env_(env),
        options_(std::move(options)),
        refresher_("the OAuth keys from " + options_.keys.url.ToString(), kMinKeyFetchInterval,
                   options_.backoff, [this] { return LoadKeys(); }) {}

  std::string_view name() const override { return kOauthBearer; }
  std::unique_ptr<sasl::ServerExchange> NewExchange() override;

  env::Task<Status> Start(env::Executor& executor) override {
    if (options_.rules.unsigned_tokens) co_return OkStatus();
    if (options_.keys.url.scheme == Url::Scheme::kFile) {
      const StatusOr<absl::Duration> loaded = co_await LoadKeys();
      if (!loaded.ok()) {
        co_return InvalidArgumentError("Failed to read the OAuth keys from {}: {}.",
                                       options_.keys.url.ToString(), Message(loaded.status()));
      }
    }
    refresher_.Start(executor);
    co_return OkStatus();
  }
  env::Task<void> Stop() override { return refresher_.Stop(); }

  // Returns kUnavailable if the token needs keys that cannot be fetched.
  env::Task<StatusOr<ValidToken>> Validate(const std::string& token) {
    StatusOr<ValidToken> valid = co_await ValidateWithCurrentKeys(token);
    if (valid.status().code() != StatusCode::kNotFound) co_return valid;
    const bool refreshed = co_await refresher_.DemandAndWait();
    valid = co_await ValidateWithCurrentKeys(token);
    if (refreshed || valid.status().code() != StatusCode::kNotFound) co_return valid;
    co_return UnavailableError("{}, and the keys could not be fetched", Message(valid.status()));
  }

  // A token that is valid only thanks to the clock skew would otherwise get a session that has already ended.
  int64_t SessionEndMs(const ValidToken& token) const {
    const bool expired = token.expiry_time_ms <= env_.clock.WallTimeMs();
    return token.expiry_time_ms + (expired ? options_.rules.clock_skew_ms : 0);
  }

 private:
  env::Task<StatusOr<absl::Duration>> LoadKeys() {
    auto fetch = Fetch(env_, options_.keys, http::HttpGetOptions());
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string json, co_await std::move(fetch));
    const auto parse = [&] { return ParseKeySet(json); };
    DOHLE_CO_ASSIGN_OR_RETURN(KeySet keys,
                              co_await env::RunBlocking<StatusOr<KeySet>>(env_.blocking_pool, parse));
    const std::lock_guard<std::mutex> lock(mutex_);
    keys_ = std::make_shared<const KeySet>(std::move(keys));
    co_return options_.refresh_interval;
  }

  std::shared_ptr<const KeySet> CurrentKeys() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return keys_;
  }

  env::Task<StatusOr<ValidToken>> ValidateWithCurrentKeys(const std::string& token) {
    const env::LaneGuard in_lane = co_await validations_.Enter();
    const std::shared_ptr<const KeySet> keys = CurrentKeys();
    const int64_t now_ms = env_.clock.WallTimeMs();
    const auto validate = [&] { return ValidateToken(token, *keys, options_.rules, now_ms); };
    co_return co_await env::RunBlocking<StatusOr<ValidToken>>(env_.blocking_pool, validate);
  }

  env::Env& env_;
  const BearerServerOptions options_;
  mutable std::mutex mutex_;
  std::shared_ptr<const KeySet> keys_ = std::make_shared<const KeySet>();  // Guarded by `mutex_`.
  env::Lane validations_;
  Refresher refresher_;
};

class BearerServerExchange final : public sasl::ServerExchange {
 public:
  explicit BearerServerExchange(BearerServer& server) : server_(server) {}

  env::Task<ServerStep> Evaluate(std::string_view bytes) override {
    // Apache Kafka accepts another token here, but no client sends one, and each would cost a signature check.
    if (!rejection_.empty()) co_return ServerStep::Failure(rejection_, kInvalidTokenChallenge);
    const std::optional<BearerMessage> message = ParseBearerMessage(bytes);
    if (!message) co_return ServerStep::Failure("The client's message is malformed.");
    const StatusOr<ValidToken> token = co_await server_.Validate(message->token);
    if (!token.ok()) {
      rejection_ = fmt::format("The token was refused, because {}.", Message(token.status()));
      if (token.status().code() == StatusCode::kUnavailable)
        co_return ServerStep::RetriableFailure(rejection_);
      co_return ServerStep::Challenge(kInvalidTokenChallenge);
    }
    if (!message->authorization_id.empty() && message->authorization_id != token->subject) {
      co_return ServerStep::Failure(
          "The authorization id differs from the subject of the token.",
          fmt::format(
              "Authentication failed: Client requested an authorization id ({}) that is different from "
              "the token's principal name ({})",
              message->authorization_id.substr(0, 1000), token->subject.substr(0, 1000)));
    }
    sasl::Identity identity;
    identity.principal.name = token->subject;
    identity.expiry_time_ms = server_.SessionEndMs(*token);
    co_return ServerStep::Success(std::move(identity));
  }

 private:
  BearerServer& server_;
  std::string rejection_;  // Why the token was refused. It is empty until then.
};

std::unique_ptr<sasl::ServerExchange> BearerServer::NewExchange() {
  return std::make_unique<BearerServerExchange>(*this);
}

}  // namespace

std::unique_ptr<sasl::ServerMechanism> MakeBearerServer(env::Env& env, BearerServerOptions options) {
  return std::make_unique<BearerServer>(env, std::move(options));
}

}  // namespace dohle::oauth
