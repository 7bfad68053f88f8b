#include "broker/link/source_access.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/client_security/client_security.h"
#include "broker/server/config/properties.h"
#include "lib/base/error_cause.h"
#include "lib/env/lane.h"
#include "lib/env/run_on.h"
#include "lib/kafka/link_properties.h"
#include "lib/link/broker_messages.h"

namespace dohle::link {
namespace {

// Neither a transport nor a Kafka error has this code, so it identifies unusable settings.
constexpr StatusCode kUnusableLinkSettings = StatusCode::kAborted;

// The budget has room for the largest batch, and for this much beside it.
constexpr size_t kOrdinaryResponsesBytes = size_t{96} << 20;
constexpr size_t kMinDecodedBytes = size_t{4} << 20, kMaxDecodedBytes = size_t{128} << 20;

// A small response could otherwise make the decoder allocate many times its size.
class SourceGate final : public kafka::client::ResponseGate {
 public:
  explicit SourceGate(std::shared_ptr<const ResponseBudget> budget) : budget_(std::move(budget)) {}

  Status AdmitFrame(const env::Endpoint&, kafka::ApiKey, size_t) override { return OkStatus(); }
  absl::Duration Pause() override { return absl::ZeroDuration(); }
  size_t MaxDecodedBytes() const override {
    return std::clamp(budget_->free_bytes(), kMinDecodedBytes, kMaxDecodedBytes);
  }
  Status AdmitDecoded(const env::Endpoint&, kafka::ApiKey, size_t, const kafka::DecodeLimit&) override {
    return OkStatus();
  }

 private:
  const std::shared_ptr<const ResponseBudget> budget_;
};

}  // namespace

std::optional<Mirror> MirrorOf(const metadata::MetadataImage& image, std::string_view topic) {
  const metadata::ConfigMap& settings = image.configs.Topic(topic);
  const auto found = settings.find(kafka::kLinkSourceProperty);
  if (found == settings.end()) return std::nullopt;
  std::optional<Mirror> mirror = ParseMirror(found->second);
  if (mirror && mirror->phase >= Phase::kCopying && mirror->phase <= Phase::kFailingOver) return mirror;
  mirror = Mirror{};
  mirror->stopped =
      Problem{Reason::kInvalidSettings, std::string(topic), -1,
              fmt::format("This version cannot read the state of the mirror {}. Upgrade Dohle.", topic)};
  return mirror;
}

struct SourceAccess::Credentials {
  using Loaded = StatusOr<std::shared_ptr<server::ClientSecurity>>;

  Credentials(env::Env& environment, std::string file) : env(environment), path(std::move(file)) {}

  // Blocks while it reads the files.
  Loaded Read() const {
    auto security = std::make_shared<server::ClientSecurity>(env);
    if (path.empty()) return security;
    const StatusOr<std::string> text = env.file_system.ReadFileToString(path, server::kMaxPropertiesBytes);
    const Status status = text.ok() ? security->Load(*text, {}) : text.status();
    if (status.ok()) return security;
    return MakeStatus(kUnusableLinkSettings, "{} cannot be used: {}", path, Message(status));
  }

  // Runs on the first executor. With `stop`, it only ends the current login, and no further one begins.
  static env::Task<Loaded> Renew(std::shared_ptr<Credentials> self, bool stop) {
    const env::LaneGuard in_lane = co_await self->lane.Enter();
    const absl::Duration age = self->env.clock.Now() - self->loaded_at;
    const bool fresh = age < (self->failed || !self->current.ok() ? absl::Seconds(5) : absl::Minutes(1));
    if (self->stopped || (!stop && fresh && !absl::IsCancelled(self->current.status())))
      co_return self->current;
    if (self->current.ok()) co_await (*self->current)->Stop();
    self->current = absl::CancelledError("the node is stopping");
    self->stopped = stop;
    if (stop) co_return self->current;
    absl::AnyInvocable<Loaded()> read = [self] { return self->Read(); };
    self->current = co_await env::RunBlocking<Loaded>(self->env.blocking_pool, std::move(read));
    if (self->current.ok()) {
      const Status started = co_await (*self->current)->Start();
      if (!started.ok()) {
        co_await (*self->current)->Stop();
        self->current = absl::UnauthenticatedError(started.message());
      }
    }
    self->loaded_at = self->env.clock.Now();
    self->failed = false;
    co_return self->current;
  }

