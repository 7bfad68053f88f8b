// Compares the files of the metadata log with the state in the progress file at start-up (see progress_file.h).
// Nothing here changes a file.
#pragma once

#include <optional>
#include <string>

#include "broker/raft/types.h"
#include "lib/env/file_system.h"

namespace dohle::metadata {

struct LogInspection {
  bool empty = true;   // True if there is no replicated record, either in a segment or in a snapshot.
  std::string damage;  // Describes the first damage, or is empty.
  // Describes a defect that `synced` does not prove to be damage, but that an interrupted write is unlikely to cause:
  // a wrong epoch, or a bad batch that other batches follow. It is empty if there is no such defect.
  std::string suspicion;
};

// Verifies the newest snapshot and all segments in `directory`, which need not exist. The log is damaged unless
// it is intact up to `synced`. That argument is nullopt if there is no progress file. This function blocks, and
// returns only errors of the file system.
StatusOr<LogInspection> InspectLog(env::FileSystem& file_system, const std::string& directory,
                                   std::optional<raft::OffsetAndEpoch> synced);

// Returns the election state with which the voter `local` starts. `stored` comes from quorum-state, which has no
// checksum, and `copy` comes from the progress file. `stored` is ahead if it is damaged or if Apache Kafka has
// used the directory since. The result keeps its epoch and its vote, which is safe in both cases, but not its
// leader.
raft::ElectionState ReconcileElection(const raft::ElectionState& stored, const raft::ElectionState& copy,
                                      const raft::ReplicaKey& local);

}  // namespace dohle::metadata
