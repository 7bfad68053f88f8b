// One client connection: reads requests, serves them, writes the answers in the order of the requests.
//
// The next request starts when the one before has been answered or has said that the next may start
// (RequestContext::AllowNext): so two produce requests reach a partition in the order sent, while a long poll
// or an acks=all wait holds up nobody. Belongs to one executor; everything here runs on its thread. Others
// get their turn there, however much a client sends without a break.
//
// Everything that the connection holds in memory is charged to its MemoryAccount.
#pragma once

#include <atomic>
#include <coroutine>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/inlined_vector.h"
#include "broker/server/close_reason.h"
#include "broker/server/dispatcher.h"
#include "broker/server/frame_reader.h"
#include "broker/server/memory_account.h"
#include "broker/server/request_context.h"
#include "lib/env/clock.h"
#include "lib/env/transport.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

struct Services;

class ClientConnection : public std::enable_shared_from_this<ClientConnection> {
 public:
  struct Options {
    size_t max_frame_bytes;
    std::string listener_name;
    const ListenerMetrics* metrics;         // outlives the connection
    std::atomic<int64_t>* answers_waiting;  // likewise; written on this executor only
    std::shared_ptr<MemoryBudget> budget;
    std::shared_ptr<MemoryBudget> node_budget;  // This budget is used once the peer is known to be a node.
    absl::Duration max_idle_time;               // This is connections.max.idle.ms. Negative means no limit.
  };

  // `received` holds bytes that the caller has already read from `stream`.
  ClientConnection(std::unique_ptr<env::Connection> stream, std::string received,
                   const Dispatcher& dispatcher, Services& services, const Options& options);

  // Serves until the client is gone or Close() is called; `on_end` runs then.
  void Start(std::function<void()> on_end);
  // Closes the socket, ends all long polls and discards unsent responses. The function may be called more
  // than once, and the first reason is counted.
  void Close(CloseReason reason);
  // Closes the connection if it has been idle or stalled for too long. The owner calls this function at
  // least once per kProgressCheckInterval.
  void CheckProgress(env::MonotonicTime now);

  const ConnectionInfo& info() const { return info_; }
  env::MonotonicTime last_active() const { return last_active_; }
  bool has_sent_request() const { return has_sent_request_; }
  // Returns whether the connection carries replication or quorum traffic.
  bool is_node() const { return is_node_; }

 private:
  // One request with its answer, in the order of arrival.
  struct Exchange {
    Exchange(Frame&& f, Services& services, ConnectionInfo& info, env::MonotonicTime now)
        : frame(std::move(f)), context(services, info, frame, now) {}
    Frame frame;
    RequestContext context;
    std::optional<kafka::EncodedMessage> answer;
    size_t answer_bytes = 0;    // This much memory is charged for the answer.
    size_t overhead_bytes = 0;  // This much memory is charged for the exchange itself.
    bool done = false;
    env::MonotonicTime done_at;
  };

  env::Task<void> Serve(std::shared_ptr<ClientConnection> self);
  env::Task<void> Answer(std::shared_ptr<ClientConnection> self, Exchange* exchange);
  env::Task<void> WriteAnswers(std::shared_ptr<ClientConnection> self);
  using Answers = absl::InlinedVector<kafka::EncodedMessage, 2>;
  env::Task<Status> WriteBatch(const Answers& answers);  // which outlive it
  void CloseAfterReadError(const Status& error);
  void CloseForMemory();
  // Frees memory at the request of the budget. See MemoryBudget::Member::reclaim.
  void Reclaim(bool urgent);
  // Makes all long polls respond now. Returns whether there were any.
  bool EndLongPolls();
  // Frees the finished exchanges of a closed connection, wherever they are in the queue.
  void DiscardFinishedExchanges();
  void UpdateHandlerWait();
  // May the next request start now?
  bool MayGoOn() const;
  void WakeReader();
  void AddWaitingAnswers(int64_t n) {
    const int64_t now = answers_waiting_.load(std::memory_order_relaxed) + n;
    answers_waiting_.store(now, std::memory_order_relaxed);
  }

  // co_await GoOn{this}: waits until MayGoOn().
  struct GoOn {
    ClientConnection* connection;
    bool await_ready() const { return connection->MayGoOn(); }
    void await_suspend(std::coroutine_handle<> reader) const { connection->reader_ = reader; }
    void await_resume() const {}
  };

  const std::unique_ptr<env::Connection> stream_;
  const Dispatcher& dispatcher_;
  Services& services_;
  const absl::Duration max_idle_time_;
  const ListenerMetrics& metrics_;
  std::atomic<int64_t>& answers_waiting_;
  MemoryAccount memory_;  // It must outlive the frames and exchanges below.
  FrameReader frames_;
  ConnectionInfo info_;
  std::function<void()> on_end_;
  std::deque<std::unique_ptr<Exchange>> exchanges_;
  std::coroutine_handle<> reader_;  // of Serve, while it waits in GoOn
  bool writing_ = false;
  bool has_sent_request_ = false;
  bool is_node_ = false;
  env::MonotonicTime last_active_;
};

}  // namespace dohle::server
