// Tracks the logs whose files exist but could not be loaded at startup. Their partitions stay offline,
// because an empty log in their place would lose records. Such a log is removed once that is safe.
//
// Only the metadata publisher uses this class.
#pragma once

#include "broker/replica/log_directories.h"
#include "broker/replica/metadata_changes.h"

namespace dohle::replica {

class UnloadableLogs {
 public:
  // `node_id` is this broker. `env` and `directories` must outlive this object.
  UnloadableLogs(NodeId node_id, env::Env& env, LogDirectories& directories)
      : node_id_(node_id), env_(env), directories_(directories) {}

  bool Contains(const TopicPartition& partition) const { return logs_.contains(partition); }
  // Returns true if the log could not be loaded because of its content, and not because of its disk.
  bool IsCorrupt(const TopicPartition& partition) const {
    return Contains(partition) && logs_.at(partition).corrupt();
  }
  void Add(const storage::LoadFailure& failure) { logs_[failure.partition] = failure; }
  // Handles a log that failed to load. If `image` does not assign it to this broker, it is renamed to
  // "-stray". Otherwise, it is added and an error is logged. The caller must be in the lane of the
  // LogDirectories.
  void OnLoadFailure(const metadata::MetadataImage& image, const storage::LoadFailure& failure);

  // Returns the logs that `update` has deleted or reassigned to other brokers.
  std::vector<storage::LoadFailure> FindUnassigned(const metadata::MetadataUpdate& update) const;
  // Returns the corrupt logs among `changed` that can be replaced with a new copy from the leader, and logs a
  // warning for each. A log qualifies if its partition has another leader and does not depend on this
  // replica. Call this only when the metadata contains the registration of this process, because older
  // metadata may not show yet that the replica was in sync.
  std::vector<storage::LoadFailure> FindReplaceable(const std::vector<AssignedPartition>& changed) const;
  // Renames the logs in `failures`, so that new logs can be created for their partitions, and schedules their
  // removal after `delay_ms`. Without a delay, the logs are set aside (see storage/set_aside.h).
  //
  // Each log must be in this object, and the caller must not be in a lane. A log in
  // an offline directory is forgotten without being renamed. Any other log that cannot be renamed stays in
  // this object.
  env::Task<void> Remove(std::vector<storage::LoadFailure> failures, std::optional<int64_t> delay_ms);

 private:
  // Renames the log to "-stray" if `image` does not assign it to this broker. Returns true if the log is such
  // a stray and no longer blocks a new log with the same name.
  bool SetAsideIfStray(const metadata::MetadataImage& image, const storage::LoadFailure& failure);

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  std::map<TopicPartition, storage::LoadFailure> logs_;
};

}  // namespace dohle::replica
