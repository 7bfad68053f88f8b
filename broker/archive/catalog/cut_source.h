// The backup runs in periodic rounds. In each round, a broker samples the high watermark of every partition
// that it leads, except for those of __transaction_state, and then uploads the records up to those offsets.
// The set of sampled offsets is called a cut. CutSource is the interface through which a round performs these
// steps.
//
// The methods are called on the first executor, in the order of their declaration, and never overlap. A round
// can abandon its cut after any step, and the next call is then SampleGroupOffsets().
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

// The result of CutSource::Upload(). The lists may have any order.
struct UploadedCut {
  // All partitions that this broker led when it sampled their offsets, each with its leader epoch at that
  // moment. The list also includes the partitions that have no new records, and those in `stale`. If the list
  // lacks a partition that the broker leads, the controller marks that partition as stale in the restore
  // point.
  std::vector<LedPartition> sampled;
  // The proposed changes of the partitions' backups, at most one for each partition. No change extends a
  // backup beyond the sampled offset. The broker learns only from a later catalog whether a change was
  // committed.
  std::vector<BackupChange> changes;
  // The partitions whose backup will not end exactly at the sampled offset, even after `changes` are
  // committed.
  std::vector<StalePartition> stale;
};

class CutSource {
 public:
  virtual ~CutSource() = default;

  // Begins a new cut, and samples the high watermarks of __consumer_offsets and __share_group_state. The
  // broker's coordinators are paused during this call and during SampleTopics(), so both must be quick and
  // perform no I/O.
  virtual env::Task<void> SampleGroupOffsets() = 0;
  // Samples the high watermarks of all other topics.
  virtual env::Task<void> SampleTopics() = 0;
  // Uploads the records up to the sampled offsets. The caller ensures that CatalogClient::Current() includes
  // the commits of all earlier rounds. The method returns after at most `limit`, even if the store hangs.
  // Uploads that have not finished by then continue in the background. Their partitions are reported as stale
  // with the cause kUploading, and a later call returns their changes.
  virtual env::Task<UploadedCut> Upload(absl::Duration limit) = 0;
};

}  // namespace dohle::archive
