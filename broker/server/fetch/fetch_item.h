// The state of one partition while a Fetch request is served, and its conversion to a part of the response.
// The functions do no I/O, and may be called on any thread.
#pragma once

#include <memory>

#include "broker/replica/partition/partition.h"
#include "broker/server/fetch/fetch_session.h"
#include "broker/server/fetch/fetch_session_use.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/fetch_response.h"

namespace dohle::server {

struct FetchItem {
  FetchPartitionRequest request;
  std::shared_ptr<replica::Partition> partition;  // Null if this broker has no replica of the partition.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  replica::FetchedPartition fetched;
  NodeId read_from = kNoNode;  // The preferred read replica, if it is another broker.
};

// Returns whether reading the partition again could give a different result. `item.partition` must
// not be null.
bool MayHaveChanged(const FetchItem& item);

// Returns whether the session may treat the partition as idle until it changes. The read must have reached
// the end of the partition without an error. The result is always false for rack-aware consumers, because
// their preferred read replica depends on the state of other brokers.
bool MayBecomeIdle(const FetchItem& item, const FetchReader& reader);

// Returns the summary from which the session decides whether an incremental response must include `item`.
FetchPartitionSummary Summarize(const FetchItem& item);

// Appends the result for `item` to `response`, and moves the records out of `item`. If `read_committed` is
// true, the result lists the aborted transactions.
void AddToResponse(FetchItem& item, bool read_committed, kafka::FetchResponse* response);

}  // namespace dohle::server
