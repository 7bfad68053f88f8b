#include "operator/metering/measurements.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "lib/http/http_client.h"
#include "lib/kafka/lag/lag_series.h"
#include "operator/metering/cluster_meter.h"
#include "operator/metering/metric_labels.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/common/resync_interval.h"

namespace dohle {
namespace {

constexpr absl::Duration kActivityCheckInterval = absl::Milliseconds(250);
// All intervals are rounded up to a multiple of this one.
constexpr absl::Duration kPollInterval = absl::Seconds(1);
// A broker that does not know this view ignores the query, and returns all its metrics.
constexpr const char* kPagePath = "/metrics?view=operator";
constexpr absl::Duration kPageTimeout = absl::Seconds(3);
constexpr size_t kMaxPageBytes = size_t{32} << 20;
constexpr size_t kConcurrentPages = 8;
// Large pages lengthen the autoscalers' interval to stay below this rate, but only up to kMaxPagePause.
constexpr double kPageBytesPerSecond = 2 << 20;
constexpr absl::Duration kMaxPagePause = absl::Seconds(30);
// A sample expires if its successor is late by this time.
constexpr absl::Duration kSampleGracePeriod = absl::Seconds(5);
constexpr absl::Duration kSlowPageTime = absl::Milliseconds(250);
// The autoscaler of brokers discards its history if its samples are a minute apart.
constexpr absl::Duration kMaxOverrunPause = absl::Seconds(20);
// The lag of an overloaded cluster becomes unknown if its measurement is late by this time.
constexpr absl::Duration kOverdueLagGracePeriod = absl::Minutes(1);

// Returns when the next round may begin on an overloaded cluster. A round that overran its interval is followed by
// a pause of its own length, so that the measurements do not feed the overload.
env::MonotonicTime EndOfOverrunPause(env::MonotonicTime began, env::MonotonicTime ended,
                                     absl::Duration interval) {
  const absl::Duration length = ended - began;
  return length > interval ? ended + std::min(length, kMaxOverrunPause) : ended;
}

// Writes the start or the end offset of each partition.
void SampleOffsets(std::string_view key, const kafka::lag::LagSnapshot& snapshot,
                   int64_t kafka::lag::LogBounds::* offset, runtime::MetricSink& sink) {
  for (const kafka::lag::TopicBounds& topic : snapshot.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (!topic.partitions[i]) continue;
      const std::string partition = std::to_string(i);
      runtime::MetricLabels labels = TopicLabels(key, topic.topic);
      labels.emplace_back("partition", partition);
      sink.Sample(labels, static_cast<double>((*topic.partitions[i]).*offset));
    }
  }
}

}  // namespace

struct Measurements::Cluster {
  Cluster(const env::Clock& clock, std::string cluster_id) : id(std::move(cluster_id)), meter(clock) {}

  const ClusterMeter::Results& results() const { return meter.results(); }

  const std::string id;
  std::string key;  // The target that provides the labels.
  bool managed = false;
  bool busy = false;
  std::optional<env::MonotonicTime> reached_at;  // When the last measurement through a working address began.
  env::MonotonicTime paused_until;               // It applies only while the cluster is overloaded.
  ClusterMeter meter;
};

env::Task<void> Measurements::Run(env::StopSignal* stop) {
  while (!stop->stopped()) {
    absl::Duration pause = kActivityCheckInterval;
    if (options_.active()) {
      UpdateTargets();
      const auto namespace_of = [](const std::string& key) { return key.substr(0, key.find('/')); };
      std::map<std::string, size_t> topics;
      for (const Cluster* cluster : MeasuredClusters())
        topics[namespace_of(cluster->key)] += cluster->results().lag->topics.size();
      const env::MonotonicTime now = options_.env.clock.Now();
      for (const auto& [key, known] : targets_) {
        const absl::Duration lag_interval =
            reconcile::ResyncInterval(kMeasureInterval, topics[namespace_of(key)]);
        env::Spawn(options_.executor, Poll(known, now, lag_interval, stop));
      }
      pause = kPollInterval;
    } else {
      targets_.clear();
    }
    co_await stop->SleepFor(pause);
  }
}

void Measurements::UpdateTargets() {
  const auto before = std::exchange(targets_, {});
  for (Target& target : options_.targets()) {
    const auto found = before.find(target.key);
    const auto known = found == before.end() ? std::make_shared<KnownTarget>() : found->second;
    // A changed id in the status means that the Cluster has started for the first time, or was recreated.
    if (target.cluster_id != known->target.cluster_id) known->cluster_id = target.cluster_id;
    known->target = std::move(target);
    targets_.emplace(known->target.key, known);
  }
  if (options_.shares != nullptr)
    options_.shares->RetainOwners([this](const std::string& key) { return targets_.contains(key); });
  AssignClusters();
}

