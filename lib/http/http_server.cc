#include "lib/http/http_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/env/deadline.h"
#include "lib/env/sleep.h"
#include "lib/http/connection_table.h"
#include "lib/http/http_request.h"

namespace dohle::http {
namespace {

constexpr absl::Duration kMaxRenderPause = absl::Milliseconds(500);
// Without a limit, the kernel buffers megabytes for each client that does not read.
constexpr int kSendBufferBytes = 128 * 1024;

}  // namespace

struct HttpServer::Shared {
  Shared(std::vector<HttpRoute> all_routes, const HttpLimits& http_limits)
      : routes(std::move(all_routes)), limits(http_limits), connections(http_limits) {}

  const HttpRoute* Find(std::string_view path) const {
    for (const HttpRoute& route : routes) {
      if (route.path == path) return &route;
    }
    return nullptr;
  }

  // Renders pages of an expensive route for as long as requests wait for one.
  static env::Task<void> Render(std::shared_ptr<Shared> shared, const HttpRoute* route,
                                const env::Clock* clock) {
    while (shared->connections.BeginRendering(route)) {
      const env::MonotonicTime began = clock->Now();
      HttpResponse page = co_await route->handler();
      shared->connections.Deliver(route, std::move(page));
      // The pause leaves at least half of the time to other work during a flood of scrapes.
      co_await env::Sleep(std::min(clock->Now() - began, kMaxRenderPause));
    }
  }

  const std::vector<HttpRoute> routes;
  const HttpLimits limits;
  std::atomic<bool> stopping{false};
  ConnectionTable connections;
};

namespace {

std::string_view Reason(int status) {
  constexpr std::pair<int, std::string_view> kReasons[] = {
      {400, "Bad Request"},        {403, "Forbidden"},         {404, "Not Found"},
      {405, "Method Not Allowed"}, {413, "Content Too Large"}, {431, "Request Header Fields Too Large"},
      {503, "Service Unavailable"}};
  for (const auto& [code, reason] : kReasons) {
    if (code == status) return reason;
  }
  return status < 400 ? "OK" : "Error";
}

std::string HeadOf(const HttpResponse& response, bool keep_alive) {
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\nContent-Length: {}\r\n{}{}Cache-Control: no-store\r\n"
      "Connection: {}\r\n\r\n",
      response.status, Reason(response.status), response.content_type, response.body.size(), response.headers,
      response.status == 405 ? "Allow: GET, HEAD\r\n" : "", keep_alive ? "keep-alive" : "close");
}

// Reads until `received` starts with a complete or an invalid request. Returns kIncomplete if the stream ends
// or times out first.
env::Task<HttpParse> ReadRequest(env::Connection& connection, std::string& received,
                                 const HttpLimits& limits) {
  char buffer[4096];
  std::unique_ptr<env::Deadline> deadline;
  bool began = false;
  for (;;) {
    HttpParse parse = ParseHttpRequest(received);
    if (parse.kind != HttpParse::Kind::kIncomplete) co_return parse;
    if (deadline == nullptr || (!received.empty() && !began)) {
      began = !received.empty();
      deadline.reset();
      deadline =
          std::make_unique<env::Deadline>(connection, began ? limits.request_timeout : limits.idle_timeout);
    }
    const StatusOr<size_t> got = co_await env::ReadSome(connection, buffer, sizeof buffer);
    if (!got.ok() || *got == 0) co_return parse;
    received.append(buffer, *got);
  }
}

env::Task<Status> WriteResponse(env::Connection& connection, const HttpResponse& response, bool with_body,
                                bool keep_alive) {
  const std::string head = HeadOf(response, keep_alive);
  Status status = co_await env::WriteAll(connection, head);
  if (status.ok() && with_body) status = co_await env::WriteAll(connection, response.body);
  co_return status;
}

}  // namespace

