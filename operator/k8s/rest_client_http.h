// An HTTP client for one server that delivers response bodies incrementally. This is the only adapter for
// cpprestsdk. Although cpprestsdk runs its own threads, all methods here must be called on the executor's
// thread, and all callbacks run there.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "operator/k8s/credentials.h"

namespace dohle::k8s {

struct HttpRequest {
  std::string method = "GET";
  std::string path;  // The path and the query, relative to the server's URL.
  std::string content_type;
  std::string body;
  std::string bearer_token;
};

struct HttpResponseHead {
  int code = 0;
  std::optional<uint64_t> content_length;
  std::optional<absl::Duration> retry_after;
  std::optional<absl::Time> date;  // The time of the response on the server's clock.
};

// Receives the response to one request. The observer may be destroyed at any time, and the remaining
// callbacks are then skipped.
class HttpObserver {
 public:
  virtual ~HttpObserver() = default;
  // Receives the status line and the headers. It is called at most once, possibly after the first OnBytes().
  virtual void OnHead(const HttpResponseHead& head) = 0;
  // Receives a piece of the body. The next piece is not read until the observer calls `taken`. Destroying
  // `taken` without calling it aborts the request.
  virtual void OnBytes(std::string bytes, absl::AnyInvocable<void()> taken) = 0;
  // Is the last callback. `status` is OK if the body was complete, kDeadlineExceeded if the connection was
  // idle for Options::idle_timeout, and kUnavailable for all other errors.
  virtual void OnEnd(Status status) = 0;
};

// A handle for a request in progress. Destroying it cancels the request.
class HttpExchange {
 public:
  virtual ~HttpExchange() = default;
};

class HttpChannel {
 public:
  struct Options {
    std::string user_agent;
    // A request fails if no byte can be sent or received for this long.
    absl::Duration idle_timeout = absl::Seconds(30);
  };

  // After destruction, the channel posts no more callbacks to the executor.
  virtual ~HttpChannel() = default;
  // Sends `request` and reports the response to `observer`. Connections are reused. If a reused connection
  // closes before any response arrives, cpprestsdk sends the request again, even if it is not idempotent.
  virtual std::unique_ptr<HttpExchange> Start(HttpRequest request, std::weak_ptr<HttpObserver> observer) = 0;
  // Replaces the trusted CA certificates with `ca` (PEM). Later requests use new connections, and requests in
  // progress continue. Returns kInvalidArgument and changes nothing if `ca` is invalid.
  virtual Status SetTrustedCa(const std::string& ca) = 0;
};

// Creates a channel without connecting. Returns kInvalidArgument if the URL, a certificate or the key is
// invalid. `executor` must outlive the channel. The first call in a process starts cpprestsdk's thread pool.
StatusOr<std::unique_ptr<HttpChannel>> OpenHttpChannel(const ServerAccess& access,
                                                       HttpChannel::Options options, env::Executor& executor);

}  // namespace dohle::k8s
