#include "lib/http/http_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/posix/posix_env.h"
#include "lib/env/sim/sim_world.h"
#include "lib/env/sleep.h"
#include "lib/http/testing/exchange.h"

namespace dohle::http {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

env::Task<HttpResponse> Page(int status, std::string body) {
  HttpResponse response;
  response.status = status;
  response.body = std::move(body);
  co_return response;
}

class HttpServerTest : public ::testing::Test {
 protected:
  explicit HttpServerTest(int event_loops = 2)
      : posix_({.event_loops = event_loops, .io_threads = 1, .own_process = false}) {}
  ~HttpServerTest() override {
    server_.reset();
    posix_.Stop();
  }

  void Serve(HttpLimits limits = {}) {
    std::vector<HttpRoute> routes;
    routes.push_back({"/readyz", [this] { return ready_ ? Page(200, "ready\n") : Page(503, "starting\n"); }});
    routes.push_back({"/metrics", [] { return Page(200, std::string(3000000, 'm')); }});
    routes.push_back(
        {"/private", [] { return Page(200, "secret"); }, RouteCost::kExpensive, RequireLoopbackHost});
    env::Endpoint endpoint{"127.0.0.1", 0};
    auto server = HttpServer::Listen(posix_.env(), endpoint, std::move(routes), limits);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = std::move(*server);
    posix_.Start();
  }
  std::string Ask(std::string request) {
    std::promise<std::string> result;
    env::Spawn(*posix_.env().executors[0],
               Exchange(&posix_.env(), server_->local(), std::move(request), &result));
    return result.get_future().get();
  }

