// RequestContext gives a handler the header fields and the connection of a request. The handler also uses it
// to control how the response is sent.
//
// A context exists from the arrival of the request until its response has been encoded. It is not
// thread-safe, and must be used on the executor on which the handler runs.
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

#include "broker/server/metrics/close_reason.h"
#include "broker/server/metrics/request_metrics_table.h"
#include "broker/server/network/connection_usage.h"
#include "lib/env/clock.h"
#include "lib/kafka/principal.h"
#include "lib/kafka/security_protocol.h"

namespace dohle::authorizer {
class Authorizer;
class ClientAuthorizer;
}  // namespace dohle::authorizer

namespace dohle::server {

class Dispatcher;
class Frame;
class RequestQuota;
class ShareConnection;

// The state that all requests of a connection share. It must be used on the executor of the handler.
struct ConnectionInfo {
  std::string share_name() const { return principal.ShareName(client_host); }

  std::string client_host;  // The peer's IP address, without the port.
  // The same address in Java's format ("/127.0.0.1"), which descriptions of group members use.
  std::string client_address;
  std::string listener_name;     // The listener that accepted the connection.
  std::function<void()> on_end;  // If set, it is called once when the connection has ended.
  bool closed = false;           // A handler must not start a long poll once this is true.
  // Adds `bytes` to the memory that the connection holds, or releases memory if `bytes` is negative. Returns
  // false if memory is exhausted. The function is empty in tests of handlers.
  std::function<bool(int64_t bytes)> charge_memory;
  // Moves the connection to the resources that are reserved for other nodes. It must be called before
  // RequestContext::AllowNext(), because the connection must not be receiving another request. The caller
  // resets the function, so that it runs only once. It is also empty for enveloped and background requests.
  std::function<void()> mark_as_node;
  // Caches what the principal may do. The first check creates it. It must not be shared with another thread.
  std::shared_ptr<authorizer::ClientAuthorizer> authorizer;
  // The protocol of the listener that accepted the connection.
  kafka::SecurityProtocol security_protocol = kafka::SecurityProtocol::kPlaintext;
  // The identity that TLS or SASL has established. Its name does not change once ordinary requests are served.
  kafka::Principal principal;
  // A RevocationCheck (see revocation_check.h). It is empty if the listener has none.
  std::function<bool(const kafka::Principal&)> is_revoked;
  // No further request starts before this time, because the client has exceeded a quota (KIP-219).
  env::MonotonicTime muted_until;
  // The time at which the broker began to serve the connection.
  env::MonotonicTime opened_at;
  uint16_t client_port = 0;  // The peer's TCP port.
  // The client's library, as its last ApiVersions request has named it (KIP-511). Both are empty until then.
  std::string client_software_name;
  std::string client_software_version;
  // Owns the share sessions that were opened on this connection (KIP-932). The first ShareFetch request creates
  // it. The connection resets the pointer when it has ended, which closes those sessions.
  std::shared_ptr<ShareConnection> share_connection;
  ConnectionUsage usage = {};
  std::shared_ptr<env::MonotonicTime> next_reader_report = nullptr;  // See GrownTopicReaders::Connection.
  // True once a consumer has sent two Fetch requests with the same session epoch. After a leader has moved, Platformatic
  // runs two fetch loops in one session, and stops after their fourth collision. The connection therefore gets no further
  // session, which KIP-227 allows.
  bool repeats_fetch_epochs = false;
  // A handler sets this to get the effect of ClientConnection::Drain().
  bool draining = false;
};

class RequestContext {
 public:
  RequestContext(ConnectionInfo& info, std::span<char> frame, env::MonotonicTime now)
      : connection(info), received_at(now), frame_(frame) {}
  // Like the constructor above, but FreeFrame() can release `frame`. The frame must outlive the context, and
  // must not be moved.
  RequestContext(ConnectionInfo& info, Frame& frame, env::MonotonicTime now);
  RequestContext(const RequestContext&) = delete;
  RequestContext& operator=(const RequestContext&) = delete;
  ~RequestContext() { ReleaseMemory(); }

