#include "broker/server/network/client_connection.h"

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <utility>

#include "broker/server/network/background_dispatch.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/response_pieces.h"
#include "lib/env/limited_log.h"
#include "lib/env/memory_file.h"
#include "lib/env/sleep.h"
#include "lib/env/yield.h"
#include "lib/kafka/endian.h"

namespace dohle::server {
namespace {

constexpr size_t kSizeBytes = 4;  // The length of the size prefix of a request.

// A muted socket is not read, so a disconnect goes unnoticed, and a mute can last for weeks. After this time,
// a muted connection therefore counts as idle.
constexpr absl::Duration kLongestActiveMute = absl::Minutes(10);

// Closing a socket with unread requests resets the connection, which destroys the responses that the client has not
// read. A drained connection therefore stays open for this long.
constexpr absl::Duration kDrainedLinger = absl::Milliseconds(100);

using Wait = MemoryAccount::Wait;

size_t MemoryOf(const kafka::EncodedMessage& message) {
  size_t bytes = message.bytes.capacity() + message.splices.capacity() * sizeof(kafka::Splice);
  for (const kafka::Splice& splice : message.splices) {
    if (const auto* slice = std::get_if<env::FileSlice>(&splice.what))
      bytes += env::BytesInMemory(*slice).size();
  }
  return bytes;
}

int64_t Us(env::MonotonicTime from, env::MonotonicTime to) {
  return (to.nanoseconds() - from.nanoseconds()) / 1000;
}

// Returns whether the request is a JoinGroup or SyncGroup request, which may wait for many minutes.
bool WaitsForGroup(const RequestContext& context) { return context.discard_request != nullptr; }

// The timings of a completed request, which are recorded in the metrics after its response has been sent.
struct Sent {
  const ApiMetrics* metrics;
  env::MonotonicTime received;
  env::MonotonicTime served;
  int64_t remote_us;
  int64_t throttle_us;

  // Records the timings. `began` and `ended` delimit the write of the batch that contained the response.
  void Count(env::MonotonicTime began, env::MonotonicTime ended) const {
    RequestTimes times;
    times.total_us = Us(received, ended);
    times.remote_us = remote_us;
    times.throttle_us = throttle_us;
    times.served_us = Us(received, served);
    times.response_queue_us = std::max<int64_t>(Us(served, began), 0);
    metrics->RecordTimes(times);
  }
};

}  // namespace

ClientConnection::ClientConnection(std::unique_ptr<env::Connection> stream, std::string received,
                                   const Dispatcher& dispatcher, const Options& options)
    : stream_(std::move(stream)),
      dispatcher_(dispatcher),

