// ImageBuilder turns the metadata log into a sequence of updates for the publishers. Each update starts from
// the image with which the previous one ended, and contains only committed records.
//
// On the leader, image() includes every appended record, so that new decisions see earlier uncommitted ones.
// Seal() turns these changes into an update, which waits in a queue until it is committed. On other nodes,
// Next() reads only the committed records from the log.
//
// The class is not thread-safe. It must be used inside the lane of the metadata log, and it must not be used
// after a method has returned an error.
#pragma once

#include <deque>
#include <optional>

#include "broker/metadata/log_replay.h"
#include "broker/metadata/quorum/quorum_log.h"

namespace dohle::metadata {

class ImageBuilder {
 public:
  // `log` must outlive this object.
  explicit ImageBuilder(QuorumLog& log) : log_(log) {}

  // Replays the newest snapshot and all later records of the open log. This validates the records and
  // restores the log's control state, which takes effect before it is committed. It must run on an I/O
  // thread. Unless this node is the only voter, the caller must then call Rewind().
  Status Load();
  // Resets image() to the end of the last update that Next() returned, and discards the sealed updates,
  // because the later records may be truncated. If Next() has returned no update since Load() or
  // InstallSnapshot(), it resets image() to the snapshot instead. It must be called whenever this node stops
  // leading.
  void Rewind();
  // Continues from a fetched snapshot, whose state is in `replay`. The next update is a complete image.
  void InstallSnapshot(LogReplay replay);

  // ---- Methods for the leader
  // Applies all records that are in the log, whether or not they are committed.
  Status ReplayToLogEnd();
  // Applies `records`, which were just appended as a batch of `bytes` bytes.
  Status ApplyAppended(const EncodedRecords& records, uint64_t bytes, LeaderEpoch epoch, int64_t now_ms);
  // Applies the control batch that was just appended.
  void ApplyAppendedControl(LeaderEpoch epoch, int64_t now_ms);
  // Ends the current update, so that later records belong to the next one. No transaction may be open. Does
  // nothing if there are no new records, unless the update is a complete image.
  void Seal();

  // Returns the next update if it ends at or below `high_watermark`, and nullopt otherwise. Unless
  // `is_leader` is true, it first reads newly committed records from the log. `leader_high_watermark` is the
  // high watermark of the current leader, if it is known. The first update after Load() or InstallSnapshot()
  // is a complete image. Unless the leader has sealed it, that update is held back until it reaches
  // `leader_high_watermark`, because publishers assume that it contains all committed metadata.
  StatusOr<std::optional<MetadataUpdate>> Next(Offset high_watermark,
                                               std::optional<Offset> leader_high_watermark, bool is_leader);

  const MetadataImage& image() const { return replay_.image(); }
  const MetadataImage& image_before_transaction() const { return replay_.image_before_transaction(); }
  bool in_transaction() const { return replay_.in_transaction(); }
  // Returns the size of the batches that were applied since the last snapshot.
  uint64_t bytes_since_snapshot() const { return bytes_since_snapshot_; }
  void ResetBytesSinceSnapshot() { bytes_since_snapshot_ = 0; }

 private:
  Offset replayed_end() const { return replay_.provenance().end_offset(); }
  // Applies the batches up to `end` or `max_bytes`. It applies at least one, unless that one extends beyond `end`.
  Status ReplayTowards(Offset end, uint64_t max_bytes);

  QuorumLog& log_;
  LogReplay replay_ = LogReplay::ForFullImage();
  // The state of the snapshot that was loaded or fetched, until Next() has returned an update that includes
  // it.
  std::optional<LogReplay> snapshot_;
  ImagePtr last_image_;                // The image of the last update that Next() returned, or null.
  std::deque<MetadataUpdate> sealed_;  // The updates that wait to be committed, oldest first.
  uint64_t bytes_since_snapshot_ = 0;
};

}  // namespace dohle::metadata