  ConnectionInfo& connection;
  const env::MonotonicTime received_at;
  int16_t api_key = 0;
  int16_t api_version = 0;
  int32_t correlation_id = 0;
  std::string_view client_id;              // Empty if the client sent no id.
  const Dispatcher* dispatcher = nullptr;  // Set once the API has been identified.
  // The authorizer of the node, or null if it has none. Handlers use it through broker/server/api/access.h.
  authorizer::Authorizer* authorizer = nullptr;

  // The metrics of the request's API. Null until the API has been identified, and if metrics are disabled.
  const ApiMetrics* metrics = nullptr;
  bool tally_errors = false;  // If true, `errors` is filled even when `metrics` is null.
  // The error codes in the response.
  ErrorTally errors;
  // The time for which the request waited for replicas, records or group members, in microseconds.
  int64_t remote_us = 0;

  // True if the request arrived inside an Envelope (KIP-590).
  bool enveloped = false;
  // The quotas that apply to the request, or null if none does. See broker/server/api/throttling.h.
  std::shared_ptr<RequestQuota> quota;
  // The time in microseconds for which the quotas mute the connection after this request.
  int64_t throttle_us = 0;
  // If this clock is set, the first call of AllowNext() and the handler's first suspension record their times.
  const env::Clock* quota_clock = nullptr;
  env::MonotonicTime next_allowed_at = env::MonotonicTime::Max();
  env::MonotonicTime suspended_at = env::MonotonicTime::Max();

  // Additionally counts a decoded Fetch request under FetchFollower or FetchConsumer, depending on
  // `replica_id`.
  void CountFetchBy(int32_t replica_id) {
    if (metrics != nullptr) metrics = &metrics->CountFetchByRole(replica_id >= 0, api_version, frame_.size());
  }

  // Allows the connection to start its next request before this one has completed. A handler calls this when
  // its effects no longer need to be ordered before those of later requests. Responses are still sent in
  // request order. Safe to call more than once.
  void AllowNext() {
    if (std::exchange(next_allowed_, true)) return;
    if (quota_clock != nullptr) next_allowed_at = quota_clock->Now();
    if (on_next_allowed_) on_next_allowed_();
  }
  bool next_allowed() const { return next_allowed_; }
  // Sets a callback that the first call of AllowNext() runs.
  void OnNextAllowed(std::function<void()> callback) { on_next_allowed_ = std::move(callback); }

  // Suppresses the response, for example for a Produce request with acks=0.
  void SuppressResponse() { response_suppressed_ = true; }
  bool response_suppressed() const { return response_suppressed_; }

  // Closes the connection after this request. The responses to earlier requests are sent first.
  void CloseConnection(CloseReason reason = CloseReason::kRequestFailed) { close_reason_ = reason; }
  std::optional<CloseReason> close_reason() const { return close_reason_; }

  // Charges memory that the request needs besides its frame to the connection, until the request is answered.
  // If memory is exhausted, the function closes the connection and returns false. The handler must then
  // return at once. An amount of at most kMemoryAllowanceBytes is never refused, so a series of small charges
  // does not detect that memory is exhausted. ResponseCharge combines such charges.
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

  // Returns the bytes of the request, including its header.
  std::string_view frame() const { return {frame_.data(), frame_.size()}; }
  // Keeps `what` alive for as long as this context, so that the response may borrow from it.
  void Keep(std::shared_ptr<const void> what) { kept_.push_back(std::move(what)); }
  // Returns a writable view of `part`, and aborts unless `part` is empty or lies inside the request. This
  // allows offsets to be assigned to a record batch without copying it.
  std::span<char> Writable(std::string_view part) const;
  // Frees the request's buffer, so that other requests can use the memory while this one waits. At most
  // `kept` bytes remain charged, to account for data that was derived from the request. Afterwards, the
  // handler must not use anything that borrows from the request, including names in its response.
  void FreeFrame(size_t kept);

 private:
  std::span<char> frame_;
  Frame* freeable_ = nullptr;
  bool next_allowed_ = false;
  std::function<void()> on_next_allowed_;
  bool response_suppressed_ = false;
  std::optional<CloseReason> close_reason_;
  size_t charged_bytes_ = 0;
  std::vector<std::shared_ptr<const void>> kept_;
};

}  // namespace dohle::server
