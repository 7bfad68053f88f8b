// Collector observes the cluster for any number of browser tabs. It works only while a tab asks for
// snapshots.
//
// The health, the lag, the link and the operator's status are collected independently, so a frozen broker or an
// unreachable API server delays only its own part. A part that is too old is null in the snapshot, which the
// page shows as unknown.
//
// The class must be used on the first executor, and it must outlive the tasks of that executor.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "cli/core/target.h"
#include "cli/ui/record_sample.h"
#include "lib/env/env.h"
#include "lib/kafka/health/health.h"
#include "lib/kafka/health/observer.h"
#include "lib/kafka/lag/cluster_lag.h"

namespace dohle::ui {

class Collector {
 public:
  // `api` is empty if no operator manages the cluster, and `registry` is null if records are not decoded. `env` must
  // outlive this object.
  Collector(env::Env& env, kafka::health::Deployment deployment, std::optional<cli::ClusterApi> api,
            std::unique_ptr<decode::RegistryClient> registry);

  // Provides the way to the brokers, or the error that the page shows until there is one. It must not be
  // called again after it has received a way.
  void SetAccess(const StatusOr<cli::Access>& access);

  // Returns the snapshot as JSON. It starts to refresh the parts that are due, and waits briefly for them.
  env::Task<std::string> Snapshot();
  // Returns the result of SampleRecords(), or that of ErrorJson(). Only a few calls may be in progress.
  env::Task<std::string> Records(RecordQuery query);
  // Returns GroupDetailsJson() for the latest measurement of the lag, or the result of ErrorJson().
  env::Task<std::string> Group(std::string id);

 private:
  struct Part {
    env::Task<std::string> (Collector::*collect)();
    bool running = false;
    env::MonotonicTime due = {};
    // The start and the end of the collection that has produced `json`.
    env::MonotonicTime began = {};
    env::MonotonicTime ended = {};
    std::string json = {};
  };

  env::Task<void> Refresh(Part* part);
  std::string JsonOf(const Part& part) const;
  env::Task<std::string> CollectCluster();
  env::Task<std::string> CollectLag();
  env::Task<std::string> CollectLink();
  env::Task<std::string> CollectOperator();

  env::Env& env_;
  const env::MonotonicTime started_;
  const kafka::health::Deployment deployment_;
  const std::optional<cli::ClusterApi> api_;
  std::optional<decode::RecordDecoder> decoder_;
  // These three are set together, once the brokers can be reached.
  std::shared_ptr<kafka::client::ClusterClient> client_;
  std::optional<kafka::health::Observer> observer_;
  std::optional<kafka::lag::ClusterLagMeter> meter_;
  kafka::health::Observation observation_;
  std::shared_ptr<const kafka::lag::LagSnapshot> measured_;  // It is null before the first measurement.
  Part cluster_{&Collector::CollectCluster}, lag_{&Collector::CollectLag}, link_{&Collector::CollectLink},
      operator_{&Collector::CollectOperator};
  std::string key_order_json_ = "null";
  env::MonotonicTime topics_due_;  // The time at which the Topics are listed again.
  int record_reads_ = 0;
};

}  // namespace dohle::ui
