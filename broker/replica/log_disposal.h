// Removes the logs that this broker no longer serves, unless they may hold the last copy of records. These are the logs
// of replicas that were reassigned to other brokers, and the directories that were set aside (storage/set_aside.h).
// Such a log never serves again unless an administrator restores it.
//
// Only the metadata publisher calls set_image() and RemoveLater(). The other methods may run on any executor. The
// caller must not be in a lane.
#pragma once

#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/log_directories.h"

namespace dohle::replica {

// Returns the topic whose name appears as `name` in a renamed partition directory, which shortens long names, or null.
const metadata::TopicImage* FindTopicByDirectoryName(const metadata::MetadataImage& image,
                                                     const std::string& name);

// Returns true if the renamed partition directory `path` may be a last copy, because its partition has no leader or
// an unacknowledged loss. Blocks.
bool MayBeLastCopy(env::FileSystem& file_system, const metadata::MetadataImage& image,
                   const std::string& path);

// The log of a replica that was reassigned to other brokers.
struct ReassignedLog {
  TopicIdPartition partition;
  DirectoryId directory_id;
  std::string path;      // LogRegistry::Remove() has given it the suffix "-delete".
  absl::Duration delay;  // The file.delete.delay.ms of the topic.
};

class LogDisposal {
 public:
  // A reassigned log stays at least long enough for the cluster to notice a failure of its successors.
  static constexpr absl::Duration kMinDelay = absl::Seconds(15);

  // `node_id` is this broker. The references must outlive this object, and so must `replication`, which may be null.
  LogDisposal(NodeId node_id, env::Env& env, LogDirectories& directories,
              const ReplicationContext* replication)
      : node_id_(node_id), env_(env), directories_(directories), replication_(replication) {}

  // Passes on the newest metadata.
  void set_image(metadata::ImagePtr image) { image_.store(std::move(image)); }
  // Starts the delay of `log`. set_image() must have been called.
  env::Task<void> RemoveLater(ReassignedLog log);

  // Sets aside the reassigned logs whose partitions have no leader or an unacknowledged loss, and removes the others
  // if their delay has ended at `now`. The delay starts again while the metadata may be outdated. It ends at once if the
  // log's disk is almost full. Call it about once a second.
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
  struct Pending {
    ReassignedLog log;
    env::MonotonicTime since;  // The start of the delay.
  };

  bool MetadataMayBeOutdated() const { return replication_ != nullptr && replication_->may_be_outdated(); }

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const ReplicationContext* const replication_;
  AtomicSharedPtr<const metadata::MetadataImage> image_{nullptr};
  env::Lane lane_;  // The lane guards `pending_`.
  std::vector<Pending> pending_;
};

}  // namespace dohle::replica
