// Tests the decisions of the link's import. testdata/share/mirror_*.txt show whole requests.
#include "broker/coordinator/state/offset_import.h"

#include <gtest/gtest.h>

#include "broker/coordinator/testing/shard_harness.h"

namespace dohle::coordinator {
namespace {

TEST(DecideImport, NeverPassesTheEndAndNeverLowersAMovedGroup) {
  struct Case {
    int64_t source, end, imported;
    bool moved;
    int64_t expected;
    bool behind;
  };
  const Case cases[] = {
      {5, 9, -1, false, 5, false},       {5, 3, -1, false, 3, true},          {5, -1, -1, false, -1, true},
      {5, 3, 4, false, 4, true},         {5, 3, 5, false, 5, false},          {2, 9, 5, false, 2, false},
      {2, 9, 5, true, 5, false},         {7, 9, 5, true, 7, false},           {-1, 9, 5, false, 5, false},
      {INT64_MAX, 9, 5, false, 9, true}, {INT64_MIN, 9, -1, false, -1, false}};
  for (const Case& test : cases) {
    SCOPED_TRACE(&test - cases);
    ImportResult result{.moved = test.moved};
    EXPECT_EQ(DecideImport({.offset = test.source, .end = test.end}, test.imported, &result), test.expected);
    EXPECT_EQ(result.behind, test.behind);
  }
}

TEST(OffsetImport, AnOffsetInAnOpenTransactionIsTheGroupsOwn) {
  FakeConsumerMetadata metadata;
  metadata.SetTopic("t", 1);
  metadata.SetMirror("t");
  const GroupConfig config;
  CountingRandom random;
  GroupShard shard(config, random, &metadata);
  shard.OnLoaded({});
  kafka::OffsetCommitRequest commit;
  commit.group_id = "g";
  commit.topics.emplace_back().name = "t";
  commit.topics.back().partitions.push_back({0, 3});
  shard.Commit({.id = 1}, commit, {},
               std::make_shared<TransactionalWrite>(TransactionalWrite{ProducerId(1), ProducerEpoch(0)}));
  ImportResult result;
  const MirrorOffsets source{"g", "t", metadata.Find("t")->id, {{.offset = 7, .end = 9}}};
  EXPECT_TRUE(shard.Import(2, source, &result, {}).writes.empty());
  EXPECT_TRUE(result.moved);
}

}  // namespace
}  // namespace dohle::coordinator
