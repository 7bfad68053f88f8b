// Rebuilds the state of a shard by replaying its partition.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/runtime/partition_log.h"

namespace dohle::coordinator {

// The state machine that receives the records. Its methods are called by one thread at a time.
class ReplayTarget {
 public:
  virtual ~ReplayTarget() = default;
  // Applies one record. Returns an error for a record that is malformed or has an unknown type or version.
  // The state must remain consistent, because the replay continues with the next record.
  virtual Status Replay(Offset offset, ProducerId producer, std::string_view key,
                        std::optional<std::string_view> value) = 0;
  // Follows the successful Replay() of a record that has a Record::address.
  virtual void ReplayAddress(std::string_view /*key*/, std::string_view /*address*/) {}
  // Commits or aborts the transactional records of `producer`, because its transaction marker was found.
  virtual void EndTransaction(ProducerId producer, bool commit) = 0;
};

// The records that were skipped while a shard was loaded.
struct UnreadableRecords {
  uint64_t count = 0;
  std::vector<std::string> examples;  // The offset and the problem of the first few records.

  void Add(Offset offset, const Status& problem);
  // Logs a warning if any record was skipped.
  void Log(std::string_view topic, PartitionIndex partition) const;
};

// Replays whole batches from the log into a shard that is loading. Returns an error if the bytes are damaged,
// and the shard must then be discarded. An unreadable record in a batch with a correct checksum is the same
// on every replica, so it is skipped and added to `unreadable`, unless that pointer is null.
Status ReplayBatches(std::string_view batches, ReplayTarget* shard, UnreadableRecords* unreadable = nullptr);

// Replays all of `partition` into `shard` on the blocking pool. The pointers and `parts` must outlive the
// task. Returns kCancelled once `is_cancelled` returns true, kDataLoss if this replica is damaged, and
// kUnavailable for other read errors. After an error, the shard must be discarded. After a success,
// `log_end` is the offset that follows the last record.
env::Task<Status> ReplayPartition(const ShardParts& parts, PartitionIndex partition, ReplayTarget* shard,
                                  UnreadableRecords* unreadable, std::function<bool()> is_cancelled,
                                  Offset* log_end);

}  // namespace dohle::coordinator
