#include "broker/server/network/client_connection.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "broker/server/network/kafka_server.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/testing/server_memory.h"
#include "lib/env/memory_file.h"
#include "lib/env/one_shot.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/messages/request_header.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kTestTimeout = absl::Seconds(20);

// These tests send Heartbeat requests whose body is one of the following text commands:
//  - "echo X" responds with X.
//  - "open X" opens gate X, like Gates::Open(X).
//  - "wait X" responds when gate X opens, and blocks later requests until then.
//  - "poll X" responds when gate X opens, but does not block later requests.
//  - "late X" waits for gate X, allows the next request to start, and then waits for the gate "end".
//  - "soon X" opens gate X as soon as the connection yields to the event loop.
//  - "work" keeps the event loop busy for a short time.
//  - "spin X" keeps its thread busy until gate X opens.
//  - "charge" charges 1 MiB of memory, allows the next request to start, and responds when gate "end" opens.
//  - "is X" responds with the state of gate X.
//  - "records" responds with ranges of a file.
//  - "quiet" gets no response.
//  - "drain X" drains the connection, and responds with X.
//  - "bye" closes the connection.
// Dots at the end of the body are ignored. They make a request large.
class Gates {
 public:
  // Returns a signal for one waiter. It is set when the gate opens, or immediately if the gate is open.
  std::shared_ptr<env::OneShot<bool>> Waiter(const std::string& name) {
    auto waiter = std::make_shared<env::OneShot<bool>>();
    const std::lock_guard<std::mutex> lock(mutex_);
    Gate& gate = gates_[name];
    if (gate.open) waiter->Set(true);
    gate.waiters.push_back(waiter);
    return waiter;
  }
  void Open(const std::string& name) {
    const std::lock_guard<std::mutex> lock(mutex_);
    Gate& gate = gates_[name];
    gate.open = true;
    for (const auto& waiter : gate.waiters) waiter->Set(true);
  }
  bool IsOpen(const std::string& name) {
    const std::lock_guard<std::mutex> lock(mutex_);
    return gates_[name].open;
  }
  size_t waiters(const std::string& name) {
    const std::lock_guard<std::mutex> lock(mutex_);
    return gates_[name].waiters.size();
  }

 private:
  struct Gate {
    bool open = false;
    std::vector<std::shared_ptr<env::OneShot<bool>>> waiters;  // Waiters are never removed.
  };
  std::mutex mutex_;
  std::map<std::string, Gate> gates_;
};
Gates* g_gates = nullptr;

kafka::EncodedMessage Answer(int32_t correlation_id, std::string_view text) {
  kafka::Writer writer;
  writer.Int32(static_cast<int32_t>(text.size() + 4));
  writer.Int32(correlation_id);
  writer.Raw(text);
  return writer.Finish();
}

// A file whose second half is not in the page cache.
class HalfCachedFile : public env::File {
 public:
  static constexpr size_t kBytes = 100'000;
  HalfCachedFile() {
    for (size_t i = 0; i < kBytes; ++i) content_ += static_cast<char>(i * i >> 7);
  }
  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    return content_.copy(buffer, n, position);
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    if (position >= kBytes / 2) return MakeStatus(StatusCode::kUnavailable, "cold");
    return ReadAt(position, buffer, std::min(n, kBytes / 2 - position));
  }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override {
    return MakeStatus(StatusCode::kUnimplemented, "");
  }
  Status Truncate(uint64_t) override { return MakeStatus(StatusCode::kUnimplemented, ""); }
  StatusOr<uint64_t> Size() const override { return content_.size(); }
  Status Sync() override { return OkStatus(); }

 private:
  std::string content_;
};

