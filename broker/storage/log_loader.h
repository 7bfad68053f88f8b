// Loads a Log from its directory. It completes interrupted compactions, opens the segments, recovers the tail
// after a crash, and rebuilds the producer state and the leader epochs.
//
// It corresponds to Kafka's LogLoader. Kafka scans each segment that has records above the recovery point
// from its beginning, whereas this loader starts scanning at the recovery point.
#pragma once

#include <vector>

#include "broker/storage/log.h"
#include "broker/storage/segment.h"

namespace dohle::storage {

// This class is an implementation detail of Log. Its methods block.
class LogLoader {
 public:
  // `log` must outlive the loader.
  LogLoader(Log& log, const LogOpenOptions& options) : log_(log), options_(options) {}

  // Implements Log::Open().
  Status Load();
  // Rebuilds the producer state at `end_offset` from the latest snapshot and the batches after it.
  Status LoadProducers(Offset end_offset, int64_t now_ms);

 private:
  Status RemoveTemporaryFiles(std::vector<env::DirectoryEntry>& entries);
  Status FinishSwaps(std::vector<env::DirectoryEntry>& entries);
  Status OpenSegments(const std::vector<env::DirectoryEntry>& entries);
  Status RestoreMissingSegments(const std::vector<env::DirectoryEntry>& entries);
  Status RemoveOrphanedIndexes(const std::vector<env::DirectoryEntry>& entries);
  Status LoadDamageCheckpoint();
  LoadFindings& findings();
  Offset SyncedEnd(size_t segment) const;
  Status RecoverTail();
  Status RecoverActive();
  Status FindLogEnd();
  Status DropAll();
  Status RebuildEpochs();
  Status Replay(Segment& segment, Offset end_offset);
  std::string PathOf(std::string_view name) const;

  Log& log_;
  LogOpenOptions options_;
  bool truncated_ = false;  // True if recovery has removed records.
  bool epochs_loaded_ = false;
};

}  // namespace dohle::storage
