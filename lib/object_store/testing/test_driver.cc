// Lets tests/object_stores control a store. Each line of input is a command, and the commands run concurrently:
//   create KEY TEXT   Uploads TEXT from a file.
//   slow KEY TEXT     Does the same, but the disk prints "blocked", and hangs until the command `release`.
//   get KEY           Reads up to 100 bytes.
//   advance SECONDS   Moves the store's monotonic clock.
//   stop              Calls Stop().
// When a command ends, the program prints its status, or the bytes that it has read.
#include <atomic>
#include <cstdio>
#include <future>
#include <iostream>
#include <sstream>

#include "lib/env/posix/posix_env.h"
#include "lib/object_store/open.h"
#include "lib/object_store/testing/fake_file.h"
#include "lib/object_store/testing/test_options.h"

namespace dohle::object_store {
namespace {

// The monotonic time stands still, so that the tests do not depend on the speed of the machine.
struct ManualClock final : env::Clock {
  explicit ManualClock(const env::Clock& real_clock) : real(real_clock) {}
  int64_t WallTimeMs() const override { return real.WallTimeMs(); }
  env::MonotonicTime Now() const override { return env::MonotonicTime() + absl::Seconds(seconds.load()); }

  const env::Clock& real;
  std::atomic<int64_t> seconds = 0;
};

void Print(const std::string& line) {
  std::puts(line.c_str());
  std::fflush(stdout);
}

env::Task<void> Report(env::Task<Status> call) { Print((co_await std::move(call)).ToString()); }

env::Task<void> Report(env::Task<StatusOr<std::string>> call) {
  const StatusOr<std::string> got = co_await std::move(call);
  Print(got.value_or(got.status().ToString()));
}

void Drive() {
  env::PosixEnv posix({.event_loops = 2, .own_process = false});
  env::Env& real = posix.env();
  ManualClock clock(real.clock);
  env::Env env{clock, real.random, real.file_system, real.transport, real.blocking_pool, real.executors};
  const std::unique_ptr<ObjectStore> store = Open(env, OptionsOfTest()).value();
  posix.Start();
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future();
  size_t count = 0;
  for (std::string line; std::getline(std::cin, line);) {
    std::string command, argument, text;
    std::istringstream(line) >> command >> argument >> text;
    env::Executor& executor = *env.executors[count++ % 2];
    if (command == "create" || command == "slow") {
      const auto file = std::make_shared<FakeFile>(text, [command, released] {
        if (command == "create") return;
        Print("blocked");
        released.wait();
      });
      env::Spawn(executor, Report(store->Create(argument, {{file, 0, text.size()}})));
    } else if (command == "get") {
      env::Spawn(executor, Report(store->Get(argument, 0, 100)));
    } else {
      Print("OK");
      if (command == "advance") clock.seconds += std::stoi(argument);
      if (command == "release") release.set_value();
      if (command == "stop") store->Stop();
    }
  }
  posix.Stop();
}

}  // namespace
}  // namespace dohle::object_store

int main() { dohle::object_store::Drive(); }
