#include "lib/kerberos/gssapi_server.h"

#include <fmt/format.h>

#include <utility>

#include "absl/strings/escaping.h"
#include "lib/base/log.h"

namespace dohle::kerberos {
namespace {

using sasl::ServerStep;

// The first byte means "no security layer". The others are Apache Kafka's buffer size of 64 KiB.
constexpr std::string_view kServerLayerOffer("\x01\x01\x00\x00", 4);

struct ServerSettings {
  Keytab keytab;
  NameRules rules;
  RealmSettings realm;
  const env::Clock& clock;
  std::shared_ptr<ReplayCache> replays;
};

// Kerberos quotes the unverified names in a ticket, which must not forge lines of the log.
std::string ForLog(std::string_view text) {
  return absl::Utf8SafeCHexEscape(std::string(text.substr(0, 400)));
}

ServerStep RefuseToken(const Status& status) {
  std::string reason = fmt::format("Kerberos has refused the token: {}.", ForLog(Message(status)));
  if (status.code() == StatusCode::kUnavailable) return ServerStep::RetriableFailure(std::move(reason));
  return ServerStep::Failure(std::move(reason));
}

// The steps of one authentication. They block.
class ServerConversation {
 public:
  explicit ServerConversation(std::shared_ptr<const ServerSettings> settings)
      : settings_(std::move(settings)) {}

  ServerStep Evaluate(std::string_view token) {
    if (client_.empty()) return AcceptTicket(token);
    return offered_ ? Finish(token) : OfferLayers();
  }

 private:
  ServerStep AcceptTicket(std::string_view token) {
    const std::optional<AuthenticatorTag> tag = TagOfToken(token);
    if (!tag) return ServerStep::Failure("The token is not a Kerberos 5 request.");
    const int64_t now_ms = settings_->clock.WallTimeMs();
    StatusOr<SecurityContext::Accepted> accepted = context_.Accept(settings_->keytab, token);
    if (!accepted.ok()) return RefuseToken(accepted.status());
    client_ = accepted->client;
    // An authenticator from a clock that is ahead stays valid for twice the skew. Kerberos counts whole seconds.
    const int64_t keep_ms =
        absl::ToInt64Milliseconds(2 * settings_->realm.max_clock_skew + absl::Seconds(10));
    switch (settings_->replays->Add(client_, *tag, now_ms, keep_ms)) {
      case ReplayCache::Verdict::kReplay:
        return ServerStep::RetriableFailure(fmt::format("The token of {} is a replay.", ForLog(client_)));
      case ReplayCache::Verdict::kTooMany:
        return ServerStep::RetriableFailure(fmt::format("{} logs in too often.", ForLog(client_)));
      case ReplayCache::Verdict::kNew:
        break;
    }
    return accepted->reply.empty() ? OfferLayers() : ServerStep::Challenge(std::move(accepted->reply));
  }

  ServerStep OfferLayers() {
    offered_ = true;
    StatusOr<std::string> offer = context_.Wrap(kServerLayerOffer);
    return offer.ok() ? ServerStep::Challenge(*std::move(offer)) : RefuseToken(offer.status());
  }

  ServerStep Finish(std::string_view token) {
    const StatusOr<std::string> choice = context_.Unwrap(token);
    if (!choice.ok()) return RefuseToken(choice.status());
    if (choice->size() < kServerLayerOffer.size() || choice->front() != kServerLayerOffer.front())
      return ServerStep::Failure("The client has chosen a security layer. Use SASL_SSL for encryption.");
    StatusOr<std::string> user = settings_->rules.Map(client_, settings_->realm.default_realm);
    if (!user.ok()) {
      return ServerStep::Failure(fmt::format("The principal {} has no user name, because {}.",
                                             ForLog(client_), Message(user.status())));
    }
    sasl::Identity identity;
    identity.principal.name = *std::move(user);
    return ServerStep::Success(std::move(identity));
  }

  const std::shared_ptr<const ServerSettings> settings_;
  SecurityContext context_;
  std::string client_;  // It is empty until the ticket has been accepted.
  bool offered_ = false;
};

class GssapiServerExchange : public sasl::ServerExchange {
 public:
  GssapiServerExchange(std::shared_ptr<const ServerSettings> settings, SerialPool& pool)
      : conversation_(std::make_shared<ServerConversation>(std::move(settings))), pool_(pool) {}

  // The work owns what it uses, because a node that stops destroys the coroutines that wait.
  env::Task<ServerStep> Evaluate(std::string_view token) override {
    return env::RunBlocking<ServerStep>(pool_, [conversation = conversation_, copy = std::string(token)] {
      return conversation->Evaluate(copy);
    });
  }

 private:
  const std::shared_ptr<ServerConversation> conversation_;
  SerialPool& pool_;
};

class GssapiServer : public sasl::ServerMechanism {
 public:
  GssapiServer(ServerSettings settings, SerialPool& pool)
      : settings_(std::make_shared<ServerSettings>(std::move(settings))), pool_(pool) {}

  std::string_view name() const override { return kGssapi; }

  env::Task<Status> Start(env::Executor& /*executor*/) override {
    return env::RunBlocking<Status>(pool_, [settings = settings_] {
      const StatusOr<RealmSettings> realm = CheckKeytab(settings->keytab);
      if (!realm.ok()) {
        return InvalidArgumentError(
            "Failed to load the Kerberos key of {}: {}. Check krb5.conf, and the options keyTab and "
            "principal of the JAAS entry.",
            settings->keytab.principal, Message(realm.status()));
      }
      if (realm->default_realm.empty())
        log::Warning(
            "sasl",
            "krb5.conf is missing or has no default_realm, so the rule DEFAULT matches no principal.");
      settings->realm = *realm;
      return OkStatus();
    });
  }

  std::unique_ptr<sasl::ServerExchange> NewExchange() override {
    return std::make_unique<GssapiServerExchange>(settings_, pool_);
  }

 private:
  const std::shared_ptr<ServerSettings> settings_;
  SerialPool& pool_;
};

}  // namespace

std::unique_ptr<sasl::ServerMechanism> MakeServer(Keytab keytab, NameRules rules, Acceptor& acceptor) {
  return std::make_unique<GssapiServer>(
      ServerSettings{std::move(keytab), std::move(rules), {}, acceptor.clock, acceptor.replays},
      acceptor.pool);
}

}  // namespace dohle::kerberos
