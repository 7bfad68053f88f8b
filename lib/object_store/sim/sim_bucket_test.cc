#include "lib/object_store/sim/sim_bucket.h"

#include <gtest/gtest.h>

#include "lib/env/sim/run_in_world.h"

namespace dohle::object_store {
namespace {

class SimBucketTest : public testing::Test {
 protected:
  template <typename T>
  T Await(env::Task<T> task) {
    return env::RunInWorld(world_, *node_.env().executors.front(), std::move(task)).value();
  }
  StatusCode Create(const std::string& key) {
    return Await(store_->Create(key, {.bytes = "content"})).code();
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  SimBucket bucket_{world_};
  std::unique_ptr<ObjectStore> store_ = bucket_.NewClient("node");
};

TEST_F(SimBucketTest, ObjectsAreImmutableUntilTheyAreDeleted) {
  EXPECT_FALSE(Await(store_->Create("a", {.bytes = "damaged", .crc32c = 1})).ok());
  EXPECT_EQ(Create("a"), StatusCode::kOk);
  EXPECT_EQ(Await(store_->Create("a", {.bytes = "other"})).code(), StatusCode::kAlreadyExists);
  EXPECT_EQ(Await(store_->Get("a", 3, 100)).value(), "tent");
  EXPECT_TRUE(Await(store_->Delete("a")).ok());
  EXPECT_EQ(Await(store_->Get("a", 0, 1)).status().code(), StatusCode::kNotFound);
  EXPECT_EQ(bucket_.counts().total(), 6);
}

TEST_F(SimBucketTest, SmallAndEmptyPagesListEachObjectOnce) {
  bucket_.objects() = {{"a", ""}, {"b/1", ""}, {"b/2", ""}, {"b/3/4", ""}, {"c", ""}};
  bucket_.faults() = {.empty_page = 0.9, .page_size = 2};
  std::string keys;
  ObjectPage page;
  do {
    page = Await(store_->List("b/", page.next_token)).value();
    for (const ObjectInfo& object : page.objects) keys += object.key + " ";
  } while (!page.next_token.empty());
  EXPECT_EQ(keys, "b/1 b/2 b/3/4 ");
  EXPECT_GT(bucket_.counts().lists, 2);
}

TEST_F(SimBucketTest, AFailedWriteCanTakeEffectEvenAfterACrash) {
  bucket_.faults() = {.error = 1};
  EXPECT_EQ(Create("refused"), StatusCode::kUnavailable);
  bucket_.faults() = {.unreachable = {"node"}};
  EXPECT_EQ(Create("unreachable"), StatusCode::kUnavailable);
  bucket_.faults() = {.lost_response = 1};
  EXPECT_EQ(Create("lost"), StatusCode::kUnavailable);
  bucket_.faults() = {.late = 1};
  EXPECT_EQ(Create("late"), StatusCode::kUnavailable);
  EXPECT_FALSE(bucket_.objects().contains("late"));
  node_.Crash(env::SimNode::CrashKind::kPower);
  store_.reset();
  world_.RunFor(absl::Minutes(1));
  EXPECT_EQ(bucket_.objects(),
            (std::map<std::string, std::string>{{"late", "content"}, {"lost", "content"}}));
}

TEST_F(SimBucketTest, DamagedReadsLeaveTheObjectIntact) {
  bucket_.objects()["a"] = "content";
  bucket_.faults() = {.corrupt_read = 1};
  EXPECT_NE(Await(store_->Get("a", 0, 7)).value(), "content");
  bucket_.faults() = {.short_read = 1};
  EXPECT_LT(Await(store_->Get("a", 0, 7)).value().size(), 7u);
  EXPECT_EQ(bucket_.objects()["a"], "content");
}

}  // namespace
}  // namespace dohle::object_store
