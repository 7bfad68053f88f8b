// A fixture for the tests of operator/local. It provides an ApiStore on a simulated node.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/run_in_world.h"
#include "operator/local/api_store.h"

namespace dohle::local {

class StoreTest : public testing::Test {
 protected:
  StoreTest()
      : seed_(env::TestSeed()),
        trace_(__FILE__, __LINE__, testing::Message() << "DOHLE_SEED=" << seed_),
        world_(seed_),
        node_(world_.AddNode("operator")) {
    Restart();
  }

  env::SimWorld& world() { return world_; }
  env::SimNode& node() { return node_; }
  env::Executor& executor() { return *node_.env().executors[0]; }
  ApiStore& store() { return *store_; }

  // Runs the simulation until `task` completes, which must happen within 10 simulated minutes.
  template <typename T>
  T Do(env::Task<T> task) {
    return env::RunInWorld(world_, executor(), std::move(task)).value();
  }

  // Kills the process and reopens the store from the same disk.
  Status TryRestart() {
    if (store_ != nullptr) {
      node_.Crash(env::SimNode::CrashKind::kProcess);
      store_.reset();
      node_.Restart();
    }
    StatusOr<std::unique_ptr<ApiStore>> opened = ApiStore::Open(node_.env(), executor(), "/state");
    if (opened.ok()) store_ = std::move(*opened);
    return opened.status();
  }
  void Restart() {
    const Status status = TryRestart();
    EXPECT_TRUE(status.ok()) << status;
  }

 private:
  const uint64_t seed_;
  const testing::ScopedTrace trace_;
  env::SimWorld world_;
  env::SimNode& node_;
  std::unique_ptr<ApiStore> store_;
};

}  // namespace dohle::local
