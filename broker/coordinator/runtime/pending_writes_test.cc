// Tests PendingWrites with error codes as responses and with numbers as changes.
#include <gtest/gtest.h>

#include "broker/coordinator/runtime/pending_writes.h"

namespace dohle::coordinator {
namespace {

class PendingWritesTest : public testing::Test {
 protected:
  using Results = std::vector<std::pair<RequestId, ErrorCode>>;

  // Starts a write of two records, for which the request `id` waits until the time `deadline`.
  void Start(int id, int64_t deadline = 100) {
    writes_.Append({{"a"}, {"b"}}, id, nullptr, env::MonotonicTime(deadline));
    writes_.RespondWhenCommitted(static_cast<RequestId>(id), ErrorCode::kNone, env::MonotonicTime(deadline));
  }
  Results TakeResults() {
    Results results;
    for (const auto& reply : writes_.TakeEffects().replies)
      results.emplace_back(reply.request, reply.response);
    return results;
  }

  PendingWrites<ErrorCode, int> writes_{[](ErrorCode& response, ErrorCode error) { response = error; }};
};

TEST_F(PendingWritesTest, HoldsResponsesUntilTheirWritesAreCommitted) {
  for (const int id : {1, 2, 3}) Start(id);
  EXPECT_TRUE(TakeResults().empty());
  std::vector<int64_t> offsets;
  writes_.OnWritten(2, 50, [&](int, int64_t offset) { offsets.push_back(offset); });
  EXPECT_EQ(offsets, (std::vector<int64_t>{50, 52}));
  EXPECT_EQ(TakeResults(), (Results{{1, ErrorCode::kNone}, {2, ErrorCode::kNone}}));
}

TEST_F(PendingWritesTest, AFailureRevertsOnlyLaterWrites) {
  for (const int id : {1, 2, 3}) Start(id);
  std::vector<int> reverted;
  writes_.Fail(2, ErrorCode::kNotCoordinator, [&](int changes) { reverted.push_back(changes); });
  EXPECT_EQ(reverted, (std::vector<int>{2, 3}));
  writes_.OnWritten(1, 0, [](int, int64_t) {});
  EXPECT_EQ(
      TakeResults(),
      (Results{{2, ErrorCode::kNotCoordinator}, {3, ErrorCode::kNotCoordinator}, {1, ErrorCode::kNone}}));
}

TEST_F(PendingWritesTest, AWriteThatHasTimedOutCanStillBeCommitted) {
  Start(1);
  writes_.Expire(env::MonotonicTime(100));
  EXPECT_EQ(TakeResults(), (Results{{1, ErrorCode::kRequestTimedOut}}));
  writes_.RespondWhenCommitted(2, ErrorCode::kNone, env::MonotonicTime(200));
  EXPECT_TRUE(writes_.NextDeadline() == env::MonotonicTime(200));
  writes_.OnWritten(1, 0, [](int, int64_t) {});
  EXPECT_EQ(TakeResults(), (Results{{2, ErrorCode::kNone}}));
  EXPECT_TRUE(writes_.NextDeadline() == env::MonotonicTime::Max());
}

}  // namespace

}  // namespace dohle::coordinator
