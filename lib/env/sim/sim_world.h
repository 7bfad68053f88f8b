// SimWorld is a deterministic simulation of a cluster. Each node has its own disk, executors and host name,
// and all nodes share one network and one virtual clock. Everything runs on the calling thread, and the same
// seed always produces the same run.
//
//   SimWorld world(seed);
//   SimNode& node = world.AddNode("node-1");
//   auto broker = std::make_unique<Broker>(node.env());
//   world.RunFor(absl::Seconds(5));
//   node.Crash(SimNode::CrashKind::kPower);  // Crash first, which destroys the node's coroutines.
//   broker.reset();                      // Then destroy the objects that they used.
//   node.Restart();
//   broker = std::make_unique<Broker>(node.env());
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/sim/sim_disk.h"
#include "lib/env/sim/sim_network.h"
#include "lib/env/sim/sim_scheduler.h"
#include "lib/env/sim/sim_transport.h"

namespace dohle::env {

class SimNode {
 public:
  // The error of the node's wall clock relative to the true time.
  struct WallClock {
    absl::Duration offset;
    double drift = 0;
    MonotonicTime since;
  };
  // With kProcess, all written data survives. With kPower, unsynced data may be lost.
  using CrashKind = SimTransport::CrashKind;

  SimNode(SimScheduler& scheduler, SimNetwork& network, std::string name, int executors);
  ~SimNode();

  const std::string& name() const { return name_; }
  // Returns the environment of the current incarnation, which is usable until Crash(). The node must be
  // running. Files, connections and listeners may outlive a crash, but not the SimWorld.
  Env& env();
  bool running() const;
  // Discards the node's queued work, destroys its suspended coroutines, and disconnects the remaining objects
  // of this incarnation from the disk and the network. Call it from the test or from SimWorld::After(), never
  // on an executor.
  void Crash(CrashKind crash_kind);
  // Starts a new incarnation with a new Env and the same disk. The node must have crashed.
  void Restart();
  // Suspends or resumes the executors of the current incarnation, as SIGSTOP and SIGCONT do. The kernel still
  // accepts connections and data. The node must be running.
  void SetFrozen(bool frozen);
  // Makes the work of this and of later incarnations take time on `processor`. If that is null, as by default, work
  // takes no time.
  void SetProcessor(std::shared_ptr<SimProcessor> processor);

  SimDisk& disk() { return disk_; }
  // Sets the range of the time that work on the blocking pool takes, for example to simulate a slow disk.
  void SetBlockingDelay(absl::Duration min_delay, absl::Duration max_delay);
  // Shifts the node's wall clock by `offset`, and makes it drift from now on. A `drift` of 0.01 makes it run
  // one percent fast. The monotonic clock is not affected.
  void SetWallClock(absl::Duration offset, double drift = 0);

 private:
  struct NodeIncarnation;

  SimScheduler& scheduler_;
  SimNetwork& network_;
  const std::string name_;
  const int executors_;
  Xoshiro seeds_;
  SimDisk disk_;
  absl::Duration min_blocking_delay_ = absl::Microseconds(10);
  absl::Duration max_blocking_delay_ = absl::Milliseconds(2);
  WallClock wall_clock_;
  std::shared_ptr<SimProcessor> processor_;
  std::unique_ptr<NodeIncarnation> incarnation_;
  // Earlier incarnations are kept, because other objects may still refer to their executors.
  std::vector<std::unique_ptr<NodeIncarnation>> past_incarnations_;
};

class SimWorld {
 public:
  explicit SimWorld(uint64_t seed);
  ~SimWorld();

  uint64_t seed() const { return seed_; }
  // Adds a running node whose host name is `name`. The name must be unique. The world owns the node.
  SimNode& AddNode(const std::string& name, int executors = 1);
  SimNetwork& network() { return network_; }

  MonotonicTime now() const { return scheduler_.now(); }
  void RunFor(absl::Duration duration) { scheduler_.RunUntil(now() + duration); }
  // Runs until no work or timer is pending. Returns false if that does not happen within `limit`.
  bool RunUntilIdle(absl::Duration limit = absl::Hours(1));
  // Runs until `done` returns true. Returns false if that does not happen within `limit`. In both this method
  // and RunUntilIdle(), the time stops at the last piece of work that ran, and does not advance to the limit.
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit = absl::Hours(1));
  // Runs `work` after `delay`, outside of any node. Use it to crash nodes or partition the network during a
  // run.
  void After(absl::Duration delay, absl::AnyInvocable<void()> work) {
    scheduler_.After(delay, std::move(work));
  }
  // Returns a hash of the run so far. It is the same for the same seed and test.
  uint64_t trace() const { return scheduler_.trace(); }
  // Returns a random number generator for the test's own use.
  Xoshiro& random() { return random_; }

 private:
  const uint64_t seed_;
  SimScheduler scheduler_;
  SimNetwork network_;
  Xoshiro random_;
  std::vector<std::unique_ptr<SimNode>> nodes_;
};

}  // namespace dohle::env
