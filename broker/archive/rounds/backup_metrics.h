// Publishes a broker's view of the backup. The class is thread-safe.
#pragma once

#include "absl/time/time.h"
#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/rounds/round_messages.h"
#include "lib/base/metrics.h"
#include "lib/base/mutex.h"

namespace dohle::archive {

class BackupMetrics {
 public:
  // Stores the status that the controller has sent. If `status.period` is absent, the previous value is kept.
  void Update(const RoundStatus& status);
  void CountPause(absl::Duration duration, bool expired);
  // Omits the metrics of the restore points until the controller has sent them.
  void Write(const CatalogClient& client, metrics::Exposition& out) const;

 private:
  mutable Mutex mutex_;
  RoundStatus status_ ABSL_GUARDED_BY(mutex_);
  int64_t pauses_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t expired_pauses_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration paused_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::archive