std::optional<HttpResponse> RequireLoopbackHost(const HttpRequest& request) {
  if (IsLoopbackHost(request.host)) return std::nullopt;
  return HttpResponse{403, "this page is served only under the host names 127.0.0.1 and localhost\n"};
}

HttpServer::HttpServer(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}

HttpServer::~HttpServer() { Stop(); }

env::Endpoint HttpServer::local() const { return listener_->local(); }

void HttpServer::Stop() {
  shared_->stopping = true;
  if (listener_) listener_->Stop();
}

StatusOr<std::unique_ptr<HttpServer>> HttpServer::Listen(env::Env& env, const env::Endpoint& endpoint,
                                                         std::vector<HttpRoute> routes, HttpLimits limits) {
  auto shared = std::make_shared<Shared>(std::move(routes), limits);
  std::unique_ptr<HttpServer> server(new HttpServer(shared));
  DOHLE_ASSIGN_OR_RETURN(
      server->listener_,
      env.transport.Listen(endpoint, env.executors, [shared](std::unique_ptr<env::Connection> connection) {
        env::Executor& executor = connection->executor();
        env::Spawn(executor, Serve(shared, std::move(connection)));
      }));
  return server;
}

env::Task<void> HttpServer::Serve(std::shared_ptr<Shared> shared,
                                  std::unique_ptr<env::Connection> connection) {
  ConnectionTable::Slot slot(shared->connections, *connection);
  if (shared->limits.connections <= 0) co_return;
  connection->SetBufferBytes(kSendBufferBytes, -1);

  std::string received;
  bool keep_alive = true;
  while (keep_alive && !connection->closed()) {
    HttpParse parse = co_await ReadRequest(*connection, received, shared->limits);
    if (parse.kind == HttpParse::Kind::kIncomplete) co_return;
    received.erase(0, parse.bytes);
    const env::Deadline deadline(*connection, shared->limits.response_timeout);
    parse.request.peer = connection->peer();
    const HttpRequest& request = parse.request;
    const HttpRoute* route = shared->Find(request.target);
    if (route == nullptr) route = shared->Find(request.path);
    std::optional<HttpResponse> refusal;
    if (route != nullptr && route->check) refusal = route->check(request);
    HttpResponse response;
    ConnectionTable::Page page;
    if (parse.kind == HttpParse::Kind::kTooLarge) {
      response = {431, "the request is larger than 8 KiB\n"};
    } else if (parse.kind == HttpParse::Kind::kMalformed) {
      response = {400, "the request is not valid HTTP/1.1\n"};
    } else if (request.method != "GET" && request.method != "HEAD") {
      response = {405, "only GET and HEAD are supported\n"};
    } else if (request.has_body) {
      response = {413, "the request must not have a body\n"};
    } else if (route == nullptr) {
      response = {404, "no such page\n"};
    } else if (refusal) {
      response = *std::move(refusal);
    } else if (route->request_handler) {
      response = co_await route->request_handler(request);
    } else if (route->cost == RouteCost::kCheap) {
      response = co_await route->handler();
    } else {
      const ConnectionTable::Ticket ticket = slot.RequestPage(route);
      env::Executor& executor = connection->executor();
      if (ticket.must_render) env::Spawn(executor, Shared::Render(shared, route, &executor.clock()));
      co_await ticket.ready->WaitForever();
      page = slot.page();
      if (page == nullptr) co_return;
    }
    keep_alive = parse.kind == HttpParse::Kind::kDone && request.keep_alive && !request.has_body &&
                 !shared->stopping.load();
    const bool with_body = request.method != "HEAD";
    const HttpResponse& sent = page != nullptr ? *page : response;
    const Status written = co_await WriteResponse(*connection, sent, with_body, keep_alive);
    if (!written.ok()) co_return;
    if (page != nullptr) slot.ReleasePage();
    // A client that pipelines requests must not keep the event loop to itself.
    if (keep_alive) co_await env::Sleep(absl::ZeroDuration());
  }
}

}  // namespace dohle::http
