#include "lib/kerberos/gssapi_client.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/kerberos/serial_pool.h"

namespace dohle::kerberos {
namespace {

using sasl::ClientStep;

constexpr std::string_view kClientLayerChoice("\x01\x00\x00\x00", 4);  // It means "no security layer".
constexpr Backoff kKdcBackoff{absl::Seconds(1), absl::Seconds(30)};

// The tickets that all connections share. The class is thread-safe.
class SharedTickets {
 public:
  SharedTickets(ClientOptions options, const env::Clock& clock)
      : options_(std::move(options)), clock_(clock) {}

  const ClientOptions& options() const { return options_; }

  // Replaces the tickets and returns their lifetime. It blocks.
  StatusOr<absl::Duration> LogIn() {
    DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<const TicketCache> fresh,
                           TicketCache::LogIn(options_.keytab));
    const std::lock_guard<std::mutex> lock(mutex_);
    tickets_ = fresh;
    known_hosts_.clear();
    failures_.clear();
    return fresh->lifetime();
  }

  // Returns whether Initiate() will probably not need the KDC.
  bool HasTicketFor(const std::string& host) const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return known_hosts_.contains(host);
  }

  // Returns the first token for `host`. It blocks.
  StatusOr<std::string> Initiate(SecurityContext& context, const std::string& host) {
    std::unique_lock<std::mutex> lock(mutex_);
    if (tickets_ == nullptr) return UnavailableError("this node has no Kerberos ticket yet");
    // The attempts that have queued up behind a silent KDC must not each wait for it again.
    const auto failed = failures_.find(host);
    if (failed != failures_.end() && clock_.Now() < failed->second.retry_time) return failed->second.status;
    const std::shared_ptr<const TicketCache> tickets = tickets_;
    lock.unlock();
    StatusOr<std::string> token = context.Initiate(tickets, options_.service, host);
    lock.lock();
    if (token.ok()) {
      if (tickets == tickets_) known_hosts_.insert(host);
      return token;
    }
    known_hosts_.erase(host);
    const Status status = MakeStatus(token.status().code(), "there is no Kerberos ticket for {}/{}: {}",
                                     options_.service, host, Message(token.status()));
    failures_[host] = {clock_.Now() + kKdcBackoff.initial, status};
    return status;
  }

 private:
  struct Failure {
    env::MonotonicTime retry_time;
    Status status;
  };

  const ClientOptions options_;
  const env::Clock& clock_;
  mutable std::mutex mutex_;
  std::shared_ptr<const TicketCache> tickets_;
  std::set<std::string> known_hosts_;
  std::map<std::string, Failure> failures_;
};

// The steps of one authentication. They block.
struct ClientConversation {
  StatusOr<ClientStep> Respond(std::string_view challenge) {
    const int step = steps++;
    if (step == 0) {
      DOHLE_ASSIGN_OR_RETURN(std::string token, tickets->Initiate(context, host));
      return ClientStep{std::move(token), false};
    }
    if (step == 1) {
      DOHLE_RETURN_IF_ERROR(context.VerifyServer(challenge));
      return ClientStep{std::string(), false};
    }
    DOHLE_ASSIGN_OR_RETURN(const std::string offer, context.Unwrap(challenge));
    if (offer.size() != kClientLayerChoice.size() || (offer.front() & kClientLayerChoice.front()) == 0)
      return absl::UnauthenticatedError("the server requires a SASL security layer");
    DOHLE_ASSIGN_OR_RETURN(std::string choice, context.Wrap(kClientLayerChoice));
    return ClientStep{std::move(choice), true};
  }

  std::shared_ptr<SharedTickets> tickets;
  std::string host;
  SecurityContext context;
  int steps = 0;
};

// A silent KDC must not delay the logins that do not need it.
struct ClientPools {
  SerialPool with_kdc;
  SerialPool without_kdc;
};

class GssapiClientExchange : public sasl::ClientExchange {
 public:
  GssapiClientExchange(std::shared_ptr<SharedTickets> tickets, const std::string& host, ClientPools& pools)
      : pools_(pools) {
    conversation_->tickets = std::move(tickets);
    conversation_->host = host;
  }

