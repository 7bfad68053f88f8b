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

// Reads the groups' offsets at the restore point of `catalog` into `offsets`. For the restore of one topic,
// it reads only the offsets of the source topic. For a cluster restore, it reads those of all topics. It
// fails like BackupReader::Next(), but skips unreadable objects if `restore.allow_partial` is set. The
// references must outlive the task.
env::Task<Status> ReadArchivedOffsets(const DownloadContext& downloads, const Catalog& catalog,
                                      const backup::TopicRestore& restore, ArchivedOffsets& offsets);

struct RestoredTopic {
  std::string name;
  TopicId id;
  int32_t partitions = 0;
  backup::TopicRestore origin;
};

// Returns the OffsetCommit requests that give the consumer groups their offsets in the restored `topic`. It
// covers only the groups that belong to the partition `shard` of __consumer_offsets, which has `shards`
// partitions. The requests refer to strings in `offsets` and `topic`, which must outlive them. The function
// is pure.
std::vector<kafka::OffsetCommitRequest> PlanImport(const ArchivedOffsets& offsets, const Catalog& catalog,
                                                   const RestoredTopic& topic, PartitionIndex shard,
                                                   int32_t shards);
// Like PlanImport(), but for share groups. Only their start offsets are imported, and not the state of each
// record. A group therefore receives all records from its oldest unfinished one on again, including those
// that it had already acknowledged.
std::vector<kafka::AlterShareGroupOffsetsRequest> PlanShareImport(const ArchivedOffsets& offsets,
                                                                  const Catalog& catalog,
                                                                  const RestoredTopic& topic,
                                                                  PartitionIndex shard, int32_t shards);

}  // namespace dohle::archive
