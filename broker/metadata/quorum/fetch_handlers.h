// Serves the metadata log and its snapshots to followers and observers (KIP-595, KIP-630). The functions have
// the contract of the QuorumApi methods with the same names, and `member` must outlive the returned task.
#pragma once

#include "broker/metadata/quorum/quorum_member.h"

namespace dohle::metadata {

env::Task<kafka::FetchResponse> HandleFetch(QuorumMember& member, const kafka::FetchRequest& request,
                                            int16_t version);
env::Task<kafka::FetchSnapshotResponse> HandleFetchSnapshot(QuorumMember& member,
                                                            const kafka::FetchSnapshotRequest& request,
                                                            int16_t version);

}  // namespace dohle::metadata
