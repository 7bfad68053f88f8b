// One client connection. It reads requests, dispatches them, and writes the responses in request order.
//
// A request starts when the previous one has completed or has called RequestContext::AllowNext(). Two Produce
// requests therefore reach a partition in the order in which they were sent, but a long poll or an acks=all
// wait does not delay later requests. The connection yields periodically, so a client that sends continuously
// cannot starve the other connections of the event loop.
//
// While a quota mutes the connection, responses are still sent, but no request starts (KIP-219).
//
// Everything that the connection holds in memory is charged to its MemoryAccount.
//
// This class is not thread-safe. It must be owned by a shared_ptr and used on the executor of its stream.
#pragma once

#include <atomic>
#include <coroutine>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/inlined_vector.h"
#include "broker/server/metrics/close_reason.h"
#include "broker/server/network/authenticator.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/frame_reader.h"
#include "broker/server/network/memory_account.h"
#include "broker/server/network/request_context.h"
#include "lib/env/clock.h"
#include "lib/env/stop_signal.h"
#include "lib/env/transport.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

class ClientConnection : public std::enable_shared_from_this<ClientConnection> {
 public:
  struct Options {
    // The value of socket.request.max.bytes.
    size_t max_frame_bytes;
    std::string listener_name;
    // The listener's metrics, which must outlive the connection.
    const ListenerMetrics* metrics;
    // The listener's count of responses that have not been sent yet. It must outlive the connection, and only
    // this executor may write to it.
    std::atomic<int64_t>* responses_waiting;
    // The budget to which the connection's memory is charged initially.
    std::shared_ptr<MemoryBudget> budget;
    // The budget that is used once the peer is known to be a broker or a controller.
    std::shared_ptr<MemoryBudget> node_budget;
    // The value of connections.max.idle.ms. A negative value means no limit.
    absl::Duration max_idle_time;
    // The executor that serves large requests. If it is null, the executor of the connection serves them.
    env::Executor* background;
    // Null unless the listener uses SASL. The listener's state must outlive the connection.
    ListenerAuthentication* authentication = nullptr;
    // The budget that replaces `budget` until the client has authenticated with SASL.
    std::shared_ptr<MemoryBudget> unauthenticated_budget = nullptr;
    // If set, it is called once when the client has authenticated with SASL.
    std::function<void()> on_authenticated = nullptr;
  };

  // `received` holds bytes that the caller has already read from `stream`. `dispatcher` must outlive this
  // object.
  ClientConnection(std::unique_ptr<env::Connection> stream, std::string received,
                   const Dispatcher& dispatcher, const Options& options);

  // Starts serving requests in the background. Calls `on_end` once, after the client has disconnected or
  // Close() has been called. Handlers may still be running at that time, and they keep this object alive.
  void Start(std::function<void()> on_end);
  // Closes the socket, ends all long polls and discards unsent responses. The function may be called more
  // than once, and the first reason is counted.
  void Close(CloseReason reason);
  // Answers the requests that have started, discards the later ones, and then closes the connection. The client
  // therefore repeats only requests that have had no effect, and refreshes its metadata.
  void Drain();
  // Closes the connection if it has been idle or stalled for too long, or if its SASL session has ended. The owner
  // calls this function at least once per kProgressCheckInterval.
  void CheckProgress(env::MonotonicTime now);
  // Closes the connection if its principal has been revoked. CheckProgress() calls this function too.
  void CloseIfRevoked();

  const ConnectionInfo& info() const { return info_; }
  // Lets the owner record the security of the connection before it calls Start().
  ConnectionInfo& mutable_info() { return info_; }
  env::MonotonicTime last_active() const { return last_active_; }
  // Returns whether the connection still has to complete its first SASL authentication.
  bool awaits_authentication() const { return authenticated_budget_ != nullptr; }
  bool has_sent_request() const { return has_sent_request_ && !awaits_authentication(); }
  // Returns whether the connection carries replication or quorum traffic.
  bool is_node() const { return is_node_; }