      max_idle_time_(options.max_idle_time < absl::ZeroDuration() ? absl::InfiniteDuration()
                                                                  : options.max_idle_time),
      metrics_(*options.metrics),
      responses_waiting_(*options.responses_waiting),
      background_(options.background),
      memory_(options.authentication != nullptr ? options.unauthenticated_budget : options.budget,
              stream_->peer().host, stream_->executor()),
      frames_(*stream_, options.max_frame_bytes, memory_, std::move(received)) {
  info_.client_host = stream_->peer().host;
  info_.client_address = "/" + info_.client_host;
  info_.client_port = stream_->peer().port;
  info_.opened_at = stream_->executor().clock().Now();
  info_.listener_name = options.listener_name;
  info_.charge_memory = [this](int64_t bytes) {
    memory_.Adjust(bytes);
    return !memory_.must_not_keep_memory();
  };
  info_.mark_as_node = [this, budget = options.node_budget] {
    is_node_ = true;
    memory_.MoveTo(budget);
  };
  last_active_ = stream_->executor().clock().Now();
  metrics_.connections_created.Increment();
  if (options.authentication == nullptr) return;
  authenticator_ = options.authentication->NewAuthenticator(stream_->executor().clock(), metrics_);
  authenticated_budget_ = options.budget;
  on_authenticated_ = options.on_authenticated;
  FollowAuthentication();
}

void ClientConnection::FollowAuthentication() {
  if (const std::optional<Authenticator::FrameLimit> limit = authenticator_->frame_limit())
    return frames_.Limit(limit->max_bytes, limit->allow_empty);
  frames_.LiftLimit();
  if (!awaits_authentication() || info_.closed) return;
  memory_.MoveTo(std::exchange(authenticated_budget_, nullptr));
  if (on_authenticated_) std::exchange(on_authenticated_, nullptr)();
}

void ClientConnection::Start(std::function<void()> on_end) {
  on_end_ = std::move(on_end);
  memory_.OnReclaim([weak = weak_from_this()](bool urgent) {
    if (const auto self = weak.lock()) self->Reclaim(urgent);
  });
  env::Spawn(stream_->executor(), Serve(shared_from_this()));
}

void ClientConnection::Close(CloseReason reason) {
  if (std::exchange(info_.closed, true)) return;
  metrics_.CountClose(reason);
  stream_->Close();
  if (mute_interrupt_ != nullptr) mute_interrupt_->Stop();
  memory_.EndRequest();
  EndLongPolls();
  DiscardFinishedExchanges();
  // Nothing can end these requests early, so their charge could not be reclaimed. The coordinator's budget
  // limits their number instead, because a member has only one waiting request of each kind.
  for (const auto& exchange : exchanges_) {
    if (WaitsForGroup(exchange->context)) memory_.Release(std::exchange(exchange->overhead_bytes, 0));
  }
  WakeReader();
}

void ClientConnection::Drain() {
  if (info_.closed) return;
  info_.draining = true;
  EndLongPolls();
  LingerIfDrained();
}

void ClientConnection::LingerIfDrained() {
  DOHLE_CHECK(info_.draining);
  if (writing_ || !exchanges_.empty() || std::exchange(lingering_, true)) return;
  stream_->executor().RunAfter(kDrainedLinger, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Close(CloseReason::kTopicGrown);
  });
}

void ClientConnection::CloseAfterReadError(const Status& error) {
  // Each cause has its own log statement, so that a flood of one does not hide the other.
  if (absl::IsUnimplemented(error)) {
    log::LimitedWarning("server", "Closing the connection from {} to listener {}. {}",
                        ToString(stream_->peer()), info_.listener_name, Message(error));
    Close(CloseReason::kWrongProtocol);
  } else if (absl::IsInvalidArgument(error)) {
    log::LimitedWarning("server", "Closing the connection from {}. {}", ToString(stream_->peer()),
                        Message(error));
    Close(CloseReason::kInvalidRequest);
  } else {
    Close(CloseReason::kClient);
  }
}

void ClientConnection::CloseForMemory() {
  if (info_.closed) return;
  log::LimitedWarning("server",
                      "Closing the connection from {}. It holds {} bytes in incomplete requests or unsent "
                      "responses, and other connections need the memory (queued.max.request.bytes).",
                      ToString(stream_->peer()), memory_.used_bytes());
  Close(CloseReason::kMemory);
}

void ClientConnection::CloseIfRevoked() {
  if (info_.closed || !info_.is_revoked || !info_.is_revoked(info_.principal)) return;
  log::LimitedInfo("server",
                   "Closing the connection from {}, because the credential of {} belongs to no current User.",
                   info_.client_host, log::Shorten(info_.principal.ToString()));
  Close(CloseReason::kCredentialRevoked);
}

void ClientConnection::CheckProgress(env::MonotonicTime now) {
  CloseIfRevoked();
  if (info_.closed) return;
  if (authenticator_ != nullptr) {
    if (const std::optional<CloseReason> reason = authenticator_->CheckSession(info_)) return Close(*reason);
  }
  const absl::Duration output_timeout = memory_.used_bytes() >= kLargeUnreadResponseBytes
                                            ? std::min(kStallTimeout, max_idle_time_)
                                            : max_idle_time_;
  const bool receiving =
      memory_.waits_for_memory() || memory_.StalledFor(Wait::kInput, now) > absl::ZeroDuration();
  const env::MonotonicTime idle_since =
      std::clamp(info_.muted_until, last_active_, last_active_ + kLongestActiveMute);
  if (memory_.StalledFor(Wait::kInput, now) >= kStallTimeout) {
    log::LimitedWarning("server",
                        "Closing the connection from {}. Its request stopped arriving or arrives too slowly.",
                        ToString(stream_->peer()));
    Close(CloseReason::kStalledRequest);
  } else if (memory_.StalledFor(Wait::kOutput, now) >= output_timeout) {
    log::LimitedWarning("server", "Closing the connection from {}. The client does not read its responses.",
                        ToString(stream_->peer()));
    Close(CloseReason::kUnreadResponse);
  } else if (exchanges_.empty() && !writing_ && !receiving && now - idle_since > max_idle_time_) {
    Close(CloseReason::kIdle);
  } else if ((reader_ || memory_.waits_for_memory()) &&
             memory_.StalledFor(Wait::kHandler, now) >= kProgressCheckInterval) {
    // The socket is not being read, so a disconnect would go unnoticed until the long polls end.
    EndLongPolls();
  }
}

