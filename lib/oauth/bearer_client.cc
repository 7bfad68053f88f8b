#include "lib/oauth/bearer_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "lib/oauth/bearer_message.h"
#include "lib/oauth/jwt.h"

namespace dohle::oauth {
namespace {

constexpr absl::Duration kMinTokenFetchInterval = absl::Seconds(1);
constexpr absl::Duration kTokenFileInterval = absl::Seconds(5);
constexpr int64_t kUnsignedTokenLifetimeMs = 3'600'000;

http::HttpGetOptions ClientCredentialsRequest(const BearerClientOptions& options) {
  http::HttpGetOptions request;
  request.headers = {
      {"Authorization", "Basic " + absl::Base64Escape(options.client_id + ":" + options.client_secret)},
      {"Content-Type", "application/x-www-form-urlencoded"}};
  std::string body =
      options.scope.empty() ? "grant_type=client_credentials" : "grant_type=client_credentials&scope=";
  for (const char c : options.scope)
    body +=
        absl::ascii_isalnum(c) ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  request.post_body = std::move(body);
  return request;
}

class BearerClient final : public sasl::ClientMechanism {
 public:
  BearerClient(env::Env& env, BearerClientOptions options)
      : env_(env),
        options_(std::move(options)),
        refresher_(
            options_.source ? "an OAuth token from " + options_.source->url.ToString() : "an OAuth token",
            kMinTokenFetchInterval, options_.backoff, [this] { return LoadToken(); }) {}

  std::string_view name() const override { return kOauthBearer; }
  std::unique_ptr<sasl::ClientExchange> NewExchange(const env::Endpoint& server) override;

  env::Task<Status> Start(env::Executor& executor) override {
    if (options_.source || !options_.unsigned_subject.empty()) refresher_.Start(executor);
    co_return OkStatus();
  }
  env::Task<void> Stop() override { return refresher_.Stop(); }

  // Returns an empty string if there is no token that has not expired.
  std::string CurrentToken() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return expiry_time_ms_ > env_.clock.WallTimeMs() ? token_ : "";
  }
  Refresher& refresher() { return refresher_; }

 private:
  bool reads_file() const { return options_.source && options_.source->url.scheme == Url::Scheme::kFile; }

  env::Task<StatusOr<std::string>> ObtainToken() {
    if (!options_.source) {
      const int64_t now_ms = env_.clock.WallTimeMs();
      co_return MakeUnsignedToken(options_.unsigned_subject, now_ms, now_ms + kUnsignedTokenLifetimeMs);
    }
    auto fetch = Fetch(env_, *options_.source, ClientCredentialsRequest(options_));
    DOHLE_CO_ASSIGN_OR_RETURN(std::string content, co_await std::move(fetch));
    absl::StripAsciiWhitespace(&content);
    if (reads_file()) co_return content;
    co_return AccessTokenOf(content).value_or("");
  }

  env::Task<StatusOr<absl::Duration>> LoadToken() {
    DOHLE_CO_ASSIGN_OR_RETURN(std::string token, co_await ObtainToken());
    const std::optional<int64_t> expiry_ms = ExpiryTimeOf(token);
    if (!expiry_ms)
      co_return absl::InvalidArgumentError("the result is not a JSON Web Token with the claim exp");
    const absl::Duration lifetime = absl::Milliseconds(*expiry_ms - env_.clock.WallTimeMs());
    if (lifetime <= absl::ZeroDuration()) co_return absl::InvalidArgumentError("the token has expired");
    const std::lock_guard<std::mutex> lock(mutex_);
    token_ = std::move(token);
    expiry_time_ms_ = *expiry_ms;
    // Connections log in again after at least 85% of their session, and must find the next token by then.
    co_return std::clamp(lifetime * 3 / 4, kMinTokenFetchInterval,
                         reads_file() ? kTokenFileInterval : absl::InfiniteDuration());
  }

  env::Env& env_;
  const BearerClientOptions options_;
  mutable std::mutex mutex_;  // Guards the next two fields.
  std::string token_;
  int64_t expiry_time_ms_ = 0;
  Refresher refresher_;
};

class BearerClientExchange final : public sasl::ClientExchange {
 public:
  explicit BearerClientExchange(BearerClient& client) : client_(client) {}

  env::Task<StatusOr<sasl::ClientStep>> Respond(std::string_view challenge) override {
    if (std::exchange(sent_token_, true)) {
      if (challenge.empty()) co_return sasl::ClientStep{std::nullopt, true};
      client_.refresher().Demand();
      co_return sasl::ClientStep{std::string(kErrorAcknowledgement), false};
    }
    if (client_.CurrentToken().empty()) (void)co_await client_.refresher().DemandAndWait();
    const std::string token = client_.CurrentToken();
    if (token.empty()) co_return absl::UnavailableError("there is no valid OAuth token");
    co_return sasl::ClientStep{FormatBearerMessage(token), false};
  }

 private:
  BearerClient& client_;
  bool sent_token_ = false;
};

std::unique_ptr<sasl::ClientExchange> BearerClient::NewExchange(const env::Endpoint& /*server*/) {
  return std::make_unique<BearerClientExchange>(*this);
}

}  // namespace

std::unique_ptr<sasl::ClientMechanism> MakeBearerClient(env::Env& env, BearerClientOptions options) {
  return std::make_unique<BearerClient>(env, std::move(options));
}

}  // namespace dohle::oauth
