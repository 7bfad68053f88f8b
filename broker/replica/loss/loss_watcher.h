// Collects the losses that this broker must report, and keeps each one until the metadata has it (see lib/kafka/loss.h).
//
// The component that gives up records passes their loss to sink() or Record(). The watcher itself adds two things:
//  - At the start, it finds the logs that are incomplete. The controller learns of them before an election. If such a
//    replica is in sync again and still ends below its checkpoint, the partition has given up that range.
//  - It reports the directories with set-aside records that LossOfSetAside() selects, and describes those that lack a
//    descriptor.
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
#include "broker/replica/loss/findings.h"
#include "broker/replica/loss/flushed_topics.h"
#include "broker/replica/partition/loss_recorder.h"
#include "broker/storage/set_aside_content.h"

namespace dohle::replica {

class LossWatcher : public metadata::MetadataPublisher, public LossRecorder {
 public:
  // `incarnation_id` is as in ReplicaSetOptions. The references must outlive this object.
  LossWatcher(NodeId node_id, const Uuid& incarnation_id, env::Env& env, LogDirectories& directories,
              const PartitionRegistry& partitions)
      : node_id_(node_id),
        env_(env),
        directories_(directories),
        partitions_(partitions),
        own_registration_(node_id, incarnation_id) {}

  std::string_view name() const override { return "losses"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Returns the function with which other components report a loss. It may outlive this object, but not the environment.
  kafka::LossSink sink() const;
  env::Task<Status> Record(kafka::Loss loss) override;
  std::vector<kafka::Loss> PendingLosses(const TopicId& topic, PartitionIndex partition) const override;
  env::Task<StatusOr<bool>> JudgesLostEnd(TopicId topic, PartitionIndex partition) override;
  // Sets the fields of `logs` from which the controller learns whether an election can lose records.
  void Annotate(std::vector<LeaderlessLogs::Description>& logs) const;
  // Returns the losses that the caller should send to the controller. It returns them again until the metadata has them.
  // Call it about once a second, one call at a time.
  env::Task<std::vector<kafka::Loss>> Check();
  // Counts the findings that would disappear with this broker's volumes. The result is positive until the broker has
  // registered. It may be awaited on any executor.
  env::Task<int32_t> CountUnreported();

 private:
  env::Task<int32_t> CountOnFirstExecutor();
  env::Task<void> ExamineStart(metadata::ImagePtr image);
  // `used` holds the log directories that an earlier process has used.
  env::Task<void> ExamineReplica(const metadata::MetadataImage& image, const std::set<DirectoryId>& used,
                                 Partition& partition);
  env::Task<void> SearchDirectories(metadata::ImagePtr image, bool at_start);
  // Draws the conclusions from a directory without a descriptor, and then gives it one.
  env::Task<void> ExamineDirectory(const metadata::MetadataImage& image, storage::StrayDirectory directory,
                                   bool at_start);
  // Turns the incomplete log `key` into its losses if its replica is in sync again or was removed.
  env::Task<void> Conclude(const metadata::MetadataImage& image, TopicIdPartition key);
  // Writes kFindingsFile where it is out of date, and returns whether all online directories have it. A later call repeats
  // a failed write.
  env::Task<bool> Save();
  // Calls Save(), but fails only for the log directory of this replica if there is one. A start reads all directories, so
  // another one that is full need not block the partition.
  env::Task<Status> SaveFor(TopicIdPartition key);
  void Add(kafka::Loss loss);

  const NodeId node_id_;
  env::Env& env_;
  LogDirectories& directories_;
  const PartitionRegistry& partitions_;
  metadata::OwnRegistration own_registration_;
  const std::shared_ptr<std::vector<kafka::Loss>> reported_ = std::make_shared<std::vector<kafka::Loss>>();
  bool started_ = false;
  metadata::ImagePtr image_;  // It is null until the metadata has the registration of this process.
  // The replicas that have not been in sync since this process started. The value is the end of the log at the start if
  // the replica was in sync or eligible until then, and kNoOffset otherwise.
  std::map<TopicIdPartition, Offset> starts_;
  Findings findings_;
  FlushedTopics flushed_topics_;
  std::map<DirectoryId, std::string>
      saved_;  // The content of kFindingsFile in each directory, if it is known.
  bool saving_ = false;
  env::MonotonicTime next_search_;  // The time of the next search for directories.
};

}  // namespace dohle::replica
