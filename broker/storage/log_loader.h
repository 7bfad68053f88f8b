// Loads a Log from its directory. It completes interrupted compactions, opens the segments, recovers the tail
// after a crash, and rebuilds the producer state and the leader epochs.
//
// With the checkpoints of a log directory, it trusts no single file. It compares the files with the manifest
// (log_manifest.h), and reads the batches only where the two disagree.
//
// It corresponds to Kafka's LogLoader. Kafka scans each segment that has records above the recovery point
// from its beginning, whereas this loader starts scanning at the recovery point.
#pragma once

#include <memory>
#include <string>

#include "broker/storage/files/compaction_state.h"
#include "broker/storage/files/damage.h"
#include "broker/storage/log_config.h"
#include "broker/storage/log_manifest.h"
#include "broker/storage/producers/producer_snapshot_files.h"
#include "broker/storage/segment/leader_epoch_store.h"
#include "broker/storage/segment/log_offsets.h"

namespace dohle::storage {

struct LogOpenOptions {
  env::FileSystem* file_system = nullptr;  // It must outlive the log.
  // The partition's directory, such as "/data/topic-0". Log::Open() requires it to exist.
  std::string directory;
  TopicPartition partition;
  std::shared_ptr<const LogConfig> config;
  Offset log_start_offset{0};  // The value from the checkpoint, or 0 if there is none.
  Offset recovery_point{0};    // The value from the checkpoint, or 0 if there is none.
  // True if the log was closed by a clean shutdown (.kafka_cleanshutdown). Recovery is then skipped.
  bool clean_shutdown = false;
  // True if compaction has reached beyond the recovery point. Recovery then accepts a gap between two
  // segments and does not treat it as a lost tail.
  bool was_cleaned = false;
  // True if the two offsets above come from the checkpoints of a log directory. The loader then compares the
  // files with them, and treats invalid or missing records below the recovery point as damage.
  bool has_checkpoints = false;
  int64_t now_ms = 0;  // The wall time.
  // The log's entry in the manifest, or null. It requires `has_checkpoints` and must outlive the call. Its
  // recovery point must not exceed `recovery_point`. Files that it does not confirm are verified or rebuilt.
  const PartitionCheckpoint* manifest = nullptr;
  std::optional<Offset> cleaned_to;  // The value from the cleaner checkpoint, if there is one.
};

// The parts from which a Log is constructed. They refer to `directory`.
struct LogState {
  std::unique_ptr<PartitionDirectory> directory;
  SegmentList segments{*directory};
  LeaderEpochStore epochs{*directory};
  ProducerSnapshotFiles snapshots{*directory};
  ProducerStates producers;
  LogOffsets offsets{Offset(0)};
  LoadFindings findings;
  int64_t remote_timestamp_ms = INT64_MAX;  // See RemotePrefix::max_timestamp_ms.
  // True if the file `dohle-remote-prefix` must be rewritten or removed.
  bool remote_prefix_outdated = false;
  CompactionState compaction = {};
  bool compaction_estimated = false;  // True if the file for `compaction` is missing or damaged.
};

// Loads the files in `options.directory`. The result has at least one segment. See Log::Open() for the
// errors. Returns kFailedPrecondition if records from before Kafka 0.11 would be discarded. Blocks.
StatusOr<LogState> LoadLog(const LogOpenOptions& options);

}  // namespace dohle::storage