void ClientConnection::Reclaim(bool urgent) {
  if (info_.closed) return;
  const env::MonotonicTime now = stream_->executor().clock().Now();
  const absl::Duration stalled_for =
      std::max(memory_.StalledFor(Wait::kInput, now), memory_.StalledFor(Wait::kOutput, now));
  if (stalled_for >= kStallGrace) return CloseForMemory();
  // Answering a long poll early does no harm to its client, so that is tried first.
  if (EndLongPolls()) return;
  if (urgent &&
      (writing_ || holds_muted_request_ || stalled_for > absl::ZeroDuration() || memory_.waits_for_memory()))
    return CloseForMemory();
  if (writing_) return;
  // Finished responses may be stuck behind a request that waits for a long time, such as JoinGroup. Only
  // the memory that Close() would release counts, which spares a producer that waits for replication.
  size_t queued_bytes = 0;
  for (const auto& exchange : exchanges_) {
    if (exchange->done || WaitsForGroup(exchange->context))
      queued_bytes += exchange->overhead_bytes + exchange->response_bytes;
  }
  if (2 * queued_bytes > memory_.used_bytes()) CloseForMemory();
}

bool ClientConnection::EndLongPolls() {
  bool any = false;
  for (const auto& exchange : exchanges_) {
    if (!exchange->context.end_long_poll) continue;
    std::exchange(exchange->context.end_long_poll, nullptr)();
    any = true;
  }
  return any;
}

void ClientConnection::DiscardFinishedExchanges() {
  const env::MonotonicTime now = stream_->executor().clock().Now();
  for (const auto& exchange : exchanges_) {
    if (!exchange->done) continue;
    const RequestContext& context = exchange->context;
    if (context.metrics != nullptr)
      Sent{context.metrics, context.received_at, exchange->done_at, context.remote_us, context.throttle_us}
          .Count(now, now);
    memory_.Release(exchange->overhead_bytes + exchange->response_bytes);
    AddWaitingResponses(-1);
  }
  std::erase_if(exchanges_, [](const auto& exchange) { return exchange->done; });
  UpdateHandlerWait();
}

void ClientConnection::UpdateHandlerWait() {
  memory_.SetWaitStart(Wait::kHandler, exchanges_.empty() ? env::MonotonicTime::Max()
                                                          : exchanges_.front()->context.received_at);
}

bool ClientConnection::CanReadNextRequest() const {
  if (stream_->closed()) return true;
  if (closing_ || exchanges_.size() >= kMaxInFlightRequestsPerConnection) return false;
  if (memory_.used_bytes() > kMaxConnectionMemoryBytes && (writing_ || !exchanges_.empty())) return false;
  return exchanges_.empty() || exchanges_.back()->done || exchanges_.back()->context.next_allowed();
}

void ClientConnection::WakeReader() {
  if (reader_ && CanReadNextRequest()) stream_->executor().Resume(std::exchange(reader_, nullptr));
}

env::Task<void> ClientConnection::WaitWhileMuted() {
  if (mute_interrupt_ == nullptr) mute_interrupt_ = std::make_unique<env::StopSignal>();
  const env::Clock& clock = stream_->executor().clock();
  // A request that is still in flight may extend the time.
  while (!info_.closed && clock.Now() < info_.muted_until)
    co_await mute_interrupt_->SleepFor(info_.muted_until - clock.Now());
  last_active_ = clock.Now();
}

