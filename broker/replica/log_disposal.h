// Deletes the logs that this broker no longer serves, but keeps those that may hold the last copy of records.
// There are two kinds of such logs:
// - the logs of replicas that were reassigned to other brokers, and
// - the stray directories, into which the broker has set aside records instead of deleting them (see
//   storage/set_aside.h).
//
// The broker never serves such a log again unless an administrator restores it.
//
// Only the metadata publisher calls set_image() and RemoveLater(). The other methods may run on any executor. The
// caller must not be in a lane.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/log_directories.h"
#include "broker/storage/set_aside_content.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

// Returns the topic of `directory`, or null if the cluster does not have it.
const metadata::TopicImage* FindTopicOf(const metadata::MetadataImage& image,
                                        const storage::StrayDirectory& directory);

// Returns the entry that `broker` must add to the cluster's list of data losses for the set-aside records in
// `directory`, or nothing if no entry is needed. The directory must have a descriptor, which states why the
// records were set aside.
// - If that reason implies that records were lost, an entry is needed.
// - For any other reason, an entry is needed only while the partition has an unacknowledged loss that these
//   records may cover. The entry then only points to the directory.
//
// Deleted topics and topics with disposable records need no entry. The function is pure.
std::optional<kafka::Loss> LossOfSetAside(const metadata::MetadataImage& image, NodeId broker,
                                          const storage::StrayDirectory& directory);

// Returns true if the renamed partition directory `path` may hold the last copy of some records. That is the
// case if its partition has no leader, or has a data loss that the administrator has not acknowledged. The
// function reads a file, so it blocks.
bool MayBeLastCopy(env::FileSystem& file_system, const metadata::MetadataImage& image,
                   const std::string& path);

// The facts that decide whether a directory that was set aside may be removed. The defaults keep the directory.
struct SetAsideFacts {
  // The time since the records were set aside. It is absent if the directory has no descriptor file.
  std::optional<int64_t> age_ms = {};
  // True if the directory may hold the last copy of some records. Either MayBeLastCopy() returns true, or the
  // directory must be reported as a data loss (see LossOfSetAside()) that has not been acknowledged yet.
  bool may_be_last_copy = true;
  bool metadata_may_be_outdated = true;
  bool space_is_low = false;  // True if the disk of the directory is almost full.
  // The time for which the topic keeps records. It is 0 if the topic was deleted, and negative if there is no limit.
  int64_t topic_retention_ms = -1;
};

// Returns true if a directory with set-aside records may be deleted. Current metadata must show that it is
// not a last copy, and it must have been kept for storage::kSetAsideRetentionMs. If the disk is almost full,
// the topic's retention time is enough, but a possible last copy is still kept. The function is pure.
bool MayRemoveSetAside(const SetAsideFacts& facts);

// The log of a replica that was reassigned to other brokers.
struct ReassignedLog {
  TopicIdPartition partition;
  DirectoryId directory_id;
  std::string path;      // LogRegistry::Remove() has given it the suffix "-delete".
  absl::Duration delay;  // The file.delete.delay.ms of the topic.
};

class LogDisposal {
 public:
  // The log of a reassigned replica is kept for at least this time, so that the cluster can notice a failure
  // of the new replicas before the old copy is deleted.
  static constexpr absl::Duration kMinDelay = absl::Seconds(15);

  // Returns the log configuration of a topic. It must be thread-safe.
  using ConfigOf = std::function<std::shared_ptr<const storage::LogConfig>(const metadata::MetadataImage&,
                                                                           std::string_view topic)>;

  // The references must outlive this object, and so must `replication`, which may be null.
  LogDisposal(NodeId node_id, env::Env& env, LogDirectories& directories, const PartitionRegistry& partitions,
              ConfigOf config_of, const ReplicationContext* replication)
      : node_id_(node_id),
        env_(env),
        directories_(directories),
        partitions_(partitions),
        config_of_(std::move(config_of)),
        replication_(replication) {}

  // Passes on the newest metadata.
  void set_image(metadata::ImagePtr image) { image_.store(std::move(image)); }
  // Schedules `log` for removal by RemoveDue() after its delay. set_image() must have been called.
  env::Task<void> RemoveLater(ReassignedLog log);

  // Processes the logs that were passed to RemoveLater(). Call it about once a second.
  // - If the partition of a log has no leader or an unacknowledged data loss, the log is set aside instead of
  //   being deleted.
  // - Any other log is deleted if its delay has ended at `now`. The delay is only kMinDelay if the log's disk
  //   is almost full, and it starts again while this broker's metadata may be outdated.
  env::Task<void> RemoveDue(env::MonotonicTime now);
  env::Task<void> RemoveDue() { return RemoveDue(env_.clock.Now()); }
  // Deletes the set-aside directories for which MayRemoveSetAside() is true at the wall time `now_ms`. Logs a
  // warning for each directory that is kept because it may hold the last copy of records.
  env::Task<void> RemoveExpiredSetAside(int64_t now_ms);
  env::Task<void> RemoveExpiredSetAside() { return RemoveExpiredSetAside(env_.clock.WallTimeMs()); }
  // Returns the number of logs on this broker that may hold the last copy of some records. It counts:
  // - the reassigned logs and the set-aside directories that may be a last copy (see SetAsideFacts), and
  // - the current replicas of tiered topics whose uploaded copy may be missing or damaged.
  //
  // The call lists the content of all online log directories.
  env::Task<int32_t> CountLastCopies();

 private:
  struct Pending {
    ReassignedLog log;
    env::MonotonicTime since;  // The start of the delay.
  };

  bool MetadataMayBeOutdated() const { return replication_ != nullptr && replication_->may_be_outdated(); }
  // These two methods block.
  SetAsideFacts Examine(const storage::StrayDirectory& directory, bool space_is_low, int64_t now_ms) const;
  Status RemoveExpiredIn(const storage::LogDirectory& directory, int64_t now_ms) const;

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  const ConfigOf config_of_;
  const ReplicationContext* const replication_;
  AtomicSharedPtr<const metadata::MetadataImage> image_{nullptr};
  env::Lane lane_;  // The lane guards `pending_`.
  std::vector<Pending> pending_;
};

}  // namespace dohle::replica