void Measurements::AssignClusters() {
  std::map<std::string, std::shared_ptr<Cluster>> by_id;
  // Cluster resources come first, so that they provide the labels. Otherwise the smallest key provides them.
  for (const bool managed : {true, false}) {
    for (const auto& [key, known] : targets_) {
      if (known->target.managed != managed) continue;
      std::shared_ptr<Cluster>& cluster = known->cluster;
      if (cluster != nullptr && cluster->id != known->cluster_id) cluster = nullptr;
      if (known->cluster_id.empty()) continue;
      if (!managed && by_id.contains(known->cluster_id)) {
        cluster = by_id[known->cluster_id];
        continue;
      }
      // A Topic may still name the address of a deleted Cluster. Start a new meter in that case, so that the
      // measurements of the Cluster are no longer published.
      if (cluster == nullptr || cluster->managed != managed) {
        cluster = std::make_shared<Cluster>(options_.env.clock, known->cluster_id);
      }
      cluster->key = key;
      cluster->managed = managed;
      by_id.emplace(cluster->id, cluster);
    }
  }
}

absl::Duration Measurements::SampleInterval(const KnownTarget& known) const {
  const auto lag = Lag(known.target.key);
  const absl::Duration usual = reconcile::ResyncInterval(kMeasureInterval, lag ? lag->topics.size() : 0);
  if (!options_.autoscaling_interval) return usual;
  const absl::Duration pause =
      std::min(absl::Seconds(static_cast<double>(known.page_bytes) / kPageBytesPerSecond), kMaxPagePause);
  return std::min(usual, std::max(options_.autoscaling_interval(known.target.key), pause));
}

env::Task<void> Measurements::Poll(std::shared_ptr<KnownTarget> known, env::MonotonicTime now,
                                   absl::Duration lag_interval, env::StopSignal* stop) {
  if (stop->stopped()) co_return;
  if (known->overloaded && known->cluster != nullptr)
    known->cluster->meter.ExpireAfter(lag_interval + kOverdueLagGracePeriod);
  if (known->sampling || (known->overloaded && now < known->paused_until)) co_return;
  if (known->cluster != nullptr && known->cluster->meter.AwaitsRates()) lag_interval = kPollInterval;
  const bool lag_due = !known->visited_at || now - *known->visited_at >= lag_interval;
  if (!lag_due && now - known->sample->time < SampleInterval(*known)) co_return;

  known->sampling = true;
  known->page_bytes = 0;
  const std::vector<env::Endpoint> pages = known->target.metrics_pages;
  const auto sample = std::make_shared<reconcile::ClusterSample>();
  size_t slow_pages = 0;
  const auto fetch = [&](size_t i) {
    return FetchPage(known->target.key, i, pages[i], sample.get(), &known->page_bytes, &slow_pages);
  };
  co_await env::ForEachBounded(pages.size(), kConcurrentPages, fetch);
  sample->time = now;
  sample->expires = options_.env.clock.Now() + SampleInterval(*known) + kSampleGracePeriod;
  sample->complete = !pages.empty() && sample->brokers.size() == pages.size();
  known->sample = sample;
  known->overloaded = slow_pages > 1;
  known->paused_until = EndOfOverrunPause(now, options_.env.clock.Now(), SampleInterval(*known));
  // Measuring the lag can take long, and must not delay the next sample.
  known->sampling = false;

  if (!lag_due || stop->stopped()) co_return;
  known->visited_at = now;
  co_await Visit(std::move(known), lag_interval);
}

env::Task<void> Measurements::FetchPage(std::string key, size_t index, env::Endpoint endpoint,
                                        reconcile::ClusterSample* sample, size_t* page_bytes,
                                        size_t* slow_pages) {
  const auto page = std::make_shared<reconcile::BrokerPage>();
  reconcile::MetricsParser parser = reconcile::BrokerPageParser(page.get());
  http::HttpGetOptions options;
  options.timeout = kPageTimeout;
  options.max_body_bytes = kMaxPageBytes;
  // The page of a broker with thousands of topics has several megabytes, so it is parsed as it arrives.
  options.on_body = [&parser, page_bytes](std::string_view piece) {
    *page_bytes += piece.size();
    parser.Feed(piece);
  };
  // A recreated Pod has another address, but its page must not be charged twice.
  const std::string source = fmt::format("page {}", index);
  options.admit = [&](size_t buffered_bytes) {
    // The autoscalers keep the previous sample too. A buffered page is parsed only after its last read.
    const size_t bytes = 2 * page->estimated_bytes + 8 * buffered_bytes;
    return options_.shares == nullptr ? OkStatus() : options_.shares->ChargeResponse(key, source, bytes);
  };
  if (options_.shares != nullptr)
    options.pause = std::bind_front(&k8s::NamespaceShares::PaceResponse, options_.shares, key);
  // The broker reads its counters when the request arrives, however long the page then takes to transfer.
  const env::MonotonicTime requested = options_.env.clock.Now();
  const StatusOr<http::HttpClientResponse> response =
      co_await http::HttpGet(options_.env.transport, options_.executor, endpoint, kPagePath, options);
  if (options_.env.clock.Now() - requested > kSlowPageTime) ++*slow_pages;
  if (!response.ok() || response->status != 200) co_return;
  parser.Finish();
  sample->brokers[endpoint.host] = {requested, page};
}

