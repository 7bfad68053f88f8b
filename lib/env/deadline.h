// A timeout for operations on a connection.
#pragma once

#include "absl/time/time.h"
#include "lib/env/transport.h"

namespace dohle::env {

// Closes `connection` after `timeout`, unless the Deadline is destroyed first. Closing wakes any coroutine
// that waits on the connection, and its operation fails. A Deadline must be used on the connection's
// executor, and the connection must outlive it.
class Deadline {
 public:
  Deadline(Connection& connection, absl::Duration timeout)
      : executor_(connection.executor()), timer_(executor_.RunAfter(timeout, [this, &connection] {
          passed_ = true;
          connection.Close();
        })) {}
  Deadline(const Deadline&) = delete;
  ~Deadline() { executor_.Cancel(timer_); }
  // Returns whether the timeout has expired and closed the connection.
  bool passed() const { return passed_; }

 private:
  Executor& executor_;
  bool passed_ = false;
  TimerId timer_;
};

}  // namespace dohle::env
