#include "operator/reconcile/observe/cluster/transaction_search.h"

#include <algorithm>
#include <utility>

#include "lib/env/with_timeout.h"
#include "operator/reconcile/common/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

constexpr absl::Duration kTransactionSearchInterval = absl::Seconds(10);
// A search fails whenever a leader or a coordinator moves, so the previous result stays valid for this many failures.
constexpr int kMaxFailedTransactionSearches = 5;

bool HasRespondingLeader(const Topology& topology, const PartitionInfo& partition) {
  const BrokerInfo* leader = FindBroker(topology, partition.leader);
  return leader != nullptr && !leader->fenced && !leader->silent;
}

std::vector<kafka::client::PartitionWithLeader> ServedPartitions(const Topology& topology) {
  std::vector<kafka::client::PartitionWithLeader> partitions;
  for (const PartitionInfo& partition : topology.partitions) {
    if (HasRespondingLeader(topology, partition))
      partitions.push_back({topology.topics[partition.topic].name, partition.index, partition.leader});
  }
  return partitions;
}

// Returns true if `name` exists, but ServedPartitions() leaves it out.
bool IsUnsearched(const Topology& topology, const TopicPartition& name) {
  return std::ranges::any_of(topology.partitions, [&](const PartitionInfo& partition) {
    return partition.index == name.partition.value() && topology.topics[partition.topic].name == name.topic &&
           !HasRespondingLeader(topology, partition);
  });
}

}  // namespace

env::Task<void> TransactionSearch::Update(KafkaControl* kafka, const ClusterResource* cluster,
                                          absl::Duration timeout, env::MonotonicTime now,
                                          KafkaObservation* observation) {
  // If the operator has just started and the stored status reports a hanging transaction, the result counts
  // as unknown until a search succeeds. Only a successful search can show that the transaction has ended.
  const int64_t* reported = cluster->status.hanging_transactions.get();
  if (next_search_ == env::MonotonicTime() && reported != nullptr && *reported > 0)
    failed_searches_ = kMaxFailedTransactionSearches + 1;
  if ((now >= next_search_ || !hanging_.empty()) && observation->observe_status.ok()) {
    next_search_ = now + kTransactionSearchInterval;
    const Topology& topology = observation->topology;
    auto search = kafka->FindHangingTransactions(observation->bootstrap, ServedPartitions(topology));
    const auto found = co_await env::WithTimeout(timeout, std::move(search));
    failed_searches_ = found.ok() ? 0 : failed_searches_ + 1;
    if (found.ok()) {
      // The search skips partitions whose leader does not respond. The hanging transactions that were found
      // there earlier stay in the list, because nothing shows that they have ended.
      std::erase_if(hanging_, [&](const auto& each) { return !IsUnsearched(topology, each.partition); });
      hanging_.insert(hanging_.end(), found->begin(), found->end());
    }
  }
  observation->hanging_transactions = hanging_;
  observation->transactions_known = failed_searches_ <= kMaxFailedTransactionSearches;
}

}  // namespace dohle::reconcile
