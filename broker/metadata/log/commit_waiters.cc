#include "broker/metadata/log/commit_waiters.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::metadata {

CommitWaiters::Result CommitWaiters::AddWrite(Offset end, bool appended) {
  DOHLE_CHECK(end > published_end_);
  DOHLE_CHECK(writes_.empty() || writes_.back().end <= end);
  writes_.push_back({end, std::make_shared<env::OneShot<Status>>(), std::nullopt});
  if (appended) writes_.back().appended_at = clock_.Now();
  return writes_.back().result;
}

void CommitWaiters::OnCommitted(Offset high_watermark) {
  const env::MonotonicTime now = clock_.Now();
  for (Write& write : writes_) {
    if (!write.appended_at || write.end > high_watermark) continue;
    commit_latency_.RecordSample(clock_.WallTimeMs(), absl::ToDoubleMilliseconds(now - *write.appended_at));
    write.appended_at.reset();
  }
}

std::vector<CommitWaiters::Result> CommitWaiters::OnPublished(Offset end) {
  published_end_ = std::max(published_end_, end);
  std::vector<Result> complete;
  for (; !writes_.empty() && writes_.front().end <= end; writes_.pop_front()) {
    complete.push_back(std::move(writes_.front().result));
  }
  return complete;
}

void CommitWaiters::FailWrites(const Status& status) {
  DOHLE_CHECK(!status.ok());  // Otherwise, uncommitted writes would be acknowledged.
  for (const Write& write : std::exchange(writes_, {})) write.result->Set(status);
}

CommitWaiters::Result CommitWaiters::AddCatchUp() {
  catch_ups_.push_back({std::nullopt, std::make_shared<env::OneShot<Status>>()});
  return catch_ups_.back().result;
}

void CommitWaiters::CheckCatchUps(std::optional<Offset> leader_high_watermark) {
  for (CatchUp& catch_up : catch_ups_) {
    if (!catch_up.target) catch_up.target = leader_high_watermark;
    if (catch_up.target && published_end_ >= *catch_up.target) catch_up.result->Set(OkStatus());
  }
  std::erase_if(catch_ups_, [](const CatchUp& catch_up) { return catch_up.result->settled(); });
}

void CommitWaiters::FailCatchUps(const Status& status) {
  DOHLE_CHECK(!status.ok());
  for (const CatchUp& catch_up : std::exchange(catch_ups_, {})) catch_up.result->Set(status);
}

}  // namespace dohle::metadata
