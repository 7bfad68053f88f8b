// Sends the requests of KIP-664. The functions block. Each makes one attempt with fresh metadata, so that the caller
// can repeat a whole sequence of observations with Session::Retry().
#pragma once

#include <string>
#include <vector>

#include "cli/core/session.h"
#include "lib/kafka/client/transaction_admin.h"

namespace dohle::cli {

using kafka::client::OpenTransaction;
using kafka::client::PartitionProducer;
using kafka::client::TransactionInfo;

struct ProducerScope {
  std::vector<std::string> topics;  // If it is empty, all topics that the user may describe are selected.
  std::vector<int32_t> partitions = {};  // If it is empty, all partitions are selected.
  NodeId broker = kNoNode;               // The replica to ask instead of the leader.
  bool read_acls = true;                 // See kafka::client::FindOpenTransactions().
};

// These call the functions of lib/kafka/client/transaction_admin.h.
StatusOr<std::vector<PartitionProducer>> ReadProducers(Session& session, const ProducerScope& scope);
StatusOr<std::vector<OpenTransaction>> ReadOpenTransactions(Session& session, const ProducerScope& scope);
StatusOr<std::vector<TransactionInfo>> ReadTransactions(Session& session,
                                                        const std::vector<int64_t>& producer_ids);

// Returns kNotFound if the coordinator does not know `id`.
StatusOr<TransactionInfo> ReadTransaction(Session& session, const std::string& id);

// Aborts the producer's open transaction in its partition, without the knowledge of any coordinator.
Status WriteAbortMarker(Session& session, const PartitionProducer& producer);

// Makes the coordinator end the transaction and raise the producer's epoch. Returns kUnavailable until it has ended.
Status FenceProducer(Session& session, const TransactionInfo& transaction);

}  // namespace dohle::cli