env::Task<void> Measurements::Visit(std::shared_ptr<KnownTarget> known, absl::Duration lag_interval) {
  if (std::exchange(known->identifying, true)) co_return;
  std::shared_ptr<kafka::client::ClusterClient> client;
  const reconcile::KafkaAddress address{known->target.bootstrap, known->target.security, "",
                                        known->target.key};
  if (const auto kafka = options_.kafka.Get(address); kafka.ok()) {
    client = std::shared_ptr<kafka::client::ClusterClient>(*kafka, &(*kafka)->client);
    const StatusOr<kafka::client::ClusterView> view = co_await client->RefreshView();
    if (!view.ok()) {
      client = nullptr;
    } else if (view->cluster_id != known->cluster_id) {
      known->cluster_id = view->cluster_id;
      AssignClusters();
    }
  }
  known->identifying = false;
  const std::shared_ptr<Cluster> cluster = known->cluster;
  if (cluster == nullptr || cluster->busy || cluster->managed != known->target.managed) co_return;
  // Several targets can lead to this cluster. The first target that responds is used for the measurement. The
  // cluster counts as unreachable only if no target has responded recently.
  const env::MonotonicTime now = options_.executor.clock().Now();
  const absl::Duration interval = cluster->meter.AwaitsRates() ? kPollInterval : kMeasureInterval;
  const absl::Duration recently = client != nullptr ? interval / 2 : kMeasureInterval * 2;
  if (cluster->reached_at && now - *cluster->reached_at < recently) co_return;
  // The pause must not delay the report that the cluster is unreachable.
  if (client != nullptr && known->overloaded && now < cluster->paused_until) co_return;
  if (client != nullptr) cluster->reached_at = now;
  cluster->busy = true;
  const std::function<Status(size_t)> admit = [shares = options_.shares,
                                               owner = address.owner](size_t bytes) {
    return shares == nullptr ? OkStatus() : shares->ChargeResponse(owner, "lags", bytes);
  };
  co_await cluster->meter.Measure(client, known->sample, admit);
  cluster->paused_until = EndOfOverrunPause(now, options_.executor.clock().Now(), lag_interval);
  cluster->busy = false;
}

const Measurements::Cluster* Measurements::Find(const std::string& key) const {
  const auto found = targets_.find(key);
  const Cluster* cluster = found == targets_.end() ? nullptr : found->second->cluster.get();
  return cluster == nullptr || cluster->results().lag == nullptr ? nullptr : cluster;
}

std::vector<const Measurements::Cluster*> Measurements::MeasuredClusters() const {
  std::vector<const Cluster*> clusters;
  for (const auto& [key, known] : targets_) {
    const Cluster* cluster = Find(key);
    if (cluster != nullptr && cluster->key == key) clusters.push_back(cluster);
  }
  return clusters;
}

std::shared_ptr<const kafka::lag::LagSnapshot> Measurements::Lag(const std::string& key) const {
  const Cluster* cluster = Find(key);
  return cluster == nullptr ? nullptr : cluster->results().lag;
}

reconcile::SampleRef Measurements::Sample(const std::string& key) const {
  const auto found = targets_.find(key);
  return found == targets_.end() ? nullptr : found->second->sample;
}

std::optional<api::TopicMetrics> Measurements::Of(const std::string& key, const std::string& topic) const {
  const Cluster* cluster = Find(key);
  if (cluster == nullptr) return std::nullopt;
  const ClusterMeter::Results& results = cluster->results();
  if (results.expired) return api::TopicMetrics();
  const std::optional<reconcile::Throughput> rates = results.throughput.Of(topic);
  const auto lag = results.largest_lags.find(topic);
  const bool consumed = lag != results.largest_lags.end();
  // The status keeps its previous figures rather than showing incomplete ones.
  if (!rates || !results.groups_known || (consumed && !lag->second)) return std::nullopt;
  api::TopicMetrics metrics;
  if (const auto bytes = results.stored_bytes.find(topic); bytes != results.stored_bytes.end()) {
    metrics.bytes = api::Observed(bytes->second);
  }
  if (const auto tiered = results.tiered_bytes.find(topic); tiered != results.tiered_bytes.end())
    metrics.tiered = tiered->second;
  if (results.pages_read) {
    metrics.bytes_in_per_second = api::Observed(rates->bytes_in);
    metrics.bytes_out_per_second = api::Observed(rates->bytes_out);
  }
  if (results.reachable) metrics.records_in_per_second = api::Observed(rates->records_in);
  if (consumed) metrics.largest_lag = lag->second;
  return metrics;
}

