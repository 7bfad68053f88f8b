#include "broker/server/fetch/fetch_session.h"

#include <gtest/gtest.h>

#include "broker/server/network/limits.h"
#include "lib/env/env.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

FetchPartitionRequest Ask(const std::string& topic, int32_t partition, int64_t offset = 0) {
  FetchPartitionRequest request;
  request.key = {topic, TopicId(), PartitionIndex(partition)};
  request.fetch_offset = Offset(offset);
  return request;
}

std::string Order(const FetchSession& session) {
  std::string order;
  for (const auto& one : session.Partitions()) {
    order += one.key.topic + std::to_string(one.key.partition.value()) + "@" +
             std::to_string(one.fetch_offset.value()) + " ";
  }
  return order;
}

size_t Woken(FetchSession& session) {
  std::vector<FetchPartitionRequest> woken;
  session.WakeChanged(&woken);
  return woken.size();
}

FetchPartitionSummary Said(int64_t high_watermark, bool records = false) {
  FetchPartitionSummary response;
  response.high_watermark = Offset(high_watermark);
  response.log_start_offset = Offset(0);
  response.has_records = records;
  return response;
}

TEST(FetchSessionTest, AddsUpdatesAndRemovesPartitions) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0), Ask("b", 1)});
  EXPECT_EQ(Order(session), "a0@0 b1@0 ");
  session.Update({Ask("a", 0, 5), Ask("c", 2)});
  EXPECT_EQ(Order(session), "a0@5 b1@0 c2@0 ");
  session.Forget(Ask("b", 1).key);
  session.Forget(Ask("never", 1).key);
  EXPECT_EQ(Order(session), "a0@5 c2@0 ");
}

TEST(FetchSessionTest, ReportsOnlyChangedPartitions) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0)});
  const FetchPartitionKey key = Ask("a", 0).key;
  EXPECT_TRUE(session.RecordResponse(key, Said(10)));
  EXPECT_FALSE(session.RecordResponse(key, Said(10)));
  EXPECT_TRUE(session.RecordResponse(key, Said(11)));
  EXPECT_TRUE(session.RecordResponse(key, Said(11, true)));
  FetchPartitionSummary error;
  error.has_error = true;
  EXPECT_TRUE(session.RecordResponse(key, error));
  EXPECT_TRUE(session.RecordResponse(key, Said(11)));
}

TEST(FetchSessionTest, PartitionWithRecordsMovesToEnd) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0), Ask("b", 0), Ask("c", 0)});
  session.RecordResponse(Ask("a", 0).key, Said(1, true));
  EXPECT_EQ(Order(session), "b0@0 c0@0 a0@0 ");
}

TEST(FetchSessionTest, ReactivatesIdlePartitionAfterChange) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0), Ask("b", 0), Ask("c", 0), Ask("d", 0)});
  std::vector<std::shared_ptr<std::atomic<uint64_t>>> changes;
  for (const char* topic : {"a", "b", "c"}) {
    changes.push_back(std::make_shared<std::atomic<uint64_t>>(5));
    session.MarkIdle(Ask(topic, 0).key, changes.back(), 5);
  }
  EXPECT_EQ(Order(session), "d0@0 ");
  EXPECT_EQ(session.size(), 4U);
  EXPECT_EQ(Woken(session), 0U);
  ++*changes[0];
  ++*changes[2];
  EXPECT_EQ(Woken(session), 2U);
  EXPECT_EQ(Order(session), "d0@0 a0@0 c0@0 ");
  session.Update({Ask("b", 0, 7)});
  EXPECT_EQ(Order(session), "d0@0 a0@0 c0@0 b0@7 ");
}

TEST(FetchSessionTest, DetectsChangeBeforePartitionBecameIdle) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0)});
  session.MarkIdle(Ask("a", 0).key, std::make_shared<std::atomic<uint64_t>>(6), 5);
  EXPECT_EQ(Woken(session), 1U);
}

