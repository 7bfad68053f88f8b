// A TopicRecord holds the state of one Topic between passes: the recent writes, and the time when the Topic
// is due again. The class does no I/O and is not thread-safe.
//
// Topics come from an informer's cache, which may be older than the reconciler's own writes. The record
// overlays those writes until the cache has caught up, so that no action or event is repeated. Every
// `resource` argument is the cached copy of the same Topic.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "lib/env/clock.h"
#include "operator/reconcile/common/failure_timer.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// The delay before a Topic is examined again if some of its input was missing.
inline constexpr absl::Duration kTopicRetryInterval = absl::Seconds(1);

class TopicRecord {
 public:
  // `clock` must outlive the record. A new record is due immediately.
  explicit TopicRecord(const env::Clock& clock) : clock_(&clock) {}

  // Compares the record with the cached Topic at the start of a pass, and returns true if the pass must
  // examine the Topic. `scaling` is the autoscaler's latest decision.
  //
  // A Topic without pending work is called settled, and has no due time. It becomes due when its generation
  // changes or `scaling` has not been applied yet. The result is true if the Topic is due, or if it is
  // settled and `full_resync` is true. Regardless of that, the result is false while the cached copy is
  // outdated, for half a second after an action in Kafka, and once the finalizer of a deleted Topic has been
  // removed.
  bool Refresh(const TopicResource& resource, const std::optional<TopicScaling>& scaling, bool full_resync);

  // Returns the latest status. The next write of the status invalidates the reference.
  const api::TopicStatus& StatusOf(const TopicResource& resource) const {
    return status_ ? *status_ : resource.status;
  }
  // Returns the part of the planner's input that does not come from Kafka.
  TopicInput InputOf(const TopicResource& resource) const;

  // Returns true if `status` must be written, because SameStatus() finds that it differs from the status on
  // the API server.
  //
  // If the previous write failed, the API server still has the status in `resource`. If `status` matches that
  // one, the failed write is no longer needed. The record then forgets it, and StatusOf() returns the cached
  // status again.
  bool BeginStatusWrite(const TopicResource& resource, const api::TopicStatus& status);
  // Records an attempt to write `status`. If `failed` is true, the next BeginStatusWrite() decides whether a
  // write is still needed. StatusOf() returns `status` afterwards in either case, so that its events are not
  // recorded again.
  void OnStatusWrite(api::TopicStatus status, bool failed);
  void OnFinalizerWritten(const TopicResource& resource, bool present);
  // Records that the API server no longer has the Topic, so that any cached copy is stale.
  void OnNotFound() { deleted_ = true; }
  // Records that a request to create the topic got no response.
  void OnCreationUnconfirmed() { creation_unconfirmed_ = true; }

  // Records how a pass ended for the Topic, and schedules the next one. `failure` is the error of an action
  // or a write, or OK. `unreachable` is true if the Kafka cluster does not respond.
  void OnOutcome(const TopicInput& input, const TopicDecision& decision, const Status& failure,
                 bool unreachable);
  // Makes the Topic due after kTopicRetryInterval.
  void RetryLater() { due_at_ = clock_->Now() + kTopicRetryInterval; }

  // Returns true if the Kafka topic is retained when the Topic is deleted. The call resets that flag, so that
  // the caller reports the retention only once.
  bool TakeRetained() { return std::exchange(retained_, false); }
  // Returns true only the first time, so that the events about the deletion are recorded only once.
  bool TakeDeletionReport() { return !std::exchange(deletion_reported_, true); }

  // Returns when the Topic is due, or nothing if there is no work until the Topic changes.
  std::optional<env::MonotonicTime> due_at() const { return finished_ ? std::nullopt : due_at_; }
  int consecutive_failures() const { return failures_; }
  // Returns true if this pass has failed with `failure`, and all passes during the last minute have failed too.
  bool KeepsFailing(const Status& failure) const {
    return FailureTimer(failure_).Record(failure, clock_->Now().nanoseconds() / 1'000'000);
  }
  bool status_write_failed() const { return status_write_failed_; }

 private:
  void CatchUp(const TopicResource& resource);
  bool IsOutdated(const TopicResource& resource) const;
  bool IsRetained(const TopicResource& resource) const;

  const env::Clock* clock_;

  // The last written values. Each is kept until the cache shows it.
  std::unique_ptr<api::TopicStatus> status_;
  std::optional<bool> finalizer_;
  bool status_write_failed_ = false;
  env::MonotonicTime written_at_;

  // These members remember what the reconciler has already seen of the Topic, so that it can detect when the
  // cache returns an older copy.
  int64_t generation_ = 0;
  std::optional<env::MonotonicTime> topic_id_seen_at_;
  bool deleted_ = false;

  bool creation_unconfirmed_ = false;
  int64_t deletion_seen_ms_ = 0;
  bool deletion_reported_ = false;
  bool retained_ = false;
  bool finished_ = false;  // True once the finalizer of the deleted Topic has been removed.

  std::optional<env::MonotonicTime> due_at_ = env::MonotonicTime();  // Unset while the Topic is settled.
  std::optional<env::MonotonicTime> acted_at_;  // The time when the topic was last changed in Kafka.
  int failures_ = 0;
  FailureTimer failure_;
};

}  // namespace dohle::reconcile
