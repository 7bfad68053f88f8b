// An HTTP/1.1 server as small as it can be: /metrics for Prometheus, /healthz and /readyz for the kubelet.
// GET and HEAD, keep-alive, nothing else; what is answered comes from the handlers that are handed in.
//
//   std::vector<HttpRoute> routes{{"/readyz", [&] { return Readiness(server); }}};   // a coroutine function
//   auto server = HttpServer::Listen(env, {"0.0.0.0", 9404}, std::move(routes));
//
// No client can keep a health probe out. A new connection is always admitted, and the work and the memory for
// expensive pages do not grow with the number of clients.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"

namespace dohle::http {

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
};

inline constexpr std::string_view kMetricsContentType = "text/plain; version=0.0.4; charset=utf-8";

// Called on the executor of the connection for GET and HEAD alike; the Task is awaited before the function
// object goes. What it refers to outlives the environment's Stop.
using HttpHandler = std::function<env::Task<HttpResponse>()>;

enum class RouteCost {
  // The handler is called once for each request.
  kCheap,
  // The page is large or slow to render. The handler is never called concurrently, and all requests that
  // arrive before a call share its page. The handler runs on the executor of one of those requests.
  kExpensive,
};

struct HttpRoute {
  std::string path;  // exactly
  HttpHandler handler;
  RouteCost cost = RouteCost::kCheap;
};

// The limits that a client meets.
struct HttpLimits {
  int connections = 256;                                // A further connection replaces the oldest one.
  absl::Duration request_timeout = absl::Seconds(10);   // from a request's first byte to its end
  absl::Duration idle_timeout = absl::Seconds(120);     // between requests; scrapes come every 15 to 60 s
  absl::Duration response_timeout = absl::Seconds(60);  // to handle and to send
  // If the expensive pages that are being sent take more memory, the readers of the oldest pages are closed.
  // The two newest pages are always kept.
  size_t unsent_page_bytes = size_t{32} << 20;
};

class HttpServer {
 public:
  // Binds at once. Connections are dealt out over env.executors.
  static StatusOr<std::unique_ptr<HttpServer>> Listen(env::Env& env, const env::Endpoint& endpoint,
                                                      std::vector<HttpRoute> routes, HttpLimits limits = {});
  ~HttpServer();

  env::Endpoint local() const;
  // No more connections; those that are there end after the answer under way. Idempotent; any thread.
  void Stop();

 private:
  struct Shared;
  explicit HttpServer(std::shared_ptr<Shared> shared);
  static env::Task<void> Serve(std::shared_ptr<Shared> shared, std::unique_ptr<env::Connection> connection);

  std::shared_ptr<Shared> shared_;
  std::unique_ptr<env::Listener> listener_;
};

}  // namespace dohle::http
