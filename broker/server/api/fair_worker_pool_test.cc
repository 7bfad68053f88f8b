#include "broker/server/api/fair_worker_pool.h"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "lib/env/sim/sim_world.h"

namespace dohle::server {
namespace {

// Holds the submitted jobs until the test runs them.
class ManualThreads : public env::BlockingPool {
 public:
  void Submit(absl::AnyInvocable<void()> work) override { jobs.push_back(std::move(work)); }
  std::deque<absl::AnyInvocable<void()>> jobs;
};

env::Task<void> RunNamedJob(FairWorkerPool* pool, std::string address, std::string* order) {
  auto job = [&] { *order += address; };
  co_await pool->Run(address, job);
}

class FairWorkerPoolTest : public ::testing::Test {
 protected:
  // Submits one job for each letter, which is the job's address.
  void Submit(std::string_view addresses) {
    for (const char address : addresses)
      env::Spawn(*node_.env().executors[0], RunNamedJob(&pool_, std::string(1, address), &order_));
    world_.RunUntilIdle();
  }
  void RunAllJobs() {
    while (!threads_.jobs.empty()) {
      EXPECT_LE(threads_.jobs.size(), 2u);
      threads_.jobs.front()();
      threads_.jobs.pop_front();
      world_.RunUntilIdle();
    }
  }

  ManualThreads threads_;
  FairWorkerPool pool_{threads_, /*max_running=*/2};
  std::string order_;
  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("broker");
};

TEST_F(FairWorkerPoolTest, AddressesTakeTurns) {
  Submit("aaaaaabbc");
  RunAllJobs();
  EXPECT_EQ(order_, "aaabcabaa");
}

TEST_F(FairWorkerPoolTest, SlotsAreLimitedAndReused) {
  for (int round = 0; round < 2; ++round) {
    Submit("abcde");
    EXPECT_EQ(threads_.jobs.size(), 2u);
    RunAllJobs();
  }
  EXPECT_EQ(order_, "abcdeabcde");
}

}  // namespace
}  // namespace dohle::server
