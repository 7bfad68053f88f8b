#include "broker/archive/journal/journal_reader.h"

#include <gtest/gtest.h>

#include "broker/archive/chunk/object_check.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/object_store/encrypting_store.h"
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

TEST(JournalReaderTest, OnlyEqualDownloadsProveDamageOfEncryptedObjects) {
  env::SimWorld world(1);
  env::Env& node = world.AddNode("node").env();
  env::Executor& executor = *node.executors.front();
  ASSERT_EQ(node.file_system.CreateDirectories("/keys"), OkStatus());
  ASSERT_EQ(node.file_system.WriteFileAtomically("/keys/one", "q7Zk1vN3xR8tYb5LwC0mHs9JdE2uPa6GfT4iXo+VnKc="),
            OkStatus());
  object_store::SimBucket bucket(world);
  const auto store =
      object_store::NewEncryptingStore(node, bucket.NewClient("node"), "sim://bucket", "/keys", "");
  const StoredObject pack{.ranges = {PackRange{.bytes = 50'000}}};
  const std::string key = pack.key();
  const object_store::ObjectContent content{.bytes = std::string(50'000, 'x')};
  ASSERT_EQ(env::RunInWorld(world, executor, store->Create(key, content)).value(), OkStatus());
  const auto expect = [&](StatusCode code) {
    EXPECT_EQ(env::RunInWorld(world, executor, ReadJournalObject(*store, key))->status().code(), code);
    EXPECT_EQ(env::RunInWorld(world, executor, ConfirmObject(*store, pack))->status.code(), code);
  };
  bucket.faults().corrupt_read = 1;
  expect(StatusCode::kUnavailable);
  bucket.faults().corrupt_read = 0;
  bucket.objects().at(key).back() ^= 1;
  expect(StatusCode::kDataLoss);
}

}  // namespace
}  // namespace dohle::archive
