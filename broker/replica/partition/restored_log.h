// Lets the leader of a partition that is being restored, or of a mirror, write batches to its log whose offsets were
// assigned elsewhere. The followers copy them as usual.
//
// The methods enter the partition's lane. They return kFailedPrecondition unless this broker leads in the given
// epoch and the topic is being restored or is a mirror, and otherwise the errors of storage::Log.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "broker/replica/partition/partition.h"

namespace dohle::replica {

class RestoredLog {
 public:
  struct State {
    Offset end_offset{0};
    Offset start_offset{0};
    Offset high_watermark{0};
    LeaderEpoch last_epoch = kNoLeaderEpoch;
    // True if all records are committed, and all in-sync replicas end at `end_offset`.
    bool replicated = false;
    std::vector<storage::ProducerDescription> open_transactions;  // They are sorted by producer id.
  };

  // `partition` must outlive this object.
  RestoredLog(Partition& partition, LeaderEpoch leader_epoch)
      : partition_(partition), leader_epoch_(leader_epoch) {}

  env::Task<StatusOr<State>> Observe();
  // Makes the log empty at the end of `prefix`, which must outlive the task.
  env::Task<Status> Restart(const storage::RemotePrefix& prefix);
  // Appends `batches` unchanged. They may be empty, and must otherwise begin at the log end. It then raises the log
  // start offset to `start_offset`. It does not wait for the followers. `now_ms` is the wall time. If `use` is set,
  // the batches may take that much of the disk's reserve.
  env::Task<Status> Append(std::string_view batches, Offset start_offset, int64_t now_ms,
                           std::optional<storage::SpaceUse> use = std::nullopt);

 private:
  Status CheckRole() const;

  Partition& partition_;
  const LeaderEpoch leader_epoch_;
};

}  // namespace dohle::replica
