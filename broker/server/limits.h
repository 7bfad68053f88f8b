// Every bound that protects the server from its clients, in one place (architecture, decision 12).
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace dohle::server {

// Requests of one connection that are being served or whose answers wait to be written. Past that the
// connection is not read from.
inline constexpr size_t kMostExchangesPerConnection = 128;

// Connections of one listener that wait on one event loop: for others to leave (max.connections), or for
// their turn (max.connection.creation.rate). Who comes after them is refused.
inline constexpr size_t kMostWaitingConnections = 128;

// For how long at most a connection waits until it is the first of those that came too fast. By then clients
// have given up, as a rule, and come again: turns of theirs would be wasted for as long as a rush lasts.
inline constexpr absl::Duration kLongestWaitForTurn = absl::Seconds(10);

// How long a connection may keep its event loop to itself while it has more and more to read, in µs.
inline constexpr int64_t kLongestTurnUs = 1000;

// What one read takes in at most before frames are cut out of it. Larger frames are read straight into their
// buffer.
inline constexpr size_t kReadChunkBytes = 16 * 1024;

// Pieces that one gathered write takes at most.
inline constexpr size_t kMostPiecesPerWrite = 64;

// Records that are fewer bytes are copied into that write rather than sent from their file: up to so many in
// all, which a connection keeps while its client doesn't read.
inline constexpr uint64_t kMostCopiedSliceBytes = 32 * 1024;
inline constexpr uint64_t kMostCopiedBytes = 64 * 1024;

// Reserved at once for an answer; longer ones grow.
inline constexpr size_t kMostReservedAnswerBytes = 16 * 1024;

// The default memory budget of the clients of a broker (queued.max.request.bytes). A separate inter-broker
// listener has a budget of the same size.
inline constexpr int64_t kDefaultMemoryBudgetBytes = int64_t{256} << 20;

// The memory budget of the controller listeners, and of the connections that are known to come from other
// nodes.
inline constexpr int64_t kNodeMemoryBudgetBytes = int64_t{64} << 20;

// Every connection may use this much memory, however short memory is.
inline constexpr size_t kMemoryAllowanceBytes = 4 * 1024;

// A connection that holds more memory than this is not read from until its earlier requests are answered.
inline constexpr size_t kMaxConnectionMemoryBytes = size_t{16} << 20;

// This estimates the memory of the coroutines and the bookkeeping of one request.
inline constexpr size_t kRequestOverheadBytes = 1536;

// These are the boundaries of the size classes of MemoryBudget. Producers send at most 1 MiB by default.
inline constexpr size_t kMaxSmallRequestBytes = 256 * 1024;
inline constexpr size_t kMaxMediumRequestBytes = size_t{2} << 20;

// The arrays of one decoded request may take this much memory, as kafka::DecodeLimit counts it.
inline constexpr size_t kMaxDecodedRequestBytes = size_t{32} << 20;

// A larger response closes the connection. The records of a Fetch response are not counted, because they are
// sent from their files and fetch.max.bytes limits them.
inline constexpr size_t kMaxEncodedResponseBytes = size_t{100} << 20;

// A connection makes progress whenever it has transferred kMinProgressBytes, and also the memory that it
// holds divided by kProgressStepsPerBuffer.
inline constexpr size_t kMinProgressBytes = 16 * 1024;
inline constexpr size_t kProgressStepsPerBuffer = 32;

// A connection is closed if a request makes no progress for this long. The same applies to responses that
// hold at least kLargeUnreadResponseBytes. Smaller responses may stay unread for connections.max.idle.ms,
// because some consumers do not read from their sockets while the application processes records.
inline constexpr absl::Duration kStallTimeout = absl::Seconds(30);
inline constexpr size_t kLargeUnreadResponseBytes = size_t{1} << 20;

// While other requests wait for memory, a connection may be closed after this long without progress. The
// longer period applies if only requests above kMaxMediumRequestBytes wait.
inline constexpr absl::Duration kStallGrace = absl::Seconds(1);
inline constexpr absl::Duration kLargeRequestStallGrace = absl::Seconds(3);

// The server checks the progress of all connections at this interval.
inline constexpr absl::Duration kProgressCheckInterval = absl::Seconds(5);

// Unless max.connections is set, a group of listeners keeps at most this many connections. This bounds the
// memory of the connections themselves and of their allowances.
inline constexpr int64_t kDefaultMaxOpenConnections = 32'768;

// These limits apply to one fetch session, to all sessions if a consumer asks for more memory, and to all
// sessions if a follower asks for more. A client whose session does not fit sends full Fetch requests.
inline constexpr int64_t kMaxFetchSessionBytes = int64_t{32} << 20;
inline constexpr int64_t kMaxConsumerFetchSessionsBytes = int64_t{64} << 20;
inline constexpr int64_t kMaxFetchSessionsBytes = int64_t{96} << 20;

// Client software names and versions kept for the metrics and logs are cut to this length.
inline constexpr size_t kMostClientSoftwareChars = 100;

}  // namespace dohle::server
