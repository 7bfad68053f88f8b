// Lets a leader write batches that already have their offsets, because they come from a backup that is being
// restored or from the source of a mirror topic. The followers replicate these batches as usual.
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
  // Appends `batches` unchanged, and then raises the log start offset to `start_offset`. The batches may be
  // empty, and must otherwise begin at the log end. The call does not wait for the followers. `now_ms` is the
  // wall time. If `use` is set, it determines how much of the disk's reserved space the batches may take.
  env::Task<Status> Append(std::string_view batches, Offset start_offset, int64_t now_ms,
                           std::optional<storage::SpaceUse> use = std::nullopt);

 private:
  Status CheckRole() const;

  Partition& partition_;
  const LeaderEpoch leader_epoch_;
};

}  // namespace dohle::replica
