// Finds consumers that still fetch only the partitions that a topic had before it grew. Some clients, such as
// Bytewax and `kcat -C`, list the partitions only once. They miss all records in the new partitions, although
// they show no lag.
//
// The class does no I/O and is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "operator/reconcile/observe/scraping/cluster_sample.h"

namespace dohle::reconcile {

class UnreadPartitions {
 public:
  // Such a consumer is reported only after it has been seen for this long. After a group rebalance, the
  // brokers count both the old and the new consumer of a partition for a while, which can look the same.
  static constexpr absl::Duration kConfirmation = absl::Seconds(20);

  // Returns the message for the Topic's status if some consumer has been missing the new partitions for
  // kConfirmation, and nullopt if it has not been that long yet. Returns "" if there is no such consumer, or
  // if some broker does not know that the topic has grown. `sample` must be complete.
  std::optional<std::string> Check(const ClusterSample& sample, const std::string& topic, int32_t partitions);

 private:
  struct Finding {
    env::MonotonicTime first, last;  // The times of the first and the latest sample that have shown it.
  };

  std::map<std::string, Finding> findings_;  // The keys are topics.
};

}  // namespace dohle::reconcile
