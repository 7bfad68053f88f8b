#include "cli/transaction/hanging.h"

#include <map>

namespace dohle::cli {

StatusOr<std::vector<OpenTransaction>> ReadOpenTransactions(Session& session, const ProducerScope& scope) {
  DOHLE_ASSIGN_OR_RETURN(const auto before, ReadProducers(session, scope));
  std::map<std::pair<TopicPartition, int64_t>, int64_t> start_offsets;
  std::set<int64_t> ids;
  for (const PartitionProducer& producer : before) {
    if (producer.start_offset < 0) continue;
    start_offsets[{producer.partition, producer.id}] = producer.start_offset;
    ids.insert(producer.id);
  }
  std::vector<OpenTransaction> open;
  if (ids.empty()) return open;

  DOHLE_ASSIGN_OR_RETURN(const auto transactions, ReadTransactions(session, {ids.begin(), ids.end()}));
  DOHLE_ASSIGN_OR_RETURN(const auto after, ReadProducers(session, scope));
  bool any_hanging = false;
  for (const PartitionProducer& producer : after) {
    const auto earlier = start_offsets.find({producer.partition, producer.id});
    if (earlier == start_offsets.end() || earlier->second != producer.start_offset) continue;
    open.push_back({producer, std::nullopt});
    // The epochs may differ, because a coordinator raises the epoch before it writes the markers.
    for (const TransactionInfo& transaction : transactions) {
      if (transaction.producer_id == producer.id && transaction.partitions.contains(producer.partition))
        open.back().owner = transaction;
    }
    any_hanging = any_hanging || !open.back().owner;
  }
  if (any_hanging) DOHLE_RETURN_IF_ERROR(CheckTransactionsAreVisible(session, scope.read_acls));
  return open;
}

}  // namespace dohle::cli
