// Produces the text of a metrics scrape from the broker's state: partitions, groups and their lag, the controller,
// the metadata quorum and connections. A new gauge needs a row in metrics/catalogue.inc and one WriteMetric() call.
//
// A scrape may run on any executor, but scrapes must not overlap. AdminEndpoint ensures that. Work that visits
// all partitions runs on an I/O thread or in slices, so that it does not block the event loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/metrics/busy_time.h"
#include "broker/server/monitoring/group_lag_monitor.h"
#include "broker/server/monitoring/metrics_view.h"
#include "lib/base/ids.h"
#include "lib/base/metrics.h"
#include "lib/env/clock.h"
#include "lib/env/stop_signal.h"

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
class GrownTopicReaders;
class KafkaServer;
class LiveConfig;
struct GroupsSample;
struct WaitingRequests;

class BrokerMetricsSource {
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
    // These functions are null without object storage, and are called on an I/O thread. The first one writes the
    // metrics of tiered storage. The second one makes a summary's retention headroom include the remote records.
    std::function<void(metrics::Exposition&)> write_archive = nullptr;
    std::function<void(replica::PartitionSummary&)> include_archive = nullptr;
    share::SharePersister* share_persister = nullptr;  // It may be null in tests.
    // Returns LogsHealth::damaged_replicas without waiting for a disk. It may be null in tests.
    std::function<uint64_t()> count_damaged_replicas = nullptr;
    GrownTopicReaders* grown_topic_readers = nullptr;  // It may be null in tests.
    // It is called on an I/O thread. If it is null, the page lacks dohle_busy_seconds_total.
    std::function<ResourceTimes()> read_resource_times = nullptr;
  };

  // `env` must outlive this object.
  BrokerMetricsSource(env::Env& env, Components components);

  // Returns the body of the /metrics response in the Prometheus text format, including the series of `registry`.
  // Calls must not overlap.
  env::Task<std::string> Scrape(metrics::Registry& registry, MetricsView view);

  // Returns the lag that a scrape would report. Any executor may call it at any time.
  env::Task<GroupLagMonitor::Snapshot> MeasureLag();

  // Measures the lag every few seconds in which nothing else has measured it, because the verdict on a group needs a
  // history. It may be called once.
  void StartWatchingLag();
  // Ends those measurements, and permanently closes the connections that measure lag. Join() waits for the measurement
  // in progress. Both must be called on the environment's first executor.
  void Stop();
  env::Task<void> Join();

 private:
  env::Task<void> WatchLag();
  env::Task<std::string> ScrapeAll(metrics::Registry& registry);
  env::Task<std::string> ScrapeForOperator(metrics::Registry& registry);
  // `image_before` is the metadata at the start of the scrape.
  env::Task<GroupsSample> CollectGroups(const metadata::MetadataImage& image_before, MetricsView view);
  void WriteController(const metadata::MetadataImage& image, double idle_ratio,
                       metrics::Exposition& out) const;
  void WriteRaft(double idle_ratio, metrics::Exposition& out);
  void WriteBroker(const metadata::MetadataImage& image, double idle_ratio, metrics::Exposition& out) const;
  void WriteBusyTime(metrics::Exposition& out);
  // Returns the fraction of time that the event loops were idle since the previous call.
  double TakeIdleRatio();

  env::Env& env_;
  const Components components_;
  const BrokerConfig& config_;  // The configuration at startup.
  GroupLagMonitor lag_monitor_;
  BusyTime busy_time_;
  std::atomic<bool> has_start_offsets_{false};  // True if a group lacked a commit at the previous scrape.
  env::StopSignal stop_;
  std::shared_ptr<env::OneShot<bool>> watch_ended_;  // It is null before StartWatchingLag().

  // The values at the previous scrape, from which the idle ratio and the metadata append rate are computed.
  env::MonotonicTime idle_since_;
  absl::Duration busy_before_;
  env::MonotonicTime rate_since_;
  int64_t metadata_end_before_ = 0;
  int64_t scrapes_ = 0;
};

}  // namespace dohle::server
