#include "broker/server/tls/optional_tls.h"

#include <optional>
#include <utility>

#include "broker/server/network/forwarding_connection.h"
#include "broker/server/tls/tls_acceptor.h"
#include "lib/env/deadline.h"

namespace dohle::server {
namespace {

constexpr char kFirstByteOfTls = 0x16;

// Returns a byte that has already been read from a connection, followed by the rest of its stream.
class RewoundConnection final : public ForwardingConnection<env::Connection> {
 public:
  RewoundConnection(std::unique_ptr<env::Connection> inner, char first)
      : ForwardingConnection(std::move(inner)), first_(first) {}

  env::IoResult TryRead(char* buffer, size_t n) override {
    if (!first_ || n == 0 || closed()) return inner_->TryRead(buffer, n);
    buffer[0] = *std::exchange(first_, std::nullopt);
    // A caller may conclude from a short read that nothing else has arrived.
    const env::IoResult rest = n > 1 ? inner_->TryRead(buffer + 1, n - 1) : env::IoResult{};
    return {env::IoResult::Kind::kDone, 1 + (rest.kind == env::IoResult::Kind::kDone ? rest.bytes : 0)};
  }

 private:
  std::optional<char> first_;
};

class OptionalTlsStream final : public ForwardingConnection<SecureStream> {
 public:
  OptionalTlsStream(std::unique_ptr<env::Connection> inner, std::shared_ptr<const SecureStreamFactory> secure)
      : ForwardingConnection(std::move(inner)), secure_(std::move(secure)) {}

  // The server repeats this call while a connection waits for admission, so no task needs to wait for the
  // first byte.
  void BeginHandshake() override {
    TryToDecide();
    if (tls_ != nullptr) tls_->BeginHandshake();
  }

  env::Task<StatusOr<kafka::Principal>> AwaitHandshake() override {
    const Status decided = co_await AwaitDecision();
    if (!decided.ok()) co_return decided;
    if (tls_ == nullptr) co_return kafka::Principal();
    co_return co_await tls_->AwaitHandshake();
  }

  std::optional<kafka::ClientCertificate> client_certificate() const override {
    return tls_ != nullptr ? tls_->client_certificate() : std::nullopt;
  }

  void OnUnsentBytes(std::function<void(int64_t)> observer) override {
    if (tls_ != nullptr) tls_->OnUnsentBytes(std::move(observer));
  }

  env::IoResult TryRead(char* buffer, size_t n) override {
    if (!decided_ && !closed()) return {env::IoResult::Kind::kWouldBlock, 0};
    return inner_->TryRead(buffer, n);
  }

 private:
  // Reads the first byte if it has arrived. Returns kDone once the protocol is known.
  env::IoResult::Kind TryToDecide() {
    if (decided_) return env::IoResult::Kind::kDone;
    char first = 0;
    const env::IoResult::Kind result = inner_->TryRead(&first, 1).kind;
    if (result != env::IoResult::Kind::kDone) return result;
    decided_ = true;
    inner_ = std::make_unique<RewoundConnection>(std::move(inner_), first);
    if (first != kFirstByteOfTls) return result;
    std::unique_ptr<SecureStream> secured = (*secure_)(std::move(inner_));
    tls_ = secured.get();
    inner_ = std::move(secured);
    return result;
  }

  env::Task<Status> AwaitDecision() {
    const env::Deadline deadline(*this, kHandshakeTimeout);
    while (TryToDecide() == env::IoResult::Kind::kWouldBlock) co_await env::Readable{inner_.get()};
    co_return decided_ ? OkStatus() : absl::UnavailableError("the connection ended before its first byte");
  }

  const std::shared_ptr<const SecureStreamFactory> secure_;
  bool decided_ = false;
  SecureStream* tls_ = nullptr;  // It points to `inner_` if the client uses TLS.
};

}  // namespace

SecureStreamFactory WithOptionalTls(SecureStreamFactory secure) {
  const auto shared = std::make_shared<const SecureStreamFactory>(std::move(secure));
  return [shared](std::unique_ptr<env::Connection> stream) -> std::unique_ptr<SecureStream> {
    return std::make_unique<OptionalTlsStream>(std::move(stream), shared);
  };
}

}  // namespace dohle::server