void Measurements::Collect(runtime::MetricSink& sink) const {
  // An operator that has just lost its lease must not repeat the series of the new leader.
  if (!options_.active()) return;
  sink.Gauge("dohle_cluster_measurement_complete",
             "1 if the cluster and all its group coordinators responded to the latest measurement.");
  for (const Cluster* cluster : MeasuredClusters()) {
    sink.Sample(ClusterLabels(cluster->key), cluster->results().complete ? 1 : 0);
  }
  if (options_.partition_metrics) CollectKafkaSeries(sink);
  CollectLargestLags(sink);
  CollectRates(sink);
}

void Measurements::CollectKafkaSeries(runtime::MetricSink& sink) const {
  std::vector<const Cluster*> clusters = MeasuredClusters();
  std::erase_if(clusters, [](const Cluster* cluster) { return cluster->managed; });
  const kafka::lag::SampleVisitor write = [&sink](const runtime::MetricLabels& labels, double value) {
    sink.Sample(labels, value);
  };
  for (const kafka::lag::LagFamily& family : kafka::lag::LagFamilies()) {
    sink.Gauge(family.name, family.help);
    for (const Cluster* cluster : clusters)
      kafka::lag::VisitSamples(*cluster->results().lag, family.series, ClusterLabels(cluster->key), write);
  }
  sink.Gauge("kafka_topic_partition_current_offset", "The high watermark of the partition.");
  for (const Cluster* cluster : clusters) {
    SampleOffsets(cluster->key, *cluster->results().lag, &kafka::lag::LogBounds::end, sink);
  }
  sink.Gauge("kafka_topic_partition_oldest_offset", "The log start offset of the partition.");
  for (const Cluster* cluster : clusters) {
    SampleOffsets(cluster->key, *cluster->results().lag, &kafka::lag::LogBounds::start, sink);
  }
  sink.Gauge("kafka_topic_partitions", "The number of partitions of the topic.");
  for (const Cluster* cluster : clusters) {
    for (const kafka::lag::TopicBounds& topic : cluster->results().lag->topics) {
      sink.Sample(TopicLabels(cluster->key, topic.topic), static_cast<double>(topic.partitions.size()));
    }
  }
}

void Measurements::CollectLargestLags(runtime::MetricSink& sink) const {
  for (const bool seconds : {false, true}) {
    sink.Gauge(seconds ? "dohle_topic_largest_lag_seconds" : "dohle_topic_largest_lag_records",
               seconds ? "The lag in seconds of the group whose oldest unread record has waited longest."
                       : "The lag in records of the group whose oldest unread record has waited longest.");
    for (const Cluster* cluster : MeasuredClusters()) {
      if (!cluster->results().groups_known) continue;
      for (const auto& [topic, lag] : cluster->results().largest_lags) {
        double value = std::numeric_limits<double>::quiet_NaN();
        if (lag && !seconds) value = static_cast<double>(lag->records);
        if (lag && seconds && lag->records >= 0) value = lag->seconds;
        sink.Sample(TopicLabels(cluster->key, topic), value);
      }
    }
  }
}

void Measurements::CollectRates(runtime::MetricSink& sink) const {
  struct Family {
    const char* name;
    const char* help;
    double reconcile::Throughput::* value;
    bool needs_metrics_pages;
  };
  static constexpr Family kFamilies[] = {
      {"dohle_topic_records_in_per_second", "The rate at which producers write records to the topic.",
       &reconcile::Throughput::records_in, false},
      {"dohle_topic_bytes_in_per_second", "The rate at which producers write bytes to the topic.",
       &reconcile::Throughput::bytes_in, true},
      {"dohle_topic_bytes_out_per_second", "The rate at which consumers read bytes from the topic.",
       &reconcile::Throughput::bytes_out, true},
  };
  for (const Family& family : kFamilies) {
    sink.Gauge(family.name, family.help);
    for (const Cluster* cluster : MeasuredClusters()) {
      if (!(family.needs_metrics_pages ? cluster->results().pages_read : cluster->results().reachable))
        continue;
      for (const kafka::lag::TopicBounds& topic : cluster->results().lag->topics) {
        const std::optional<reconcile::Throughput> rates = cluster->results().throughput.Of(topic.topic);
        if (rates) sink.Sample(TopicLabels(cluster->key, topic.topic), (*rates).*family.value);
      }
    }
  }
}

}  // namespace dohle
