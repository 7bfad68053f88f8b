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

TEST_F(ShareSessionsTest, PartitionsCountAgainstTheMemoryOfAllSessions) {
  const std::shared_ptr<ShareSession> session = sessions_->Open("g", "a", connection_).session;
  int32_t partitions = 0;
  while (session->Fetch({TopicId(1, 1), partitions})) ASSERT_LT(++partitions, 1'000'000);
  EXPECT_EQ(sessions_->Open("g", "b", connection_).error, kShareSessionLimitReached);
  session->ForgetAll();
  EXPECT_EQ(sessions_->Open("g", "b", connection_).error, kNone);
}

}  // namespace
}  // namespace dohle::server