  env::Task<StatusOr<ClientStep>> Respond(std::string_view challenge) override {
    const bool needs_kdc =
        conversation_->steps == 0 && !conversation_->tickets->HasTicketFor(conversation_->host);
    return env::RunBlocking<StatusOr<ClientStep>>(
        needs_kdc ? pools_.with_kdc : pools_.without_kdc,
        [conversation = conversation_, copy = std::string(challenge)] {
          return conversation->Respond(copy);
        });
  }

 private:
  const std::shared_ptr<ClientConversation> conversation_ = std::make_shared<ClientConversation>();
  ClientPools& pools_;
};

class GssapiClient : public sasl::ClientMechanism {
 public:
  GssapiClient(ClientOptions options, env::Env& env)
      : tickets_(std::make_shared<SharedTickets>(std::move(options), env.clock)),
        random_(env.random),
        pools_{SerialPool(env.blocking_pool), SerialPool(env.blocking_pool)} {}

  std::string_view name() const override { return kGssapi; }

  env::Task<Status> Start(env::Executor& executor) override {
    const StatusOr<absl::Duration> lifetime = co_await LogIn();
    if (!lifetime.ok() && lifetime.status().code() != StatusCode::kUnavailable) {
      co_return InvalidArgumentError(
          "Failed to log in to Kerberos as {}: {}. Check krb5.conf and the keytab.", principal(),
          Message(lifetime.status()));
    }
    env::Spawn(executor, Renew(PlanNextLogin(lifetime), running_.Take()));
    co_return OkStatus();
  }

  env::Task<void> Stop() override {
    stop_.Stop();
    co_await running_.WaitUntilIdle();
  }

  std::unique_ptr<sasl::ClientExchange> NewExchange(const env::Endpoint& server) override {
    return std::make_unique<GssapiClientExchange>(tickets_, server.host, pools_);
  }

 private:
  const std::string& principal() const { return tickets_->options().keytab.principal; }

  env::Task<StatusOr<absl::Duration>> LogIn() {
    return env::RunBlocking<StatusOr<absl::Duration>>(pools_.with_kdc,
                                                      [tickets = tickets_] { return tickets->LogIn(); });
  }

  // Reports the result of a login, and returns the time until the next one.
  absl::Duration PlanNextLogin(const StatusOr<absl::Duration>& lifetime) {
    if (!lifetime.ok()) {
      const absl::Duration delay = kKdcBackoff.Delay(failed_logins_++);
      log::Warning("sasl", "Failed to log in to Kerberos as {}: {}. The next attempt is in {}.", principal(),
                   Message(lifetime.status()), absl::FormatDuration(delay));
      return delay;
    }
    failed_logins_ = 0;
    log::Info("sasl", "Logged in to Kerberos as {}. The ticket is valid for {}.", principal(),
              absl::FormatDuration(*lifetime));
    return RenewalDelay(tickets_->options().renewal, *lifetime,
                        static_cast<double>(random_.Below(1000)) / 1000);
  }

  env::Task<void> Renew(absl::Duration delay, env::RunningTasks::Hold /*hold*/) {
    while (!co_await stop_.SleepFor(delay)) {
      const StatusOr<absl::Duration> lifetime = co_await LogIn();
      delay = PlanNextLogin(lifetime);
    }
  }

  const std::shared_ptr<SharedTickets> tickets_;
  env::Random& random_;
  ClientPools pools_;
  int failed_logins_ = 0;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace

absl::Duration RenewalDelay(const RenewalPolicy& policy, absl::Duration lifetime, double chance) {
  const absl::Duration wanted = lifetime * (policy.window_factor + policy.jitter * chance);
  return std::max(std::min(std::max(wanted, policy.min_interval), lifetime * 0.9), absl::Seconds(1));
}

std::unique_ptr<sasl::ClientMechanism> MakeClient(ClientOptions options, env::Env& env) {
  return std::make_unique<GssapiClient>(std::move(options), env);
}

}  // namespace dohle::kerberos
