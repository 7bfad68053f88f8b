#include "broker/archive/restore/metadata_barrier.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/env/sleep.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kBarrierPollInterval = absl::Milliseconds(10);

}  // namespace

env::Task<bool> MetadataBarrier::Pass(bool knows_topics) {
  const env::MonotonicTime deadline = env_.clock.Now() + kMaxWait;
  if (next_ == nullptr) next_ = std::make_shared<Query>();
  const std::shared_ptr<Query> query = next_;
  if (!std::exchange(querying_, true)) env::Spawn(*env_.executors.front(), RunQueries(running_.Take()));
  const bool done =
      co_await query->done.SleepFor(knows_topics && IsLongOutage() ? absl::ZeroDuration() : kMaxWait);
  if (done && absl::IsUnimplemented(query->offset.status())) co_return true;
  if (!done || !query->offset.ok()) {
    const env::MonotonicTime now = env_.clock.Now();
    if (!outage_ || now - outage_->last_failure > kMaxOutage) outage_ = {now, now};
    outage_->last_failure = now;
    co_return knows_topics&& IsLongOutage();
  }
  while (metadata_.Current()->provenance.last_contained_offset < *query->offset) {
    if (env_.clock.Now() >= deadline) co_return false;
    co_await env::Sleep(kBarrierPollInterval);
  }
  co_return true;
}

bool MetadataBarrier::IsLongOutage() const {
  return outage_ && outage_->last_failure - outage_->first_failure >= kMaxOutage &&
         env_.clock.Now() - outage_->last_failure <= kMaxOutage;
}

env::Task<void> MetadataBarrier::RunQueries(env::RunningTasks::Hold) {
  DOHLE_CHECK(querying_ && next_ != nullptr);
  while (const std::shared_ptr<Query> query = std::exchange(next_, nullptr)) {
    query->offset = co_await read_offset_();
    if (query->offset.ok()) outage_.reset();
    query->done.Stop();
  }
  querying_ = false;
}

}  // namespace dohle::archive
