#include "broker/server/share_fetch/share_sessions.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

class ShareSessionsTest : public testing::Test {
 protected:
  using enum kafka::ErrorCode;

  std::shared_ptr<ShareSessions> sessions_ = std::make_shared<ShareSessions>(/*max_sessions=*/2);
  ConnectionInfo connection_;
};

TEST_F(ShareSessionsTest, EachRequestNeedsTheNextEpoch) {
  EXPECT_EQ(sessions_->Continue("g", "a", 1).error, kShareSessionNotFound);
  sessions_->Open("g", "a", connection_);
  EXPECT_EQ(sessions_->Continue("g", "a", 2).error, kInvalidShareSessionEpoch);
  EXPECT_EQ(sessions_->Continue("g", "a", 1).error, kNone);
  EXPECT_EQ(sessions_->Continue("g", "a", 1).error, kInvalidShareSessionEpoch);
  EXPECT_EQ(sessions_->Continue("g", "a", kCloseShareSession).error, kNone);
  EXPECT_EQ(sessions_->Continue("g", "a", 2).error, kShareSessionNotFound);
}

TEST_F(ShareSessionsTest, ASessionEndsWithTheConnectionThatHasOpenedItLast) {
  ConnectionInfo other;
  const ShareSessions::Use first = sessions_->Open("g", "a", connection_);
  sessions_->Open("g", "b", connection_);
  EXPECT_EQ(sessions_->Open("g", "c", other).error, kShareSessionLimitReached);
  EXPECT_EQ(sessions_->Open("g", "a", other).session, first.session);
  EXPECT_NE(first.session->generation, first.generation);
  connection_.share_connection.reset();
  EXPECT_EQ(sessions_->Continue("g", "a", 1).error, kNone);
  EXPECT_EQ(sessions_->Continue("g", "b", 1).error, kShareSessionNotFound);
  EXPECT_EQ(sessions_->Open("g", "c", other).error, kNone);
}

TEST_F(ShareSessionsTest, ALargeSessionLeavesMemoryForSmallOnes) {
  const auto fill = [](ShareSession& session) {
    int32_t partitions = 0;
    while (partitions < 1'000'000 && session.Fetch({TopicId(1, 1), partitions})) ++partitions;
    return partitions;
  };
  const std::shared_ptr<ShareSession> large = sessions_->Open("g", "a", connection_).session;
  EXPECT_LT(fill(*large), 1'000'000);
  const std::shared_ptr<ShareSession> small = sessions_->Open("g", "b", connection_).session;
  EXPECT_EQ(fill(*small), ShareSessionUsage::kLargeSessionPartitions);
  large->ForgetAll();
  EXPECT_GT(fill(*small), 100'000);
}

}  // namespace
}  // namespace dohle::server
