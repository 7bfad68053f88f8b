// Decides which segments of a tiered log are due for their upload, and which uploaded segments leave the local
// disk. The caller holds the lane of the log.
#pragma once

#include "broker/storage/log.h"

namespace dohle::storage {

// Returns whether remote.copy.lag.ms and remote.copy.lag.bytes let closed segments wait for their upload.
bool DelaysUploads(const LogConfig& config);

// Returns the base offset of the first segment that need not be uploaded yet, because it has reached neither of
// those two lags. Neither lag exceeds the local retention. `now_ms` is the wall time. Blocks.
StatusOr<Offset> FirstDelayedOffset(const Log& log, int64_t now_ms);

// Returns the highest base offset of a segment below which all local records are both archived and below
// `last_stable`. Returns the local start offset if there is none, or if the topic is being recalled. It
// performs no I/O.
Offset DroppableEnd(const Log& log, Offset last_stable);

struct LocalRetentionPlan {
  Offset drop_below{0};  // The argument for Log::DropSegmentsBelow().
  bool roll = false;     // True if the active segment has expired too. It can be uploaded only after a roll.
};

// Plans according to local.retention.ms and local.retention.bytes. `now_ms` is the wall time. Blocks.
StatusOr<LocalRetentionPlan> PlanLocalRetention(const Log& log, Offset last_stable, int64_t now_ms);

}  // namespace dohle::storage
