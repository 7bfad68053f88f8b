// What a handler knows of the request besides its body, and the few things it may say of its answer.
//
// Lives from the first byte of the request until its answer is encoded; belongs to the connection's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/close_reason.h"
#include "broker/server/metrics/request_metrics_table.h"
#include "lib/env/clock.h"

namespace dohle::server {

class Dispatcher;
class Frame;
class MemoryAccount;
struct Services;

// What stays the same over the life of a connection, but for the software name, which ApiVersions brings.
// Belongs to the connection's thread.
struct ConnectionInfo {
  std::string client_host;     // the peer's address without its port
  std::string client_address;  // "/127.0.0.1": the same as Java prints it, in descriptions of members
  std::string listener_name;   // that it came in on
  std::string software_name;
  std::string software_version;
  std::function<void()> on_end;     // if set, called once when the connection has ended
  bool closed = false;              // A handler must not start a long poll once this is true.
  MemoryAccount* memory = nullptr;  // Requests charge their memory here. It is null in tests of handlers.
  // Moves the connection to the resources that are reserved for other nodes. It is empty once that has
  // happened. It must be called before RequestContext::AllowNext().
  std::function<void()> mark_as_node;
};

class RequestContext {
 public:
  RequestContext(Services& all_services, ConnectionInfo& info, std::span<char> frame, env::MonotonicTime now)
      : services(all_services), connection(info), received_at(now), frame_(frame) {}
  // The same with a frame that a handler may free. It outlives the context, and stays where it is.
  RequestContext(Services& all_services, ConnectionInfo& info, Frame& frame, env::MonotonicTime now);
  RequestContext(const RequestContext&) = delete;
  RequestContext& operator=(const RequestContext&) = delete;
  ~RequestContext() { ReleaseMemory(); }

  Services& services;
  ConnectionInfo& connection;
  const env::MonotonicTime received_at;
  int16_t api_version = 0;
  int32_t correlation_id = 0;
  std::string_view client_id;              // "" if the client sent none
  const Dispatcher* dispatcher = nullptr;  // that serves it; set once the API is known

  // For metrics. The API's, once it is known and if anybody counts; what the answer says of errors; how long
  // the request waited for others.
  const ApiMetrics* metrics = nullptr;
  bool tally_errors = false;  // count them even without metrics
  ErrorTally errors;
  int64_t remote_us = 0;

  // A Fetch has been decoded, and counts from here on as one of a follower or of a consumer, too.
  void CountFetchBy(int32_t replica_id) {
    if (metrics != nullptr) metrics = &metrics->FetchBy(replica_id >= 0, api_version, frame_.size());
  }

  // The order of what this request does against the next one of the connection is settled: the next may
  // start, though this one is not answered yet. Answers leave in order all the same. Idempotent.
  void AllowNext() {
    if (std::exchange(next_allowed_, true)) return;
    if (on_next_allowed_) on_next_allowed_();
  }
  bool next_allowed() const { return next_allowed_; }
  // `tell` is called on the connection's thread by the first AllowNext.
  void OnNextAllowed(std::function<void()> tell) { on_next_allowed_ = std::move(tell); }

  // No answer is sent (Produce with acks=0).
  void Unanswered() { unanswered_ = true; }
  bool unanswered() const { return unanswered_; }

  // The connection is closed, after what was answered before has been sent.
  void CloseConnection(CloseReason reason = CloseReason::kRequestFailed) { close_reason_ = reason; }
  bool close_connection() const { return close_reason_.has_value(); }
  std::optional<CloseReason> close_reason() const { return close_reason_; }

  // Charges memory that the request needs besides its frame to the connection, until the request is answered.
  // If memory is exhausted, the function closes the connection and returns false. The handler must then
  // return at once.
  [[nodiscard]] bool ChargeMemory(size_t bytes);
  // Releases everything that ChargeMemory() has charged.
  void ReleaseMemory();
  size_t charged_bytes() const { return charged_bytes_; }

  // A handler sets this function while it waits in a long poll. The connection calls it to end the wait
  // early, for example because the client has disconnected. It must not resume the handler inline.
  std::function<void()> end_long_poll;

  // Frees the frame and the decoded request, which must not be used afterwards. The function is set only for
  // JoinGroup and SyncGroup, which wait for other members for as long as those members like.
  std::function<void()> discard_request;

  // The whole request, header and body.
  std::string_view frame() const { return {frame_.data(), frame_.size()}; }
  // The response may borrow from `what` until it is encoded.
  void Keep(std::shared_ptr<const void> what) { kept_.push_back(std::move(what)); }
  // The same bytes of the request, writable: a record batch gets its offsets where it arrived.
  // `part` must lie inside the request.
  std::span<char> Writable(std::string_view part) const;
  // Others may have the memory of the request while it waits; `kept` bytes stay counted, for what was made of
  // it. Whatever borrows from the request must not be touched any more, the names in its response included.
  void FreeFrame(size_t kept);

 private:
  std::span<char> frame_;
  Frame* freeable_ = nullptr;
  bool next_allowed_ = false;
  std::function<void()> on_next_allowed_;
  bool unanswered_ = false;
  std::optional<CloseReason> close_reason_;
  size_t charged_bytes_ = 0;
  std::vector<std::shared_ptr<const void>> kept_;
};

}  // namespace dohle::server
