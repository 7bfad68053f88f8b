// Tracks the replicas whose logs may be in a directory that was left out of log.dirs. Such a replica stays
// offline, because an empty log in its place would assign its offsets again or make other replicas truncate.
//
// Such a replica gets a new, empty log once another broker leads the partition and does not depend on this
// replica. When no replica is waiting for the omitted directory any more, the broker forgets that directory.
// An administrator can force that with `dohle-broker storage forget-directory`.
//
// Only the metadata publisher uses this class.
#pragma once

#include <set>

#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/log_directories.h"
#include "broker/replica/metadata_changes.h"

namespace dohle::replica {

class OmittedLogs {
 public:
  // `node_id` is this broker. The references must outlive this object.
  OmittedLogs(NodeId node_id, env::Env& env, LogDirectories& directories, const PartitionRegistry& partitions)
      : node_id_(node_id),
        env_(env),
        directories_(directories),
        partitions_(partitions),
        omitted_(directories.registry().omitted_directories()) {}

  // Takes a replica that has no log. Returns true if the replica must stay offline instead of getting an
  // empty log, and logs an error if an administrator has to act. `is_current` is true if the metadata
  // contains the registration of this process. The caller must be in the lane of the LogDirectories.
  bool MustWait(const AssignedPartition& assigned, bool is_current);

  // Forgets the omitted directories if no replica in `image` waits for them. The image must be current, and
  // the caller must not be in a lane.
  env::Task<void> ForgetUnneededDirectories(const metadata::MetadataImage& image);

 private:
  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  storage::DirectoryList omitted_;
  // The replicas that had no log when this broker caught up with the metadata. A replica that is assigned
  // later cannot have its log in an omitted directory.
  std::set<TopicIdPartition> candidates_;
  bool has_candidates_ = false;  // True once `candidates_` is complete.
};

}  // namespace dohle::replica
