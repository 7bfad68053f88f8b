#include "broker/link/response_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <string>

#include "lib/kafka/endian.h"

namespace dohle::link {
namespace {

// Serves `bytes` in pieces of three bytes, which also splits the size of a response.
class ScriptedConnection final : public env::Connection {
 public:
  explicit ScriptedConnection(std::string bytes) : bytes_(std::move(bytes)) {}

  env::IoResult TryRead(char* buffer, size_t n) override {
    const size_t count = bytes_.copy(buffer, std::min<size_t>(n, 3), position_);
    position_ += count;
    return {count == 0 ? env::IoResult::Kind::kWouldBlock : env::IoResult::Kind::kDone, count};
  }
  env::IoResult TryWrite(std::span<const std::string_view>) override { return {}; }
  env::IoResult TrySend(const env::FileSlice&, uint64_t) override { return {}; }
  void WhenReadable(std::coroutine_handle<>) override {}
  void WhenWritable(std::coroutine_handle<>) override {}
  void Close() override { closed_ = true; }
  bool closed() const override { return closed_; }
  const env::Endpoint& peer() const override { return peer_; }
  env::Executor& executor() override { std::abort(); }

 private:
  const std::string bytes_;
  size_t position_ = 0;
  bool closed_ = false;
  env::Endpoint peer_;
};

// Returns a response of `size` bytes, of which the last `missing` ones never arrive.
std::string SourceFrame(uint32_t size, size_t missing = 0) {
  std::string frame(sizeof(size) + size - missing, 'x');
  kafka::StoreBigEndian(frame.data(), size);
  return frame;
}

std::string ReadAvailable(env::Connection& connection) {
  std::string bytes;
  char buffer[2];
  for (env::IoResult got;
       (got = connection.TryRead(buffer, sizeof(buffer))).kind == env::IoResult::Kind::kDone;)
    bytes.append(buffer, got.bytes);
  return bytes;
}

class ResponseBudgetTest : public ::testing::Test {
 protected:
  std::unique_ptr<env::Connection> Connect(std::string bytes) {
    return budget_->Limit(std::make_unique<ScriptedConnection>(std::move(bytes)));
  }

  const std::shared_ptr<ResponseBudget> budget_ = std::make_shared<ResponseBudget>(100'000);
};

TEST_F(ResponseBudgetTest, PassesResponsesUnchangedAndReleasesTheirMemory) {
  const std::string bytes = SourceFrame(90'000) + SourceFrame(0) + SourceFrame(5) + SourceFrame(100'000);
  const auto connection = Connect(bytes);
  EXPECT_EQ(ReadAvailable(*connection), bytes);
  EXPECT_EQ(budget_->free_bytes(), 100'000u);
}

TEST_F(ResponseBudgetTest, AResponseWaitsUntilAnEndlessOneIsClosed) {
  const auto endless = Connect(SourceFrame(60'000, 1)), waiting = Connect(SourceFrame(60'000));
  EXPECT_EQ(ReadAvailable(*endless), SourceFrame(60'000, 1));
  EXPECT_EQ(ReadAvailable(*waiting), "");
  endless->Close();
  EXPECT_EQ(ReadAvailable(*waiting), SourceFrame(60'000));
}

TEST_F(ResponseBudgetTest, KeptResponsesDelayOnlyLargeOnes) {
  ResponseBudget::Charge kept = budget_->Take(200'000);
  const auto connection = Connect(SourceFrame(1000) + SourceFrame(20'000));
  EXPECT_EQ(ReadAvailable(*connection), SourceFrame(1000));
  kept = nullptr;
  EXPECT_EQ(ReadAvailable(*connection), SourceFrame(20'000));
}

TEST_F(ResponseBudgetTest, RevealsASizeThatCanNeverFit) {
  EXPECT_EQ(ReadAvailable(*Connect(SourceFrame(100'001, 100'001))).size(), 4u);
}

}  // namespace
}  // namespace dohle::link
