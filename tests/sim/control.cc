#include "tests/sim/control.h"

#include "lib/env/sleep.h"

namespace dohle::sim {

env::Task<void> Pause(const Control& control, absl::Duration duration) {
  constexpr int kCalmer = 30;
  co_await env::Sleep(duration);
  for (int i = 1; i < kCalmer && control.quiet && !control.stopping; ++i) co_await env::Sleep(duration);
}

}  // namespace dohle::sim
