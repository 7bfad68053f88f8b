// Holds what a Log keeps in memory only if its topic is or was tiered. It belongs to the lane of the log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "broker/storage/tiered/upload_listener.h"
#include "lib/base/ids.h"

namespace dohle::storage {

// The upload for which new followers wait. The times are monotonic milliseconds.
struct AwaitedUpload {
  Offset end_offset{0};
  int64_t first_request_ms = 0;
  int64_t last_request_ms = 0;
};

// The verification for which new followers wait. The times are monotonic milliseconds.
struct AwaitedVerification {
  Offset end_offset{0};
  Offset verified_end{0};
  int64_t last_progress_ms = 0;
  int64_t last_request_ms = 0;
};

struct TierState {
  std::shared_ptr<UploadListener> listener;  // It may be null.
  std::optional<Offset> archived_end;  // See Log::archived_end(). It is absent while the archive is unknown.
  // These are upper bounds for the timestamps below `archived_end`, and for those below the local start
  // offset.
  int64_t archived_timestamp_ms = INT64_MAX;
  int64_t remote_timestamp_ms = INT64_MAX;
  std::optional<AwaitedUpload> awaited;
  std::optional<AwaitedVerification> verifying;
};

}  // namespace dohle::storage
