// TransactionCoordinator serves the transactional ids of a broker (KIP-98, KIP-360, KIP-664, KIP-890). Each
// partition of __transaction_state that the broker leads is a shard (see transaction_shard.h). The responses
// match those of Apache Kafka 4.4.0, with the exceptions in transaction_transitions.h.
//
// A request that arrives while the markers of the previous transaction are being written waits for them. It
// gets CONCURRENT_TRANSACTIONS only after add.partitions.to.txn.retry.backoff.max.ms.
//
// Any request can get the following errors, after which the client retries:
// - COORDINATOR_LOAD_IN_PROGRESS means that the shard is loading, or that no producer id is available.
// - NOT_COORDINATOR means that this broker does not lead the shard's partition, or cannot write to it.
// - COORDINATOR_NOT_AVAILABLE means that a record was not replicated in time, or that memory is exhausted.
// The last two errors do not prove that the request had no effect.
//
// The caller must authorize all requests. The methods may be called on any executor, but not from inside a
// lane. The arguments must outlive the returned task.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/request_origin.h"
#include "broker/coordinator/transaction/shard_producers.h"
#include "broker/coordinator/transaction/transaction_config.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/add_partitions_to_txn_request.h"
#include "lib/kafka/messages/add_partitions_to_txn_response.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::kafka {
struct DescribeTransactionsResponse_TransactionState;
}  // namespace dohle::kafka

namespace dohle::coordinator {

class CommitGate;
class MarkerTransport;
class PartitionLog;
class TopicLookup;
class TransactionRuntime;

// A snapshot of the coordinator's counters for metrics. The totals count from the start of the process.
struct TransactionStats {
  uint64_t commits = 0;
  uint64_t aborts = 0;    // This total includes the timeouts.
  uint64_t timeouts = 0;  // The transactions that the coordinator has aborted because of their timeout.
  size_t transactional_ids = 0;
  size_t open_transactions = 0;        // The transactions that are ongoing or still wait for markers.
  size_t completing_transactions = 0;  // The open transactions that are decided and wait for markers.
  // The time on the wall clock at which the oldest open transaction began, if there is one.
  std::optional<int64_t> oldest_start_ms;
  size_t memory_bytes = 0;
  size_t memory_limit_bytes = 0;
  uint64_t memory_refusals = 0;     // The requests that a memory limit has refused.
  uint64_t unreadable_records = 0;  // The records that were skipped while shards were loaded.
};

class TransactionCoordinator {
 public:
  // The dependencies of the coordinator, which must outlive it. Any thread may call them.
  struct Parts {
    env::Clock& clock;
    env::BlockingPool& blocking_pool;  // The pool on which partitions are replayed.
    PartitionLog& log;
    const TopicLookup& topics;
    MarkerTransport& markers;
    // Returns a producer id that is unique in the cluster.
    std::function<env::Task<StatusOr<ProducerId>>()> next_producer_id;
    // Returns the finalized level of the feature transaction.version. It is called inside lanes.
    std::function<int16_t()> transaction_version;
    // The timers of shard i run on executors[i % executors.size()]. The list must not be empty.
    std::vector<env::Executor*> executors;
    std::shared_ptr<const CommitGate> gate = nullptr;  // If it is null, the coordinator is never paused.
    // Returns the lowest producer id that this cluster has assigned itself. It is positive after the restore of a
    // cluster, and may be null.
    std::function<ProducerId()> first_producer_id = nullptr;
    // Implements TransactionHost::EndOfDoubtfulProducers(). It is called inside lanes, and may be null.
    std::function<ProducerId(PartitionIndex)> end_of_doubtful_producers = nullptr;
  };
  TransactionCoordinator(const TransactionConfig& config, Parts parts);
  // Stop() must have returned, unless the executors no longer run.
  ~TransactionCoordinator();

  // Stops the shards, and waits for the calls to `markers` and `next_producer_id` that are in progress. No
  // request may be in progress. The next coordinator sends the markers that are still missing.
  env::Task<void> Stop();

  // These methods report changes of __transaction_state. They have the same contracts as in GroupCoordinator.
  void OnTopicFound(int32_t partitions);
  void OnElected(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnDeleted(PartitionIndex partition);

  // Returns the partition of __transaction_state that stores the id. Its leader is the id's coordinator.
  PartitionIndex PartitionFor(std::string_view transactional_id) const;

  // Serves a request that has a transactional id. The memory of a new id is charged to `client_address`.
  env::Task<kafka::InitProducerIdResponse> InitProducerId(const kafka::InitProducerIdRequest& request,
                                                          int16_t version, std::string_view client_address);

  // Adds partitions to a transaction, and returns when they are in a replicated record. With `verify_only`, it
  // adds nothing, and returns TRANSACTION_ABORTABLE for each partition that is not in the open transaction.
  // `version` is that of AddPartitionsToTxn. A partition leader on this broker passes 5.
  //
  // The result lists the same topics and partitions in the same order, and borrows the names from
  // `transaction`. If a partition does not exist, it gets UNKNOWN_TOPIC_OR_PARTITION, and the others get
  // OPERATION_NOT_ATTEMPTED.
  env::Task<kafka::AddPartitionsToTxnResponse::AddPartitionsToTxnResult> AddPartitions(
      const kafka::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction& transaction, int16_t version);
  // Adds `offsets_partition`, which is the partition of __consumer_offsets that stores the request's group.
  env::Task<kafka::AddOffsetsToTxnResponse> AddOffsets(const kafka::AddOffsetsToTxnRequest& request,
                                                       int16_t version, PartitionIndex offsets_partition);
  // Returns when the decision is replicated. The markers are written afterwards.
  env::Task<kafka::EndTxnResponse> EndTxn(const kafka::EndTxnRequest& request, int16_t version);

  // These methods report only replicated state, and their results own their strings.
  env::Task<kafka::DescribeTransactionsResponse_TransactionState> Describe(std::string_view transactional_id);
  // Applies all filters of the request except for the pattern. If `may_hold` refuses the size of the response,
  // the response is empty and must not be sent.
  env::Task<kafka::ListTransactionsResponse> List(const kafka::ListTransactionsRequest& request,
                                                  ResponseGate may_hold = nullptr,
                                                  LedPartitions leads = nullptr);

  // Visits every loaded shard. The time that it takes is proportional to the number of open transactions.
  env::Task<TransactionStats> Stats() const;
  // Returns the selected producers of every loaded shard. For kCommitting, the time is proportional to the
  // number of open transactions, and no producer joins the selection while the gate is closed.
  env::Task<std::vector<ShardProducers>> Producers(ProducerSelection selection) const;

 private:
  const std::unique_ptr<TransactionRuntime> runtime_;
};

}  // namespace dohle::coordinator
