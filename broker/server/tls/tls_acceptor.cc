#include "broker/server/tls/tls_acceptor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/server/network/principal_limit.h"
#include "broker/server/tls/handshake_table.h"
#include "lib/env/limited_log.h"
#include "lib/env/one_shot.h"
#include "lib/tls/tls_connection.h"

namespace dohle::server {
namespace {

Status TooManyHandshakes() { return absl::ResourceExhaustedError("too many handshakes are unfinished"); }

// Each cause has its own log statement, so that a flood of one does not hide the others.
void LogFailedHandshake(const Status& status, const env::Endpoint& peer, const std::string& listener) {
  if (absl::IsUnimplemented(status)) {
    log::LimitedWarning("tls",
                        "Closing the connection from {} to listener {}. The client did not start a TLS "
                        "handshake. Set security.protocol to SSL or SASL_SSL in the client.",
                        env::ToString(peer), listener);
  } else if (absl::IsResourceExhausted(status)) {
    log::LimitedWarning("tls",
                        "Closing the connection from {} to listener {}, because too many TLS handshakes are "
                        "unfinished.",
                        env::ToString(peer), listener);
  } else if (absl::IsDeadlineExceeded(status)) {
    log::LimitedWarning("tls", "The TLS handshake of {} on listener {} did not finish within {}.",
                        env::ToString(peer), listener, absl::FormatDuration(kHandshakeTimeout));
  } else if (!absl::IsUnavailable(status)) {
    log::LimitedWarning("tls", "The TLS handshake of {} on listener {} failed: {}.", env::ToString(peer),
                        listener, Message(status));
  }
}

kafka::ClientCertificate DescribeClientCertificate(const tls::TlsConnection& connection) {
  const tls::PeerDetails details = connection.peer_details();
  kafka::ClientCertificate certificate{*connection.peer_name(), std::nullopt, details.not_before_ms};
  for (const std::string& uri : details.uris) {
    if (uri.starts_with(kafka::kUserCertificateUriPrefix))
      certificate.credential_id = uri.substr(kafka::kUserCertificateUriPrefix.size());
  }
  return certificate;
}

}  // namespace

// The state of the listener on one event loop.
struct TlsAcceptor::Shard {
  TlsUse use;
  std::shared_ptr<FairWorkerPool> workers;
  HandshakeTable table;
  // The steps in the queue of `workers`, including those of connections that have been closed.
  size_t queued_steps = 0;
};

// Owns the connection. The task of the handshake shares it, because a worker thread may still be using it
// when the stream is destroyed.
class TlsAcceptor::Handshake final : public tls::HandshakeRunner {
 public:
  Handshake(std::shared_ptr<Shard> shard, std::unique_ptr<env::Connection> stream,
            std::shared_ptr<const Credentials> credentials)
      : shard_(std::move(shard)),
        credentials_(std::move(credentials)),
        connection_(std::move(stream), credentials_->context, std::nullopt) {}

  tls::TlsConnection& connection() { return connection_; }
  env::OneShot<StatusOr<kafka::Principal>>& outcome() { return *outcome_; }
  bool succeeded() const { return succeeded_; }
  // On a SASL_SSL listener, the principal comes from SASL.
  bool principal_is_certified() const {
    return connection_.peer_name() && !kafka::UsesSasl(shard_->use.protocol);
  }

  static env::Task<void> Perform(std::shared_ptr<Handshake> self) {
    Handshake* const it = self.get();
    it->timer_ = it->connection_.executor().RunAfter(
        kHandshakeTimeout, [it] { it->Fail(absl::DeadlineExceededError("the handshake timed out")); });
    const Status status = co_await it->connection_.Handshake(*it);
    it->Finish(status);
  }

  // Closes the connection, and ends the handshake with `status` if it is still in progress.
  void Fail(const Status& status) {
    connection_.Close();
    ReleaseLimits();
    if (outcome_->Set(status)) LogFailedHandshake(status, connection_.peer(), shard_->use.listener);
  }

  env::Task<void> Run(absl::FunctionRef<void()> step) override {
    const std::string& address = connection_.peer().host;
    const env::Clock& clock = connection_.executor().clock();
    std::string queue = address;
    if (id_) {
      // Handshakes that have begun must not wait behind the new ones of their address.
      queue += " finishing";
      shard_->table.SetPhase(address, *id_, HandshakeTable::Phase::kFinishing, clock.Now());
    } else if (connection_.closed() || shard_->queued_steps >= 4 * shard_->table.capacity()) {
      Fail(TooManyHandshakes());
      co_return;
    } else {
      id_ = shard_->table.Add(address, clock.Now(), [this] { Fail(TooManyHandshakes()); });
    }
    ++shard_->queued_steps;
    co_await shard_->workers->Run(std::move(queue), step);
    --shard_->queued_steps;
    shard_->table.SetPhase(address, *id_, HandshakeTable::Phase::kWaitingForClient, clock.Now());
  }

