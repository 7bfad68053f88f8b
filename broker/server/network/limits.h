// The limits that protect the server from its clients (architecture, decision 12).
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace dohle::server {

// The maximum number of requests of one connection that are in progress or have an unsent response. The
// server stops reading from a connection that has reached this limit.
inline constexpr size_t kMaxInFlightRequestsPerConnection = 128;

// The maximum number of connections of one listener that may wait on one event loop, either for a free slot
// (max.connections) or for the creation rate (max.connection.creation.rate). Beyond this limit, the server
// closes the oldest waiting connection in the first case, and the newest in the second case.
inline constexpr size_t kMaxWaitingConnections = 128;

// A throttled connection is closed if it has not reached the front of its queue after this time. Its client
// has usually timed out and reconnected by then, so admitting it would waste quota during a connection storm.
inline constexpr absl::Duration kMaxThrottledConnectionWait = absl::Seconds(10);

// The time for which a connection with a continuous stream of requests may occupy its event loop, in microseconds.
inline constexpr int64_t kLongestTurnUs = 1000;

// The maximum size of a read that is then split into frames. The remainder of a larger frame is read directly
// into the frame's buffer.
inline constexpr size_t kReadChunkBytes = 16 * 1024;

// The maximum number of buffers in one gathered write.
inline constexpr size_t kMaxPiecesPerWrite = 64;

// File ranges up to kMaxCopiedSliceBytes are copied into the gathered write instead of being sent with
// sendfile. One batch of responses copies at most kMaxCopiedBytes, because the connection keeps the copies
// until the client reads them.
inline constexpr uint64_t kMaxCopiedSliceBytes = 32 * 1024;
inline constexpr uint64_t kMaxCopiedBytes = 64 * 1024;

// The maximum initial capacity of the buffer for a Fetch response. It holds the headers of about 20 partitions, and
// grows if necessary.
inline constexpr size_t kMaxReservedResponseBytes = 1024;

// A response of at most this size, not counting file slices, waits until the event loop has served its other
// ready requests. The responses of a connection that finish in the meantime are then sent in one write. No
// response is deferred while memory is short.
inline constexpr size_t kMaxDeferredResponseBytes = 2 * 1024;

// The default memory budget of the clients of a broker (queued.max.request.bytes). A separate inter-broker
// listener has a budget of the same size.
inline constexpr int64_t kDefaultMemoryBudgetBytes = int64_t{256} << 20;

// The memory budget of the controller listeners, and of the connections that are known to come from other
// nodes.
inline constexpr int64_t kNodeMemoryBudgetBytes = int64_t{64} << 20;

// The memory budget that all connections share until they have authenticated with SASL.
inline constexpr int64_t kUnauthenticatedMemoryBudgetBytes = int64_t{16} << 20;

// The maximum size of a request before SASL authentication, unless sasl.server.max.receive.size is smaller.
// It is enough for the largest Kerberos tickets, and keeps the memory of such a connection below 64 KiB.
inline constexpr size_t kMaxUnauthenticatedRequestBytes = 48 * 1024;

// A connection is closed if a SASL authentication takes longer or needs more requests than this.
inline constexpr absl::Duration kAuthenticationTimeout = absl::Seconds(15);
inline constexpr int kMaxRequestsPerAuthentication = 16;

// A server with a SASL listener checks its connections for that timeout and for deleted credentials at this
// interval.
inline constexpr absl::Duration kSessionCheckInterval = absl::Seconds(1);

// Every connection may use this much memory, however short memory is.
inline constexpr size_t kMemoryAllowanceBytes = 4 * 1024;

// A connection that holds more memory than this is not read from until its earlier requests are answered.
inline constexpr size_t kMaxConnectionMemoryBytes = size_t{16} << 20;

// An estimate of the memory for the coroutines and the bookkeeping of one request.
inline constexpr size_t kRequestOverheadBytes = 1536;

// The boundaries of the size classes of MemoryBudget. Producers send at most 1 MiB by default.
inline constexpr size_t kMaxSmallRequestBytes = 256 * 1024;
inline constexpr size_t kMaxMediumRequestBytes = size_t{2} << 20;

// The arrays of one decoded request may take this much memory, as kafka::DecodeLimit counts it.
inline constexpr size_t kMaxDecodedRequestBytes = size_t{32} << 20;

// A larger response closes the connection. This limit does not apply to Fetch responses, because their
// records are sent from their files and fetch.max.bytes limits them.
inline constexpr size_t kMaxEncodedResponseBytes = size_t{100} << 20;

// A connection makes progress each time it has transferred the larger of two amounts. One is
// kMinProgressBytes, and the other is the memory that the connection holds divided by
// kProgressStepsPerBuffer.
inline constexpr size_t kMinProgressBytes = 16 * 1024;
inline constexpr size_t kProgressStepsPerBuffer = 32;

// A connection is closed if a request makes no progress for this long. The same applies to responses that
// hold at least kLargeUnreadResponseBytes. Smaller responses may stay unread for connections.max.idle.ms,
// because some consumers do not read from their sockets while the application processes records. If that setting
// is below this timeout, it applies to all responses.
inline constexpr absl::Duration kStallTimeout = absl::Seconds(30);
inline constexpr size_t kLargeUnreadResponseBytes = size_t{1} << 20;

// While other requests wait for memory, a connection may be closed after this long without progress. The
// longer period applies if only requests above kMaxMediumRequestBytes wait.
inline constexpr absl::Duration kStallGrace = absl::Seconds(1);
inline constexpr absl::Duration kLargeRequestStallGrace = absl::Seconds(3);

// The server checks the progress of all connections at this interval.
inline constexpr absl::Duration kProgressCheckInterval = absl::Seconds(5);

// Unless max.connections is set, the listeners of a server together keep at most this many connections. A
// separate inter-broker listener is counted on its own, and may keep the same number again. Above the limit,
// the server closes existing connections to make room for new ones. This bounds the memory of the connections
// themselves and of their allowances.
inline constexpr int64_t kDefaultMaxOpenConnections = 32'768;

// A request of this size can have so many elements that decoding it takes about a millisecond. It is
// therefore decoded on a worker thread, unless it is a Produce or Fetch request. Its handler runs on the
// background executor, except for the APIs that BelongsInBackground() excludes.
inline constexpr size_t kMinLargeRequestBytes = size_t{32} << 10;
// A response counts as large if its handler has charged this much memory, however small the request was. A
// large response is encoded on a worker thread, unless it is a Produce or Fetch response.
inline constexpr size_t kMinLargeResponseBytes = size_t{512} << 10;

}  // namespace dohle::server
