// MetadataStore manages the files in `__cluster_metadata-0`: the log segments, the snapshots and
// quorum-state. It does not interpret metadata records.
//
// This class is not thread-safe. The caller must hold the lane of the metadata log, also while it waits for a
// blocking method that runs on an I/O thread. Errors are reported as by storage::Log.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/algorithm/container.h"
#include "broker/metadata/snapshot.h"
#include "broker/raft/log_view.h"
#include "broker/storage/log.h"
#include "lib/env/file_system.h"
#include "lib/kafka/record_batch.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::metadata {

// The module name in the log messages about the metadata log.
inline constexpr std::string_view kLogModule = "metadata";

// Returns whether `status` is a temporary disk error, which means that the disk is full or read-only. Such an
// error leaves the stored data intact, and the operation may be retried.
bool IsTransientDiskError(const Status& status);

class MetadataStore final : public raft::LogView {
 public:
  MetadataStore(env::FileSystem& file_system, std::string directory)
      : file_system_(file_system), directory_(std::move(directory)) {}

  // Opens the directory, and creates it if necessary. It must run on an I/O thread. Returns kDataLoss if no
  // snapshot covers the records before the start of the log.
  Status Open(const kafka::BrokerSettings& config, int64_t now_ms);

  const std::string& directory() const { return directory_; }
  storage::Log& log() { return *log_; }
  Offset end_offset() const { return log_->log_end_offset(); }
  // Returns whether the log has records that are not synced yet.
  bool unflushed() const { return log_->recovery_point() < log_->log_end_offset(); }

  // These methods implement raft::LogView.
  raft::OffsetAndEpoch End() const override;
  Offset StartOffset() const override { return log_->log_start_offset(); }
  std::optional<raft::OffsetAndEpoch> LatestSnapshot() const override;
  std::optional<raft::OffsetAndEpoch> EarliestSnapshot() const override;
  raft::OffsetAndEpoch EndOffsetForEpoch(LeaderEpoch epoch) const override;

  // Passes each batch whose last offset is in [`from`, `end`) to `sink`. It reads at most `max_bytes`, but
  // always at least one batch, so the range must not be empty. Returns the offset after the last batch that
  // it passed, or `from` if the first batch extends beyond `end`. An error of `sink` ends the read.
  using Sink = std::function<Status(const kafka::RecordBatchView&)>;
  StatusOr<Offset> Read(Offset from, Offset end, uint64_t max_bytes, const Sink& sink);
  // Returns the stored bytes of the batches from offset `from` up to `end`. The last batch may be incomplete
  // because of `max_bytes`.
  StatusOr<std::string> ReadBytes(Offset from, Offset end, uint64_t max_bytes);

  // Reads the newest snapshot into `replay`. Does nothing if there is no snapshot.
  Status ReadLatestSnapshot(LogReplay* replay);
  bool HasSnapshot(const raft::OffsetAndEpoch& id) const { return absl::c_linear_search(snapshots_, id); }
  std::string SnapshotPath(const raft::OffsetAndEpoch& id) const;
  // Registers the snapshot `id`, whose file must already have its final name. Does nothing unless `id` is
  // newer than all known snapshots.
  void AddSnapshot(const raft::OffsetAndEpoch& id);
  // Discards all records and restarts the log at the end of the newest snapshot, which must exist. If the
  // disk is full, a later append creates the segment files. It must run on an I/O thread.
  Status ResetLogToLatestSnapshot();
  // Deletes the snapshots that exceed the retention limits in `config`, and the log segments before the
  // oldest remaining snapshot. The newest snapshot is always kept. `snapshots` must be sorted oldest first.
  // This method blocks on the disk.
  Status DeleteOld(const std::vector<SnapshotFile>& snapshots, const kafka::BrokerSettings& config,
                   Offset high_watermark, int64_t now_ms);

  // These methods read and write the file quorum-state. Both block on the disk. ReadElection() returns the
  // default state if the file does not exist.
  StatusOr<raft::ElectionState> ReadElection();
  Status WriteElection(const raft::ElectionState& state, int16_t kraft_version);

 private:
  Status AlignLogWithSnapshot();

  env::FileSystem& file_system_;
  const std::string directory_;
  std::unique_ptr<storage::Log> log_;
  std::vector<raft::OffsetAndEpoch> snapshots_;  // Sorted in ascending order.
};

}  // namespace dohle::metadata