 private:
  void Finish(const Status& status) {
    if (!status.ok()) return Fail(status);
    kafka::Principal principal;
    if (principal_is_certified()) {
      StatusOr<std::string> name = credentials_->principal_mapper.Map(*connection_.peer_name());
      if (!name.ok()) return Fail(name.status());
      principal.name = std::move(*name);
      if (const Status fits = CheckPrincipalLength(principal); !fits.ok()) return Fail(fits);
    }
    ReleaseLimits();
    credentials_ = nullptr;
    succeeded_ = true;
    outcome_->Set(std::move(principal));
  }

  void ReleaseLimits() {
    if (timer_ != env::kNoTimer) connection_.executor().Cancel(std::exchange(timer_, env::kNoTimer));
    if (id_) shard_->table.Remove(connection_.peer().host, *id_);
  }

  const std::shared_ptr<Shard> shard_;
  std::shared_ptr<const Credentials> credentials_;
  tls::TlsConnection connection_;
  const std::shared_ptr<env::OneShot<StatusOr<kafka::Principal>>> outcome_ =
      std::make_shared<env::OneShot<StatusOr<kafka::Principal>>>();
  std::optional<HandshakeTable::Id> id_;
  env::TimerId timer_ = env::kNoTimer;
  bool succeeded_ = false;
};

class TlsAcceptor::Stream final : public SecureStream {
 public:
  explicit Stream(std::shared_ptr<Handshake> handshake)
      : handshake_(std::move(handshake)), connection_(handshake_->connection()) {}
  ~Stream() override {
    connection_.OnUnsentBytes(nullptr);
    // After a crash, the event loop has stopped and destroys the task of the handshake itself.
    if (env::Executor::Current() == &connection_.executor()) Close();
  }

  void BeginHandshake() override {
    if (!std::exchange(begun_, true)) env::Spawn(executor(), Handshake::Perform(handshake_));
  }
  env::Task<StatusOr<kafka::Principal>> AwaitHandshake() override {
    BeginHandshake();
    std::optional<StatusOr<kafka::Principal>> outcome = co_await handshake_->outcome().WaitForever();
    co_return std::move(*outcome);
  }
  std::optional<kafka::ClientCertificate> client_certificate() const override {
    if (!handshake_->principal_is_certified()) return std::nullopt;
    return DescribeClientCertificate(connection_);
  }
  void OnUnsentBytes(std::function<void(int64_t)> observer) override {
    connection_.OnUnsentBytes(std::move(observer));
  }

  env::IoResult TryRead(char* buffer, size_t n) override {
    if (!handshake_->succeeded() && !closed()) return {env::IoResult::Kind::kWouldBlock, 0};
    return connection_.TryRead(buffer, n);
  }
  env::IoResult TryWrite(std::span<const std::string_view> parts) override {
    return connection_.TryWrite(parts);
  }
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override {
    return connection_.TrySend(slice, done);
  }
  void WhenReadable(std::coroutine_handle<> waiter) override { connection_.WhenReadable(waiter); }
  void WhenWritable(std::coroutine_handle<> waiter) override { connection_.WhenWritable(waiter); }
  void Close() override { handshake_->Fail(absl::UnavailableError("the connection was closed")); }
  bool closed() const override { return connection_.closed(); }
  void SetBufferBytes(int send, int receive) override { connection_.SetBufferBytes(send, receive); }
  void AcknowledgeNow() override { connection_.AcknowledgeNow(); }
  const env::Endpoint& peer() const override { return connection_.peer(); }
  env::Executor& executor() override { return connection_.executor(); }

 private:
  const std::shared_ptr<Handshake> handshake_;
  tls::TlsConnection& connection_;
  bool begun_ = false;
};

TlsAcceptor::TlsAcceptor(const TlsUse& use, std::span<env::Executor* const> executors,
                         std::shared_ptr<FairWorkerPool> workers, size_t max_unfinished) {
  const size_t share = std::max<size_t>(max_unfinished / executors.size(), 1);
  for (const env::Executor* executor : executors)
    shards_[executor] = std::make_shared<Shard>(Shard{use, workers, HandshakeTable(share)});
}

std::unique_ptr<SecureStream> TlsAcceptor::Accept(std::unique_ptr<env::Connection> stream,
                                                  std::shared_ptr<const Credentials> credentials) const {
  std::shared_ptr<Shard> shard = shards_.at(&stream->executor());
  return std::make_unique<Stream>(
      std::make_shared<Handshake>(std::move(shard), std::move(stream), std::move(credentials)));
}

}  // namespace dohle::server