 private:
  // One request and its response. `exchanges_` holds them in order of arrival.
  struct InFlightRequest {
    InFlightRequest(Frame&& f, ConnectionInfo& info, env::MonotonicTime now)
        : frame(std::move(f)), context(info, frame, now) {}
    Frame frame;
    RequestContext context;
    std::optional<kafka::EncodedMessage> response;
    size_t response_bytes = 0;  // The memory that is charged for the response.
    size_t overhead_bytes = 0;  // The memory that is charged for this struct and its coroutines.
    bool done = false;
    env::MonotonicTime done_at;
  };

  env::Task<void> Serve(std::shared_ptr<ClientConnection> self);
  // Returns when the connection is no longer muted, or when it has been closed.
  env::Task<void> WaitWhileMuted();
  env::Task<void> HandleRequest(std::shared_ptr<ClientConnection> self, InFlightRequest* exchange);
  env::Task<void> WriteResponses(std::shared_ptr<ClientConnection> self);
  using Responses = absl::InlinedVector<kafka::EncodedMessage, 2>;
  // Writes the responses to the socket. `responses` must outlive the task.
  env::Task<Status> WriteBatch(const Responses& responses);
  // Applies the state of the authenticator to the limits of the connection.
  void FollowAuthentication();
  void CloseAfterReadError(const Status& error);
  void CloseForMemory();
  // Schedules the end of a draining connection if it has sent all responses.
  void LingerIfDrained();
  // Frees memory at the request of the budget. See MemoryBudget::Member::reclaim.
  void Reclaim(bool urgent);
  // Makes all long polls respond now. Returns whether there were any.
  bool EndLongPolls();
  // Frees the finished exchanges of a closed connection, wherever they are in the queue.
  void DiscardFinishedExchanges();
  void UpdateHandlerWait();
  // Returns whether the read loop may continue, either to start the next request or to exit after a close.
  bool CanReadNextRequest() const;
  void WakeReader();
  void AddWaitingResponses(int64_t n) {
    const int64_t now = responses_waiting_.load(std::memory_order_relaxed) + n;
    responses_waiting_.store(now, std::memory_order_relaxed);
  }

  // An awaitable that suspends the read loop until CanReadNextRequest() returns true.
  struct NextRequestAllowed {
    ClientConnection* connection;
    bool await_ready() const { return connection->CanReadNextRequest(); }
    void await_suspend(std::coroutine_handle<> reader) const { connection->reader_ = reader; }
    void await_resume() const {}
  };

  const std::unique_ptr<env::Connection> stream_;
  const Dispatcher& dispatcher_;
  const absl::Duration max_idle_time_;
  const ListenerMetrics& metrics_;
  std::atomic<int64_t>& responses_waiting_;
  env::Executor* const background_;
  MemoryAccount memory_;  // It must outlive the frames and exchanges below.
  FrameReader frames_;
  ConnectionInfo info_;
  std::unique_ptr<Authenticator> authenticator_;  // Null unless the listener uses SASL.
  // The budget to which the connection moves after its first authentication. It is null from then on.
  std::shared_ptr<MemoryBudget> authenticated_budget_;
  std::function<void()> on_authenticated_;
  std::function<void()> on_end_;
  std::deque<std::unique_ptr<InFlightRequest>> exchanges_;
  std::coroutine_handle<> reader_;  // The Serve() coroutine while it is suspended in NextRequestAllowed.
  std::unique_ptr<env::StopSignal> mute_interrupt_;  // It is created when the connection is first muted.
  bool holds_muted_request_ = false;  // True while a request that has been read waits for the mute to end.
  bool closing_ = false;  // True if a request has asked to close the connection after the earlier responses.
  bool lingering_ = false;
  bool writing_ = false;
  bool write_deferred_ = false;  // True while a coroutine has yielded and will then call WriteResponses().
  bool has_sent_request_ = false;
  bool is_node_ = false;
  env::MonotonicTime last_active_;
};

}  // namespace dohle::server
