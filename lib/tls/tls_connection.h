// TlsConnection encrypts another env::Connection, which may be real or simulated.
//
// It adds one rule to the interface. If a write has accepted only a part of its bytes, the next write must
// start with the remaining ones, because they may already be encrypted. In return, the last byte of a write
// is only reported when it has reached the underlying connection, so nothing needs flushing before Close().
//
// All methods must be called on the thread of the connection's executor.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/kernel_tls.h"
#include "lib/env/transport.h"
#include "lib/tls/context.h"
#include "lib/tls/session.h"

namespace dohle::tls {

// Runs the computations of a handshake, which are too slow for an event loop.
class HandshakeRunner {
 public:
  virtual ~HandshakeRunner() = default;
  // Calls `step` on another thread, and returns when it has ended.
  virtual env::Task<void> Run(absl::FunctionRef<void()> step) = 0;
};

// Runs each step on a BlockingPool as soon as a thread is free. The pool must outlive this object.
class PoolRunner final : public HandshakeRunner {
 public:
  explicit PoolRunner(env::BlockingPool& pool) : pool_(pool) {}
  env::Task<void> Run(absl::FunctionRef<void()> step) override;

 private:
  env::BlockingPool& pool_;
};

class TlsConnection final : public env::Connection {
 public:
  // Creates the client end for the host name or IP address `server_host`, or the server end if that is
  // nullopt. A server allocates its TLS state only when the first record of the client is complete.
  TlsConnection(std::unique_ptr<env::Connection> stream, std::shared_ptr<const Context> context,
                std::optional<std::string> server_host);
  ~TlsConnection() override;

  // Performs the handshake, which must succeed before the connection is read or written. The object and
  // `runner` must outlive the task. There is no timeout, but Close() makes the task fail. The errors are:
  //   kUnauthenticated  The handshake failed, for example because a certificate is not trusted.
  //   kUnimplemented    The peer does not speak TLS.
  //   kUnavailable      The connection was closed or lost.
  env::Task<Status> Handshake(HandshakeRunner& runner);
  // Returns the subject of the peer's certificate in Java's form, or nullopt if the peer has sent none.
  const std::optional<std::string>& peer_name() const { return peer_name_; }
  // Returns further parts of that certificate. The handshake must have succeeded.
  PeerDetails peer_details() const { return session_ ? session_->DescribePeer() : PeerDetails(); }

  // Sets a function that is called when the memory allocated for encrypted bytes that wait for a slow peer
  // grows or shrinks. Its argument is the difference in bytes. Close() releases all of that memory. The
  // destructor does not call the function.
  void OnUnsentBytes(std::function<void(int64_t)> observer) { on_unsent_bytes_ = std::move(observer); }

  env::IoResult TryRead(char* buffer, size_t n) override;
  env::IoResult TryWrite(std::span<const std::string_view> parts) override;
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override;
  void WhenReadable(std::coroutine_handle<> waiter) override;
  void WhenWritable(std::coroutine_handle<> waiter) override;
  void Close() override;
  bool closed() const override { return stream_->closed(); }
  void SetBufferBytes(int send, int receive) override { stream_->SetBufferBytes(send, receive); }
  void AcknowledgeNow() override { stream_->AcknowledgeNow(); }
  const env::Endpoint& peer() const override { return stream_->peer(); }
  env::Executor& executor() override { return stream_->executor(); }

 private:
  // Returns the next complete records of the handshake. `received` keeps the bytes that follow them.
  env::Task<StatusOr<std::string>> ReceiveRecords(std::string& received);
  // Runs on the thread of the HandshakeRunner.
  StatusOr<bool> Step(std::string_view records, int64_t now_ms, std::string& output);
  // Sends the encrypted form of `plaintext_bytes`, and keeps the part that the stream does not accept.
  env::IoResult SendRecords(std::string_view records, size_t plaintext_bytes);
  // Continues an incomplete write, of which the caller has offered `offered_bytes` again.
  env::IoResult ContinueWrite(size_t offered_bytes);
  // Writes as much of `unsent_` as possible. Returns false if the stream has failed.
  bool Flush();
  void ReportUnsentBytes();

  const std::unique_ptr<env::Connection> stream_;
  const std::shared_ptr<const Context> context_;
  const std::optional<std::string> server_host_;
  std::optional<Session> session_;
  std::optional<std::string> peer_name_;
  std::optional<env::TrafficKey> send_key_;  // The last step passes this key to the end of Handshake().
  env::KernelTls* kernel_ = nullptr;         // It is set while the kernel encrypts the writes.
  size_t handshake_bytes_ = 0;
  std::atomic<bool> abandoned_{false};  // It lets a queued step skip its work after Close().
  bool established_ = false;
  bool may_read_ = true;         // False if the last read found no complete record.
  std::string unsent_;           // The encrypted bytes that the stream has not accepted yet.
  size_t unreported_bytes_ = 0;  // The plaintext that is encrypted, but that no write has reported yet.
  size_t bytes_since_wait_ = 0;  // The bytes of files that were encrypted since the writer last waited.
  size_t observed_bytes_ = 0;    // The sum of the differences that `on_unsent_bytes_` has received.
  std::function<void(int64_t)> on_unsent_bytes_;
};

}  // namespace dohle::tls
