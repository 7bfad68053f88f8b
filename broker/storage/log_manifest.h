// Encodes and parses the file `dohle-log-manifest`, which every log directory has next to its checkpoints.
//
// Kafka's checkpoints, transaction indexes and partition.metadata have no checksum, and no file of Kafka lists
// the segments of a log. The manifest has a checksum. It repeats the checkpoints and describes the files of
// every log, so that a start can find damage without reading the logs.
//
// A valid manifest can still be out of date, because the broker may have crashed or Apache Kafka, which ignores
// the file, may have used the directory. The manifest is therefore never a reason to remove records. A file
// that disagrees with it is verified against the log or rebuilt.
//
// The functions are pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/storage/segment/log_inventory.h"
#include "lib/base/status.h"

namespace dohle::storage {

inline constexpr std::string_view kLogManifestFile = "dohle-log-manifest";

// The checkpoint entries of one partition. The replica layer collects them from the partitions' lanes.
struct PartitionCheckpoint {
  TopicPartition partition;
  DirectoryId directory_id;  // The manifest does not store it.
  Offset recovery_point;
  // It is set if Log::needs_log_start_checkpoint() is true. If it is below the first segment of the
  // inventory, the records in between are remote.
  std::optional<Offset> log_start_offset;
  std::optional<Offset> high_watermark;
  std::optional<Offset> cleaned_to;  // The offset below which the log is compacted.
  TopicId topic_id = {};             // It is zero if it is unknown.
  LogInventory inventory = {};
  bool compacting = false;  // True if a compaction may replace the segments of the inventory at any time.
};

using LogManifest = std::map<TopicPartition, PartitionCheckpoint>;

std::string EncodeLogManifest(std::span<const PartitionCheckpoint* const> partitions);
// Accepts untrusted input. Returns kDataLoss if it is damaged, and kFailedPrecondition if it has a newer version.
StatusOr<LogManifest> ParseLogManifest(std::string_view bytes);

}  // namespace dohle::storage