TEST(FetchSessionTest, IdlePartitionsCanBeRemovedAndReactivated) {
  FetchSession session(1, false);
  session.Update({Ask("a", 0), Ask("b", 0), Ask("c", 0)});
  const auto changes = std::make_shared<std::atomic<uint64_t>>(0);
  for (const char* topic : {"a", "b", "c"}) session.MarkIdle(Ask(topic, 0).key, changes, 0);
  session.Forget(Ask("a", 0).key);
  EXPECT_EQ(session.size(), 2U);
  session.SetListener(nullptr);
  EXPECT_EQ(session.Partitions().size(), 2U);
  EXPECT_EQ(Woken(session), 0U);
}

TEST(FetchSessionTest, IsReplacedBySameFetcherOrNewBrokerEpoch) {
  const FetchSession session(1, true, {NodeId(2), BrokerEpoch(7), "broker-2-fetcher-0"});
  EXPECT_TRUE(session.ReplacedBy({NodeId(2), BrokerEpoch(7), "broker-2-fetcher-0"}));
  EXPECT_FALSE(session.ReplacedBy({NodeId(2), BrokerEpoch(7), "broker-2-fetcher-1"}));
  EXPECT_TRUE(session.ReplacedBy({NodeId(2), BrokerEpoch(8), "broker-2-fetcher-1"}));
  EXPECT_FALSE(session.ReplacedBy({NodeId(3), BrokerEpoch(8), "broker-3-fetcher-0"}));
  EXPECT_FALSE(FetchSession(1, true).ReplacedBy({NodeId(2), BrokerEpoch(7), ""}))
      << "The session belongs to a consumer.";
}

TEST(FetchSessionTest, EpochStartsAtOneAndAdvances) {
  FetchSession session(1, false);
  EXPECT_EQ(session.epoch(), 1);
  session.AdvanceEpoch();
  EXPECT_EQ(session.epoch(), 2);
}

TEST(FetchSessionCacheTest, FullCacheEvictsForFollowersAndEvictsExpiredSessions) {
  env::SimWorld world(1);
  env::Env& env = world.AddNode("node").env();
  FetchSessionCache cache(2, env.clock, env.random);
  const auto is_made = [&](SessionOwner owner) {
    const auto made = env::RunInWorld(world, *env.executors.front(), cache.Create(false, std::move(owner)));
    return made.value() != nullptr;
  };
  EXPECT_TRUE(is_made({}));
  world.RunFor(absl::Minutes(1));
  EXPECT_TRUE(is_made({}));
  EXPECT_FALSE(is_made({}));
  world.RunFor(absl::Seconds(59));
  EXPECT_FALSE(is_made({}));
  world.RunFor(absl::Seconds(1));
  EXPECT_TRUE(is_made({})) << "The new session replaces the first one.";
  EXPECT_FALSE(is_made({}));
  EXPECT_TRUE(is_made({NodeId(2), BrokerEpoch(1), "fetcher"}));
}

TEST(FetchSessionCacheTest, EvictsLargeSessionsWhenMemoryIsExhausted) {
  env::SimWorld world(1);
  env::Env& env = world.AddNode("node").env();
  FetchSessionCache cache(1000, env.clock, env.random);
  const auto create = [&](int64_t bytes) {
    return env::RunInWorld(world, *env.executors.front(), cache.Create(false, {}, bytes)).value();
  };
  const std::string topic(30'000, 't');
  std::vector<FetchPartitionRequest> partitions;
  for (int32_t i = 0; i < 500; ++i) partitions.push_back(Ask(topic, i));
  const int64_t bytes = 500 * FetchSession::PartitionBytes(topic);
  create(bytes)->Update(partitions);
  {
    const auto second = create(bytes);
    second->Update(partitions);
    EXPECT_TRUE(second->HasRoomFor(partitions)) << "The session already has these partitions.";
    for (FetchPartitionRequest& partition : partitions) partition.key.topic[0] = 'u';
    EXPECT_FALSE(second->HasRoomFor(partitions));
  }
  EXPECT_EQ(cache.used_bytes(), 2 * bytes);
  EXPECT_EQ(create(bytes), nullptr);
  EXPECT_NE(create(kMaxConsumerFetchSessionsBytes - 2 * bytes + 1), nullptr);
  EXPECT_EQ(cache.used_bytes(), bytes);
}

}  // namespace
}  // namespace dohle::server
