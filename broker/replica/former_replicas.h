// Keeps the logs of replicas that were reassigned to other brokers until their deletion is due. If all new replicas
// lose their records in that time, such a log is the last copy. The broker then describes it to the controller, which
// assigns the replica again (broker/controller/unclean_recovery.h).
//
// The directories already have the suffix "-delete", and a new process does not use them. Only the metadata publisher
// calls the methods, except for RemoveDue(), RemoveExpiredSetAside() and CountLastCopies(), which may run on any
// executor. The caller must not be in a lane.
#pragma once

#include <map>
#include <vector>

#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/log_directories.h"
#include "broker/replica/metadata_changes.h"

namespace dohle::replica {

struct FormerReplica {
  storage::LoadedLog loaded;
  Offset high_watermark{0};
  // False if the log has or had damage, of which a new Partition would get a wrong list.
  bool intact = false;
};

// Returns the topic whose name appears as `name` in a renamed partition directory, which shortens long names, or null.
const metadata::TopicImage* FindTopicByDirectoryName(const metadata::MetadataImage& image,
                                                     const std::string& name);

// Returns true if the directory `path` of a former replica may be a last copy, because its partition has no leader or
// an unacknowledged loss. Blocks.
bool MayBeLastCopy(env::FileSystem& file_system, const metadata::MetadataImage& image,
                   const std::string& path);

class FormerReplicas {
 public:
  // A log stays for file.delete.delay.ms, but at least long enough to notice a failure of its successors.
  static constexpr absl::Duration kMinDelay = absl::Seconds(15);

  // `node_id` is this broker. The references must outlive this object, and so must `replication`, which may be null.
  FormerReplicas(NodeId node_id, env::Env& env, LogDirectories& directories,
                 const ReplicationContext* replication)
      : node_id_(node_id), env_(env), directories_(directories), replication_(replication) {}

  // Takes the log away from `partition`, as Partition::Release() does. The log in the result may be null.
  static env::Task<FormerReplica> Release(Partition& partition);

  // Passes on the newest metadata. Call it before the other methods.
  void set_image(metadata::ImagePtr image) { image_.store(std::move(image)); }
  // Takes over a log that LogRegistry::Remove() has renamed.
  env::Task<void> Add(FormerReplica replica);
  // Calls `visit` on an I/O thread for each kept log whose partition `update` changes and leaves without a leader.
  using Visitor = absl::FunctionRef<void(const AssignedPartition&, const storage::Log&)>;
  env::Task<void> VisitLeaderless(const metadata::MetadataUpdate& update, Visitor visit);
  // Returns the kept log of `assigned` after giving it its regular name and registering it again. The log in the result
  // is null if there is no usable one, or if the partition has a leader, from which the replica is copied instead.
  env::Task<FormerReplica> Reinstate(const AssignedPartition& assigned);

  // Removes the logs whose delay has ended at `now`, or sets them aside if their partitions have since lost records.
  // The delay starts again while a partition has no leader or the metadata may be outdated. It ends at once if the
  // log's disk is almost full and the partition has a leader. Call it about once a second.
  env::Task<void> RemoveDue(env::MonotonicTime now);
  env::Task<void> RemoveDue() { return RemoveDue(env_.clock.Now()); }
  // Calls LogDirectories::RemoveExpiredSetAside(), and spares every directory that may be a last copy, or all of them if
  // the metadata may be outdated. On an almost full disk, it spares only the possible last copies of partitions that
  // this broker does not host.
  env::Task<void> RemoveExpiredSetAside();
  // Returns the number of logs that may be a last copy, including those that were set aside (see MayBeLastCopy()). It
  // lists all log directories.
  env::Task<int32_t> CountLastCopies();

 private:
  struct Kept {
    FormerReplica replica;
    int64_t removed_ms = 0;    // The wall time at which the replica was removed.
    env::MonotonicTime since;  // The start of the delay.
    bool warned = false;       // True if the broker has logged that it keeps the log on a full disk.
  };
  // A partition has several entries if it has left this broker repeatedly.
  using Logs = std::multimap<TopicIdPartition, Kept>;

  // Returns the most complete log of the partition that can serve again, or the end of `logs_`.
  Logs::iterator FindUsable(const TopicIdPartition& key);

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const ReplicationContext* const replication_;
  AtomicSharedPtr<const metadata::MetadataImage> image_{nullptr};
  env::Lane lane_;  // The lane guards `logs_`.
  Logs logs_;
};

}  // namespace dohle::replica
