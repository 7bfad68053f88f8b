// A helper for tests that inspect the raw bytes of an HTTP response.
#pragma once

#include <future>
#include <string>
#include <utility>

#include "lib/env/env.h"
#include "lib/env/transport.h"

namespace dohle::http {

// Sends `request` on a new connection, reads until the server closes it, and stores all received bytes in
// `answer`. Stores an empty string if the server is unreachable. `answer` and `env` must outlive the task.
inline env::Task<void> Exchange(env::Env* env, env::Endpoint endpoint, std::string request,
                                std::promise<std::string>* answer) {
  std::string received;
  auto connection =
      co_await env->transport.Connect(*env->executors[0], std::move(endpoint), absl::Seconds(10));
  if (connection.ok()) {
    const Status written = co_await env::WriteAll(**connection, request);
    char buffer[1000];
    while (written.ok()) {
      const StatusOr<size_t> got = co_await env::ReadSome(**connection, buffer, sizeof buffer);
      if (!got.ok() || *got == 0) break;
      received.append(buffer, *got);
    }
  }
  answer->set_value(received);
}

}  // namespace dohle::http
