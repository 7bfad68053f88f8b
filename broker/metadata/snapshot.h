// Reads and writes snapshots of the metadata log (KIP-630). A snapshot file is named `%020d-%010d.checkpoint`
// after its end offset and epoch. It consists of a control batch with the SnapshotHeader, KRaftVersion and
// KRaftVoters records, the batches with the records of the image, and a control batch with the
// SnapshotFooter.
//
// Functions that take a file system block on the disk and must run on an I/O thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/log_replay.h"
#include "lib/env/file_system.h"

namespace dohle::metadata {

std::string SnapshotFileName(const raft::OffsetAndEpoch& id);
// Returns the end offset and the epoch in `name`, or nullopt if it is not the name of a complete snapshot.
std::optional<raft::OffsetAndEpoch> ParseSnapshotFileName(std::string_view name);

struct SnapshotFile {
  raft::OffsetAndEpoch id;
  std::string path;
  uint64_t size_bytes = 0;
};
// Returns the complete snapshots in `directory`, oldest first.
StatusOr<std::vector<SnapshotFile>> ListSnapshots(env::FileSystem& file_system, const std::string& directory);
// Removes the files that an interrupted write, download or deletion left behind (*.part, *.tmp, *.deleted).
// No such operation may be in progress.
Status RemoveUnfinishedSnapshots(env::FileSystem& file_system, const std::string& directory);

// Reads the whole snapshot into the unused `replay`, and sets the replay's provenance to the snapshot's
// position. Returns kDataLoss if the file is damaged or incomplete, and kUnimplemented if a record has an
// unknown type.
Status ReadSnapshot(env::FileSystem& file_system, const SnapshotFile& file, LogReplay* replay);

// Writes `image` as the snapshot of the log up to `id`. The file appears atomically. Does nothing and returns
// OK if the snapshot already exists.
Status WriteSnapshot(env::FileSystem& file_system, const std::string& directory,
                     const raft::OffsetAndEpoch& id, const MetadataImage& image, const ControlState& control,
                     int64_t now_ms);

// Writes `bytes` to `path` atomically. As in Apache Kafka, the file is read-only and accessible only to its
// owner.
Status WriteSnapshotFile(env::FileSystem& file_system, const std::string& path, std::string_view bytes);

// Returns the bytes of a snapshot that contains the framed `records`. `control` is null for
// bootstrap.checkpoint, which has the same format but no voters.
StatusOr<std::string> EncodeSnapshot(LeaderEpoch epoch, const ControlState* control,
                                     int64_t last_timestamp_ms, const std::vector<std::string>& records,
                                     int64_t now_ms);

}  // namespace dohle::metadata
