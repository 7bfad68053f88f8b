// Lets a follower of a tiered topic begin its local log in the middle of the partition (KIP-405, KIP-1023).
//
// The follower needs the log start offset, the leader epochs and the producer state up to that point. This
// "starting state" is a storage::RemotePrefix. The follower gets it from its leader, so that a replica can be
// recreated even while the object store is down.
//
// The follower sends ListOffsets with kStartingStateFormat in the tagged field `history_format`, and the
// leader responds in `history`. With the timestamp -2, the follower starts at the leader's local start
// offset. With -1, it also skips the leader's local segments that have been uploaded.
#pragma once

#include <string_view>

#include "broker/replica/partition/partition.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::replica {

inline constexpr std::string_view kStartingStateFormat = "starting-state-1";
// If at most this many bytes of the leader's log have not been uploaded, a new follower copies them from the
// leader. That is quicker than waiting for their upload.
inline constexpr uint64_t kMaxCopiedTailBytes = 1 << 20;
inline constexpr int64_t kMaxUploadWaitMs = 30'000;
inline constexpr int64_t kMaxVerificationStallMs = 10'000;

// Handles one partition of a follower's ListOffsets request for a starting state. It runs on the leader. The
// caller must have checked that the client has CLUSTER_ACTION.
//
// If the follower asks to skip the uploaded segments (timestamp -1), the leader responds with
// OFFSET_NOT_AVAILABLE in two situations:
// - More than kMaxCopiedTailBytes have not been uploaded. If uploads work and enough replicas are in sync,
//   the leader rolls its active segment, and lets the follower wait for the upload for at most
//   kMaxUploadWaitMs.
// - The leader is verifying the uploaded objects, which it does because the follower may replace this
//   replica. If the verification fails or makes no progress for kMaxVerificationStallMs, the follower copies
//   the unverified segments from the leader.
//
// The follower repeats its request, so the function itself never waits. `now_ms` is the wall time.
env::Task<kafka::ListOffsetsResponse::ListOffsetsPartitionResponse> ProvideStartingState(
    Partition& partition, const kafka::ListOffsetsRequest::ListOffsetsPartition& requested, int64_t now_ms);

}  // namespace dohle::replica
