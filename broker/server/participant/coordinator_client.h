// Lets a partition's leader ask the coordinator of a transactional id, wherever that coordinator runs.
#pragma once

#include <string>

#include "broker/metadata/publisher.h"
#include "lib/env/env.h"
#include "lib/kafka/client/batch_queue.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/add_partitions_to_txn_request.h"
#include "lib/kafka/messages/add_partitions_to_txn_response.h"

namespace dohle::coordinator {
class TransactionCoordinator;
}

namespace dohle::server {

using TransactionPartitions = kafka::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction;
// One error code for each partition of a TransactionPartitions, in the order of its topics and partitions.
using PartitionErrors = std::vector<kafka::ErrorCode>;

// Returns `error` for every partition of `transaction`.
PartitionErrors SameErrorForAll(const TransactionPartitions& transaction, kafka::ErrorCode error);

// The methods may be called on any executor, but not from inside a lane.
class CoordinatorClient {
 public:
  struct Reply {
    PartitionErrors errors;
    int32_t coordinator_epoch = -1;  // The coordinator's epoch according to this broker's metadata.
  };

  virtual ~CoordinatorClient() = default;
  // Adds the partitions to the transaction, or only verifies them. `transaction` must outlive the task. Besides
  // the errors of AddPartitionsToTxn, a partition can get NETWORK_EXCEPTION.
  virtual env::Task<Reply> AddPartitions(const TransactionPartitions& transaction) = 0;
};

// Finds the coordinator in the metadata. It calls this broker's own coordinator directly, and the others over the
// inter-broker listener. Those may run Dohle or Apache Kafka (KIP-890). A few requests may be in flight on each
// connection, and the transactions that have to wait are then sent together.
class RoutingCoordinatorClient : public CoordinatorClient, public metadata::MetadataPublisher {
 public:
  // The transport of `env` must reach `listener` on the other brokers. The references must outlive this object.
  RoutingCoordinatorClient(NodeId node_id, std::string listener, const metadata::MetadataCache& metadata,
                           coordinator::TransactionCoordinator& local, env::Env& env);

  env::Task<Reply> AddPartitions(const TransactionPartitions& transaction) override;
  std::string_view name() const override { return "transaction verifications"; }
  // Fails the calls to fenced brokers, and closes their connections, which a power cut may have ended unnoticed.
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;
  // Fails all current and later calls to other brokers. It must run on the environment's first executor.
  env::Task<void> Stop() { return queue_.Stop(); }

 private:
  // A call of Send(), which blocks a client's connection.
  struct Call {
    TransactionPartitions transaction;  // It owns its strings, because the caller may stop waiting.
    std::shared_ptr<env::OneShot<PartitionErrors>> done;
    void Fail() const { done->Set(SameErrorForAll(transaction, kafka::ErrorCode::kNetworkException)); }
  };

  // Sends `transaction` to `broker` at `endpoint`. All partitions get NETWORK_EXCEPTION if no response arrives
  // within five seconds, or after Stop(). It may be called on any executor. `transaction` must outlive the task.
  env::Task<PartitionErrors> Send(NodeId broker, env::Endpoint endpoint,
                                  const TransactionPartitions& transaction);
  static env::Task<Status> SendNextRequest(kafka::client::NodeClient& client, std::deque<Call>& waiting);

  const NodeId node_id_;
  const std::string listener_;
  const metadata::MetadataCache& metadata_;
  coordinator::TransactionCoordinator& local_;
  kafka::client::BatchQueue<Call> queue_;
};

}  // namespace dohle::server
