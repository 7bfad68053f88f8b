#include "lib/sasl/reauthenticating_connection.h"

#include <algorithm>
#include <coroutine>
#include <utility>

#include "lib/env/deadline.h"
#include "lib/env/limited_log.h"
#include "lib/env/one_shot.h"
#include "lib/env/sleep.h"

namespace dohle::sasl {
namespace {

// The remainder of the lifetime is the time that the last request of a session has to reach the server.
constexpr double kUsedShareOfLifetime = 0.8;
// A server refuses to re-authenticate a connection more than once per second.
constexpr absl::Duration kMinTimeBetweenLogins = absl::Seconds(1);
constexpr absl::Duration kReauthenticationTimeout = absl::Seconds(15);

// Finds the ends of the size-prefixed frames in a byte stream.
class FrameCounter {
 public:
  void Add(std::string_view bytes) {
    while (!bytes.empty()) {
      size_t used = 1;
      if (prefix_bytes_ < sizeof(int32_t)) {
        missing_bytes_ = missing_bytes_ << 8 | static_cast<uint8_t>(bytes.front());
        ++prefix_bytes_;
      } else {
        used = std::min(missing_bytes_, bytes.size());
        missing_bytes_ -= used;
      }
      bytes.remove_prefix(used);
      if (prefix_bytes_ < sizeof(int32_t) || missing_bytes_ > 0) continue;
      prefix_bytes_ = 0;
      ++complete_frames_;
    }
  }
  bool between_frames() const { return prefix_bytes_ == 0; }
  uint64_t complete_frames() const { return complete_frames_; }

 private:
  size_t prefix_bytes_ = 0;
  size_t missing_bytes_ = 0;
  uint64_t complete_frames_ = 0;
};

// The state that the connection shares with its two background coroutines.
struct ClientSession {
  enum class Phase { kReady, kAwaitingResponses, kLoggingIn };

  std::unique_ptr<env::Connection> stream;
  LoginOptions options;
  Phase phase = Phase::kReady;
  env::MonotonicTime renew_at;
  env::MonotonicTime earliest_login;
  // The user's coroutines that wait. The reader never waits on `stream` itself, because it could not be
  // removed from there when a login needs the stream.
  std::coroutine_handle<> reader;
  std::coroutine_handle<> writer;
  // Not null while WatchStream() waits on `stream`. It is set when that wait ends.
  std::shared_ptr<env::OneShot<bool>> watch_ended;

  env::MonotonicTime Now() const { return stream->executor().clock().Now(); }
  void SetLifetime(absl::Duration lifetime) { renew_at = Now() + lifetime * kUsedShareOfLifetime; }
  void Wake(std::coroutine_handle<>& waiter) const {
    if (waiter) stream->executor().Resume(std::exchange(waiter, nullptr));
  }
};

env::Task<void> WatchStream(std::shared_ptr<ClientSession> session) {
  session->watch_ended = std::make_shared<env::OneShot<bool>>();
  const env::Readable readable{session->stream.get()};
  co_await readable;
  std::exchange(session->watch_ended, nullptr)->Set(true);
  if (session->phase != ClientSession::Phase::kLoggingIn) session->Wake(session->reader);
}

env::Task<StatusOr<absl::Duration>> LogInAgain(ClientSession& session) {
  if (session.earliest_login > session.Now()) co_await env::Sleep(session.earliest_login - session.Now());
  const env::Deadline deadline(*session.stream, kReauthenticationTimeout);
  Login login(*session.stream, session.options);
  DOHLE_CO_RETURN_IF_ERROR(co_await login.Begin());
  // Only one coroutine may wait on the stream. The response to the handshake ends the earlier wait.
  if (const auto watch_ended = session.watch_ended) (void)co_await watch_ended->WaitForever();
  co_return co_await login.Finish();
}

env::Task<void> Reauthenticate(std::shared_ptr<ClientSession> session) {
  const StatusOr<absl::Duration> lifetime = co_await LogInAgain(*session);
  if (lifetime.ok()) {
    session->SetLifetime(*lifetime);
    session->earliest_login = session->Now() + kMinTimeBetweenLogins;
  } else {
    if (absl::IsUnauthenticated(lifetime.status())) {
      log::LimitedWarning("sasl", "Closing the connection to {}, because re-authentication has failed: {}",
                          ToString(session->options.server), Message(lifetime.status()));
    }
    session->stream->Close();
  }
  session->phase = ClientSession::Phase::kReady;
  session->Wake(session->reader);
  session->Wake(session->writer);
}

class ReauthenticatingConnection final : public env::Connection {
 public:
  explicit ReauthenticatingConnection(std::shared_ptr<ClientSession> session)
      : session_(std::move(session)) {}
  ~ReauthenticatingConnection() override { session_->stream->Close(); }

