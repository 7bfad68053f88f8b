// Finds the records that this broker's replicas have lost or set aside, and keeps each finding until the metadata has
// it (see lib/kafka/loss.h).
//
// The watcher derives its findings from the files, so a crash cannot make it miss one. Each becomes a Suspicion, which
// every log directory stores in the file kSuspicionsFile. A directory with records stays unsettled, and therefore does
// not expire, until its suspicion is cleared or its loss is acknowledged.
//
// All methods but CountUnreported() must run on the first executor.
// The owner registers the object as a publisher after the ReplicaSet.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/metadata/own_registration.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/leaderless_logs.h"
#include "broker/replica/loss/flushed_topics.h"
#include "broker/replica/loss/suspicion.h"
#include "broker/replica/partition/loss_recorder.h"

namespace dohle::replica {

// The file exists from the first start on, so its absence also reveals a disk that was formatted again.
inline constexpr std::string_view kSuspicionsFile = "dohle-suspected-losses";

class LossWatcher : public metadata::MetadataPublisher, public LossRecorder {
 public:
  // `incarnation_id` is as in ReplicaSetOptions. The references must outlive this object.
  LossWatcher(NodeId node_id, const Uuid& incarnation_id, env::Env& env, LogDirectories& directories,
              const PartitionRegistry& partitions);

  std::string_view name() const override { return "losses"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Returns the function with which other components report a certain loss. It may outlive this object, but not the
  // environment.
  kafka::LossSink sink() const;
  env::Task<Status> Record(kafka::Loss loss) override;
  std::vector<kafka::Loss> PendingLosses(const TopicId& topic, PartitionIndex partition) const override;
  env::Task<StatusOr<bool>> JudgesLostEnd(TopicId topic, PartitionIndex partition) override;
  // Sets the fields of `logs` from which the controller learns whether an election can lose records.
  void Annotate(std::vector<LeaderlessLogs::Description>& logs) const;
  // Looks for new directories, judges the suspicions, and returns the losses that the caller should send to the
  // controller. It returns them again until the metadata has them. Call it about once a second, one call at a time.
  env::Task<std::vector<kafka::Loss>> Check();
  // Counts the findings that would disappear with this broker's volumes, because they are neither cleared nor in the
  // metadata. In doubt, the result is positive. It lists all log directories, and may be awaited on any executor.
  env::Task<int32_t> CountUnreported();

 private:
  // The state of a replica at the start of this process. It is kept until the replica is in sync again.
  struct Start {
    Offset end_offset{0};
    bool in_sync = false;     // True if the replica was in sync or eligible.
    bool last_known = false;  // True if it was among the last known eligible replicas.
    bool compared = false;    // True if the partition has since had no replica that is known to be complete.
    bool crashed = false;     // True if no clean shutdown has written the checkpoint of the replica.
  };

  env::Task<std::vector<std::string>> OnlinePaths();
  env::Task<int32_t> CountOnFirstExecutor();
  env::Task<void> ExamineStart(metadata::ImagePtr image);
  // `used` holds the log directories that an earlier process has used. `stored_keys` holds the keys of the
  // suspicions that each log directory has stored.
  env::Task<void> ExamineReplica(const metadata::MetadataImage& image, const std::set<DirectoryId>& used,
                                 const std::map<DirectoryId, std::set<std::string>>& stored_keys,
                                 Partition& partition);
  env::Task<void> FindDirectories(metadata::ImagePtr image, bool at_start);
  Suspicion SuspectDirectory(const metadata::MetadataImage& image, const storage::StrayDirectory& directory,
                             bool at_start) const;
  bool IsUnexplained(const metadata::MetadataImage& image, const storage::StrayDirectory& directory) const;
  // Notes the elections for which no replica is known to be complete.
  void NoteComparisons(const std::vector<AssignedPartition>& changed);
  // Judges the suspicion with this key. If this broker has a replica, `image` must show it as in sync.
  env::Task<void> Decide(metadata::ImagePtr image, std::string key);
  // Forgets the suspicion with this key, after it has let its directory expire.
  env::Task<void> Settle(std::string key);
  // Writes kSuspicionsFile if it is out of date and no other write is in progress. A later call repeats a failed one.
  env::Task<void> Save();
  // Fails if the last write has failed in the replica's log directory, or in any directory if there is no replica. A
  // start reads all directories, so another one that is full need not block the partition.
  Status CheckSaved(const TopicId& topic, PartitionIndex index) const;
  void Add(Suspicion suspicion);

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  metadata::OwnRegistration own_registration_;
  const std::shared_ptr<std::vector<kafka::Loss>> reported_ = std::make_shared<std::vector<kafka::Loss>>();
  bool started_ = false;
  metadata::ImagePtr image_;  // It is null until the metadata has the registration of this process.
  std::map<TopicIdPartition, Start> starts_;
  std::string boot_id_;  // It is empty if the system does not reveal it.
  // After either event, the replicas in `starts_` may lack committed records without any evidence.
  bool lost_power_ = false;
  bool quorum_was_recovered_ = false;
  FlushedTopics flushed_topics_;
  std::map<std::string, Suspicion> suspicions_;
  bool unsaved_ = false;
  bool saving_ = false;
  std::set<std::string> failed_paths_;  // The log directories in which the last write has failed.
  env::MonotonicTime next_search_;      // The time of the next search for directories.
};

}  // namespace dohle::replica
