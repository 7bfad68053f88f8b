#include "broker/archive/journal/journal_reader.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::archive {
namespace {

TEST(JournalReaderTest, OnlyEqualDownloadsProveDamage) {
  env::SimWorld world(1);
  env::Executor& executor = *world.AddNode("node").env().executors.front();
  object_store::SimBucket bucket(world);
  const auto store = bucket.NewClient("node");
  const std::string key = JournalKey(kCommitPrefix, 1);
  const auto read = [&] {
    return env::RunInWorld(world, executor, ReadJournalObject(*store, key))->status();
  };
  EXPECT_EQ(read().code(), StatusCode::kDataLoss);
  bucket.objects()[key] = std::string(1000, 'x');
  EXPECT_EQ(read().code(), StatusCode::kDataLoss);
  bucket.faults().corrupt_read = 1;
  EXPECT_EQ(read().code(), StatusCode::kUnavailable);
}

}  // namespace
}  // namespace dohle::archive
