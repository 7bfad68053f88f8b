// How one Fetch takes part in its client's session (KIP-227, FetchManager of Kafka).
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/replica/fetch_waiter.h"
#include "broker/server/fetch_session.h"
#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::kafka {
struct FetchRequest;
}  // namespace dohle::kafka

namespace dohle::server {

// Who asks.
struct FetchReader {
  NodeId follower = kNoNode;  // kNoNode: a consumer
  BrokerEpoch broker_epoch{-1};
  std::string_view client_id;
  bool uses_topic_ids = false;
  bool only_from_leader = true;
  std::string_view rack;  // "": it reads from the leader

  bool follows() const { return follower != kNoNode; }
};

// Who waits, and who is to be told by the partitions: himself, or his session for him. What is committed
// while the partitions of a session are looked at counts twice: an answer may have so much less than
// min_bytes.
struct FetchPoll {
  std::shared_ptr<replica::FetchWaiter> waiter;  // null: nobody waits
  std::shared_ptr<replica::FetchListener> listener;
  int64_t began_ms = 0;  // monotonic
};

struct SessionUse {
  std::shared_ptr<FetchSession> session;             // null: none
  bool incremental = false;                          // the answer leaves out what hasn't changed
  kafka::ErrorCode error = kafka::ErrorCode::kNone;  // of the whole request
};

// Finds the session that the request names, or makes the one that it asks for.
env::Task<SessionUse> OpenSession(FetchSessionCache& cache, const kafka::FetchRequest& request,
                                  const FetchReader& reader);

// Applies the request to the session and returns the partitions to read. The result is empty if the function
// sets `use.error`. From then on, `poll` is notified of changes. If the session has grown too large, the
// error is FETCH_SESSION_ID_NOT_FOUND, and the caller must remove the session. The references must outlive
// the task.
env::Task<std::vector<FetchPartitionRequest>> ThroughSession(SessionUse& use,
                                                             const kafka::FetchRequest& request,
                                                             const FetchReader& reader, FetchPoll* poll);

}  // namespace dohle::server
