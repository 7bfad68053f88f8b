// CommitWaiters tracks how much of the metadata log is published, and holds the callers that wait for it: the
// writes of the leader, and the callers of WaitUntilCaughtUp(). It also measures the commit latency.
//
// The class is not thread-safe. It must be used inside the lane of the metadata log. A caller waits on its
// Result after it has left the lane.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "broker/metadata/log/recent_latency.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/one_shot.h"

namespace dohle::metadata {

class CommitWaiters {
 public:
  using Result = std::shared_ptr<env::OneShot<Status>>;

  // `clock` must outlive this object.
  explicit CommitWaiters(const env::Clock& clock) : clock_(clock) {}

  // Registers a write that waits until the records below `end` are published. They must not be published yet,
  // and `end` must not be below that of a waiting write. `appended` is false if the write added no records,
  // and its latency is then not measured.
  Result AddWrite(Offset end, bool appended);
  // Records the latency of the writes that `high_watermark` commits.
  void OnCommitted(Offset high_watermark);
  // Reports that the records below `end` are published. Returns the writes that the caller must complete.
  std::vector<Result> OnPublished(Offset end);
  void FailWrites(const Status& status);

  // Registers a caller that waits until everything that is committed now has been published.
  Result AddCatchUp();
  // Completes the callers that have caught up. The first `leader_high_watermark` that is known after a caller
  // was added becomes its target.
  void CheckCatchUps(std::optional<Offset> leader_high_watermark);
  void FailCatchUps(const Status& status);

  // Returns the end offset of the published records, or kNoOffset before the first update.
  Offset published_end() const { return published_end_; }
  bool has_writes() const { return !writes_.empty(); }
  RecentLatency& commit_latency() { return commit_latency_; }

 private:
  struct Write {
    Offset end;
    Result result;
    std::optional<env::MonotonicTime> appended_at;  // Empty if there is no latency to record.
  };
  struct CatchUp {
    std::optional<Offset> target;
    Result result;
  };

  const env::Clock& clock_;
  Offset published_end_ = kNoOffset;
  std::deque<Write> writes_;  // Sorted by `end`.
  std::vector<CatchUp> catch_ups_;
  RecentLatency commit_latency_;
};

}  // namespace dohle::metadata
