// Sends the requests of KIP-664. The functions block. Each makes one attempt with fresh metadata, so that the caller
// can repeat a whole sequence of observations with Session::Retry().
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cli/core/session.h"

namespace dohle::cli {

// The state of a transactional id at its coordinator.
struct TransactionInfo {
  std::string id;
  NodeId coordinator = kNoNode;
  std::string state;
  int64_t producer_id = -1;
  int32_t producer_epoch = -1;
  int32_t timeout_ms = 0;
  int64_t start_time_ms = -1;           // It is -1 unless a transaction is open.
  std::set<TopicPartition> partitions;  // The partitions to which the coordinator has yet to write a marker.
};

// The state of a producer in one partition.
struct PartitionProducer {
  TopicPartition partition;
  NodeId broker = kNoNode;
  int64_t id = -1;
  int32_t epoch = -1;
  int32_t coordinator_epoch = -1;
  int32_t last_sequence = -1;
  int64_t last_timestamp_ms = -1;
  int64_t start_offset = -1;  // The first offset of the open transaction, or -1.
};

struct ProducerScope {
  std::vector<std::string> topics;  // If it is empty, all topics that the user may describe are selected.
  std::vector<int32_t> partitions = {};  // If it is empty, all partitions are selected.
  NodeId broker = kNoNode;               // The replica to ask instead of the leader.
  bool read_acls = true;                 // ReadOpenTransactions() passes it to CheckTransactionsAreVisible().
};

// Returns the producers, sorted by partition and id.
StatusOr<std::vector<PartitionProducer>> ReadProducers(Session& session, const ProducerScope& scope);

// Returns the transactional ids of `producer_ids`, or all ids if that is empty, in sorted order. It fails unless
// every coordinator responds. The brokers silently omit ids that the user may not describe.
StatusOr<std::vector<TransactionInfo>> ReadTransactions(Session& session,
                                                        const std::vector<int64_t>& producer_ids);

// Returns kPermissionDenied unless the user may describe __transaction_state and all transactional ids. Without
// `read_acls`, it cannot detect an ACL that hides only particular ids.
Status CheckTransactionsAreVisible(Session& session, bool read_acls);

// Returns kNotFound if the coordinator does not know `id`.
StatusOr<TransactionInfo> ReadTransaction(Session& session, const std::string& id);

// Aborts the producer's open transaction in its partition, without the knowledge of any coordinator.
Status WriteAbortMarker(Session& session, const PartitionProducer& producer);

// Makes the coordinator end the transaction and raise the producer's epoch. Returns kUnavailable until it has ended.
Status FenceProducer(Session& session, const TransactionInfo& transaction);

}  // namespace dohle::cli
