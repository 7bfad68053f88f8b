#include "operator/reconcile/controllers/topic/topic_record.h"

#include "lib/base/backoff.h"
#include "operator/api/kinds.h"
#include "operator/reconcile/controllers/topic/topic_plan.h"

namespace dohle::reconcile {
namespace {

// If a write does not appear in the cache within this time, another client must have overwritten it.
const absl::Duration kWriteVisibilityTimeout = absl::Minutes(1);
// The time that brokers may need to learn of a change from the controller.
const absl::Duration kMetadataPropagationDelay = absl::Milliseconds(500);
constexpr Backoff kTopicFailureBackoff{absl::Milliseconds(200), absl::Seconds(30)};
constexpr env::MonotonicTime kDueImmediately;

}  // namespace

bool TopicRecord::Refresh(const TopicResource& resource, const std::optional<TopicScaling>& scaling,
                          bool full_resync) {
  CatchUp(resource);
  if (finished_) return false;
  if (IsOutdated(resource)) {
    RetryLater();
    return false;
  }
  if (acted_at_ && clock_->Now() < *acted_at_ + kMetadataPropagationDelay) {
    due_at_ = *acted_at_ + kMetadataPropagationDelay;
    return false;
  }
  if (std::exchange(generation_, resource.meta.generation) != resource.meta.generation)
    due_at_ = kDueImmediately;
  if (!due_at_ && HasPendingScalingDecision(resource, StatusOf(resource), scaling)) due_at_ = kDueImmediately;
  return due_at_ ? *due_at_ <= clock_->Now() : full_resync;
}

void TopicRecord::CatchUp(const TopicResource& resource) {
  const bool overdue = clock_->Now() - written_at_ > kWriteVisibilityTimeout;
  if (status_ && (SameStatus(resource.status, *status_) || (overdue && !status_write_failed_))) {
    status_.reset();
    status_write_failed_ = false;
  }
  if (finalizer_ && (resource.meta.HasFinalizer(api::kTopicFinalizer) == *finalizer_ || overdue)) {
    finalizer_.reset();
    finished_ = false;
  }
  if (resource.meta.deleting() && deletion_seen_ms_ == 0) deletion_seen_ms_ = clock_->WallTimeMs();
  if (resource.meta.deleting() && !std::exchange(deleted_, true)) due_at_ = kDueImmediately;
  retained_ = IsRetained(resource);
  if (!status_ && !resource.status.topic_id.empty()) topic_id_seen_at_ = clock_->Now();
}

// An informer can return an older copy of the Topic than before, if it lists again from another API server
// that lags.
bool TopicRecord::IsOutdated(const TopicResource& resource) const {
  if (resource.meta.generation < generation_) return true;
  if (deleted_ && !resource.meta.deleting()) return true;
  return !status_ && resource.status.topic_id.empty() && topic_id_seen_at_ &&
         clock_->Now() - *topic_id_seen_at_ < kWriteVisibilityTimeout;
}

bool TopicRecord::IsRetained(const TopicResource& resource) const {
  const api::TopicStatus& status = StatusOf(resource);
  return EffectiveDeletionPolicy(resource.spec, status) == api::DeletionPolicy::kRetain &&
         !status.topic_id.empty();
}

TopicInput TopicRecord::InputOf(const TopicResource& resource) const {
  TopicInput input;
  input.resource = &resource;
  input.status = &StatusOf(resource);
  input.finalizer = finalizer_.value_or(resource.meta.HasFinalizer(api::kTopicFinalizer));
  input.deletion_seen_ms = deletion_seen_ms_;
  input.creation_unconfirmed = creation_unconfirmed_;
  return input;
}

bool TopicRecord::BeginStatusWrite(const TopicResource& resource, const api::TopicStatus& status) {
  if (!SameStatus(status, status_write_failed_ ? resource.status : StatusOf(resource))) return true;
  if (std::exchange(status_write_failed_, false)) status_.reset();
  return false;
}

void TopicRecord::OnStatusWrite(api::TopicStatus status, bool failed) {
  // Remember the status even if the write failed, so that its events are not recorded again.
  status_ = std::make_unique<api::TopicStatus>(std::move(status));
  status_write_failed_ = failed;
  written_at_ = clock_->Now();
  topic_id_seen_at_.reset();
  if (!status_->topic_id.empty()) topic_id_seen_at_ = clock_->Now();
}

void TopicRecord::OnFinalizerWritten(const TopicResource& resource, bool present) {
  finalizer_ = present;
  written_at_ = clock_->Now();
  if (resource.meta.deleting() && !present) finished_ = true;
}

void TopicRecord::OnOutcome(const TopicInput& input, const TopicDecision& decision, const Status& failure,
                            bool unreachable) {
  const env::MonotonicTime now = clock_->Now();
  if (decision.has_actions()) acted_at_ = now;
  failure_.Record(failure, now.nanoseconds() / 1'000'000);
  if (!failure.ok()) {
    // A conflict only means that the cache was stale, so it does not count as a failure.
    due_at_ = now + kTopicFailureBackoff.Delay(absl::IsAborted(failure) ? 0 : failures_++);
    if (!failure_.error().ok() && !failure_.lasts())
      due_at_ = std::min(*due_at_, env::MonotonicTime() + absl::Milliseconds(failure_.deadline_ms()));
    return;
  }
  failures_ = 0;
  if (decision.create || input.topic != nullptr) creation_unconfirmed_ = false;
  retained_ = IsRetained(*input.resource);
  due_at_.reset();
  if (unreachable) RetryLater();
  if (decision.requeue_after) due_at_ = now + *decision.requeue_after;
}

}  // namespace dohle::reconcile