env::Task<void> ClientConnection::Serve(std::shared_ptr<ClientConnection> self) {
  const env::Clock& clock = stream_->executor().clock();
  env::MonotonicTime turn_began = last_active_;
  while (!stream_->closed()) {
    if (Us(turn_began, last_active_) > kLongestTurnUs) {
      // A zero timer makes the event loop poll the other connections before this one continues.
      co_await env::Sleep(absl::ZeroDuration());
      turn_began = clock.Now();
    }
    if (info_.muted_until > last_active_) co_await WaitWhileMuted();
    StatusOr<Frame> frame = co_await frames_.Next();
    if (!frame.ok()) {
      // The deferred write was queued earlier, so it runs before this coroutine continues.
      if (write_deferred_) co_await env::Yield();
      CloseAfterReadError(frame.status());
      break;
    }
    if (info_.muted_until > last_active_) {
      // An earlier request has muted the connection while this one was being read.
      holds_muted_request_ = true;
      co_await WaitWhileMuted();
      holds_muted_request_ = false;
    }
    // A request that follows a closing one would take effect without ever getting a response.
    if (closing_) co_await NextRequestAllowed{this};
    if (info_.closed) break;
    // Responses are sent in order, so a follower interrupts its own long poll with any further request.
    if (is_node_) EndLongPolls();
    has_sent_request_ = true;
    last_active_ = clock.Now();
    if (frames_.TakeWaited()) turn_began = last_active_;
    metrics_.incoming_bytes.Increment(frame->bytes().size() + kSizeBytes);
    if (info_.draining && !info_.usage.sends_without_acks()) continue;
    if (frame->bytes().size() >= sizeof(int16_t))
      info_.usage.OnRequest(kafka::LoadBigEndian<int16_t>(frame->bytes().data()));
    exchanges_.push_back(std::make_unique<InFlightRequest>(std::move(*frame), info_, last_active_));
    InFlightRequest* exchange = exchanges_.back().get();
    exchange->overhead_bytes = kRequestOverheadBytes;
    memory_.Charge(exchange->overhead_bytes);
    UpdateHandlerWait();
    // If the handler suspends before it calls AllowNext(), the read loop is suspended too and must be woken.
    exchange->context.OnNextAllowed([this] { WakeReader(); });
    // The task runs inline until it first suspends. Most requests complete without suspending.
    env::Spawn(stream_->executor(), HandleRequest(self, exchange));
    // If the request has completed, its exchange may have been destroyed.
    if (!exchanges_.empty() && exchanges_.back()->context.quota_clock != nullptr) {
      env::MonotonicTime& suspended_at = exchanges_.back()->context.suspended_at;
      suspended_at = std::min(suspended_at, clock.Now());
    }
    co_await NextRequestAllowed{this};
  }
  Close(CloseReason::kClient);
  // A waiting request may keep this object alive for a long time.
  frames_.DiscardBuffer();
  metrics_.connections_closed.Increment();
  if (info_.on_end) std::exchange(info_.on_end, nullptr)();
  info_.share_connection = nullptr;
  if (on_end_) on_end_();
}

env::Task<void> ClientConnection::HandleRequest(std::shared_ptr<ClientConnection> self,
                                                InFlightRequest* exchange) {
  if (authenticator_ != nullptr && authenticator_->Intercepts(exchange->context)) {
    exchange->response = co_await authenticator_->Serve(exchange->context, dispatcher_);
    FollowAuthentication();
  } else if (background_ != nullptr && BelongsInBackground(exchange->frame.bytes())) {
    exchange->response = co_await DispatchInBackground(*background_, dispatcher_, exchange->context, memory_);
  } else {
    exchange->response = co_await dispatcher_.Dispatch(exchange->context, exchange->frame.bytes());
  }
  exchange->done = true;
  last_active_ = stream_->executor().clock().Now();
  exchange->done_at = last_active_;
  exchange->context.FreeFrame(0);
  exchange->context.ReleaseMemory();
  AddWaitingResponses(1);
  if (info_.closed) {
    DiscardFinishedExchanges();
    co_return;
  }
  if (exchange->context.close_reason()) closing_ = true;
  bool may_defer = !memory_.memory_is_short() && !closing_;
  if (exchange->response) {
    exchange->response_bytes = MemoryOf(*exchange->response);
    memory_.Charge(exchange->response_bytes);
    may_defer = may_defer && exchange->response_bytes <= kMaxDeferredResponseBytes;
    const bool must_queue = writing_ || exchange != exchanges_.front().get();
    if (must_queue && exchange->response_bytes > kMemoryAllowanceBytes && memory_.must_not_keep_memory())
      CloseForMemory();  // This destroys `exchange`.
  }
  WakeReader();
  if (may_defer && !writing_) {
    if (std::exchange(write_deferred_, true)) co_return;
    co_await env::Yield();
    write_deferred_ = false;
    last_active_ = stream_->executor().clock().Now();
  }
  if (!writing_) co_await WriteResponses(std::move(self));
}

