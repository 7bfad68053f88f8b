#include <gtest/gtest.h>

#include <algorithm>

#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"
#include "lib/object_store/open.h"

namespace dohle::object_store {
namespace {

struct SimulatedDirectory {
  explicit SimulatedDirectory(uint64_t seed) : world(seed) { Reopen(); }

  void Reopen() { store = *Open(node.env(), {.url = "file:///srv/store"}); }
  template <typename T>
  T Wait(env::Task<T> task) {
    return env::RunInWorld(world, *node.env().executors[0], std::move(task)).value();
  }
  int64_t Uploads() {
    const auto entries = node.env().file_system.List("/srv/store/~uploads");
    if (!entries.ok()) return 0;
    return std::ranges::count_if(*entries, [](const auto& entry) { return entry.name.ends_with(".tmp"); });
  }

  env::SimWorld world;
  env::SimNode& node = world.AddNode("node");
  std::unique_ptr<ObjectStore> store;
};

TEST(DirectoryStoreTest, CrashLeavesTheWholeObjectOrNothing) {
  int confirmed = 0;
  int64_t abandoned = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SimulatedDirectory d(seed);
    const auto created =
        env::Begin(*d.node.env().executors[0], d.store->Create("a/b/c", {.bytes = "content"}));
    d.world.RunFor(absl::Microseconds(40 * seed));
    d.node.Crash(seed % 2 == 0 ? env::SimNode::CrashKind::kPower : env::SimNode::CrashKind::kProcess);
    d.node.Restart();
    d.Reopen();
    const StatusOr<std::string> got = d.Wait(d.store->Get("a/b/c", 0, 100));
    confirmed += created->has_value() ? 1 : 0;
    if (created->has_value() || !absl::IsNotFound(got.status()))
      EXPECT_EQ(got.value_or(""), "content") << seed;
    EXPECT_EQ(d.Wait(d.store->List("", ""))->objects.size(), got.ok() ? 1u : 0u);
    abandoned += d.Uploads();
    d.world.RunFor(absl::Minutes(11));
    EXPECT_EQ(d.Wait(d.store->Create("next", {})), OkStatus());
    EXPECT_EQ(d.Uploads(), 0);
  }
  EXPECT_GT(confirmed, 0);
  EXPECT_GT(abandoned, 0);
}

TEST(DirectoryStoreTest, DiskErrorsReplaceNothingAndLeaveNoUpload) {
  for (const env::DiskOp op : {env::DiskOp::kRead, env::DiskOp::kWrite, env::DiskOp::kSync}) {
    SimulatedDirectory d(1);
    ASSERT_EQ(d.Wait(d.store->Create("key", {.bytes = "first"})), OkStatus());
    d.node.disk().AddFault({.op = op});
    const Status failed = d.Wait(d.store->Create("key", {.bytes = "second"}));
    EXPECT_EQ(failed.code(), StatusCode::kUnavailable);
    EXPECT_FALSE(env::IsDeviceFailure(failed));  // The caller must not blame its log directory.
    EXPECT_EQ(d.Wait(d.store->Create("key", {.bytes = "third"})), failed);
    d.node.disk().ClearFaults();
    EXPECT_EQ(d.Wait(d.store->Get("key", 0, 100)).value_or(""), "first");
    EXPECT_EQ(d.Uploads(), 0);
  }
}

TEST(DirectoryStoreTest, PublishesOnlyUnderTheLock) {
  SimulatedDirectory d(1);
  ASSERT_EQ(d.Wait(d.store->Create("a/b/key", {})), OkStatus());
  ASSERT_EQ(d.Wait(d.store->Delete("a/b/key")), OkStatus());
  env::FileSystem& files = d.node.env().file_system;
  const auto lock = files.Lock("/srv/store/~uploads/" + files.List("/srv/store/~uploads")->at(0).name);
  EXPECT_EQ(d.Wait(d.store->Create("a/b/key", {})).code(), StatusCode::kUnavailable);
  EXPECT_FALSE(files.Exists("/srv/store/a"));
}

TEST(DirectoryStoreTest, VanishedRootIsNotAnEmptyStore) {
  SimulatedDirectory d(1);
  ASSERT_EQ(d.Wait(d.store->Create("key", {})), OkStatus());
  ASSERT_EQ(d.node.env().file_system.RemoveRecursively("/srv/store"), OkStatus());
  EXPECT_EQ(d.Wait(d.store->Create("key", {})).code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(d.Wait(d.store->Get("key", 0, 1)).status().code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(d.Wait(d.store->List("", "")).status().code(), StatusCode::kFailedPrecondition);
}

}  // namespace
}  // namespace dohle::object_store
