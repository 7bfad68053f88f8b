// Collects the broker's state for a metrics scrape: partitions, groups and their lag, the controller, the
// metadata quorum and connections.
//
// A scrape may run on any executor, but scrapes must not overlap. AdminEndpoint ensures that. A scrape must
// start with CollectPartitions(0, ...), which takes a snapshot of the metadata, and it ends with
// CollectServer(), which releases the snapshot. Work that visits all partitions at once runs on an I/O
// thread. The remaining work is split into slices, so that it does not block the event loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/metrics/metrics_source.h"
#include "broker/server/monitoring/group_lag_monitor.h"
#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::controller {
class Controller;
}
namespace dohle::coordinator {
class GroupCoordinator;
class TransactionCoordinator;
}  // namespace dohle::coordinator
namespace dohle::metadata {
class MetadataLog;
}
namespace dohle::replica {
struct LogsHealth;
}  // namespace dohle::replica

namespace dohle::server {

class FetchSessionCache;
class KafkaServer;
class LiveConfig;
struct WaitingRequests;

class BrokerMetricsSource : public MetricsSource {
 public:
  using CheckLogs = std::function<env::Task<replica::LogsHealth>()>;

  // The components whose state is reported. They must outlive the source.
  struct Components {
    const LiveConfig& live_config;
    const metadata::MetadataLog& metadata_log;
    const controller::Controller& controller;
    const replica::PartitionRegistry& partitions;
    coordinator::GroupCoordinator& groups;
    FetchSessionCache& fetch_sessions;
    const WaitingRequests& waiting;
    std::vector<const KafkaServer*> servers;  // They provide the connection and memory metrics.
    CheckLogs check_logs;                     // It reports the state of the logs and the replica fetchers.
    const coordinator::TransactionCoordinator* transactions = nullptr;  // It may be null in tests.
  };

  // `env` must outlive this object.
  BrokerMetricsSource(env::Env& env, Components components);

  env::Task<std::vector<PartitionSample>> CollectPartitions(size_t from, size_t max) override;
  env::Task<GroupsSample> CollectGroups() override;
  env::Task<std::optional<ControllerSample>> CollectController() override;
  env::Task<RaftSample> CollectRaft() override;
  env::Task<ServerSample> CollectServer() override;

  // Closes the connections that measure lag. Must be called on the environment's first executor.
  void Stop() { lag_monitor_.Stop(); }

 private:
  env::Task<void> BeginScrape();
  // Copies the partition's leader and replica counts from the cluster metadata into `sample`.
  void CopyClusterState(const metadata::PartitionRegistration& registration, PartitionSample* sample) const;
  int32_t MinInsyncReplicas(std::string_view topic) const;
  // Returns the fraction of time that the event loops were idle since the previous call.
  double TakeIdleRatio();

  env::Env& env_;
  const Components components_;
  const BrokerConfig& config_;  // The configuration at startup.
  GroupLagMonitor lag_monitor_;

  // The state of the scrape in progress.
  metadata::ImagePtr image_;
  std::vector<std::shared_ptr<replica::Partition>> partitions_;
  double idle_ratio_ = 1;

  // The values at the previous scrape, from which the idle ratio and the metadata append rate are computed.
  env::MonotonicTime idle_since_;
  absl::Duration busy_before_;
  env::MonotonicTime rate_since_;
  int64_t metadata_end_before_ = 0;
};

}  // namespace dohle::server
