#include "broker/replica/fetcher/log_truncation.h"

#include <gtest/gtest.h>

#include "broker/replica/testing/test_lead.h"

namespace dohle::replica {
namespace {

class LogTruncationTest : public LeadTest {
 protected:
  // Creates a follower with the offsets [0, 4), whose fetch has failed with OFFSET_OUT_OF_RANGE.
  void SetUp() override {
    Lead(*partition_, {1, 2});
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(Run(AppendTo(partition_, 2, false)).ok());
    Lead(*partition_, {1, 2}, /*leader=*/2, /*leader_epoch=*/1);
    const FetchAction action{FetchAction::Kind::kFindOffsets, LeaderEpoch(1)};
    pending_.push_back({partition_, Run(partition_->follower().Position()), action});
  }
  void Respond(LogBound bound, int64_t offset, kafka::ErrorCode error = kafka::ErrorCode::kNone) {
    kafka::ListOffsetsResponse response;
    response.topics.emplace_back().name = std::string_view("t");
    auto& partition = response.topics.back().partitions.emplace_back();
    partition.offset = offset;
    partition.error_code = static_cast<int16_t>(error);
    ApplyBoundsResponse(response, bound, pending_);
  }
  // Truncates the log for a leader with the offsets [start, end), and returns the new log end offset.
  int64_t TruncateFor(int64_t start, int64_t end) {
    Respond(LogBound::kStart, start);
    Respond(LogBound::kEnd, end);
    EXPECT_TRUE(Run(TruncateLog(pending_.front())).ok());
    return Run(partition_->Summarize()).log_end_offset.value();
  }

  const std::shared_ptr<Partition> partition_ = Open(1);
  std::vector<PendingTruncation> pending_;
};

TEST_F(LogTruncationTest, RequestsBoundsOnlyForOffsetsOutOfRange) {
  const kafka::ListOffsetsRequest request = MakeBoundsRequest(NodeId(1), pending_, LogBound::kStart);
  EXPECT_EQ(request.topics.at(0).partitions.at(0).timestamp, -2);
  pending_.front().action.kind = FetchAction::Kind::kTruncate;
  EXPECT_TRUE(MakeBoundsRequest(NodeId(1), pending_, LogBound::kStart).topics.empty());
}

TEST_F(LogTruncationTest, IgnoresOffsetsWithErrors) {
  Respond(LogBound::kEnd, 9, kafka::ErrorCode::kFencedLeaderEpoch);
  EXPECT_EQ(pending_.front().log_end_offset, kNoOffset);
}

TEST_F(LogTruncationTest, TruncatesToTheEndOfAShorterLeader) { EXPECT_EQ(TruncateFor(0, 2), 2); }

TEST_F(LogTruncationTest, RestartsAtTheStartOfALeaderThatIsFarAhead) { EXPECT_EQ(TruncateFor(10, 20), 10); }

TEST_F(LogTruncationTest, DiscardsALogWithinTheLeadersBoundsOnlyAfterRepeatedErrors) {
  EXPECT_EQ(TruncateFor(1, 20), 4);
  pending_.front().action.out_of_range = 4;
  EXPECT_EQ(TruncateFor(1, 20), 1);
}

}  // namespace
}  // namespace dohle::replica
