// Examines a simulated cluster after the faults have ended. Each public function advances the simulation and
// retries for up to a simulated minute. It returns OK, or the reason why its last attempt failed. The
// functions must be called by the test itself, not from a task of a simulated node.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/transactions/producer.h"
#include "tests/sim/transactions/reader.h"

namespace dohle::sim {

class Inspector {
 public:
  // `cluster` must outlive this object, and the node of `context` must crash before it is destroyed.
  Inspector(Cluster& cluster, const ClientContext& context);

  // Runs `attempt` on the inspector's node until it succeeds.
  Status Retry(const std::function<env::Task<Status>()>& attempt);
  // Waits until no coordinator has an incomplete transaction and every last stable offset has reached its
  // high watermark.
  Status AwaitNoOpenTransactions();
  // Commits a transaction that writes to every tracked partition.
  Status CommitProbe(TransactionalOptions options);
  // Stores the cluster's content in the history, once all replicas have caught up. `compaction` is true if
  // the brokers compact their logs. It also reads every tracked partition with read_committed.
  Status RecordFinalState(bool compaction);

 private:
  env::Task<Status> FindOpenTransaction();
  env::Task<Status> TryCommit(TransactionalProducer* producer);
  env::Task<Status> TryRecordFinalState(bool compaction);
  env::Task<Status> ReadPartition(TopicPartition partition, FinalState* state);
  env::Task<Status> ReadCommitted(TopicPartition partition);
  env::Task<StatusOr<ReplicaState>> ReadReplicaState(size_t node, TopicPartition partition);

  Cluster& cluster_;
  const ClientContext context_;
  Client client_;
  CommittedReader reader_;
  std::vector<std::unique_ptr<Client>> node_clients_;  // Each one talks to a single broker.
  std::vector<std::unique_ptr<TransactionalProducer>> probes_;
};

}  // namespace dohle::sim
