// What a scrape sees of the broker: partitions, groups with their lag, controller, quorum, connections.
//
// One scrape at a time (AdminEndpoint sees to it); each on any executor. What walks over everything (sorting
// the partitions, counting the cluster's) runs on an I/O thread, the rest in slices.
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
#include "broker/server/group_lag_monitor.h"
#include "broker/server/metrics/metrics_source.h"
#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::metadata {
struct PartitionRegistration;
}
namespace dohle::replica {
class Partition;
struct LogsHealth;
}  // namespace dohle::replica

namespace dohle::server {

struct Services;
class KafkaServer;

class BrokerMetricsSource : public MetricsSource {
 public:
  using CheckLogs = std::function<env::Task<replica::LogsHealth>()>;

  // All outlive the source. `servers`: with the connections; may be empty. `check_logs`:
  // ReplicaSet::CheckHealth.
  BrokerMetricsSource(Services& services, std::vector<const KafkaServer*> servers, CheckLogs check_logs);

  env::Task<std::vector<PartitionSample>> CollectPartitions(size_t from, size_t max) override;
  env::Task<GroupsSample> CollectGroups() override;
  env::Task<std::optional<ControllerSample>> CollectController() override;
  env::Task<RaftSample> CollectRaft() override;
  env::Task<ServerSample> CollectServer() override;

  // Closes the connections that measure lag. Must be called on the environment's first executor.
  void Stop() { lag_monitor_.Stop(); }

 private:
  env::Task<void> BeginScrape();
  void NoteCluster(const metadata::PartitionRegistration& registration, PartitionSample* sample) const;
  int32_t MinInsyncReplicas(std::string_view topic) const;
  // The part of the time since the last scrape that the event loops slept.
  double TakeIdleRatio();

  Services& services_;
  const std::vector<const KafkaServer*> servers_;
  const CheckLogs check_logs_;
  GroupLagMonitor lag_monitor_;

  // Of the scrape under way.
  metadata::ImagePtr image_;
  std::vector<std::shared_ptr<replica::Partition>> partitions_;
  double idle_ratio_ = 1;

  env::MonotonicTime idle_since_;
  absl::Duration busy_before_;
  env::MonotonicTime rate_since_;
  int64_t metadata_end_before_ = 0;
};

}  // namespace dohle::server