  env::IoResult TryRead(char* buffer, size_t n) override {
    if (closed()) return {Kind::kFailed};
    if (session_->phase == Phase::kLoggingIn) return {Kind::kWouldBlock};
    const env::IoResult result = session_->stream->TryRead(buffer, n);
    if (result.kind != Kind::kDone) return result;
    responses_.Add({buffer, result.bytes});
    LogInIfQuiet();
    return result;
  }

  env::IoResult TryWrite(std::span<const std::string_view> parts) override {
    if (closed()) return {Kind::kFailed};
    // TLS requires that a blocked write is repeated with the same bytes, so no login may come in between.
    if (session_->phase == Phase::kReady && requests_.between_frames() && !write_blocked_ &&
        session_->Now() >= session_->renew_at) {
      session_->phase = Phase::kAwaitingResponses;
      LogInIfQuiet();
    }
    if (session_->phase != Phase::kReady) return {Kind::kWouldBlock};
    const env::IoResult result = session_->stream->TryWrite(parts);
    write_blocked_ = result.kind == Kind::kWouldBlock;
    size_t written = result.kind == Kind::kDone ? result.bytes : 0;
    for (const std::string_view part : parts) {
      requests_.Add(part.substr(0, written));
      written -= std::min(written, part.size());
    }
    return result;
  }

  env::IoResult TrySend(const env::FileSlice&, uint64_t) override { return {Kind::kFailed}; }

  void WhenReadable(std::coroutine_handle<> waiter) override {
    session_->reader = waiter;
    if (closed()) return session_->Wake(session_->reader);
    if (session_->phase != Phase::kLoggingIn && session_->watch_ended == nullptr)
      env::Spawn(executor(), WatchStream(session_));
  }

  void WhenWritable(std::coroutine_handle<> waiter) override {
    if (session_->phase == Phase::kReady) return session_->stream->WhenWritable(waiter);
    session_->writer = waiter;
    if (closed()) session_->Wake(session_->writer);
  }

  void Close() override {
    session_->stream->Close();
    session_->Wake(session_->reader);
    session_->Wake(session_->writer);
  }

  bool closed() const override { return session_->stream->closed(); }
  void SetBufferBytes(int send, int receive) override { session_->stream->SetBufferBytes(send, receive); }
  void AcknowledgeNow() override { session_->stream->AcknowledgeNow(); }
  const env::Endpoint& peer() const override { return session_->stream->peer(); }
  env::Executor& executor() override { return session_->stream->executor(); }

 private:
  using Kind = env::IoResult::Kind;
  using Phase = ClientSession::Phase;

  void LogInIfQuiet() {
    if (session_->phase != Phase::kAwaitingResponses) return;
    if (responses_.complete_frames() < requests_.complete_frames()) return;
    session_->phase = Phase::kLoggingIn;
    // The login starts in a later turn, because the caller may be using a buffer that the thread shares.
    executor().Post(
        [session = session_] { env::Spawn(session->stream->executor(), Reauthenticate(session)); });
  }

  const std::shared_ptr<ClientSession> session_;
  FrameCounter requests_;
  FrameCounter responses_;
  bool write_blocked_ = false;
};

}  // namespace

std::unique_ptr<env::Connection> KeepAuthenticated(std::unique_ptr<env::Connection> connection,
                                                   LoginOptions options, absl::Duration lifetime) {
  auto session = std::make_shared<ClientSession>();
  session->stream = std::move(connection);
  session->options = std::move(options);
  session->SetLifetime(lifetime);
  return std::make_unique<ReauthenticatingConnection>(std::move(session));
}

}  // namespace dohle::sasl
