#include "broker/server/quotas/quota_table.h"

#include <gtest/gtest.h>

#include <vector>

namespace dohle::server {
namespace {

using kafka::QuotaEntity;
using Part = QuotaEntity::value_type;

TEST(QuotaTableTest, FollowsThePrecedenceOfApacheKafka) {
  const Part user("user", "alice"), any_user("user", std::nullopt);
  const Part id("client-id", "app"), any_id("client-id", std::nullopt);
  const std::vector<QuotaEntity> rising = {{any_id},       {id},   {any_user},     {any_user, any_id},
                                           {any_user, id}, {user}, {user, any_id}, {user, id}};
  QuotaTable table;
  double value = 0;
  for (const QuotaEntity& entity : rising) {
    table.Set(entity, "producer_byte_rate", ++value);
    EXPECT_EQ(table.Find(QuotaKind::kProduce, "alice", "app"),
              (QuotaLimit{value, entity.contains("user"), entity.contains("client-id")}));
  }
  EXPECT_EQ(table.Find(QuotaKind::kProduce, "bob", "").per_second, 4);
  table.Set({any_id}, "consumer_byte_rate", 9);
  EXPECT_EQ(table.Find(QuotaKind::kFetch, "alice", "app").per_second, 9);
  EXPECT_FALSE(table.Find(QuotaKind::kRequestTime, "alice", "app").exists());
}

TEST(QuotaTableTest, MatchesEverySpellingOfAnAddress) {
  QuotaTable table;
  table.Set({Part("ip", "0:0:0:0:0:0:0:1")}, "connection_creation_rate", 5);
  EXPECT_EQ(table.FindConnectionRate("::1"), 5);
  EXPECT_EQ(table.FindConnectionRate("10.0.0.1"), 0);
  table.Set({Part("ip", std::nullopt)}, "connection_creation_rate", 7);
  EXPECT_EQ(table.FindConnectionRate("10.0.0.1"), 7);
}

}  // namespace
}  // namespace dohle::server
