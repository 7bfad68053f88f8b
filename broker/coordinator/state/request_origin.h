// Declares the information about a client that the server passes to the coordinator together with a request.
#pragma once

#include <functional>
#include <string_view>

#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/append_verification.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

// Identifies the client that sent a request.
struct RequestOrigin {
  std::string_view client_id;    // Empty if the request has no client ID.
  std::string_view client_host;  // The client's address in Java's format, such as "/127.0.0.1".
};

// Returns whether the client is authorized for a topic. An empty function authorizes all topics.
using TopicFilter = std::function<bool(std::string_view topic)>;

// Confirms with the transaction coordinator that the group's partition of __consumer_offsets belongs to the
// producer's transaction (KIP-890), and fills in the evidence for the append. Returns kNone or the error for the
// client. The pointer is valid until the task has ended.
using TransactionCheck = std::function<env::Task<kafka::ErrorCode>(kafka::AppendVerification* verification)>;

// Decides whether a partly built response may stay in memory. The coordinator calls the function on the
// caller's executor before it pauses, and passes the estimated memory of the response so far. If the result
// is false, the coordinator returns an empty response that must not be sent. An empty function allows any
// size.
using ResponseGate = std::function<bool(size_t response_bytes)>;

// Returns whether the metadata names this broker as the leader of a partition of the coordinator's topic. Clients
// expect its content in this broker's lists, so a list fails until that partition is loaded. An empty function names
// none.
using LedPartitions = std::function<bool(PartitionIndex)>;

}  // namespace dohle::coordinator
