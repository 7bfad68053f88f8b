// Describes the long operation that a Cluster is going through, and estimates when it will end. Nothing here
// reads a clock or performs I/O.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::reconcile {

struct ClusterObservation;

// One long operation, such as the draining of brokers, and the work that it has left.
struct Operation {
  // Names the kind of operation in CamelCase. It is the reason of the Progressing condition and of the event.
  std::string_view reason;
  std::string summary;  // Describes the operation, such as "Draining brokers 3 and 4".
  // The number of things that are left, and their name in the singular, such as 18 and "replica".
  int64_t items_left = 0;
  std::string_view item;
  int64_t bytes_left = 0;  // The number of bytes that still have to be copied.
  std::string cause;       // Explains why the operation is needed, unless that is obvious.
  // The time that is left, if it can be estimated. OperationEstimator sets it.
  std::optional<int64_t> estimate_ms;
};

// Returns the operation that is in progress, or nothing if the Cluster is idle, paused or invalid. If several
// are in progress, it returns the one that the others have to wait for.
std::optional<Operation> CurrentOperation(const ClusterObservation& observed);

// Returns a message such as "Draining brokers 3 and 4: 18 replicas and 1.2 GiB left, about 40 s".
std::string ProgressMessage(const Operation& operation);

// Estimates the remaining time of one Cluster's operations from their recent progress. Not thread-safe.
class OperationEstimator {
 public:
  // Records the work that `operation` has left at the monotonic time `now_ms`, and returns the remaining
  // time. Until progress has been measured, the estimate assumes that data is copied at
  // `throttle_bytes_per_second`, which is 0 if there is no throttle. Returns nothing if there is no basis for
  // an estimate, or if the operation has recently made no progress.
  std::optional<int64_t> Estimate(const Operation& operation, int64_t throttle_bytes_per_second,
                                  int64_t now_ms);
  // Discards the measurements. The caller does this when an operation has ended.
  void Reset() { samples_.clear(); }

 private:
  struct Sample {
    int64_t time_ms = 0;
    int64_t items_left = 0;
    int64_t bytes_left = 0;
  };
  std::string_view reason_;     // The kind of operation that the samples belong to.
  std::deque<Sample> samples_;  // The oldest sample comes first.
};

}  // namespace dohle::reconcile
