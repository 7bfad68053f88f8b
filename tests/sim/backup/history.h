// Records the requests of the backup workload's clients, and the data that a client has read after a restore.
// All wall clocks of this workload are exact, so their times can be compared with those of restore points.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/backup/messages.h"
#include "tests/sim/transactions/history.h"

namespace dohle::sim::backups {

// Each transaction begins in this topic, which keeps all records and therefore shows the outcome.
inline constexpr char kLedger[] = "ledger";
inline constexpr char kTiered[] = "tiered";        // Its last partition gets DeleteRecords requests.
inline constexpr char kKeyed[] = "keyed";          // It is compacted, and gets tombstones.
inline constexpr char kGrowing[] = "growing";      // It gets further partitions and DeleteRecords requests.
inline constexpr char kRecreated[] = "recreated";  // It is deleted and created again.
inline constexpr char kDiverging[] = "diverging";  // It only exists during one arranged fault.
inline constexpr int64_t kTombstoneLifeMs = 2000;

// Each of the first groups belongs to the transactional id of the same name.
inline constexpr char kPlainGroup[] = "plain";
inline constexpr char kEagerGroup[] = "eager";  // It commits offsets beyond the end of the log.
inline constexpr const char* kGroups[] = {"writer-0", "writer-1", "writer-2", kPlainGroup, kEagerGroup};
inline constexpr size_t kTransactionalGroups = 3;

struct KnownTopic {
  TopicId id;
  std::map<int32_t, int64_t> sizes;  // The time at which a client first saw each number of partitions.
  RequestTimes deletion;
};

struct Trim {
  TopicPartition partition;
  int64_t offset = 0;  // It is INT64_MAX for a request that disables the tiering.
  int64_t sent_ms = 0;
};

// The history of one cluster, which includes the restored part of its predecessor's history.
struct Timeline {
  // A plain batch or a plain offset commit appears as a transaction without a transactional id.
  TransactionHistory writes;
  // The history calls a topic by its name, or by "NAME/ID" if the name is reused.
  std::map<std::string, KnownTopic> topics;
  std::vector<Trim> trims;
};

struct RestoredRecord {
  int64_t offset = 0;
  RecordId id;
  std::string key;
  bool tombstone = false;
  int64_t timestamp_ms = 0;
  uint32_t batch_crc = 0;
  bool visible = true;  // It is false if a consumer with read_committed drops the record.
};

struct RestoredOffset {
  int64_t offset = -1;
  int transaction = -1;  // It is taken from the metadata of the commit.
};

struct RestoredPartition {
  int64_t start = 0;
  int64_t stable_end = 0;
  int64_t end = 0;
  std::map<int64_t, int64_t> markers;   // The producer id of each marker, by offset.
  std::vector<RestoredRecord> records;  // They are those in [start, stable_end), in the order of the log.
  std::map<std::string, RestoredOffset> groups;
  bool stale = false;  // True if the restore has reported that the point does not cover the partition.
  bool stale_offsets = false;               // The same for the offsets of its groups.
  std::vector<backup::Omission> omissions;  // The restore has reported that it has left these offsets out.
};

// The result of a restore. Topics have their names from the timeline.
struct Restored {
  std::string description;
  int64_t time_ms = 0;           // The time of the point.
  int64_t previous_time_ms = 0;  // The time of an earlier point, if one is known.
  std::optional<std::string> only_topic;
  bool group_offsets = true;  // True if the offsets were requested.

  std::map<TopicPartition, RestoredPartition> partitions;
};

}  // namespace dohle::sim::backups
