// Remembers the peaks of a demand, and recognises those that recur. Times may come from any monotonic clock. This class
// is not thread-safe.
//
// A peak recurs if the demand reaches a level again after it has stayed below that level for the time
// `pause_ms`, which is the autoscaler's delay before a scale-in. A cluster that had shrunk during that pause
// would have to grow again. The history therefore expects a further peak of the same height.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace dohle::reconcile::autoscaling {

struct RecurringPeak {
  double demand = 0;
  int64_t seen_ms = 0;   // The last time at which it occurred.
  int64_t until_ms = 0;  // It is expected again before this time.
};

class PeakHistory {
 public:
  // Records the demand at `time_ms`. Calls must be in chronological order, and `pause_ms` must not be
  // negative. A peak counts as a repetition of an earlier one only if they are at most eight times `pause_ms`
  // and at most a day apart.
  void Add(int64_t time_ms, double demand, int64_t pause_ms);

  // Returns the largest demand since `time_ms`, rounded up to a tenth, or 0 if there was none. The history
  // reaches back at least the `pause_ms` of the last call to Add().
  double MaxSince(int64_t time_ms) const;

  // Returns the highest peak that is still expected.
  std::optional<RecurringPeak> recurring() const;
  // Adds a result of recurring() from before a restart. It must be called before Add().
  void Restore(const RecurringPeak& peak);

 private:
  struct Entry {
    int64_t time_ms;
    double demand;
  };
  void Expect(const RecurringPeak& peak);

  // Each entry is the highest demand since its time, so the demands decrease from front to back. They are
  // rounded to tenths, which limits the history to ten entries for each broker.
  std::deque<Entry> entries_;
  // The expected peaks. A peak is dropped if another one is at least as high and is expected for at least as
  // long.
  std::vector<RecurringPeak> recurring_;
};

}  // namespace dohle::reconcile::autoscaling
