#include "lib/env/run_on.h"

namespace dohle::env {

Task<void> CallOn(Executor& executor, absl::AnyInvocable<void()> function) {
  const auto done = std::make_shared<OneShot<bool>>();
  executor.Post([call = std::move(function), done]() mutable {
    call();
    done->Set(true);
  });
  co_await done->WaitForever();
}

}  // namespace dohle::env
