// Divides a long loop into time slices, so that the other connections of the event loop are served in
// between.
//
//   TimeSlice slice;
//   for (const auto& partition : partitions) {
//     if (slice.IsOver()) co_await slice.Pause();
//     ...
//   }
//
// A TimeSlice belongs to one coroutine, and it must be used on the thread of an executor.
#pragma once

#include <cstdint>

#include <cstddef>
#include "absl/time/time.h"
#include "lib/env/executor.h"
#include "lib/env/sleep.h"
#include "lib/env/task.h"

namespace dohle::env {

class TimeSlice {
 public:
  static constexpr int64_t kLengthNs = 500'000;
  // Use this stride for iterations that take at most a few microseconds.
  static constexpr int kCheapIterations = 32;

  // The clock is read once in `stride` iterations. A loop of up to `stride` iterations never reads it.
  explicit TimeSlice(int stride = 1) : stride_(stride) {}

  // Returns a slice that also ends when the work that is passed to IsOver() adds up to `max_work`. Use it if the
  // cost of the iterations varies but is known. Such a slice ends in a simulation too, where work takes no time.
  static TimeSlice WithMaxWork(size_t max_work) {
    TimeSlice slice(kCheapIterations);
    slice.max_work_ = max_work;
    return slice;
  }

  // Returns whether the caller should pause. Call it once in each iteration.
  bool IsOver(size_t work = 1) {
    work_ += work;
    if (work_ >= max_work_) return true;
    if (iterations_++ < stride_) return false;
    iterations_ = 1;
    const int64_t now_ns = NowNs();
    if (end_ns_ == kNotStarted) end_ns_ = now_ns + kLengthNs;
    return now_ns >= end_ns_;
  }

  // Lets the event loop serve others, and then starts the next slice.
  Task<void> Pause() {
    // Unlike Yield, a timer makes the event loop poll its sockets between two pauses.
    co_await Sleep(absl::ZeroDuration());
    work_ = 0;
    end_ns_ = NowNs() + kLengthNs;
  }

 private:
  static constexpr int64_t kNotStarted = -1;
  static int64_t NowNs() { return Executor::Current()->clock().Now().nanoseconds(); }

  const int stride_;
  size_t max_work_ = SIZE_MAX;
  size_t work_ = 0;
  int iterations_ = 0;
  int64_t end_ns_ = kNotStarted;
};

}  // namespace dohle::env
