// Describes producers and transactions, and finds those that hang because no coordinator will end them (KIP-664).
//
// Each function makes one attempt, and fails unless every leader or coordinator that it needs responds. The tasks run on
// the executor of `client`, which must outlive them.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/kafka/client/log_admin.h"

namespace dohle::kafka::client {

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

struct OpenTransaction {
  PartitionProducer producer;
  std::optional<TransactionInfo> owner;  // It is absent if the transaction is hanging.
};

// Returns the producers, sorted by partition and id. The `leader` of a partition may be any of its replicas.
env::Task<StatusOr<std::vector<PartitionProducer>>> DescribeProducers(
    ClusterClient& client, std::vector<PartitionWithLeader> partitions);

// Returns those of `ids` that `coordinator` knows.
env::Task<StatusOr<std::vector<TransactionInfo>>> DescribeTransactions(ClusterClient& client,
                                                                       NodeId coordinator,
                                                                       std::vector<std::string> ids);

// Returns the transactional ids of `producer_ids`, or all ids if that is empty, in sorted order. The brokers silently
// omit ids that the user may not describe.
env::Task<StatusOr<std::vector<TransactionInfo>>> ListTransactions(ClusterClient& client,
                                                                   std::vector<int64_t> producer_ids);

// Returns the transactions in `partitions` that were open both before and after the coordinators were asked. One that
// ends normally in between is therefore not mistaken for a hanging one. Returns kPermissionDenied if one seems to hang,
// but the user may not describe __transaction_state and all transactional ids. Without `read_acls`, it cannot detect an
// ACL that hides only particular ids.
env::Task<StatusOr<std::vector<OpenTransaction>>> FindOpenTransactions(
    ClusterClient& client, std::vector<PartitionWithLeader> partitions, bool read_acls = true);

}  // namespace dohle::kafka::client
