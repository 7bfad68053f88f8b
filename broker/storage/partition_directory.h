// Defines the names of the partition directories in a log directory, and the file partition.metadata, which
// stores the topic id (KIP-516).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

enum class PartitionDirectoryKind {
  kCurrent,  // "topic-0" is a regular log.
  kFuture,   // "topic-0.<32 hex digits>-future" is being moved here from another directory (KIP-113).
  kDelete,   // "topic-0.<32 hex digits>-delete" is waiting to be removed.
  kStray,    // "topic-0.<32 hex digits>-stray" is unknown to the cluster, and is kept for an administrator.
};

struct PartitionDirectoryName {
  TopicPartition partition;
  PartitionDirectoryKind kind = PartitionDirectoryKind::kCurrent;
};

// Parses a directory name, or returns nothing if it is not that of a partition. If the topic name was
// shortened to fit, the result contains the shortened name.
std::optional<PartitionDirectoryName> ParsePartitionDirectoryName(std::string_view name);
// Returns the name of a partition's directory. As in Kafka, the topic name is shortened if the result would
// exceed 255 bytes. `unique` provides the hex digits for all kinds except kCurrent.
std::string PartitionDirectoryNameOf(const TopicPartition& partition, PartitionDirectoryKind kind,
                                     const Uuid& unique);
// Returns the path that the partition directory `path` has after it is renamed to `kind` within its log
// directory.
std::string RenamedPartitionDirectory(const std::string& path, const TopicPartition& partition,
                                      PartitionDirectoryKind kind, const Uuid& unique);

// Returns true if the name of a kFuture directory can contain the whole topic name. Otherwise, the next start
// could not identify the partition of the directory.
bool FitsFutureDirectoryName(const TopicPartition& partition);

std::string EncodePartitionMetadata(const TopicId& topic_id);
StatusOr<TopicId> ParsePartitionMetadata(std::string_view text);
// Reads the topic id in the partition's `directory`. Returns the zero id if the file does not exist, and
// kDataLoss if it is malformed.
StatusOr<TopicId> ReadPartitionMetadata(env::FileSystem& file_system, const std::string& directory);

}  // namespace dohle::storage
