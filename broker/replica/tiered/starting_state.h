// Lets a follower of a tiered topic begin its local log in the middle of the partition (KIP-405, KIP-1023).
//
// The follower needs the log start offset, the leader epochs and the producer state up to that point, which
// together form a storage::RemotePrefix. It gets them from its leader, so that a replica can be rebuilt while
// the store is down. It sends ListOffsets with kStartingStateFormat in the tagged field `history_format`, and
// the leader responds in `history`. The timestamp -2 selects the leader's local start offset, and -1 also
// skips the local segments that have been uploaded.
#pragma once

#include <string_view>

#include "broker/replica/partition/partition.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::replica {

inline constexpr std::string_view kStartingStateFormat = "starting-state-1";
// The leader lets a follower copy a tail of up to this size, which is quicker than an upload.
inline constexpr uint64_t kMaxCopiedTailBytes = 1 << 20;
inline constexpr int64_t kMaxUploadWaitMs = 30'000;
inline constexpr int64_t kMaxVerificationStallMs = 10'000;

// Responds to one partition of such a request on the leader. The caller has checked that the client has
// CLUSTER_ACTION.
//
// For the timestamp -1, the leader rolls a larger tail, provided that uploads work and enough replicas are in
// sync. It then responds with OFFSET_NOT_AVAILABLE until the tail is uploaded, but for at most
// kMaxUploadWaitMs. It responds in the same way while it verifies the objects of its uploaded segments, because the
// follower may replace this replica. The follower copies the segments whose verification has failed, or has not
// advanced for kMaxVerificationStallMs.
//
// The follower repeats its request, so the function itself never waits. `now_ms` is the wall time.
env::Task<kafka::ListOffsetsResponse::ListOffsetsPartitionResponse> ProvideStartingState(
    Partition& partition, const kafka::ListOffsetsRequest::ListOffsetsPartition& requested, int64_t now_ms);

}  // namespace dohle::replica
