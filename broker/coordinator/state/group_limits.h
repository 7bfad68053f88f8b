// Bounds on the work that one request or one background task may cause in the group coordinator. The limits
// on memory are in group_config.h.
#pragma once

#include <cstddef>

namespace dohle::coordinator {

// A request whose arrays have more elements than this in total is refused with INVALID_REQUEST. If the
// response has no top-level error code, it reports the error for the first element and omits the other
// elements.
//
// The server's limit on decoded arrays (kMaxDecodedRequestBytes) is checked earlier and closes the
// connection. It allows at most 524,288 strings or structs, and fewer if they are large, so it often applies
// first.
inline constexpr size_t kMaxGroupRequestElements = 500'000;

// Once a response to DescribeGroups or OffsetFetch needs this much memory, its remaining groups get the error
// COORDINATOR_LOAD_IN_PROGRESS. Clients then request these groups again.
inline constexpr size_t kMaxGroupResponseBytes = size_t{64} << 20;

// An OffsetCommit request whose records are estimated to be larger than this fails before they are built.
// Each record repeats the group id, so the records can be thousands of times larger than the request.
inline constexpr size_t kMaxCommitRecordBytes = size_t{8} << 20;

// Records that need not be atomic are split into writes of about this size, so that each write fits into a
// batch.
inline constexpr size_t kSplitWriteBytes = 16 * 1024;

// Tasks that concern many groups leave the shard's lane after they have written or copied about this much
// data.
inline constexpr size_t kMaxBytesPerTurn = size_t{1} << 20;

// A group keeps at most this many members that have received an id and have not joined with it yet (KIP-394).
inline constexpr size_t kMaxPendingMembers = 10'000;

}  // namespace dohle::coordinator
