// Tests that the bare cluster does not skip the waiting that replication requires of a real broker.
#include "tests/bench/load/bare_leader.h"

#include <gtest/gtest.h>

namespace dohle::bench {
namespace {

class BareLeaderTest : public testing::Test {
 protected:
  static constexpr int kProducer = 1, kFirstFollower = 2, kSecondFollower = 3, kConsumer = 4;

  // Returns the responses that are due, by their connection.
  std::map<int, std::string> Responses(int64_t now_ns = 0) {
    leader_.RespondToWaiting(now_ns);
    return std::exchange(responses_, {});
  }

  // Sends the consumer's request for partition 0, which waits for at most 500 ms.
  void Consume() {
    Writer w;
    w.I32(-1);
    w.I32(500);
    w.Bytes(std::string(13, '\0'));
    w.String("topic");
    w.I32(1);
    w.Bytes(std::string(16, '\0'));
    const std::string bytes = w.Take();
    Reader request(bytes);
    leader_.OnConsumerFetch({kConsumer}, request, 0);
  }

  std::map<int, std::string> responses_;
  BareLeader leader_{{.ports = {0, 0, 0}, .topic = "topic", .partitions = 3},
                     [this](Requester to, std::string_view body) { responses_[to.connection] += body; }};
};

TEST_F(BareLeaderTest, BatchIsAcknowledgedAndReadableOnlyAfterBothFollowersConfirmIt) {
  Consume();
  const std::string batch(leader_.Append({kProducer}, 0, RecordBatch(2, 10, 0)));
  leader_.OnFollowerFetch({kFirstFollower});
  EXPECT_TRUE(Responses()[kFirstFollower].ends_with(batch));
  leader_.OnFollowerFetch({kFirstFollower});
  EXPECT_TRUE(Responses().empty());
  leader_.OnFollowerFetch({kSecondFollower});
  EXPECT_EQ(Responses().size(), 1U);

  leader_.OnFollowerFetch({kSecondFollower});
  std::map<int, std::string> responses = Responses();
  EXPECT_TRUE(responses.contains(kProducer));
  EXPECT_TRUE(responses[kConsumer].ends_with(batch));
}

TEST_F(BareLeaderTest, OffsetsContinueWithinEachPartition) {
  leader_.Append({kProducer}, 0, RecordBatch(2, 10, 0));
  EXPECT_EQ(Reader(leader_.Append({kProducer}, 1, RecordBatch(5, 10, 0))).I64(), 0);
  EXPECT_EQ(Reader(leader_.Append({kProducer}, 0, RecordBatch(1, 10, 0))).I64(), 2);
}

TEST_F(BareLeaderTest, EmptyFetchWaitsUntilItsDeadline) {
  Consume();
  EXPECT_TRUE(Responses(499'000'000).empty());
  EXPECT_TRUE(Responses(500'000'000).contains(kConsumer));
}

}  // namespace
}  // namespace dohle::bench
