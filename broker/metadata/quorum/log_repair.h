// LogRepair finds damage in the metadata log or its newest snapshot at start-up, and prepares the directory
// for a repair from the other members of the quorum.
//
// A damaged batch looks like the incomplete write that a power cut leaves, and the storage layer cuts the log
// there. To distinguish them, a node records in the file `committed-offset` how much of its log is both
// committed and synced. Any defect below that offset is damage.
//
// A repair moves the files to the subdirectory `damaged`, so that the node starts with an empty log and
// fetches everything again. A controller has then lost records that it acknowledged, and its vote could elect
// a leader that lacks them. It must not take part in elections until it has caught up with a leader. The file
// `repair-in-progress` preserves this state across restarts.
//
// The class is not thread-safe. All methods except in_progress() and CheckTruncation() block on the disk.
#pragma once

#include <cstdint>
#include <string>

#include "broker/metadata/metadata_log.h"

namespace dohle::metadata {

class LogRepair {
 public:
  // Holds the content of the file `committed-offset`.
  struct Checkpoint {
    Offset committed_offset{0};  // All records below this offset are committed and synced.
    // The size of the voter set when the checkpoint was written, or 0 if the voters were unknown. It is
    // stored here because a damaged log may no longer reveal the voters.
    int64_t voters = 0;
    // The number of those voters that are not this node. It equals `voters` if this node was an observer. A
    // repair starts only if these nodes form a majority, because they must elect a leader without this node.
    int64_t other_voters = 0;
  };

  // `options` must outlive this object.
  explicit LogRepair(const MetadataLogOptions& options);

  // Verifies the stored files and starts a repair if necessary. Call it before the log is opened. Returns
  // kDataLoss, with instructions for the administrator, if there is damage and the other voters cannot elect
  // a leader without this node. No file is changed in that case.
  Status CheckAndPrepare();

  // Returns whether this node must stay out of elections.
  bool in_progress() const { return in_progress_; }
  // Ends the repair. The node must have synced all records that the current leader reported as committed.
  Status Finish();

  // Returns kDataLoss, with instructions for the administrator, if truncating the log to `offset` would
  // remove records that are known to be committed. Only a quorum that has lost its log can ask for that.
  Status CheckTruncation(Offset offset) const;

  // Makes `checkpoint` the current checkpoint and returns true, after which the caller must store it with
  // Write(). Returns false and does nothing if a repair is in progress, or if the offset is not above the current
  // one. After a failed Write(), it accepts the current offset again, so that the write is retried.
  bool Advance(const Checkpoint& checkpoint);
  // Replaces the file `committed-offset` durably with `checkpoint`, which the next start verifies the log
  // against. After an error of the file system, the old file remains valid. Unlike the other methods, this one may
  // run on another thread while the object is in use, but it must not overlap with itself or with Advance().
  Status Write(const Checkpoint& checkpoint);

 private:
  std::string PathOf(std::string_view name) const;
  Status ReadCheckpoint();
  // Returns a description of the first damage, or an empty string.
  StatusOr<std::string> FindDamage() const;
  bool CanFetchAgain() const;
  Status MoveFilesToDamagedDirectory();

  const MetadataLogOptions& options_;
  const std::string directory_;
  Checkpoint checkpoint_;
  bool in_progress_ = false;
  bool last_write_failed_ = false;
};

}  // namespace dohle::metadata
