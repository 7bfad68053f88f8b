// Applies one Fetch request to its client's fetch session (KIP-227). The corresponding class in Apache Kafka
// is FetchManager. The functions must be called outside of any lane.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/replica/isr/fetch_waiter.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::server {

// From this version on, a Fetch request also carries the broker epoch of a follower (KIP-903).
inline constexpr int16_t kFirstFetchVersionWithReplicaState = 15;

// Returns the replica id of a Fetch request, whose location depends on `version`. It is the broker id of a
// follower, -1 for a consumer, or kafka::kDebuggingReplicaId.
int32_t ReplicaIdOf(const kafka::FetchRequest& request, int16_t version);

// Describes the sender of a Fetch request. The strings borrow from the request.
struct FetchReader {
  NodeId follower = kNoNode;  // The follower's broker id, or kNoNode for a consumer.
  BrokerEpoch broker_epoch{-1};
  std::string_view client_id;
  std::string_view address;  // The IP address of the sender. It borrows from the connection.
  SessionClient client;      // Borrows from the connection.
  bool uses_topic_ids = false;
  bool only_from_leader = true;  // If false, a follower replica may serve the request (KIP-392).
  // The consumer's rack (KIP-392). It is empty if no preferred read replica is to be selected.
  std::string_view rack;
  uint64_t acl_generation = 0;  // The result of AclGeneration() when the handler started.
  // True if the sender is a consumer, and this broker's metadata is stale. Leaders then refuse the fetch, although
  // their change counters have not advanced.
  bool metadata_stale = false;
  bool may_open_session = true;  // See ConnectionInfo::repeats_fetch_epochs.

  // Returns whether the sender is a follower.
  bool follows() const { return follower != kNoNode; }
};

// The long poll of one Fetch request.
//
// Records that are committed while the session's partitions are being read may be counted twice, once by the
// read and once by the notification. The response may therefore fall short of min_bytes by that amount.
struct FetchPoll {
  std::shared_ptr<replica::FetchWaiter> waiter;  // Null if the request does not wait.
  // The listener that the partitions notify. It is `waiter` itself, or the session's listener, which passes
  // the notifications on to `waiter`.
  std::shared_ptr<replica::FetchListener> listener;
  int64_t began_ms = 0;  // The start of the request, on the monotonic clock.
};

// The session that one Fetch request uses.
struct FetchSessionContext {
  std::shared_ptr<FetchSession> session;             // Null if the request has no session.
  bool incremental = false;                          // True if the response omits unchanged partitions.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;  // The top-level error of the response.
  bool repeats_epoch = false;  // True if the error is due to the epoch of the session's previous request.
};

// Looks up the session that an incremental request names, and sets FETCH_SESSION_ID_NOT_FOUND if it does not
// exist or belongs to another client. For a full request, the function removes the client's previous session
// and creates a new one if the client asks for it, the request names a topic, and the cache has room. The
// references must outlive the task.
env::Task<FetchSessionContext> OpenSession(FetchSessionCache& cache, const kafka::FetchRequest& request,
                                           const FetchReader& reader);

// Applies the request to the session and returns the partitions to read. Without a session, these are the
// partitions of the request. The result is empty if the function sets `use.error`. The error is
// INVALID_FETCH_SESSION_EPOCH for an unexpected epoch, and FETCH_SESSION_TOPIC_ID_ERROR if the client
// switches between topic names and ids. If the session has grown too large, the error is
// FETCH_SESSION_ID_NOT_FOUND, and the caller must remove the session. If the request has a session and
// succeeds, the function connects `poll`, which must not be null, to the session's listener. The arguments
// must outlive the task.
//
// The function does not check `use.error`, so the caller must handle an error of OpenSession() first.
env::Task<std::vector<FetchPartitionRequest>> ApplyRequestToSession(FetchSessionContext& use,
                                                                    const kafka::FetchRequest& request,
                                                                    const FetchReader& reader,
                                                                    FetchPoll* poll);

}  // namespace dohle::server