  env::PosixEnv posix_;
  std::atomic<bool> ready_{false};
  std::unique_ptr<HttpServer> server_;
};

TEST_F(HttpServerTest, ServesACheckedRouteOnlyToLoopbackNames) {
  Serve();
  const auto ask = [&](const std::string& headers) {
    return Ask("GET /private HTTP/1.0\r\n" + headers + "\r\n");
  };
  for (const std::string host : {"localhost", "LocalHost:8", "127.0.0.1:8", "[::1]", "[::1]:8"})
    EXPECT_THAT(ask("Host: " + host + "\r\n"), EndsWith("secret")) << host;
  for (const std::string host :
       {"", "8", "example.com", "localhost.example.com:8", "127.0.0.1.example.com", "localhost:8@a"})
    EXPECT_THAT(ask("Host: " + host + "\r\n"), StartsWith("HTTP/1.1 403 Forbidden\r\n")) << host;
  EXPECT_THAT(ask(""), StartsWith("HTTP/1.1 403 "));
  EXPECT_THAT(ask("Host: example.com\r\nHost: localhost\r\n"), StartsWith("HTTP/1.1 400 "));
}

TEST_F(HttpServerTest, ServesOnlyGetAndHead) {
  Serve();
  const std::string get = Ask("GET /readyz HTTP/1.0\r\n\r\n");
  EXPECT_THAT(get, StartsWith("HTTP/1.1 503 Service Unavailable\r\n"));
  EXPECT_THAT(get, HasSubstr("Content-Length: 9\r\n"));
  EXPECT_THAT(get, EndsWith("\r\n\r\nstarting\n"));
  ready_ = true;
  EXPECT_THAT(Ask("GET /readyz?x HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.1 200 OK\r\n"));
  const std::string head = Ask("HEAD /readyz HTTP/1.0\r\n\r\n");
  EXPECT_THAT(head, HasSubstr("Content-Length: 6\r\n"));
  EXPECT_THAT(head, EndsWith("\r\n\r\n"));
  EXPECT_THAT(Ask("GET / HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.1 404 "));
  const std::string post = Ask("POST /readyz HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc");
  EXPECT_THAT(post, StartsWith("HTTP/1.1 405 "));
  EXPECT_THAT(post, HasSubstr("Allow: GET, HEAD\r\n"));
  EXPECT_THAT(Ask("GET /readyz HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc"), StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(Ask("nonsense\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Ask("GET /" + std::string(10000, 'a')), StartsWith("HTTP/1.1 431 "));
}

TEST_F(HttpServerTest, KeepsAliveAndTakesPipelinedRequests) {
  Serve();
  const std::string both =
      Ask("GET /a HTTP/1.1\r\nHost: x\r\n\r\nGET /readyz HTTP/1.1\r\nConnection: close\r\n\r\n");
  EXPECT_THAT(both, HasSubstr("Connection: keep-alive\r\n\r\nno such page\nHTTP/1.1 503 "));
  EXPECT_THAT(both, HasSubstr("Connection: close\r\n\r\nstarting\n"));
}

TEST_F(HttpServerTest, SendsLargePages) {
  Serve();
  const std::string page = Ask("GET /metrics HTTP/1.0\r\n\r\n");
  EXPECT_EQ(page.size() - page.find("\r\n\r\n") - 4, 3000000u);
}

TEST_F(HttpServerTest, ClosesIdleConnections) {
  HttpLimits limits;
  limits.idle_timeout = absl::Milliseconds(20);
  limits.request_timeout = absl::Milliseconds(20);
  Serve(limits);
  EXPECT_EQ(Ask(""), "");
  EXPECT_EQ(Ask("GET /readyz HTT"), "");
}

TEST_F(HttpServerTest, BoundsConnections) {
  HttpLimits limits;
  limits.connections = 0;
  Serve(limits);
  EXPECT_EQ(Ask("GET /readyz HTTP/1.0\r\n\r\n"), "");
}

// Sends one request and keeps the connection open. Sets `answered` when the response has arrived, and
// `closed` when the server has closed the connection.
env::Task<void> Stay(env::Env* env, env::Endpoint endpoint, std::promise<void>* answered,
                     std::promise<void>* closed) {
  auto connection = co_await env->transport.Connect(*env->executors[0], endpoint, absl::Seconds(10));
  EXPECT_TRUE(connection.ok()) << connection.status();
  if (!connection.ok()) co_return;
  const std::string_view request = "GET /readyz HTTP/1.1\r\n\r\n";
  EXPECT_TRUE((co_await env::WriteAll(**connection, request)).ok());
  char buffer[1000];
  std::string result;
  while (!result.ends_with("starting\n")) {
    const StatusOr<size_t> got = co_await env::ReadSome(**connection, buffer, sizeof buffer);
    EXPECT_TRUE(got.ok() && *got > 0);
    if (!got.ok() || *got == 0) co_return;
    result.append(buffer, *got);
  }
  answered->set_value();
  (void)co_await env::ReadSome(**connection, buffer, sizeof buffer);
  closed->set_value();
}

// With a single event loop, the server is already waiting for the next request when a client gets its
// response.
class FullHttpServerTest : public HttpServerTest {
 protected:
  FullHttpServerTest() : HttpServerTest(1) {}
};

TEST_F(FullHttpServerTest, EvictsOldestConnection) {
  HttpLimits limits;
  limits.connections = 2;
  Serve(limits);
  std::promise<void> answered[2];
  std::promise<void> closed[2];
  for (size_t i = 0; i < 2; ++i) {
    env::Spawn(*posix_.env().executors[0], Stay(&posix_.env(), server_->local(), &answered[i], &closed[i]));
    answered[i].get_future().wait();
  }
  ASSERT_THAT(Ask("GET /readyz HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.1 503 "));
  closed[0].get_future().wait();
  EXPECT_NE(closed[1].get_future().wait_for(std::chrono::seconds(0)), std::future_status::ready);
}

TEST_F(HttpServerTest, AcceptsNothingAfterStop) {
  Serve();
  server_->Stop();
  EXPECT_EQ(Ask("GET /readyz HTTP/1.1\r\n\r\n"), "");
}

// Serves a page of 1 MB to clients that never read it, in simulated time.
class HostileHttpClientsTest : public ::testing::Test {
 protected:
  HostileHttpClientsTest() {
    std::vector<HttpRoute> routes;
    routes.push_back({"/healthz", [] { return Page(200, "alive\n"); }});
    routes.push_back({"/metrics", [this] { return RenderSlowly(); }, RouteCost::kExpensive});
    HttpLimits limits;
    limits.connections = 8;
    limits.unsent_page_bytes = 3'500'000;
    server_ = HttpServer::Listen(host_.env(), {"", 9404}, std::move(routes), limits).value();
  }
  ~HostileHttpClientsTest() override {
    host_.Crash(env::SimNode::CrashKind::kProcess);
    clients_.Crash(env::SimNode::CrashKind::kProcess);
  }

  env::Task<HttpResponse> RenderSlowly() {
    ++renders_;
    co_await env::Sleep(absl::Seconds(1));
    co_return co_await Page(200, std::string(1'000'000, 'm'));
  }
  env::Task<void> SendAndKeep(std::string request) {
    env::Env& env = clients_.env();
    const env::Endpoint endpoint{"host", 9404};
    auto stream = co_await env.transport.Connect(*env.executors.front(), endpoint, absl::Seconds(1));
    (void)co_await env::WriteAll(**stream, request);
    streams_.push_back(*std::move(stream));
  }
  void Send(std::string request, absl::Duration wait) {
    env::Spawn(*clients_.env().executors.front(), SendAndKeep(std::move(request)));
    world_.RunFor(wait);
  }
  // Returns everything that the server sends on a connection within a second.
  std::string Drain(env::Connection& stream) {
    std::string received;
    char buffer[4096];
    for (int round = 0; round < 100; ++round) {
      for (;;) {
        const env::IoResult got = stream.TryRead(buffer, sizeof(buffer));
        if (got.kind != env::IoResult::Kind::kDone) break;
        received.append(buffer, got.bytes);
      }
      world_.RunFor(absl::Milliseconds(10));
    }
    return received;
  }

  env::SimWorld world_{1};
  env::SimNode& host_ = world_.AddNode("host");
  env::SimNode& clients_ = world_.AddNode("clients");
  int renders_ = 0;
  std::unique_ptr<HttpServer> server_;
  std::vector<std::unique_ptr<env::Connection>> streams_;
};

TEST_F(HostileHttpClientsTest, AProbeSucceedsWhateverOtherConnectionsDo) {
  for (const char* request : {"", "GET /hea", "GET /metrics HTTP/1.1\r\n\r\n"}) {
    for (int i = 0; i < 30; ++i) Send(request, absl::Milliseconds(100));
    Send("GET /healthz HTTP/1.1\r\n\r\n", absl::Milliseconds(100));
    EXPECT_THAT(Drain(*streams_.back()), EndsWith("alive\n")) << request;
  }
}

TEST_F(HostileHttpClientsTest, ConcurrentScrapesShareAPage) {
  for (int i = 0; i < 8; ++i) Send("GET /metrics HTTP/1.1\r\n\r\n", absl::Milliseconds(50));
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(renders_, 2) << "The first rendering started before the other requests.";
  for (const auto& stream : streams_) EXPECT_GT(Drain(*stream).size(), 1'000'000u);
}

TEST_F(HostileHttpClientsTest, ReadersOfOldPagesAreClosed) {
  for (int i = 0; i < 5; ++i) Send("GET /metrics HTTP/1.1\r\n\r\n", absl::Seconds(2));
  for (size_t i = 0; i < 5; ++i) EXPECT_EQ(Drain(*streams_[i]).size() > 1'000'000u, i >= 2) << i;
}

}  // namespace
}  // namespace dohle::http
