// SnapshotSchedule decides when the next snapshot of the metadata is due (KIP-630), and ensures that only one
// is written at a time. The class is not thread-safe. Times are milliseconds on the wall clock.
#pragma once

#include <cstdint>

#include "broker/metadata/metadata_log.h"
#include "lib/base/check.h"

namespace dohle::metadata {

class SnapshotSchedule {
 public:
  // The first interval starts at `now_ms`. `config` must outlive this object.
  SnapshotSchedule(const kafka::BrokerSettings& config, int64_t now_ms) : config_(config), last_ms_(now_ms) {}

  // Returns whether a snapshot should begin, given that the log has grown by `new_bytes` since the last one.
  bool IsDue(uint64_t new_bytes, int64_t now_ms) const {
    if (in_progress_ || new_bytes == 0) return false;
    if (new_bytes >= static_cast<uint64_t>(config_.metadata_log_max_record_bytes_between_snapshots))
      return true;
    return config_.metadata_log_max_snapshot_interval_ms > 0 &&
           now_ms - last_ms_ >= config_.metadata_log_max_snapshot_interval_ms;
  }
  // Each call of Begin() must be followed by one of End(), whether or not the snapshot was written.
  void Begin(int64_t now_ms) {
    DOHLE_CHECK(!in_progress_);
    in_progress_ = true;
    last_ms_ = now_ms;
  }
  void End() {
    DOHLE_CHECK(in_progress_);
    in_progress_ = false;
  }
  bool in_progress() const { return in_progress_; }

 private:
  const kafka::BrokerSettings& config_;
  int64_t last_ms_;
  bool in_progress_ = false;
};

}  // namespace dohle::metadata
