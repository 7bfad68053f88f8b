// Runs a task in a simulation from test code. This is the simulation's counterpart of run_and_wait.h.
//
//   const std::optional<Status> stopped = env::RunInWorld(world, executor, log.Stop());
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "lib/env/executor.h"
#include "lib/env/sim/sim_world.h"
#include "lib/env/task.h"

namespace dohle::env {

// The result of a task. The optional is empty until the task has finished.
template <typename T>
using Outcome = std::shared_ptr<std::optional<T>>;

// Spawns `task` and returns a slot for its result. The task makes progress while the simulation runs.
template <typename T>
Outcome<T> Begin(Executor& executor, Task<T> task) {
  auto outcome = std::make_shared<std::optional<T>>();
  const auto run = [](Task<T> inner, Outcome<T> out) -> Task<void> {
    T value = co_await std::move(inner);
    out->emplace(std::move(value));
  };
  Spawn(executor, run(std::move(task), outcome));
  return outcome;
}

// Runs the simulation until `task` has finished, and returns its result. Returns nullopt if that takes longer
// than `limit` of simulated time. The task is not cancelled in that case.
template <typename T>
std::optional<T> RunInWorld(SimWorld& world, Executor& executor, Task<T> task,
                            absl::Duration limit = absl::Minutes(10)) {
  const Outcome<T> outcome = Begin(executor, std::move(task));
  (void)world.RunUntil([&] { return outcome->has_value(); }, limit);
  return std::move(*outcome);
}

// This overload returns whether the task has finished.
inline bool RunInWorld(SimWorld& world, Executor& executor, Task<void> task,
                       absl::Duration limit = absl::Minutes(10)) {
  const auto run = [](Task<void> inner) -> Task<bool> {
    co_await std::move(inner);
    co_return true;
  };
  return RunInWorld(world, executor, run(std::move(task)), limit).has_value();
}

}  // namespace dohle::env
