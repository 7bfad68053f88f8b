#include "broker/server/share_fetch/share_sessions.h"

#include <gtest/gtest.h>

#include <deque>

namespace dohle::server {
namespace {

class ShareSessionsTest : public testing::Test {
 protected:
  using enum kafka::ErrorCode;

  std::shared_ptr<ShareSessions> sessions_ = std::make_shared<ShareSessions>(/*max_sessions=*/2);
  ConnectionInfo connection_;
  std::deque<ConnectionInfo> others_;

  // Opens a session for a new member on a new connection.
  ShareSessions::Use OpenFrom(const std::string& address, const std::string& group) {
    others_.emplace_back().client_host = address;
    return sessions_->Open(group, std::to_string(others_.size()), others_.back());
  }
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
  EXPECT_EQ(sessions_->Open("g", "c", connection_).error, kShareSessionLimitReached);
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

TEST_F(ShareSessionsTest, OneConnectionCannotKeepAllSessions) {
  const ShareSessions::Use first = sessions_->Open("g", "a", connection_);
  const ShareSessions::Use second = sessions_->Open("h", "b", connection_);
  EXPECT_EQ(OpenFrom("", "workers").error, kNone);
  EXPECT_EQ(sessions_->Continue("g", "a", 1).error, kNone);
  EXPECT_EQ(sessions_->Continue("h", "b", 1).error, kShareSessionNotFound);
  EXPECT_NE(second.session->generation, second.generation);
  EXPECT_EQ(sessions_->Open("h", "b", connection_).error, kShareSessionLimitReached);
}

TEST_F(ShareSessionsTest, OneAddressOrGroupCannotKeepAllSessions) {
  sessions_ = std::make_shared<ShareSessions>(/*max_sessions=*/8);
  const auto open_all = [this](const std::string& address, const std::string& group) {
    int opened = 0;
    while (opened < 100 && OpenFrom(address, group).error == kNone) ++opened;
    return opened;
  };
  EXPECT_EQ(open_all("10.0.0.1", "g"), 8);
  EXPECT_EQ(open_all("10.0.0.2", "g"), 4);
  EXPECT_EQ(open_all("10.0.0.1", "h"), 2);
  EXPECT_EQ(open_all("10.0.0.1", "g"), 0);
}

TEST_F(ShareSessionsTest, OneAddressLeavesMemoryForTheLargeSessionsOfOthers) {
  sessions_ = std::make_shared<ShareSessions>(/*max_sessions=*/10'000);
  const std::string long_id(30'000, 'g');
  while (OpenFrom("10.0.0.1", long_id).error == kNone) ASSERT_LT(others_.size(), 2000);
  EXPECT_EQ(OpenFrom("10.0.0.1", "g").error, kNone);
  const std::shared_ptr<ShareSession> session = OpenFrom("10.0.0.2", "g").session;
  for (int32_t partition = 0; partition < 10'000; ++partition)
    ASSERT_TRUE(session->Fetch({TopicId(1, 1), partition}));
}

}  // namespace
}  // namespace dohle::server
