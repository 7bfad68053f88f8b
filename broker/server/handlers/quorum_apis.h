// Serves the APIs with which the nodes of the metadata quorum elect a leader (KIP-595, KIP-996), replicate
// the metadata log and its snapshots (KIP-630), and change the set of voters (KIP-853).
#pragma once

#include "broker/metadata/metadata_log.h"
#include "broker/server/api/api_table.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddQuorumApis(ApiTable& table, metadata::MetadataLog& log);

}  // namespace dohle::server
