// Encodes and parses Kafka's checkpoint files (org.apache.kafka.server.common.CheckpointFile). A checkpoint
// is a text file with a version line ("0"), a line with the number of entries, and one line for each entry.
// An entry maps a partition or a leader epoch to an offset.
//
// The parsers accept untrusted input. If it is malformed, they return kDataLoss with the reason and the line
// number.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/parse_number.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Removes the first line from `text`, and returns it without its line ending.
std::string_view TakeLine(std::string_view& text);

// Reads the text file at `path` and returns the result of `parse`. Returns an empty T if the file does not
// exist, and kDataLoss with the path if it is malformed. Blocks.
template <typename T>
StatusOr<T> ReadOptionalFile(env::FileSystem& file_system, const std::string& path,
                             StatusOr<T> (*parse)(std::string_view)) {
  const StatusOr<std::string> text = file_system.ReadFileToString(path);
  if (absl::IsNotFound(text.status())) return T();
  if (!text.ok()) return text.status();
  StatusOr<T> parsed = parse(*text);
  if (parsed.ok()) return parsed;
  return DataLossError("{}: {}", path, Message(parsed.status()));
}

// The content of recovery-point-offset-checkpoint, log-start-offset-checkpoint, replication-offset-checkpoint
// or cleaner-offset-checkpoint.
using OffsetCheckpoint = std::map<TopicPartition, Offset>;
std::string EncodeOffsetCheckpoint(const OffsetCheckpoint& offsets);
StatusOr<OffsetCheckpoint> ParseOffsetCheckpoint(std::string_view text);
// Reads the checkpoint at `path`. Returns an empty checkpoint if the file is missing or empty. Blocks.
StatusOr<OffsetCheckpoint> ReadOffsetCheckpoint(env::FileSystem& file_system, const std::string& path);
// Returns the offset of `partition`, or nothing if the checkpoint has no entry for it.
std::optional<Offset> OffsetOf(const OffsetCheckpoint& checkpoint, const TopicPartition& partition);

// The first offset of a leader epoch.
struct EpochStart {
  LeaderEpoch epoch;
  Offset start_offset;

  friend bool operator==(const EpochStart&, const EpochStart&) = default;
};
// These functions encode and parse the file leader-epoch-checkpoint.
std::string EncodeEpochCheckpoint(const std::vector<EpochStart>& epochs);
StatusOr<std::vector<EpochStart>> ParseEpochCheckpoint(std::string_view text);

// Replaces the file at `path` by renaming a temporary file. After a crash of the process, the file has either
// its old or its new content. The same holds after a power failure only once the file has been synced.
// Returns the open file, which the caller must sync before closing it.
StatusOr<std::shared_ptr<env::File>> ReplaceFileUnsynced(env::FileSystem& file_system,
                                                         const std::string& path, std::string_view content);

}  // namespace dohle::storage
