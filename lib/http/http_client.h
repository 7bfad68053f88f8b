// A minimal HTTP/1.1 client for health probes, metrics and identity providers. It sends each request on a new
// connection.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"

namespace dohle::http {

struct HttpGetOptions {
  absl::Duration timeout = absl::Seconds(1);  // The limit for the whole request, including connecting.
  absl::Duration connect_timeout = absl::InfiniteDuration();  // A further limit for connecting alone.
  // The limit also applies to a body that is passed to `on_body`. A buffered body may exceed it by up to 16
  // KiB, because it shares its limit with the headers.
  size_t max_body_bytes = size_t{1} << 20;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string post_body;  // If it is not empty, the request is a POST with this body.
  // If set, this function receives the body of a response with status 200, and the returned `body` is empty.
  // The body is passed in pieces as it arrives, so the function may have been called before a failure. A
  // chunked body is buffered and passed in one piece.
  std::function<void(std::string_view piece)> on_body;
  // If set, this function is called after each read with the number of bytes that are buffered. An error ends the
  // request.
  std::function<Status(size_t buffered_bytes)> admit;
  // If set, this function returns how long the bytes of a read must wait before it is called again, or zero if they
  // may be processed now. The timeout includes that wait.
  std::function<absl::Duration()> pause = nullptr;
};

struct HttpClientResponse {
  int status = 0;
  std::string body;
};

// Sends a request for `target`, such as "/metrics?x=1". The caller must run on `executor`. Redirects are
// not followed. Returns kUnavailable if the connection fails or the response is not valid HTTP,
// kDeadlineExceeded after the timeout, and kResourceExhausted if the response is too large. An HTTP error
// status, such as 503, is returned as a normal response.
env::Task<StatusOr<HttpClientResponse>> HttpGet(env::Transport& transport, env::Executor& executor,
                                                env::Endpoint endpoint, std::string target,
                                                HttpGetOptions options);

// Parses the bytes of a response that have been received so far. `ended` states whether the server has closed
// the stream. Returns kFailedPrecondition if the response is incomplete, and kUnavailable if it is not valid
// HTTP.
StatusOr<HttpClientResponse> ParseHttpResponse(std::string_view received, bool ended);

}  // namespace dohle::http