// Builds a response with small and large file ranges, partly and wholly uncached ones, and more bytes in
// total than are copied into one write.
kafka::EncodedMessage AnswerWithRecords(int32_t correlation_id) {
  constexpr std::array<std::pair<uint64_t, uint64_t>, 7> kSlices{
      {{0, 100}, {100, 40'000}, {45'000, 10'000}, {60'000, 10'000}, {0, 32'768}, {7, 31'000}, {9, 31'000}}};
  static const auto file = std::make_shared<const HalfCachedFile>();
  const env::FileSlice in_memory{std::make_shared<env::MemoryFile>("remote records"), 2, 9};
  uint64_t size = 4 + in_memory.length;
  for (const auto& [position, length] : kSlices) size += length;
  kafka::Writer writer;
  writer.Int32(static_cast<int32_t>(size));
  writer.Int32(correlation_id);
  for (const auto& [position, length] : kSlices) writer.Part(env::FileSlice{file, position, length});
  writer.Part(in_memory);
  return writer.Finish();
}

env::Task<std::optional<kafka::EncodedMessage>> ServeTest(RequestContext& context, std::string_view body) {
  body = body.substr(0, body.find('.'));
  const std::string_view verb = body.substr(0, body.find(' '));
  const std::string name(body.substr(std::min(body.size(), verb.size() + 1)));
  if (verb == "quiet") co_return std::nullopt;
  if (verb == "drain") context.connection.draining = true;
  if (verb == "bye") {
    context.CloseConnection();
    co_return std::nullopt;
  }
  if (verb == "records") co_return AnswerWithRecords(context.correlation_id);
  if (verb == "open") g_gates->Open(name);
  if (verb == "late") {
    co_await g_gates->Waiter(name)->WaitForever();
    context.AllowNext();
    co_await g_gates->Waiter("end")->WaitForever();
  }
  if (verb == "soon") env::Executor::Current()->Post([name] { g_gates->Open(name); });
  if (verb == "is") co_return Answer(context.correlation_id, g_gates->IsOpen(name) ? "open" : "closed");
  if (verb == "work") {
    const env::Clock& clock = env::Executor::Current()->clock();
    for (const auto began = clock.Now(); clock.Now() - began < absl::Microseconds(100);) {
    }
  }
  if (verb == "spin") {
    g_gates->Open("spinning");
    while (!g_gates->IsOpen(name)) std::this_thread::yield();
  }
  if (verb == "charge") {
    EXPECT_TRUE(context.ChargeMemory(1 << 20));
    context.AllowNext();
    co_await g_gates->Waiter("end")->WaitForever();
  }
  if (verb == "poll") context.AllowNext();
  if (verb == "poll" || verb == "wait") co_await g_gates->Waiter(name)->WaitForever();
  co_return Answer(context.correlation_id, name);
}

std::string Request(int32_t correlation_id, std::string_view body) {
  kafka::RequestHeader header;
  header.request_api_key = static_cast<int16_t>(kafka::ApiKey::kHeartbeat);
  header.request_api_version = 3;
  header.correlation_id = correlation_id;
  header.client_id = "test";
  kafka::Writer writer;
  writer.Int32(static_cast<int32_t>(EncodedSize(header, 1) + body.size()));
  Encode(header, 1, writer);
  writer.Raw(body);
  return writer.Finish().bytes;
}

std::string LargeRequest(int32_t correlation_id, const std::string& body) {
  return Request(correlation_id, body + std::string(kMinLargeRequestBytes, '.'));
}

class ClientConnectionTest : public testing::Test {
 protected:
  ClientConnectionTest()
      : posix_({.event_loops = 2, .io_threads = 1, .background_loop = true, .own_process = false}),
        dispatcher_({{kafka::ApiKey::kHeartbeat, {3, 3}, {3, 3}, &ServeTest}}) {
    g_gates = &gates_;
    posix_.Start();
    KafkaServerOptions options;
    options.listeners = {{"PLAINTEXT", {"127.0.0.1", 0}}};
    options.max_frame_bytes = 1 << 20;
    server_ = std::make_unique<KafkaServer>(posix_.env(), std::move(options));
    EXPECT_TRUE(server_->Start().ok());
    server_->Serve(dispatcher_);
    address_ = server_->local_listeners()[0].endpoint;
  }
  ~ClientConnectionTest() override {
    StopServer();
    posix_.Stop();
  }

