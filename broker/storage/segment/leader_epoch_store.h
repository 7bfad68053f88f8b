// Keeps the leader epochs of a log in memory and in the file `leader-epoch-checkpoint`.
//
// The file is written without a sync, and the next flush syncs it. An earlier power failure does no harm,
// because recovery reads the epochs above the recovery point from the batches.
#pragma once

#include "broker/storage/segment/leader_epoch_cache.h"
#include "broker/storage/segment/segment_list.h"

namespace dohle::storage {

// Loading, saving and truncating block. This class is not thread-safe.
class LeaderEpochStore {
 public:
  // `directory` must outlive this object.
  explicit LeaderEpochStore(PartitionDirectory& directory) : directory_(directory) {}

  // Reads the file, which need not exist. Returns kDataLoss and leaves the store empty if it is malformed. If
  // two entries conflict, the later one wins.
  Status Load();
  const LeaderEpochCache& cache() const { return cache_; }

  // Records that `epoch` starts at `start_offset`. The entry is not saved until the epoch has records,
  // because that would cost one sync for every partition that a restarted broker leads again.
  void Assign(LeaderEpoch epoch, Offset start_offset) {
    if (cache_.Assign(epoch, start_offset)) awaiting_records_ = true;
  }
  // Records the epoch of a batch that was appended or recovered. The next Save() writes it.
  void OnBatch(const BatchHeader& header) {
    if (header.leader_epoch > cache_.latest()) Assign(header.leader_epoch, header.base_offset);
    if (std::exchange(awaiting_records_, false)) unsaved_ = true;
  }
  // Removes the offsets below `start` and the epochs that begin at or after `end`. If that changes anything,
  // it calls TrySave(). A bound that is nullopt leaves that side unchanged.
  void Truncate(std::optional<Offset> start, std::optional<Offset> end);
  // These methods replace all entries. The next Save() writes them.
  void Replace(LeaderEpochCache epochs);
  void CopyFrom(const LeaderEpochStore& other);

  // Writes the file if it is out of date.
  Status Save();
  // Does the same, but only logs a failure. The next flush tries again.
  void TrySave();

  bool needs_flush() const { return unsaved_ || writes_.pending(); }
  bool has_unsynced_file() const { return unsynced_file_ != nullptr; }
  // Makes the next flush sync the file, which the previous process may not have done.
  void AssumeUnsynced() { writes_.Add(); }
  // Closes the file although it is not synced. The next flush opens it again.
  void CloseFile() { unsynced_file_.reset(); }
  // Adds the file to `plan` if it must be synced but is not open. It must follow Save().
  Status AddTo(FlushPlan& plan);
  // Hands the open file over to `plan`, if there is one.
  void TakeUnsyncedFile(FlushPlan& plan) {
    if (has_unsynced_file()) plan.files.push_back(std::exchange(unsynced_file_, nullptr));
  }
  // Records that `plan` was carried out.
  void MarkFlushed(const FlushPlan& plan) { writes_.MarkSynced(plan.epoch_changes); }

 private:
  PartitionDirectory& directory_;
  LeaderEpochCache cache_;
  // True if the cache contains an epoch that has no records yet and is not in the file.
  bool awaiting_records_ = false;
  bool unsaved_ = false;  // True if the file is out of date.
  ChangeCount writes_;
  std::shared_ptr<env::File> unsynced_file_;  // The descriptor of the last write, until a flush takes it.
};

}  // namespace dohle::storage
