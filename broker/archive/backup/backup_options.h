// The settings of BackupUploader. Users cannot set the limits, but a short retention lowers the ages.
#pragma once

#include <functional>
#include <vector>

#include "absl/time/time.h"
#include "broker/archive/catalog/backup_log.h"
#include "lib/env/task.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

struct BackupOptions {
  // Returns true if this many bytes of one partition deserve packs of their own.
  bool IsLarge(uint64_t bytes) const { return bytes >= pack_bytes / 2; }

  // Waits until the copy quota allows this many bytes, and returns false if the broker is stopping. Calls may
  // overlap. The quota does not delay the uploads for which a round waits. Null means no limit.
  std::function<env::Task<bool>(uint64_t)> consume_quota;
  uint32_t pack_bytes = kMaxPackBytes;
  // A partition consolidates its shared extents at this number or age. Jitter lowers both by up to a quarter.
  int max_shared_extents = 256;
  absl::Duration max_shared_age = absl::Hours(1);
  // A backup of this age is replaced if it has records that compaction has removed. The same jitter applies.
  absl::Duration max_prefix_age = absl::Hours(24);
  // The cleaner waits for the backup of a record for at least this time, and at most twice as long. Only a
  // leader whose upload of a snapshot is making progress waits longer.
  absl::Duration cleaner_wait = absl::Minutes(15);
  // A sampling step waits this long for the lanes that are occupied. If that outlasts the pause, the controller
  // repeats the cut. A lane that hangs delays only one step. The value must fit into a step of the longest pause.
  absl::Duration lane_wait = absl::Milliseconds(300);
  // See TieringOptions. A backup gives up records only after the metadata has their loss.
  std::function<std::vector<kafka::Loss>(const TopicId&, PartitionIndex)> stored_losses;
  kafka::LossSink report_loss;
};

}  // namespace dohle::archive