  void StopServer() { env::RunAndWait(*posix_.env().executors[0], server_->Stop()); }
  // Sends `bytes` and reads `n` bytes, or to the end of the stream.
  static env::Task<void> Talk(env::Env* env, env::Endpoint address, std::string bytes, size_t n,
                              std::promise<std::string>* out) {
    auto stream = co_await env->transport.Connect(*env->executors[1], address, kTestTimeout);
    if (!stream.ok()) {
      out->set_value(stream.status().ToString());
      co_return;
    }
    Status sent = co_await env::WriteAll(**stream, bytes);
    EXPECT_TRUE(sent.ok());
    std::string received(n, '\0');
    size_t done = 0;
    while (done < n) {
      auto got = co_await env::ReadSome(**stream, received.data() + done, n - done);
      if (!got.ok() || *got == 0) break;
      done += *got;
    }
    received.resize(done);
    out->set_value(received);
  }
  std::future<std::string> Send(const std::string& bytes, size_t n) {
    talks_.push_back(std::make_unique<std::promise<std::string>>());
    env::Spawn(*posix_.env().executors[1], Talk(&posix_.env(), address_, bytes, n, talks_.back().get()));
    return talks_.back()->get_future();
  }
  static std::string Answers(std::vector<std::pair<int32_t, std::string>> answers) {
    std::string all;
    for (const auto& [id, text] : answers) all += Answer(id, text).bytes;
    return all;
  }

  Gates gates_;
  env::PosixEnv posix_;
  Dispatcher dispatcher_;
  std::unique_ptr<KafkaServer> server_;
  env::Endpoint address_;
  std::vector<std::unique_ptr<std::promise<std::string>>> talks_;
};

TEST_F(ClientConnectionTest, SendsCopiedAndUncopiedFileRangesCorrectly) {
  const std::string expected =
      *kafka::Flatten(AnswerWithRecords(1)) + *kafka::Flatten(AnswerWithRecords(2)) + Answers({{3, "c"}});
  const std::string requests = Request(1, "records") + Request(2, "records") + Request(3, "echo c");
  EXPECT_TRUE(Send(requests, expected.size()).get() == expected);
}

TEST_F(ClientConnectionTest, RespondsToSingleRequest) {
  const std::string expected = Answers({{7, "hello"}});
  EXPECT_EQ(Send(Request(7, "echo hello"), expected.size()).get(), expected);
}

TEST_F(ClientConnectionTest, LargeRequestDoesNotBlockAnyEventLoop) {
  const std::string expected = Answers({{1, "a"}, {2, "b"}});
  auto received = Send(LargeRequest(1, "spin a") + Request(2, "echo b"), expected.size());
  while (!gates_.IsOpen("spinning")) std::this_thread::yield();
  for (env::Executor* executor : posix_.env().executors) {
    const auto ran = std::make_shared<std::promise<void>>();
    executor->Post([ran] { ran->set_value(); });
    EXPECT_EQ(ran->get_future().wait_for(absl::ToChronoSeconds(kTestTimeout)), std::future_status::ready);
  }
  gates_.Open("a");
  EXPECT_EQ(received.get(), expected);
}

TEST_F(ClientConnectionTest, LargeRequestCanChargeMemoryAndAllowTheNextRequest) {
  const std::string expected = Answers({{1, ""}, {2, "started"}});
  auto received = Send(LargeRequest(1, "charge") + Request(2, "open started"), expected.size());
  while (!gates_.IsOpen("started")) std::this_thread::yield();
  EXPECT_GE(UsedMemoryBytes(*server_), 1u << 20);
  gates_.Open("end");
  EXPECT_EQ(received.get(), expected);
  EXPECT_LT(UsedMemoryBytes(*server_), 1u << 20);
}

