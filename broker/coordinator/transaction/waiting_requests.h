// WaitingTransactionRequests holds the requests of a shard that cannot be decided until the previous
// transaction of their id is complete. The class is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/effects.h"
#include "broker/coordinator/transaction/transaction_transitions.h"

namespace dohle::coordinator {

// A request together with everything that is needed to decide it later. It owns its data.
struct TransactionCall {
  std::string transactional_id;
  TransactionRequest request;
  std::string client_address;  // The memory of a new id is charged to this address.
  // A new producer id. It is set only when the call is repeated after TransactionResult::needs_producer_id.
  ProducerId unused_producer_id = kNoProducerId;
};

class WaitingTransactionRequests {
 public:
  // This limit bounds the work that the completion of one transaction causes.
  static constexpr size_t kMaxPerId = 256;

  struct Waiting {
    RequestId request = 0;
    env::MonotonicTime deadline;
    TransactionCall call;
  };

  // Adds `waiting` and returns true, unless too many requests wait for its id. A request with a higher
  // RequestId must not have an earlier deadline.
  bool Add(Waiting waiting);
  // Removes and returns the requests of one id, in the order of their arrival.
  std::vector<Waiting> Take(std::string_view transactional_id);
  // Removes and returns the oldest request if its deadline has passed.
  std::optional<RequestId> TakeExpired(env::MonotonicTime now);
  // Returns the earliest deadline, or MonotonicTime::Max() if no request is waiting.
  env::MonotonicTime NextDeadline() const;

 private:
  std::map<RequestId, Waiting> by_request_;
  std::map<std::string, std::vector<RequestId>, std::less<>> by_id_;
};

}  // namespace dohle::coordinator
