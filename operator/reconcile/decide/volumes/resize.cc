#include "operator/reconcile/decide/volumes/resize.h"

#include <fmt/core.h>

#include "operator/api/quantity.h"

namespace dohle::reconcile {
namespace {

// After a restart, the operator lists the Pods and the claims at most this far apart. Their timestamps are
// the times at which it first saw them, so closer ones do not show which event came first.
constexpr int64_t kSameListMs = 60'000;

void WaitForFileSystem(const Claim& claim, int64_t mounted_ms, int64_t now_ms, ResizeProgress* progress) {
  progress->waiting_for = "the volume has grown, and its file system has not been resized yet";
  const bool within_timeout = now_ms - claim.resize_since_ms < kFileSystemResizeTimeoutMs;
  if (claim.resize_since_ms == 0 || mounted_ms == 0 || within_timeout) return;
  // Remount if the Pod was created before the file system resize became pending. Also do so if the two times
  // are too close to show their order, because an unnecessary remount does no harm.
  if (mounted_ms < claim.resize_since_ms + kSameListMs) {
    progress->remount = true;
    progress->waiting_for = "the file system grows only when it is remounted, so the broker must restart";
  } else if (now_ms - mounted_ms >= kFileSystemResizeTimeoutMs) {
    progress->failed = true;
    progress->waiting_for =
        "the file system has not grown, although it was remounted; see the events of the claim and the log "
        "of the storage driver";
  }
}

}  // namespace

ResizeProgress ProgressOf(const Claim& claim, int64_t mounted_ms, int64_t now_ms) {
  ResizeProgress progress;
  if (!claim.resize_pending()) {
    if (claim.modify_error.empty()) return progress;
    progress.reason = "the claim's VolumeAttributesClass has changed";
    progress.waiting_for = fmt::format("the storage driver rejects the change: {}", claim.modify_error);
    progress.failed = true;
    return progress;
  }
  progress.reason = fmt::format("the volume grows from {} to {}", api::FormatQuantity(claim.capacity),
                                api::FormatQuantity(claim.requested));
  switch (claim.resize) {
    case Claim::Resize::kNone:
      progress.waiting_for = "the storage driver has not started the resize yet";
      break;
    case Claim::Resize::kInProgress:
      progress.waiting_for = "the storage driver is resizing the volume";
      break;
    case Claim::Resize::kFileSystem:
      WaitForFileSystem(claim, mounted_ms, now_ms, &progress);
      break;
    case Claim::Resize::kFailed:
      progress.failed = true;
      progress.waiting_for =
          fmt::format("the storage driver cannot resize the volume: {}",
                      claim.resize_message.empty() ? "see the claim's events" : claim.resize_message);
      break;
  }
  return progress;
}

}  // namespace dohle::reconcile
