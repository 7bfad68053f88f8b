#include "broker/server/network/frame_reader.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "broker/server/network/memory_account.h"
#include "broker/server/network/testing/counting_connection.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"

namespace dohle::server {
namespace {

using namespace std::string_literals;

// Sends bytes over one simulated connection, and records the result of the FrameReader at the other end.
class FrameReaderTest : public testing::Test {
 protected:
  FrameReaderTest() {
    auto listener = server_.env().transport.Listen(
        {"", 9092}, server_.env().executors, [this](std::unique_ptr<env::Connection> stream) {
          stream_ = std::make_unique<CountingConnection>(std::move(stream), acknowledgements_);
          env::Spawn(stream_->executor(), Read());
        });
    EXPECT_TRUE(listener.ok());
    listener_ = *std::move(listener);
  }
  env::Task<void> Read() {
    MemoryAccount account(budget_, "client", stream_->executor());
    FrameReader reader(*stream_, 100 << 20, account);
    StatusOr<Frame> frame = co_await reader.Next();
    if (frame.ok()) {
      result_ = std::string(frame->bytes());
    } else {
      result_ = frame.status();
    }
  }
  env::Task<bool> Send(std::string first, absl::Duration pause, std::string second) {
    env::Endpoint server{"server", 9092};
    auto stream = co_await client_.env().transport.Connect(*client_.env().executors.front(),
                                                           std::move(server), absl::Seconds(5));
    if (!stream.ok()) co_return false;
    (void)co_await env::WriteAll(**stream, first);
    co_await env::Sleep(pause);
    used_in_pause_ = budget_->used_bytes();
    (void)co_await env::WriteAll(**stream, second);
    co_await env::Sleep(absl::Minutes(2));
    co_return true;
  }
  void Run(std::string first, absl::Duration pause, std::string second) {
    env::Executor& executor = *client_.env().executors.front();
    ASSERT_TRUE(env::RunInWorld(world_, executor, Send(std::move(first), pause, std::move(second))));
    ASSERT_TRUE(result_.has_value());
  }

  env::SimWorld world_{1};
  env::SimNode& server_ = world_.AddNode("server", 1);
  env::SimNode& client_ = world_.AddNode("client", 1);
  const std::shared_ptr<MemoryBudget> budget_ = std::make_shared<MemoryBudget>(256 << 20, 100 << 20);
  int64_t used_in_pause_ = -1;
  int acknowledgements_ = 0;
  std::unique_ptr<env::Listener> listener_;
  std::unique_ptr<env::Connection> stream_;
  std::optional<StatusOr<std::string>> result_;
};

TEST_F(FrameReaderTest, ReassemblesFragmentedFrame) {
  Run("\0\0\0\x05he"s, absl::Seconds(50), "llo");
  ASSERT_TRUE(result_->ok()) << result_->status();
  EXPECT_EQ(**result_, "hello");
}

// A client that uses Nagle's algorithm sends the rest of a request only after this acknowledgement.
TEST_F(FrameReaderTest, AcknowledgesAPartialRequest) {
  Run("\0\0\0\x05he"s, absl::Seconds(1), "llo");
  EXPECT_GT(acknowledgements_, 0);
}

TEST_F(FrameReaderTest, AcknowledgesAPartialSize) {
  Run("\0\0"s, absl::Seconds(1), "\0\x05hello"s);
  EXPECT_GT(acknowledgements_, 0);
}

TEST_F(FrameReaderTest, LeavesTheAcknowledgementOfAWholeRequestToTheResponse) {
  Run("\0\0\0\x05hello"s, absl::Seconds(1), "");
  EXPECT_EQ(acknowledgements_, 0);
}

TEST_F(FrameReaderTest, ALargeFrameIsChargedAsItArrives) {
  std::string body;
  for (int i = 0; body.size() < (3 << 20); ++i) body += std::to_string(i);
  body.resize(3 << 20);
  Run("\0\x30\0\0"s + body.substr(0, 100'000), absl::Seconds(1), body.substr(100'000));
  EXPECT_GE(used_in_pause_, 100'000);
  EXPECT_LE(used_in_pause_, 210'000);
  ASSERT_TRUE(result_->ok()) << result_->status();
  EXPECT_TRUE(**result_ == body);
  EXPECT_EQ(budget_->used_bytes(), 0);
}

TEST_F(FrameReaderTest, RecognizesTls) {
  Run("\x16\x03\x01\x02"s, absl::Seconds(1), "");
  EXPECT_NE(Message(result_->status()).find("TLS"), std::string_view::npos);
}

TEST_F(FrameReaderTest, RecognizesHttp) {
  Run("GET / HTTP/1.1\r\n\r\n", absl::Seconds(1), "");
  EXPECT_NE(Message(result_->status()).find("HTTP"), std::string_view::npos);
}

}  // namespace
}  // namespace dohle::server