TEST_F(ClientConnectionTest, LargeRequestCanCloseTheConnection) {
  EXPECT_EQ(Send(Request(1, "echo a") + LargeRequest(2, "bye"), 1000).get(), Answers({{1, "a"}}));
}

TEST_F(ClientConnectionTest, SendsResponsesInRequestOrder) {
  const std::string expected = Answers({{1, "a"}, {2, "b"}, {3, "c"}});
  auto received = Send(Request(1, "poll a") + Request(2, "poll b") + Request(3, "echo c"), expected.size());
  gates_.Open("b");
  gates_.Open("a");
  EXPECT_EQ(received.get(), expected);
}

TEST_F(ClientConnectionTest, NextRequestWaitsWithoutAllowNext) {
  const std::string expected = Answers({{1, "x"}, {2, "y"}});
  auto received = Send(Request(1, "wait x") + Request(2, "open y"), expected.size());
  // After these round trips on both threads, the server has certainly received the two requests.
  const std::string other = Answers({{9, "z"}});
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Send(Request(9, "echo z"), other.size()).get(), other);
  EXPECT_FALSE(gates_.IsOpen("y"));
  gates_.Open("x");
  EXPECT_EQ(received.get(), expected);
  EXPECT_TRUE(gates_.IsOpen("y"));
}

TEST_F(ClientConnectionTest, AllowNextAfterSuspensionResumesReading) {
  const std::string expected = Answers({{1, "x"}, {2, "end"}});
  auto received = Send(Request(1, "late x") + Request(2, "open end"), expected.size());
  while (gates_.waiters("x") == 0) std::this_thread::yield();
  const std::string other = Answers({{9, "z"}});
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Send(Request(9, "echo z"), other.size()).get(), other);
  gates_.Open("x");
  // The first request completes only after the second one has been served.
  EXPECT_EQ(received.get(), expected);
}

TEST_F(ClientConnectionTest, SkipsRequestsWithoutResponse) {
  const std::string expected = Answers({{2, "b"}});
  EXPECT_EQ(Send(Request(1, "quiet") + Request(2, "echo b"), expected.size()).get(), expected);
}

TEST_F(ClientConnectionTest, SendsEarlierResponsesBeforeClosing) {
  const std::string expected = Answers({{1, "a"}});
  EXPECT_EQ(Send(Request(1, "echo a") + Request(2, "bye") + Request(3, "echo c"), 1000).get(), expected);
}

TEST_F(ClientConnectionTest, DrainingAnswersTheStartedRequestsAndDiscardsTheOthers) {
  auto received = Send(Request(1, "poll a") + Request(2, "drain b") + Request(3, "open x"), 1000);
  gates_.Open("a");
  EXPECT_EQ(received.get(), Answers({{1, "a"}, {2, "b"}}));
  EXPECT_FALSE(gates_.IsOpen("x"));
}

TEST_F(ClientConnectionTest, DoesNotRunRequestsThatFollowAClosingRequest) {
  const std::string expected = Answers({{1, "a"}});
  EXPECT_EQ(Send(Request(1, "echo a") + Request(2, "bye") + Request(3, "open x"), 1000).get(), expected);
  EXPECT_FALSE(gates_.IsOpen("x"));
}

TEST_F(ClientConnectionTest, DoesNotRunRequestsWhileAClosingRequestWaitsBehindALongPoll) {
  auto received = Send(Request(1, "poll a") + Request(2, "bye") + Request(3, "open x"), 1000);
  // The server reads the three requests in one turn of its event loop, before the long poll can continue.
  while (gates_.waiters("a") == 0) std::this_thread::yield();
  gates_.Open("a");
  EXPECT_EQ(received.get(), Answers({{1, "a"}}));
  EXPECT_FALSE(gates_.IsOpen("x"));
}

