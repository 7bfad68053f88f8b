#include "lib/env/posix/shortage.h"

#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <new>

#include "absl/time/clock.h"

namespace dohle::env {
namespace {

using SteadyTime = std::chrono::steady_clock::time_point;

// The log would allocate memory.
void ReportShortage(std::string_view what, const char* reaction, std::string_view advice) {
  std::array<char, 400> line{};
  const int length =
      std::snprintf(line.data(), line.size(), "Cannot %.*s, so %s. %.*s\n", static_cast<int>(what.size()),
                    what.data(), reaction, static_cast<int>(advice.size()), advice.data());
  if (length <= 0 || length >= std::ssize(line)) return;
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line.data(), static_cast<size_t>(length));
}

// The failures of one thread. A failure that closely follows the last pause belongs to the same shortage.
class Shortage {
 public:
  // Returns when the next attempt is due.
  void Pause(std::string_view what, std::string_view advice) {
    const SteadyTime now = std::chrono::steady_clock::now();
    if (resumed_ == SteadyTime() || now - resumed_ > std::chrono::seconds(1)) {
      began_ = now;
      ReportShortage(what, "the process waits", advice);
    }
    if (absl::FromChrono(now - began_) >= kMaxShortage) {
      ReportShortage(what, "the process ends after waiting for a minute", advice);
      ::_exit(1);
    }
    absl::SleepFor(kShortageRetryInterval);
    resumed_ = std::chrono::steady_clock::now();
  }

 private:
  SteadyTime began_;
  SteadyTime resumed_;
};

constinit thread_local Shortage t_memory_shortage;

}  // namespace

void AwaitResource(std::string_view what, std::string_view advice, absl::FunctionRef<bool()> attempt) {
  for (Shortage shortage; !attempt();) shortage.Pause(what, advice);
}

void WaitWhenMemoryIsShort() {
  std::set_new_handler([] {
    t_memory_shortage.Pause("allocate memory",
                            "Raise the limits of the address space (ulimit -v, ulimit -d) and of the "
                            "mappings (vm.max_map_count), or free memory on this machine.");
  });
}

}  // namespace dohle::env
