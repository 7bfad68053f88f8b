// Measures one Kafka cluster: the lag of its consumer groups, and the throughput and size of its topics.
// The meter must be used on one executor, and its measurements must not overlap.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/env/env.h"
#include "lib/kafka/lag/lag_meter.h"
#include "operator/api/topic.h"
#include "operator/reconcile/topic/group_collector.h"
#include "operator/reconcile/topic/topic_throughput.h"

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
    bool reachable = false;   // False if no broker responded. The rates in records are then unknown.
    bool pages_read = false;  // False if no metrics page was read. The rates in bytes are then unknown.
    bool complete = false;    // False if the cluster or one of its coordinators did not respond.
    // False while some groups may never have been seen, so that the largest lags may be too small. It becomes
    // true with the first complete measurement, or after about a minute if a coordinator stays unavailable.
    bool groups_known = false;
  };

  // `env` and `executor` must outlive the meter.
  ClusterMeter(env::Env& env, env::Executor& executor)
      : env_(env), executor_(executor), lag_meter_(env.clock) {}

  // Updates results(). `client` is null if the cluster is unreachable. The lag then keeps its last known
  // value and the rates are unknown. `metrics_pages` are the addresses of the brokers' metrics pages.
  // Without them, the rates in bytes are unknown.
  env::Task<void> Measure(std::shared_ptr<kafka::client::ClusterClient> client,
                          std::vector<env::Endpoint> metrics_pages);

  const Results& results() const { return results_; }

 private:
  struct Page {
    reconcile::BrokerCounters counters;
    reconcile::BrokerPageInfo info;
  };

  env::Task<Status> RefreshTopicsAndGroups(kafka::client::ClusterClient* client);
  env::Task<void> ReadPage(env::Endpoint endpoint, std::vector<Page>* pages);
  env::Task<void> ReadStoredBytes(kafka::client::ClusterClient* client);

  env::Env& env_;
  env::Executor& executor_;
  reconcile::GroupCollector groups_;
  // Unset until the cluster has responded once.
  std::optional<std::vector<kafka::lag::TopicLeaders>> topics_;
  kafka::lag::LagMeter lag_meter_;
  int measurements_ = 0;
  Results results_;
};

}  // namespace dohle
