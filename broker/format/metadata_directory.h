// Opens the directory of the metadata log. It is either one of log.dirs, or a separate metadata.log.dir that
// holds no partitions. The layout is the same as Apache Kafka's.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle {

// Returns all directories that must be formatted: a separate metadata directory, if any, and then log.dirs.
std::vector<std::string> StorageDirectories(const server::BrokerConfig& config);

struct MetadataDirectory {
  storage::MetaProperties properties;
  // The lock is null if the directory is one of log.dirs, which have their own locks.
  std::unique_ptr<env::FileLock> lock;
};

// Reads the identity of the metadata directory and locks it if it is separate. This function blocks, and
// `file_system` must outlive the result.
//
// Returns kFailedPrecondition if the directory is in use, if it belongs to another node or to another cluster
// than log.dirs, or if a log directory holds a second metadata log. With the wrong metadata, the broker would
// regard its partitions as stray. The only voter of a quorum also gets this error if it has partitions but no
// metadata log.
StatusOr<MetadataDirectory> OpenMetadataDirectory(env::FileSystem& file_system,
                                                  const server::LoadedConfig& loaded);

}  // namespace dohle