env::Task<void> ClientConnection::WriteResponses([[maybe_unused]] std::shared_ptr<ClientConnection> self) {
  writing_ = true;
  env::MonotonicTime began = last_active_;
  while (!exchanges_.empty() && exchanges_.front()->done) {
    Responses responses;
    std::optional<CloseReason> close;
    size_t charged_bytes = 0;
    int64_t completed = 0;
    absl::InlinedVector<Sent, 4> sent;
    while (!exchanges_.empty() && exchanges_.front()->done && !close) {
      InFlightRequest& first = *exchanges_.front();
      close = first.context.close_reason();
      charged_bytes += first.overhead_bytes + first.response_bytes;
      if (first.context.metrics != nullptr) {
        sent.push_back({first.context.metrics, first.context.received_at, first.done_at,
                        first.context.remote_us, first.context.throttle_us});
      }
      if (first.response) responses.push_back(std::move(*first.response));
      exchanges_.pop_front();
      ++completed;
    }
    UpdateHandlerWait();
    if (!close) WakeReader();  // The next request need not wait until the client has read these responses.
    if (!responses.empty() && !stream_->closed()) {
      Status written = co_await WriteBatch(responses);
      if (!written.ok()) close = CloseReason::kClient;
    }
    responses.clear();
    memory_.Release(charged_bytes);
    AddWaitingResponses(-completed);
    const env::MonotonicTime ended = stream_->executor().clock().Now();
    for (const Sent& one : sent) one.Count(began, ended);
    began = ended;
    if (close) Close(*close);
  }
  writing_ = false;
  if (info_.draining) LingerIfDrained();
  WakeReader();
}

env::Task<Status> ClientConnection::WriteBatch(const Responses& responses) {
  ResponsePieces to_send(memory_);
  for (const kafka::EncodedMessage& response : responses) to_send.Add(response);
  const std::span<ResponsePiece> pieces = to_send.pieces();
  size_t first = 0;
  while (first < pieces.size()) {
    env::IoResult result;
    if (pieces[first].slice != nullptr) {
      ResponsePiece& piece = pieces[first];
      result = stream_->TrySend(*piece.slice, piece.done);
      if (result.kind == env::IoResult::Kind::kDone) {
        piece.done += result.bytes;
        if (piece.done == piece.slice->length) ++first;
      }
    } else {
      std::array<std::string_view, kMaxPiecesPerWrite> parts;
      size_t n = 0;
      while (n < parts.size() && first + n < pieces.size() && pieces[first + n].slice == nullptr) {
        parts[n] = pieces[first + n].bytes;
        ++n;
      }
      const bool slice_follows = first + n < pieces.size() && pieces[first + n].slice != nullptr;
      result = slice_follows ? stream_->TryWriteBeforeSend({parts.data(), n})
                             : stream_->TryWrite({parts.data(), n});
      if (result.kind == env::IoResult::Kind::kDone) to_send.SkipWrittenBytes(&first, result.bytes);
    }
    if (result.kind == env::IoResult::Kind::kDone) {
      metrics_.outgoing_bytes.Increment(result.bytes);
      memory_.AddProgress(Wait::kOutput, result.bytes);
    } else if (result.kind == env::IoResult::Kind::kWouldBlock) {
      to_send.ChargeOnce();
      memory_.BeginWait(Wait::kOutput);
      // After closing, the next write fails without a suspension, which frees the responses at once.
      if (memory_.must_not_keep_memory()) CloseForMemory();
      if (!info_.closed) co_await env::Writable{stream_.get()};
    } else {
      co_return UnavailableError("the connection to {} was closed", info_.client_host);
    }
  }
  memory_.EndWait(Wait::kOutput);
  co_return OkStatus();
}

}  // namespace dohle::server
