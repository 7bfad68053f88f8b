#include "broker/server/network/memory_budget.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "broker/server/network/limits.h"
#include "broker/server/network/memory_account.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

class MemoryBudgetTest : public testing::Test {
 protected:
  static constexpr size_t kMiB = 1 << 20;
  static constexpr size_t kLimit = 64 * kMiB;

  struct Peer {
    Peer(std::shared_ptr<MemoryBudget> budget, std::string address, env::Executor& executor)
        : account(std::move(budget), std::move(address), executor) {
      account.OnReclaim([this](bool urgent) { reclaims.push_back(urgent); });
    }
    MemoryAccount account;
    std::vector<bool> results;   // The results of ChargeForRequest().
    std::vector<bool> reclaims;  // The `urgent` argument of each request to free memory.
  };

  ~MemoryBudgetTest() override { node_.Crash(env::SimNode::CrashKind::kProcess); }

  Peer& Add(std::string address = "10.0.0.1") { return peers_.emplace_back(budget_, address, executor_); }

  template <typename Function>
  void OnExecutor(Function function) {
    executor_.Post(std::move(function));
    world_.RunFor(absl::Milliseconds(10));
  }
  static env::Task<void> ChargeAndRecord(Peer* peer, size_t bytes, size_t request_bytes,
                                         size_t missing_bytes) {
    const bool charged = co_await peer->account.ChargeForRequest(bytes, request_bytes, missing_bytes);
    peer->results.push_back(charged);
  }
  // Returns whether the charge succeeds without waiting.
  bool Request(Peer& peer, size_t bytes, size_t request_bytes, size_t received_bytes = 0) {
    const size_t missing_bytes = request_bytes - received_bytes;
    const size_t before = peer.results.size();
    OnExecutor([&] { env::Spawn(executor_, ChargeAndRecord(&peer, bytes, request_bytes, missing_bytes)); });
    return peer.results.size() > before;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  env::Executor& executor_ = *node_.env().executors.front();
  const std::shared_ptr<MemoryBudget> budget_ = std::make_shared<MemoryBudget>(kLimit, 20 * kMiB);
  std::deque<Peer> peers_;
};

TEST_F(MemoryBudgetTest, TheAllowanceIsAlwaysAvailable) {
  Peer& hog = Add();
  OnExecutor([&] { hog.account.Charge(2 * kLimit); });
  EXPECT_TRUE(Request(Add(), kMemoryAllowanceBytes, kMemoryAllowanceBytes));
  EXPECT_FALSE(Request(Add(), kMemoryAllowanceBytes + 1, kMemoryAllowanceBytes + 1));
}

TEST_F(MemoryBudgetTest, OneOfThePartialRequestsCanAlwaysFinish) {
  Peer& first = Add();
  Peer& second = Add();
  ASSERT_TRUE(Request(first, 7 * kMiB, 20 * kMiB));
  ASSERT_TRUE(Request(second, 7 * kMiB, 20 * kMiB));
  EXPECT_TRUE(Request(first, 13 * kMiB, 20 * kMiB));
  EXPECT_FALSE(Request(second, 13 * kMiB, 20 * kMiB));
  EXPECT_TRUE(Request(Add(), kMiB, kMiB)) << "Typical requests do not queue behind large ones.";
  OnExecutor([&] {
    first.account.EndRequest();
    first.account.Release(20 * kMiB);
  });
  EXPECT_EQ(second.results, (std::vector<bool>{true, true}));
  EXPECT_EQ(budget_->used_bytes(), static_cast<int64_t>(21 * kMiB));
}

TEST_F(MemoryBudgetTest, OneAddressCannotUseEverything) {
  int granted = 0;
  while (Request(Add(), kMiB, kMiB)) ++granted;
  EXPECT_EQ(granted, 43) << "The address gets 7/8 of 48 MiB, and one request overdraws.";
  EXPECT_TRUE(Request(Add("10.0.0.2"), kMiB, kMiB));
}

TEST_F(MemoryBudgetTest, AnAddressAboveItsShareDoesNotGetTheOverdraftAgain) {
  // The requests are received completely, but they keep their memory.
  int granted = 0;
  while (Request(Add(), kMiB, kMiB)) {
    ++granted;
    OnExecutor([&] { peers_.back().account.EndRequest(); });
  }
  EXPECT_EQ(granted, 43);
  Peer& waiting = peers_.back();
  EXPECT_TRUE(Request(Add("10.0.0.2"), 2 * kMiB, 2 * kMiB));
  EXPECT_TRUE(Request(Add("10.0.0.2"), 2 * kMiB, 2 * kMiB));
  EXPECT_TRUE(Request(Add("10.0.0.2"), 2 * kMiB, 2 * kMiB)) << "Another address gets the overdraft.";
  EXPECT_TRUE(waiting.results.empty());
}

TEST_F(MemoryBudgetTest, PartialRequestsAboveTheShareOfTheirAddressDoNotDeadlock) {
  // Concurrent charges can take an address above its share, which is 14 MiB for large requests.
  Peer& first = Add();
  Peer& second = Add();
  OnExecutor([&] {
    first.account.Charge(8 * kMiB);
    second.account.Charge(8 * kMiB);
  });
  EXPECT_FALSE(Request(first, 8 * kMiB, 16 * kMiB, 8 * kMiB));
  EXPECT_FALSE(Request(second, 8 * kMiB, 16 * kMiB, 8 * kMiB));
  ASSERT_EQ(first.results, std::vector<bool>{true});
  OnExecutor([&] { first.account.EndRequest(); });
  EXPECT_TRUE(second.results.empty());
  OnExecutor([&] { first.account.Release(16 * kMiB); });
  EXPECT_EQ(second.results, std::vector<bool>{true});
}

TEST_F(MemoryBudgetTest, AnAbandonedRequestStopsWaiting) {
  while (Request(Add(), kMiB, kMiB)) continue;
  OnExecutor([&] { peers_.back().account.EndRequest(); });
  EXPECT_EQ(peers_.back().results, std::vector<bool>{false});
  EXPECT_EQ(budget_->waiting_requests(), 0);
}

TEST_F(MemoryBudgetTest, StalledHoldersAreAskedToFreeMemoryOnlyWhenOthersWait) {
  Peer& stalled = Add();
  OnExecutor([&] {
    stalled.account.Charge(40 * kMiB);
    stalled.account.BeginWait(MemoryAccount::Wait::kOutput);
  });
  world_.RunFor(absl::Seconds(10));
  EXPECT_TRUE(stalled.reclaims.empty());
  while (Request(Add(), kMiB, kMiB)) continue;
  world_.RunFor(absl::Milliseconds(200));
  EXPECT_EQ(stalled.reclaims, std::vector<bool>{false});
  EXPECT_TRUE(peers_[1].reclaims.empty());
}

TEST_F(MemoryBudgetTest, FarAboveTheLimitThereIsNoGracePeriod) {
  Peer& small = Add();
  Peer& large = Add();
  OnExecutor([&] {
    small.account.Charge(kMiB);
    large.account.Charge(2 * kLimit);
  });
  EXPECT_EQ(large.reclaims, std::vector<bool>{true});
  EXPECT_TRUE(small.reclaims.empty());
  EXPECT_TRUE(budget_->exhausted());
}

TEST_F(MemoryBudgetTest, ATrickleIsNotProgress) {
  constexpr auto kInput = MemoryAccount::Wait::kInput;
  Peer& peer = Add();
  OnExecutor([&] { peer.account.BeginWait(kInput); });
  world_.RunFor(absl::Seconds(5));
  OnExecutor([&] { peer.account.AddProgress(kInput, 100); });
  EXPECT_GE(peer.account.StalledFor(kInput, executor_.clock().Now()), absl::Seconds(5));
  OnExecutor([&] { peer.account.AddProgress(kInput, kMinProgressBytes); });
  EXPECT_LT(peer.account.StalledFor(kInput, executor_.clock().Now()), absl::Seconds(1));
}

}  // namespace
}  // namespace dohle::server
