// Measures one Kafka cluster: the lag of its consumer groups, and the throughput and size of its topics.
// The meter must be used on one executor, and its measurements must not overlap.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "lib/base/status.h"
#include "lib/base/string_map.h"
#include "lib/env/env.h"
#include "lib/kafka/lag/group_collector.h"
#include "lib/kafka/lag/lag_meter.h"
#include "operator/api/topic.h"
#include "operator/reconcile/controllers/topic/topic_throughput.h"

namespace dohle {

class ClusterMeter {
 public:
  // The results of the latest measurement.
  struct Results {
    std::shared_ptr<const kafka::lag::LagSnapshot> lag;    // Null until the cluster has responded once.
    StringMap<std::optional<api::TopicLag>> largest_lags;  // See reconcile::LargestLags().
    reconcile::TopicThroughput throughput;
    // The size of all replicas of each topic. It is empty if the sizes cannot be read.
    StringMap<int64_t> stored_bytes;
    StringMap<api::TieredBytes> tiered_bytes;  // The tiered topics whose sizes are known.
    bool reachable = false;   // False if no broker responded. The rates in records are then unknown.
    bool pages_read = false;  // False if no metrics page was read. The rates in bytes are then unknown.
    bool complete = false;    // False if the cluster or one of its coordinators did not respond.
    // False while some groups may never have been seen, so that the largest lags may be too small. It becomes
    // true with the first complete measurement, or after about a minute if a coordinator stays unavailable.
    bool groups_known = false;
    bool expired = false;  // See ExpireAfter().
  };

  // `clock` must outlive the meter.
  explicit ClusterMeter(const env::Clock& clock) : clock_(clock), lag_meter_(clock) {}

  // Updates results(). `client` is null if the cluster is unreachable. The lag then keeps its last known
  // value and the rates are unknown. `sample` must be new and not null. If it has no brokers, the rates in
  // bytes are unknown. `admit` receives the memory that the lags need. After an error, no group is measured.
  env::Task<void> Measure(std::shared_ptr<kafka::client::ClusterClient> client, reconcile::SampleRef sample,
                          std::function<Status(size_t bytes)> admit);
  // If the results are older than `max_age`, the largest lags and the rates are unknown until the next measurement.
  void ExpireAfter(absl::Duration max_age);
  // Returns true if there was exactly one measurement, so that the next one yields the first rates.
  bool AwaitsRates() const { return measurements_ == 1; }

  const Results& results() const { return results_; }

 private:
  env::Task<void> ReadStoredBytes(kafka::client::ClusterClient* client);

  const env::Clock& clock_;
  kafka::lag::GroupCollector groups_;
  // Unset until the cluster has responded once.
  std::optional<std::vector<kafka::lag::TopicLeaders>> topics_;
  kafka::lag::LagMeter lag_meter_;
  int64_t measurements_ = 0;
  env::MonotonicTime measured_at_;
  Results results_;
};

}  // namespace dohle
