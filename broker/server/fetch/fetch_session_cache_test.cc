#include "broker/server/fetch/fetch_session_cache.h"

#include <gtest/gtest.h>

#include "lib/env/env.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

FetchPartitionRequest PartitionRequest(const std::string& topic, int32_t partition, int64_t offset = 0) {
  FetchPartitionRequest request;
  request.key = {topic, TopicId(), PartitionIndex(partition)};
  request.fetch_offset = Offset(offset);
  return request;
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

TEST(FetchSessionCacheTest, OneAddressCannotKeepMoreThanHalfOfTheSlots) {
  env::SimWorld world(1);
  env::Env& env = world.AddNode("node").env();
  FetchSessionCache cache(6, env.clock, env.random);
  const auto create_all = [&](const std::string& address) {
    int created = 0;
    while (
        created < 100 &&
        env::RunInWorld(world, *env.executors.front(), cache.Create(false, {.address = address})).value() !=
            nullptr)
      ++created;
    return created;
  };
  EXPECT_EQ(create_all("10.0.0.1"), 6);
  EXPECT_EQ(create_all("10.0.0.2"), 3);
  EXPECT_EQ(create_all("10.0.0.1"), 0);
}

TEST(FetchSessionCacheTest, OnlyTheOwnerFindsOrRemovesASession) {
  env::SimWorld world(1);
  env::Env& env = world.AddNode("node").env();
  env::Executor& executor = *env.executors.front();
  FetchSessionCache cache(2, env.clock, env.random);
  const SessionOwner owner{NodeId(2), BrokerEpoch(1), "fetcher", "node", "10.0.0.2"};
  const int32_t id = env::RunInWorld(world, executor, cache.Create(false, owner)).value()->id();
  const auto finds = [&](SessionClient client) {
    return env::RunInWorld(world, executor, cache.Find(id, client)).value() != nullptr;
  };
  const SessionClient follower{"node", "10.0.0.2"};
  for (const SessionClient other : {SessionClient{"eve", "10.0.0.2"}, SessionClient{"node", "10.0.0.3"}}) {
    EXPECT_FALSE(finds(other));
    static_cast<void>(env::RunInWorld(world, executor, cache.Remove(id, other)));
    EXPECT_TRUE(finds(follower));
  }
  static_cast<void>(env::RunInWorld(world, executor, cache.Remove(id, follower)));
  EXPECT_FALSE(finds(follower));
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
  for (int32_t i = 0; i < 500; ++i) partitions.push_back(PartitionRequest(topic, i));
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

TEST(FetchSessionCacheTest, EvictsNothingIfEvictionCannotFreeEnoughMemory) {
  env::SimWorld world(1);
  env::Env& env = world.AddNode("node").env();
  FetchSessionCache cache(1000, env.clock, env.random);
  const auto create = [&](int64_t bytes) {
    return env::RunInWorld(world, *env.executors.front(), cache.Create(false, {}, bytes)).value();
  };
  const int64_t expired_bytes = FetchSession::PartitionBytes("a");
  create(expired_bytes)->Update({PartitionRequest("a", 0)});
  world.RunFor(absl::Minutes(2));
  const std::string topic(30'000, 't');
  std::vector<FetchPartitionRequest> partitions;
  for (int32_t i = 0; i < 500; ++i) partitions.push_back(PartitionRequest(topic, i));
  const int64_t bytes = 500 * FetchSession::PartitionBytes(topic);
  create(bytes)->Update(partitions);
  create(bytes)->Update(partitions);
  EXPECT_EQ(create(bytes), nullptr);
  EXPECT_EQ(cache.used_bytes(), 2 * bytes + expired_bytes);
}

}  // namespace
}  // namespace dohle::server
