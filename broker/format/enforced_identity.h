// Implements dohle.cluster.id.enforced, with which the operator keeps a node from running on the wrong
// volumes.
#pragma once

#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle {

// Returns kFailedPrecondition with the message of lib/kafka/foreign_directory.h if one of `directories`
// belongs to another cluster or node. No file changes in that case.
//
// As an exception, if no directory holds a partition or a metadata record, the node has never joined that
// cluster. The directories are then returned to the unformatted state. This function blocks.
Status EnforceIdentity(env::FileSystem& file_system, const std::vector<std::string>& directories,
                       const std::string& cluster_id, NodeId node_id);

}  // namespace dohle
