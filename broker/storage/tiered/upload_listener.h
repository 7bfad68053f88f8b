// Lets a tiered log call the component that uploads its segments.
#pragma once

#include <optional>

#include "lib/base/ids.h"

namespace dohle::storage {

// The progress of UploadListener::VerifyForFollower().
struct VerifiedUploads {
  Offset end{0};        // The objects below this offset have just been verified.
  bool failed = false;  // If it is true, `end` does not rise any further.
};

// One listener serves one partition. The methods are called on any thread within the partition's lane, so
// they must neither block nor call the partition. The log owns the listener, which must therefore not own the
// partition.
class UploadListener {
 public:
  virtual ~UploadListener() = default;
  // Reports that a segment has closed, on a leader or a follower. Its last records may not be stable yet.
  virtual void SegmentClosed() = 0;
  // Reports that a new follower wants to wait until this leader has uploaded its closed segments. It is
  // repeated several times a second. Returns false if waiting is useless, because the store or this
  // partition's uploads fail.
  virtual bool FollowerWaits() = 0;
  // Asks whether the uploaded segments below `wanted` may be dropped now. Returns the offset, at most `wanted`, below
  // which they may. The listener drops the others itself as soon as it has verified their objects.
  virtual Offset ConfirmDrop(Offset wanted) { return wanted; }
  // Asks for the verification of the uploaded records in [from, end), which a new follower wants to skip. The call is
  // repeated several times a second, until the result reaches `end` or has failed.
  virtual VerifiedUploads VerifyForFollower([[maybe_unused]] Offset from, Offset end) { return {end}; }
  // Returns true if the store may have `offset` although Log::archived_end() does not include it. That end is lowered
  // to prevent drops while an earlier chunk is unusable, or while the journal is in doubt.
  virtual bool MayHaveUploaded(Offset) const { return false; }
  // Returns true if this replica has records of an unusable object, so that its volume may hold their last copy.
  // Returns nothing until the listener has compared the log with the catalog.
  virtual std::optional<bool> HoldsUnusableUpload() const { return false; }
};

}  // namespace dohle::storage
