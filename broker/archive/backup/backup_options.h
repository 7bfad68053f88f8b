// The settings of BackupUploader. Users cannot configure these limits directly, but a short retention of the
// backup lowers the limits that are durations.
#pragma once

#include <functional>
#include <vector>

#include "absl/time/time.h"
#include "broker/archive/catalog/backup_log.h"
#include "lib/env/task.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

struct BackupOptions {
  // Returns true if an upload of this size from one partition gets its own pack objects, instead of sharing a
  // pack with other partitions.
  bool IsLarge(uint64_t bytes) const { return bytes >= pack_bytes / 2; }

  // Waits until the copy quota allows this many bytes, and returns false if the broker is stopping. Calls may
  // overlap. Only background uploads are throttled, and not those for which a backup round is waiting. Null
  // means no limit.
  std::function<env::Task<bool>(uint64_t)> consume_quota;
  uint32_t pack_bytes = kMaxPackBytes;
  // Each backup round adds a small extent to a partition's backup, in a pack that it shares with other
  // partitions. The leader merges these extents into a pack of their own when they reach this number, or when
  // the oldest reaches this age. A random jitter lowers both limits by up to a quarter.
  int max_shared_extents = 256;
  absl::Duration max_shared_age = absl::Hours(1);
  // If the backup of a partition still holds records that compaction has since removed from the log, the
  // leader uploads the log again once the oldest extent has this age. A random jitter lowers the age by up to
  // a quarter.
  absl::Duration max_prefix_age = absl::Hours(24);
  // The log cleaner does not compact records that are not backed up yet. If the backup falls behind, the
  // cleaner proceeds anyway after a wait of between one and two times this duration. It waits longer only on
  // a leader that is making progress with an upload of its whole log.
  absl::Duration cleaner_wait = absl::Minutes(15);
  // To sample a partition's offsets, the broker must enter the partition's lane. It waits at most this long
  // for busy lanes. If the coordinators' pause expires meanwhile, the controller repeats the sampling. A lane
  // that hangs delays only one attempt, because later attempts do not wait for it again. The value must fit
  // into one step of the longest pause in kPauseLimitsMs.
  absl::Duration lane_wait = absl::Milliseconds(300);
  // These functions are described in TieringOptions. If a new leader lacks records that the backup has, it
  // removes them from the backup only after their loss is recorded in the metadata.
  std::function<std::vector<kafka::Loss>(const TopicId&, PartitionIndex)> stored_losses;
  kafka::LossSink report_loss;
};

}  // namespace dohle::archive
