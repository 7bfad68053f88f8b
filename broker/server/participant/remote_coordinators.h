// RemoteCoordinators sends AddPartitionsToTxn to the transaction coordinators on other brokers, which may run
// Dohle or Apache Kafka (KIP-890). It opens a connection when it first needs one. A few requests may be in flight
// on each connection, and the transactions that have to wait are then sent together.
#pragma once

#include <memory>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/batch_queue.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/add_partitions_to_txn_request.h"
#include "lib/kafka/messages/add_partitions_to_txn_response.h"

namespace dohle::server {

using TransactionPartitions = kafka::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction;
// One error code for each partition of a TransactionPartitions, in the order of its topics and partitions.
using PartitionErrors = std::vector<kafka::ErrorCode>;

// Returns `error` for every partition of `transaction`.
PartitionErrors SameErrorForAll(const TransactionPartitions& transaction, kafka::ErrorCode error);
// Returns the errors that `result` reports for `transaction`. A partition that it omits gets NETWORK_EXCEPTION.
PartitionErrors ErrorsInResult(const TransactionPartitions& transaction,
                               const kafka::AddPartitionsToTxnResponse::AddPartitionsToTxnResult& result);

class RemoteCoordinators {
 public:
  // `node_id` is this broker. The connections run on `executor`. The references must outlive this object.
  RemoteCoordinators(NodeId node_id, env::Transport& transport, env::Executor& executor);

  // Sends `transaction` to `broker` at `endpoint`. All partitions get NETWORK_EXCEPTION if no response arrives
  // within five seconds, or after Stop(). It may be called on any executor. `transaction` must outlive the task.
  env::Task<PartitionErrors> Send(NodeId broker, env::Endpoint endpoint,
                                  const TransactionPartitions& transaction);

  // Closes the connections permanently, and waits for the requests in flight. It must run on `executor`.
  env::Task<void> Stop();

 private:
  // A call of Send(), which blocks a client's connection.
  struct Call {
    TransactionPartitions transaction;  // It owns its strings, because the caller may stop waiting.
    std::shared_ptr<env::OneShot<PartitionErrors>> done;
    void Fail() const { done->Set(SameErrorForAll(transaction, kafka::ErrorCode::kNetworkException)); }
  };
  static env::Task<Status> SendNextRequest(kafka::client::NodeClient& client, std::deque<Call>& waiting);

  kafka::client::BatchQueue<Call> queue_;
};

}  // namespace dohle::server
