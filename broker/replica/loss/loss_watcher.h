// Collects the data losses that this broker must report to the controller, and keeps each one until it
// appears in the metadata (see lib/kafka/loss.h).
//
// A component that gives up records reports their loss through sink() or Record(). The watcher also looks for
// two kinds of losses itself:
// - At startup, it finds the logs that have lost records, and the controller learns about them before it
//   elects a leader. If such a replica is in sync again and still lacks records below its checkpointed high
//   watermark, the watcher reports them as lost.
// - It searches the log directories for records that were set aside, and reports those for which
//   LossOfSetAside() returns an entry. It also writes a descriptor file into each such directory that lacks
//   one.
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
#include "lib/env/auto_reset_event.h"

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
  // Adds this broker's findings, such as an incomplete log or a power failure, to the descriptions in `logs`.
  // The controller uses them to decide whether electing one of these replicas can lose records.
  void Annotate(std::vector<LeaderlessLogs::Description>& logs) const;
  // Returns the losses that the caller should send to the controller. It returns them again until the metadata has them.
  // Call it about once a second and whenever check_due() is notified, one call at a time.
  env::Task<std::vector<kafka::Loss>> Check();
  // Returns the event that the caller of Check() waits for. If a partition's only replica is incomplete, each change of
  // that partition notifies the event. The partition may move away at once, and only this broker knows of its loss.
  env::AutoResetEvent& check_due() { return check_due_; }
  // Returns the number of losses and incomplete logs that only this broker knows about, and that would be
  // forgotten if its volumes were deleted. The result is positive until the broker has registered. The task
  // may be awaited on any executor.
  env::Task<int32_t> CountUnreported();

 private:
  env::Task<int32_t> CountOnFirstExecutor();
  env::Task<void> ExamineStart(metadata::ImagePtr image);
  // Checks at startup whether the log of `partition` has lost records, and adds it to the findings if so.
  // `used` holds the log directories that an earlier process has used.
  env::Task<void> ExamineReplica(const metadata::MetadataImage& image, const std::set<DirectoryId>& used,
                                 Partition& partition);
  env::Task<void> SearchDirectories(metadata::ImagePtr image, bool at_start);
  // Examines a directory of set-aside records that has no descriptor file. Records an incomplete log or a
  // loss if the directory indicates one, and then writes the descriptor.
  env::Task<void> ExamineDirectory(const metadata::MetadataImage& image, storage::StrayDirectory directory,
                                   bool at_start);
  // Once the incomplete replica `key` is in sync again or has been removed, replaces its entry in the
  // findings with the losses that remain. Does nothing before then.
  env::Task<void> Conclude(const metadata::MetadataImage& image, TopicIdPartition key);
  // Writes kFindingsFile in each online log directory in which it is out of date. Returns true if all of them
  // now have the current content. The next call retries a failed write.
  env::Task<bool> Save();
  // Calls Save(), but succeeds as long as the file was written in the log directory of the replica `key`. One
  // copy is enough, because the broker reads all directories at startup. A full disk elsewhere therefore does
  // not block this partition. If there is no such replica, all writes must succeed.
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
  // The replicas that have not been in sync since this process started. If a replica was in the ISR or an
  // eligible leader replica before the restart, its value is its log end offset at startup. Otherwise, the
  // value is kNoOffset.
  std::map<TopicIdPartition, Offset> starts_;
  Findings findings_;
  FlushedTopics flushed_topics_;
  // The content of kFindingsFile in each directory, if it is known.
  std::map<DirectoryId, std::string> saved_;
  bool saving_ = false;
  env::AutoResetEvent check_due_;
  env::MonotonicTime next_search_;  // The time of the next search for directories.
};

}  // namespace dohle::replica
