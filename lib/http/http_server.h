// A minimal HTTP/1.1 server for endpoints such as /metrics, /healthz and /readyz. It supports only GET, HEAD
// and keep-alive. The caller supplies a handler for each path.
//
//   std::vector<HttpRoute> routes{{"/readyz", [&] { return Readiness(server); }}};  // Returns a Task.
//   auto server = HttpServer::Listen(env, {"0.0.0.0", 9404}, std::move(routes));
//
// Other clients cannot lock out a health probe. A new connection is always admitted, and the work and the
// memory for expensive pages do not grow with the number of clients.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/http/http_request.h"

namespace dohle::http {

struct HttpResponse {
  int status = 200;
  std::string body;
  std::string content_type = "text/plain; charset=utf-8";
  std::string headers = {};  // Further header lines, each of which ends with "\r\n".
};

inline constexpr std::string_view kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

// Produces the response to a GET or HEAD request. For a cheap route, it is called on the executor of the
// connection, so calls may run concurrently on several threads. The server keeps the function object alive
// until the task has finished. The objects that it refers to must stay alive until the environment has
// stopped.
using HttpHandler = std::function<env::Task<HttpResponse>()>;

// Returns the response with which a request is refused, or nothing to admit the request. Calls may run
// concurrently.
using HttpCheck = std::function<std::optional<HttpResponse>(const HttpRequest&)>;

// An HttpCheck for pages that no web site may read. It responds with 403 unless IsLoopbackHost() accepts the
// Host header.
std::optional<HttpResponse> RequireLoopbackHost(const HttpRequest& request);

enum class RouteCost {
  // The handler is called once for each request.
  kCheap,
  // The page is large or slow to render. The handler is never called concurrently, and all requests that
  // arrive before a call share its page. The handler may run on any of the server's executors. After each
  // call, the server pauses for as long as the call took, but at most 500 ms, before it calls the handler
  // again.
  kExpensive,
};

struct HttpRoute {
  // The request's path must match exactly. Its query is ignored, unless a route has that path and that query.
  std::string path;
  HttpHandler handler;
  RouteCost cost = RouteCost::kCheap;
  HttpCheck check = {};  // If it is empty, all requests are admitted.
  // A cheap route whose response depends on the request sets this function instead of `handler`.
  std::function<env::Task<HttpResponse>(HttpRequest)> request_handler = {};
};

// The limits that the server imposes on clients.
struct HttpLimits {
  int connections = 256;  // A further connection replaces the oldest one.
  // The maximum time from the first byte of a request to its last.
  absl::Duration request_timeout = absl::Seconds(10);
  // The maximum time between requests. Scrapes typically arrive every 15 to 60 seconds.
  absl::Duration idle_timeout = absl::Seconds(120);
  // The maximum time to produce and send a response. When it expires, the connection is closed, but a running
  // handler is not cancelled.
  absl::Duration response_timeout = absl::Seconds(60);
  // If the expensive pages that are being sent take more memory, the readers of the oldest pages are closed.
  // The two newest pages are always kept.
  size_t unsent_page_bytes = size_t{32} << 20;
};

class HttpServer {
 public:
  // Binds to `endpoint` and starts serving. Connections are distributed over `env.executors`. Returns the
  // error of Transport::Listen() if binding fails. The server itself responds with 404 to an unknown path,
  // with 405 to other methods, and with 413 to a request that has a body.
  static StatusOr<std::unique_ptr<HttpServer>> Listen(env::Env& env, const env::Endpoint& endpoint,
                                                      std::vector<HttpRoute> routes, HttpLimits limits = {});
  // Calls Stop(). It does not wait for open connections, which may still call the handlers afterwards.
  ~HttpServer();

  env::Endpoint local() const;
  // Stops accepting connections. Each open connection is closed after its next response, or when it times
  // out. This method is thread-safe, and safe to call more than once.
  void Stop();

 private:
  struct Shared;
  explicit HttpServer(std::shared_ptr<Shared> shared);
  static env::Task<void> Serve(std::shared_ptr<Shared> shared, std::unique_ptr<env::Connection> connection);

  std::shared_ptr<Shared> shared_;
  std::unique_ptr<env::Listener> listener_;
};

}  // namespace dohle::http
