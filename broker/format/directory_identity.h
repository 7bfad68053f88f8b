// Keeps the meta.properties files of a node usable. That file has no checksum, so each directory also has a
// checksummed copy of it, `meta.properties.copy`, which Apache Kafka ignores. The functions block on the disk.
#pragma once

#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

// Repairs and completes meta.properties in each of `directories`:
//   - A file that is missing, unreadable as an identity, shortened or has flipped bits is restored from the
//     copy. So is one whose cluster id is no longer printable. The restored file may name another node or cluster,
//     which the caller then refuses as usual. Any other difference from the copy counts as a deliberate edit.
//   - A file of the node `node_id` that Apache Kafka accepts is rewritten as version 1 with all ids if necessary.
//     It may lack directory.id (KIP-858), have version 0, or use any syntax of java.util.Properties.
//
// Other files and directories that cannot be read are left for the caller to report. Returns
// kFailedPrecondition if two directories have the same id, or the error of a failed write.
Status RepairMetaProperties(env::Env& env, const std::vector<std::string>& directories, NodeId node_id);

// Updates the copy in each of `directories`. Call it after the directories have been accepted and locked. A
// failure is only logged.
void CopyMetaProperties(env::FileSystem& file_system, const std::vector<std::string>& directories);

}  // namespace dohle
