// Describes a flush, so that the syncs can run without the lane of the log.
#pragma once

#include <algorithm>
#include <cstdint>

#include "lib/base/ids.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Counts the changes to a file or directory, and how many of them are known to be durable.
struct ChangeCount {
  uint64_t made = 0;
  uint64_t synced = 0;

  bool pending() const { return made > synced; }
  void Add() { ++made; }
  void MarkSynced(uint64_t count) { synced = std::max(synced, count); }
};

// Lists the files and directories that must be synced before `offset` can become the recovery point.
//
// The caller runs Execute() on an I/O thread, with or without the lane. If that succeeds, it calls
// Log::MarkFlushed() in the lane. Until then, the data in the plan counts as unflushed and is included in the
// next plan as well.
struct FlushPlan {
  // Converts the result of a sync into its meaning for the log. A sync that was refused, for example because
  // the disk is full, becomes a device failure. See Execute() for the reason.
  static Status ClassifySyncResult(Status synced);

  Offset offset{0};
  uint64_t bytes = 0;
  std::vector<std::shared_ptr<env::File>> files;
  std::vector<std::string> directories;  // The directories whose entries have changed.
  env::FileSystem* file_system = nullptr;
  // The number of truncations and repairs of the log when the plan was made (SegmentList::generation()). If
  // the number has changed since then, the log may hold unsynced records below `offset`, so
  // Log::MarkFlushed() does not advance the recovery point.
  uint64_t generation = 0;
  // The change counts that the plan covers for the log's directory, its parent directory and the leader epoch
  // checkpoint.
  uint64_t directory_changes = 0;
  uint64_t parent_changes = 0;
  uint64_t epoch_changes = 0;

  // Syncs the files and directories. Blocks. Returns kDataLoss if a file cannot be synced, even if the cause
  // is a full disk. The kernel may have dropped the pages that it could not write, and a later sync would
  // succeed without them. Only a recovery can then determine what the disk contains.
  Status Execute() const;
};

}  // namespace dohle::storage
