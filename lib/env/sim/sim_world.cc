#include "lib/env/sim/sim_world.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/sim/sim_executor.h"
#include "lib/env/sim/sim_file_system.h"

namespace dohle::env {
namespace {

constexpr int64_t kEpochMs = 1'700'000'000'000;  // The wall time at the start of a simulation.

class SimClock : public Clock {
 public:
  SimClock(const SimScheduler& scheduler, const SimNode::WallClock& wall)
      : scheduler_(scheduler), wall_(wall) {}
  int64_t WallTimeMs() const override {
    const int64_t now_ns = scheduler_.now().nanoseconds();
    const double drifted_ns = static_cast<double>(now_ns - wall_.since.nanoseconds()) * wall_.drift;
    return kEpochMs +
           (now_ns + absl::ToInt64Nanoseconds(wall_.offset) + static_cast<int64_t>(drifted_ns)) / 1'000'000;
  }
  MonotonicTime Now() const override { return scheduler_.now(); }

 private:
  const SimScheduler& scheduler_;
  const SimNode::WallClock& wall_;
};

class SimRandom : public Random {
 public:
  explicit SimRandom(uint64_t seed) : generator_(seed) {}
  uint64_t Next() override { return generator_.Next(); }

 private:
  Xoshiro generator_;
};

// Each submitted function runs after its own random delay, so the seed decides their order.
class SimBlockingPool : public BlockingPool {
 public:
  SimBlockingPool(SimScheduler& scheduler, const absl::Duration& min_delay, const absl::Duration& max_delay,
                  const std::shared_ptr<SimProcessor>& processor)
      : scheduler_(scheduler), min_delay_(min_delay), max_delay_(max_delay), processor_(processor) {}
  ~SimBlockingPool() override { Kill(); }

  void Submit(absl::AnyInvocable<void()> work) override {
    if (!*alive_) return;
    const int64_t delay_ns = scheduler_.random().Between(absl::ToInt64Nanoseconds(min_delay_),
                                                         absl::ToInt64Nanoseconds(max_delay_));
    absl::Duration delay = absl::Nanoseconds(delay_ns);
    if (processor_ != nullptr) {
      processor_->free_at = std::max(processor_->free_at, scheduler_.now()) +
                            SimProcessor::kStepsPerBlockingWork * processor_->step;
      delay += processor_->free_at - scheduler_.now();
    }
    scheduler_.After(delay, [alive = alive_, work = std::move(work)]() mutable {
      if (*alive) work();
    });
  }
  void Kill() { *alive_ = false; }

 private:
  SimScheduler& scheduler_;
  const absl::Duration& min_delay_;
  const absl::Duration& max_delay_;
  const std::shared_ptr<SimProcessor>& processor_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

struct SimNode::NodeIncarnation {
  NodeIncarnation(SimNode& node, uint64_t seed)
      : clock(node.scheduler_, node.wall_clock_),
        random(seed),
        file_system(node.disk_, clock),
        transport(node.network_, node.name_),
        pool(node.scheduler_, node.min_blocking_delay_, node.max_blocking_delay_, node.processor_) {
    for (int i = 0; i < node.executors_; ++i) {
      executors.push_back(std::make_unique<SimExecutor>(node.scheduler_, clock));
      executors.back()->SetProcessor(node.processor_.get());
      env.executors.push_back(executors.back().get());
    }
    env.background_executor = env.executors.back();
  }

  SimClock clock;
  SimRandom random;
  SimFileSystem file_system;
  SimTransport transport;
  SimBlockingPool pool;
  std::vector<std::unique_ptr<SimExecutor>> executors;
  Env env{clock, random, file_system, transport, pool, {}};
};

SimNode::SimNode(SimScheduler& scheduler, SimNetwork& network, std::string name, int executors)
    : scheduler_(scheduler),
      network_(network),
      name_(std::move(name)),
      executors_(executors),
      seeds_(scheduler.random().Next()),
      disk_(seeds_.Next()) {
  Restart();
}

SimNode::~SimNode() {
  if (running()) Crash(CrashKind::kPower);
}

Env& SimNode::env() {
  DOHLE_CHECK(running());
  return incarnation_->env;
}

bool SimNode::running() const { return incarnation_ != nullptr; }

void SimNode::Crash(CrashKind crash_kind) {
  DOHLE_CHECK(running() && Executor::Current() == nullptr);
  // Disconnect the node before destroying anything, because destructors must not reach the disk or the
  // network.
  NodeIncarnation& incarnation = *past_incarnations_.emplace_back(std::move(incarnation_));
  incarnation.file_system.Kill();
  incarnation.transport.Kill(crash_kind);
  incarnation.pool.Kill();
  network_.SetHostUp(name_, false);
  for (const auto& executor : incarnation.executors) executor->Kill();
  for (const auto& executor : incarnation.executors) executor->DropSpawnedTasks();
  if (crash_kind == CrashKind::kPower) {
    disk_.LoseUnsynced();
  } else {
    network_.SetHostUp(name_, true);  // The kernel is still running and refuses connections.
  }
}

void SimNode::Restart() {
  DOHLE_CHECK(!running());
  network_.SetHostUp(name_, true);
  incarnation_ = std::make_unique<NodeIncarnation>(*this, seeds_.Next());
}

void SimNode::SetFrozen(bool frozen) {
  DOHLE_CHECK(running());
  for (const auto& executor : incarnation_->executors) executor->SetFrozen(frozen);
}

void SimNode::SetProcessor(std::shared_ptr<SimProcessor> processor) {
  processor_ = std::move(processor);
  if (!running()) return;
  for (const auto& executor : incarnation_->executors) executor->SetProcessor(processor_.get());
}

void SimNode::SetBlockingDelay(absl::Duration min_delay, absl::Duration max_delay) {
  DOHLE_CHECK(min_delay <= max_delay);
  min_blocking_delay_ = min_delay;
  max_blocking_delay_ = max_delay;
}

void SimNode::SetWallClock(absl::Duration offset, double drift) {
  wall_clock_ = {offset, drift, scheduler_.now()};
}

SimWorld::SimWorld(uint64_t seed)
    : seed_(seed), scheduler_(seed), network_(scheduler_), random_(scheduler_.random().Next()) {}

SimWorld::~SimWorld() {
  for (const auto& node : nodes_) {
    if (node->running()) node->Crash(SimNode::CrashKind::kPower);
  }
  scheduler_.Clear();
  nodes_.clear();
}

SimNode& SimWorld::AddNode(const std::string& name, int executors) {
  DOHLE_CHECK(!network_.IsHost(name));
  return *nodes_.emplace_back(std::make_unique<SimNode>(scheduler_, network_, name, executors));
}

bool SimWorld::RunUntilIdle(absl::Duration limit) {
  const MonotonicTime end = now() + limit;
  while (scheduler_.Step(end)) {
  }
  return !scheduler_.Pending();
}

bool SimWorld::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  const MonotonicTime end = now() + limit;
  while (!done()) {
    if (!scheduler_.Step(end)) return done();
  }
  return true;
}

}  // namespace dohle::env
