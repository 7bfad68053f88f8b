#include "broker/raft/pending_requests.h"

#include "broker/raft/testing/test_membership.h"

namespace dohle::raft {
namespace {

TEST(PendingRequestsTest, DoublesTheBackoffUpToALimit) {
  PendingRequests requests(/*backoff_ms=*/10);
  int64_t now_ms = kNow;
  requests.Add(NodeId(2), now_ms);
  for (const int64_t backoff_ms : {10, 20, 40, 80, 160, 320, 320}) {
    EXPECT_EQ(requests.TakeDue(now_ms), std::vector{NodeId(2)});
    requests.Add(NodeId(2), now_ms);
    EXPECT_EQ(requests.deadline_ms(), INT64_MAX) << "the request is in flight";
    requests.OnFailure(NodeId(2), now_ms);
    now_ms += backoff_ms;
    EXPECT_EQ(requests.deadline_ms(), now_ms);
  }
  requests.RemoveNonVoters(Voters({1, 3}));
  EXPECT_TRUE(requests.empty());
}

}  // namespace
}  // namespace dohle::raft