  env::Env& env;
  const std::string path;
  std::atomic<bool> failed = false;
  env::Lane lane;  // It guards the remaining members.
  Loaded current = absl::CancelledError("the settings have not been loaded");
  env::MonotonicTime loaded_at;
  bool stopped = false;
};

SourceAccess::SourceAccess(env::Env& env, const kafka::BrokerSettings& settings)
    : bootstrap_servers_(settings.dohle_link_bootstrap_servers),
      endpoints_(kafka::client::ParseBootstrapServers(bootstrap_servers_)),
      credentials_(std::make_shared<Credentials>(env, settings.dohle_link_client_config)),
      budget_(std::make_shared<ResponseBudget>(static_cast<size_t>(settings.socket_request_max_bytes) +
                                               kOrdinaryResponsesBytes)) {}

kafka::client::ConnectionOptions SourceAccess::WithLimits(kafka::client::ConnectionOptions options) const {
  if (options.client_id.empty()) options.client_id = "dohle-link";
  if (options.gate == nullptr) options.gate = std::make_shared<SourceGate>(budget_);
  return options;
}

std::unique_ptr<kafka::client::ClusterClient> SourceAccess::NewClient(
    env::Executor& executor, kafka::client::ClusterClientOptions options) {
  options.connection = WithLimits(std::move(options.connection));
  // Without an address, Connect() fails before it uses the placeholder.
  return std::make_unique<kafka::client::ClusterClient>(
      *this, executor, endpoints_.value_or(std::vector<env::Endpoint>(1)), std::move(options));
}

env::Task<StatusOr<std::unique_ptr<env::Connection>>> SourceAccess::Connect(env::Executor& executor,
                                                                            env::Endpoint endpoint,
                                                                            absl::Duration timeout) {
  if (!endpoints_.ok()) co_return MakeStatus(kUnusableLinkSettings, "{}", Message(endpoints_.status()));
  // This object may be destroyed while the task waits.
  const std::shared_ptr<Credentials> credentials = credentials_;
  const std::shared_ptr<ResponseBudget> budget = budget_;
  const Credentials::Loaded security = co_await env::RunOn(*credentials->env.executors.front(),
                                                           Credentials::Renew(credentials, /*stop=*/false));
  if (!security.ok()) co_return security.status();
  auto connection = co_await (*security)->transport().Connect(executor, std::move(endpoint), timeout);
  if (connection.ok()) co_return budget->Limit(*std::move(connection));
  credentials->failed = true;
  co_return connection;
}

env::Task<void> SourceAccess::Stop() { (void)co_await Credentials::Renew(credentials_, /*stop=*/true); }

Problem SourceAccess::ProblemOf(const Status& error, std::string_view topic) const {
  if (!configured()) return {Reason::kNotConfigured, "", -1, std::string(kLinkNotConfigured)};
  // The source chooses parts of the message.
  std::string cause(Message(error).substr(0, 400));
  std::ranges::replace_if(cause, [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
  if (cause.ends_with('.')) cause.pop_back();
  const auto explain = [&](Reason reason, std::string_view about, std::string_view what,
                           std::string_view remedy) {
    return Problem{reason, std::string(about), -1,
                   fmt::format("The link {} {}{}the source {}: {}. {}", what, about,
                               about.empty() ? "" : " in ", bootstrap_servers_, cause, remedy)};
  };
  if (error.code() == kUnusableLinkSettings)
    return explain(Reason::kInvalidSettings, "", "has invalid settings for", "Correct the link's settings.");
  if (absl::IsUnauthenticated(error) ||
      (CauseOf(error) >= ErrorCause::kTlsAlert && CauseOf(error) <= ErrorCause::kCertificateUntrusted))
    return explain(Reason::kLoginRefused, "", "cannot log in to",
                   "Check the link's certificates and credentials.");
  if (absl::IsPermissionDenied(error)) {
    return explain(Reason::kNotAuthorized, topic, "may not read",
                   "Allow its user Read and DescribeConfigs on the topics, and Describe on the groups.");
  }
  if (absl::IsNotFound(error) && !topic.empty()) {
    return explain(
        Reason::kTopicDeleted, topic, "cannot find",
        "The mirror keeps its records. Delete it, or make it writable with `dohle link failover`.");
  }
  return explain(Reason::kSourceUnreachable, topic, "cannot reach",
                 "Check the source's brokers, the network, and whether the listener expects TLS or SASL.");
}

}  // namespace dohle::link
