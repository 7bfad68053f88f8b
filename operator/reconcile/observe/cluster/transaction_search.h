// Searches a Cluster for hanging transactions every few seconds, and remembers the result in between.
//
// Use one object for each Cluster. It is not thread-safe, and its tasks must not overlap.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/env/clock.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

class TransactionSearch {
 public:
  // Sets `hanging_transactions` and `transactions_known` in `observation`, whose topology must already be
  // set. If a new search is due, the method first runs it, and waits at most `timeout` for the result. The
  // arguments must outlive the task.
  env::Task<void> Update(KafkaControl* kafka, const ClusterResource* cluster, absl::Duration timeout,
                         env::MonotonicTime now, KafkaObservation* observation);

 private:
  std::vector<kafka::health::HangingTransaction> hanging_;
  env::MonotonicTime next_search_;
  int64_t failed_searches_ = 0;
};

}  // namespace dohle::reconcile
