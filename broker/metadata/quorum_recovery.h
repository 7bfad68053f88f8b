// Carries out a request to rebuild the metadata quorum (see lib/recovery/messages.h).
//
// The survivor writes one snapshot, which has the RecoveredImage() and names it as the only voter. That file appears
// atomically and replaces the log, so a crash leaves either the old or the new generation. The snapshot is ahead of
// every older log, so all other nodes fetch it, even those that had more records. Each node first copies its old log.
//
// Functions that use a file system block on the disk.
#pragma once

#include <string>

#include "broker/metadata/metadata_log.h"
#include "lib/recovery/messages.h"

namespace dohle::metadata {

// Applies `request` to the log that `options` describes, which must not be open. Does nothing unless the request
// promotes or supersedes this node, so it is safe to call at every start.
Status ApplyRecoveryRequest(const MetadataLogOptions& options, const recovery::Request& request);

// Returns the generation of the metadata log in `log_dir`, or 0 if there is no log.
StatusOr<int64_t> StoredGeneration(env::FileSystem& file_system, const std::string& log_dir);

// Copies the files in `directory` to its subdirectory `before-recovery-GENERATION`, which is never deleted.
Status KeepLogBeforeRecovery(env::FileSystem& file_system, const std::string& directory, int64_t generation);

// Returns the status with which a node stops in order to start again at once. A running node never changes its
// generation, because it would delete the partitions that the new metadata lacks. A start keeps them as stray logs.
Status RestartForRecovery();

}  // namespace dohle::metadata
