// The interface through which the rounds of the backup sample and upload the logs that one broker leads. A
// cut is one end offset for each of these logs, except for those of __transaction_state.
//
// The methods are called on the first executor, in the order of their declaration, and never overlap. A cut
// can be abandoned after any step, and the next call is then SampleGroupOffsets().
#pragma once

#include <vector>

#include "absl/time/time.h"
#include "broker/archive/catalog/backup_log.h"
#include "lib/env/task.h"

namespace dohle::archive {

struct LedPartition {
  PartitionId partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;

  friend auto operator<=>(const LedPartition&, const LedPartition&) = default;
};

// The lists may have any order.
struct UploadedCut {
  // All partitions that this broker led when it sampled them, with the epoch at that moment. The list
  // includes the unchanged and the stale ones. The controller treats a missing partition as stale.
  std::vector<LedPartition> sampled;
  // At most one change for each partition, which never ends above the cut. Only a later catalog shows whether
  // it was committed.
  std::vector<BackupChange> changes;
  // The partitions whose backup does not end exactly at the cut after `changes`.
  std::vector<StalePartition> stale;
};

class CutSource {
 public:
  virtual ~CutSource() = default;

  // Begins a new cut, and samples the high watermarks of __consumer_offsets and __share_group_state. The coordinators are paused
  // during this call and the next one, so both must be quick and perform no I/O.
  virtual env::Task<void> SampleGroupOffsets() = 0;
  // Samples the high watermarks of all other topics.
  virtual env::Task<void> SampleTopics() = 0;
  // Uploads the records up to the cut. CatalogClient::Current() includes all earlier rounds at the time of
  // the call. It returns after at most `limit`, even if the store hangs. Unfinished uploads continue, their
  // partitions are stale with kUploading, and a later call reports their changes.
  virtual env::Task<UploadedCut> Upload(absl::Duration limit) = 0;
};

}  // namespace dohle::archive
