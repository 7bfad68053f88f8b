// Tests the fetches of throttled followers (KIP-73), in virtual time.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/metadata/publisher.h"
#include "broker/replica/fetcher/replication_quota.h"
#include "broker/server/handlers/testing/test_replication.h"

namespace dohle::server {
namespace {

class ThrottledFetchTest : public ReplicationHandlersTest {
 protected:
  // Sets the leader's throttle for all replicas of the topic. nullopt removes the throttle.
  void Throttle(std::optional<int64_t> bytes_per_second) {
    using metadata::ConfigResourceType;
    const auto set = [this](ConfigResourceType type, const std::string& resource,
                            metadata::ConfigMap configs) {
      image_.configs.by_resource.Set(metadata::ConfigsImage::Key(type, resource), std::move(configs));
    };
    metadata::ConfigMap rate;
    if (bytes_per_second) rate["leader.replication.throttled.rate"] = std::to_string(*bytes_per_second);
    set(ConfigResourceType::kBroker, "", std::move(rate));
    set(ConfigResourceType::kTopic, "t", {{"leader.replication.throttled.replicas", "*"}});
    metadata::MetadataUpdate update;
    update.before = update.after = std::make_shared<const metadata::MetadataImage>(image_);
    update.changes.configs = {{ConfigResourceType::kBroker, ""}, {ConfigResourceType::kTopic, "t"}};
    leader_quota_.Update(update);
  }
  // Sends consecutive fetches as follower 3 until it has reached `end`. Returns the number of fetches.
  int CopyUpTo(int64_t end) {
    int fetches = 0;
    for (int64_t offset = 0; offset < end; ++fetches) {
      auto fetch = NewFollowerFetch(3, offset, 500);
      // Each fetch returns one batch.
      fetch->request.topics.front().partitions.front().partition_max_bytes = 1;
      Begin(fetch, 17, &HandleFetch, fetch_);
      EXPECT_TRUE(world_.RunUntil([&] { return fetch->response.has_value(); }, absl::Seconds(10)));
      if (!fetch->response) break;
      EXPECT_EQ(Only(*fetch).error_code, 0);
      offset += Only(*fetch).records->size() > 0 ? 1 : 0;
    }
    return fetches;
  }
};

TEST_F(ThrottledFetchTest, OutOfSyncFollowerIsLimitedToLeaderRate) {
  Elect(kNode, {1, 2}, 0, 1);
  constexpr int kBatches = 60;
  for (int i = 0; i < kBatches; ++i) Produce(1, 1);
  Settle();
  const int64_t batch_bytes = static_cast<int64_t>(storage::testing::SimpleBatch(1, 0).size());
  Throttle(batch_bytes * 2);  // At this rate, copying all batches takes 30 seconds.
  const env::MonotonicTime began = env_.clock.Now();
  const int fetches = CopyUpTo(kBatches);
  const absl::Duration took = env_.clock.Now() - began;
  EXPECT_GE(took, absl::Seconds(28)) << "The throttle allows a burst of one second.";
  EXPECT_LE(took, absl::Seconds(31));
  EXPECT_LE(fetches, kBatches * 2) << "A throttled fetch waits instead of returning empty.";
  Throttle(std::nullopt);
  const env::MonotonicTime again = env_.clock.Now();
  CopyUpTo(kBatches);
  EXPECT_LE(env_.clock.Now() - again, absl::Seconds(5));
}

TEST_F(ThrottledFetchTest, InSyncFollowerIsNeitherThrottledNorCounted) {
  Elect(kNode, {1, 2}, 0, 1);
  Throttle(1);
  Produce(1, 1);
  Settle();
  auto copied = Fetch(NewFollowerFetch(3, 0));
  ASSERT_TRUE(copied->response);
  EXPECT_GT(Only(*copied).records->size(), 0u) << "Copied bytes are charged to the throttle afterwards.";
  const int64_t free_at_ms = leader_quota_.free_at_ms();
  EXPECT_GT(free_at_ms, 0);
  Produce(1, 1);
  Settle();
  auto in_sync = Fetch(NewFollowerFetch(2, 0));
  ASSERT_TRUE(in_sync->response);
  EXPECT_GT(Only(*in_sync).records->size(), 0u);
  EXPECT_EQ(leader_quota_.free_at_ms(), free_at_ms);
  auto withheld_by_quota = Fetch(NewFollowerFetch(3, 1));
  ASSERT_TRUE(withheld_by_quota->response);
  EXPECT_EQ(Only(*withheld_by_quota).error_code, 0);
  EXPECT_EQ(Only(*withheld_by_quota).records->size(), 0u);
  EXPECT_EQ(leader_quota_.free_at_ms(), free_at_ms);
}

TEST_F(ThrottledFetchTest, ThrottledFollowerIsNotWokenByAppends) {
  Elect(kNode, {1, 2}, 0, 1);
  Throttle(1);
  Produce(1, 1);
  Settle();
  Fetch(NewFollowerFetch(3, 0));
  auto waiting = Fetch(NewFollowerFetch(3, 1, 10'000));
  EXPECT_FALSE(waiting->response) << "The follower is at the log end, but its quota is used up.";
  Produce(1, 1);
  Fetch(NewFollowerFetch(2, 2));  // This fetch commits the new record.
  EXPECT_FALSE(waiting->response);
  EXPECT_TRUE(world_.RunUntil([&] { return waiting->response.has_value(); }, absl::Seconds(20)));
  EXPECT_EQ(Only(*waiting).records->size(), 0u);
}

// The session registers its listener while the follower is still in sync.
TEST_F(ThrottledFetchTest, ThrottledFollowerIsNotWokenThroughItsSession) {
  auto open = NewFollowerFetch(3, 0);
  open->request.session_epoch = 0;
  Fetch(open);
  Elect(kNode, {1, 2}, 0, 1);
  Throttle(1);
  Produce(1, 1);
  Settle();
  Fetch(NewFollowerFetch(3, 0));  // This fetch uses up the quota.
  auto waiting = NewFollowerFetch(3, 1, 10'000);
  waiting->request.session_id = open->response->session_id;
  waiting->request.session_epoch = 1;
  Fetch(waiting);
  EXPECT_FALSE(waiting->response);
  Produce(1, 1);
  Settle();
  EXPECT_FALSE(waiting->response);
}

}  // namespace
}  // namespace dohle::server
