// Turns the backups of __consumer_offsets and __share_group_state into the requests that give the groups their
// offsets of a restored topic.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/archive/restore/backup_reader.h"
#include "broker/coordinator/state/committed_offset.h"
#include "lib/backup/messages.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/offset_commit_request.h"

namespace dohle::archive {

// The positions of the groups at a restore point.
struct ArchivedOffsets {
  // The keys are the topic's name, the group and the partition.
  std::map<std::string, std::map<std::string, std::map<int32_t, coordinator::CommittedOffset>>> committed;
  // The start offsets of share groups by topic id, group and partition. An offset may be kNoOffset.
  std::map<TopicId, std::map<std::string, std::map<int32_t, Offset>>> shared;
  bool damaged = false;  // True if unreadable objects were skipped, so that offsets may be older or missing.
};

// Reads the offsets of the source topic of `restore`, or those of all topics if it is part of a cluster restore. It
// fails like BackupReader::Next(), unless `restore` allows it to skip the damage. The references must outlive the
// task.
env::Task<Status> ReadArchivedOffsets(const DownloadContext& downloads, const Catalog& catalog,
                                      const backup::TopicRestore& restore, ArchivedOffsets& offsets);

struct RestoredTopic {
  std::string name;
  TopicId id;
  int32_t partitions = 0;
  backup::TopicRestore origin;
};

// Returns the commits for the groups that belong to `shard` if __consumer_offsets has `shards` partitions. They borrow
// from `offsets` and `topic`. The function is pure.
std::vector<kafka::OffsetCommitRequest> PlanImport(const ArchivedOffsets& offsets, const Catalog& catalog,
                                                   const RestoredTopic& topic, PartitionIndex shard,
                                                   int32_t shards);
// Does the same for share groups. Only their start offsets are imported, so a group receives the finished records
// after its oldest unfinished one again.
std::vector<kafka::AlterShareGroupOffsetsRequest> PlanShareImport(const ArchivedOffsets& offsets,
                                                                  const Catalog& catalog,
                                                                  const RestoredTopic& topic,
                                                                  PartitionIndex shard, int32_t shards);

}  // namespace dohle::archive