TEST_F(ClientConnectionTest, SendsDeferredResponsesBeforeClosingOnAnInvalidFrame) {
  const std::string invalid("\xff\xff\xff\xff", 4);
  EXPECT_EQ(Send(Request(1, "echo a") + Request(2, "echo b") + invalid, 1000).get(),
            Answers({{1, "a"}, {2, "b"}}));
}

TEST_F(ClientConnectionTest, ClosesOnAFrameThatIsTooLarge) {
  EXPECT_EQ(Send(std::string("\x7f\xff\xff\xff", 4), 1).get(), "");
  EXPECT_EQ(Send(std::string("\xff\xff\xff\xff", 4), 1).get(), "");
  EXPECT_EQ(Send(std::string("\0\0\0\0", 4), 1).get(), "");
}

TEST_F(ClientConnectionTest, ClosesOnAnUnknownApiAndVersion) {
  std::string unknown = Request(1, "echo a");
  unknown[5] = 99;
  EXPECT_EQ(Send(unknown, 1).get(), "");
  std::string version = Request(1, "echo a");
  version[7] = 9;
  EXPECT_EQ(Send(version, 1).get(), "");
}

TEST_F(ClientConnectionTest, ServesLargeFramesAndManyFramesInOneWrite) {
  const std::string large(700'000, 'z');
  std::string requests;
  std::vector<std::pair<int32_t, std::string>> answers;
  for (int32_t i = 0; i < 300; ++i) {
    requests += Request(i, "echo " + std::to_string(i));
    answers.emplace_back(i, std::to_string(i));
  }
  requests += Request(300, "echo " + large);
  answers.emplace_back(300, large);
  const std::string expected = Answers(answers);
  EXPECT_EQ(Send(requests, expected.size()).get(), expected);
}

// The client sends more requests at once than a connection may have in progress.
TEST_F(ClientConnectionTest, TheNumberOfOpenRequestsIsBounded) {
  std::string requests;
  std::vector<std::pair<int32_t, std::string>> answers;
  for (int32_t i = 0; i < 400; ++i) {
    requests += Request(i, "poll all");
    answers.emplace_back(i, "all");
  }
  const std::string expected = Answers(answers);
  auto received = Send(requests, expected.size());
  while (gates_.waiters("all") < kMaxInFlightRequestsPerConnection) std::this_thread::yield();
  // After these round trips on both threads, the server has read every request that it is willing to read.
  const std::string other = Answers({{9, "z"}});
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Send(Request(9, "echo z"), other.size()).get(), other);
  EXPECT_EQ(gates_.waiters("all"), kMaxInFlightRequestsPerConnection);
  gates_.Open("all");
  EXPECT_EQ(received.get(), expected);
}

TEST_F(ClientConnectionTest, YieldsWhileClientSendsContinuously) {
  std::string requests = Request(0, "soon x");
  std::vector<std::pair<int32_t, std::string>> answers = {{0, "x"}};
  for (int32_t i = 1; i <= 50; ++i) {
    requests += Request(i, "work");
    answers.emplace_back(i, "");
  }
  requests += Request(51, "is x");
  answers.emplace_back(51, "open");
  const std::string expected = Answers(answers);
  EXPECT_EQ(Send(requests, expected.size()).get(), expected);
}

TEST_F(ClientConnectionTest, StopClosesConnections) {
  auto received = Send(Request(1, "echo a"), 1000);
  // The first answer shows that the connection is being served.
  const std::string expected = Answers({{1, "a"}});
  auto second = Send(Request(1, "echo a"), expected.size());
  EXPECT_EQ(second.get(), expected);
  StopServer();
  const std::string got = received.get();
  EXPECT_TRUE(got.empty() || got == expected) << got;
  EXPECT_EQ(UsedMemoryBytes(*server_), 0U);
}

}  // namespace
}  // namespace dohle::server
