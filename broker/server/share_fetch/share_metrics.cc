#include "broker/server/share_fetch/share_metrics.h"

#include <algorithm>
#include <string_view>

#include "broker/server/metrics/catalogue.h"

namespace dohle::server {
namespace {

using share::DeliveryCounts;

// Every series repeats the group id, which a client chooses.
constexpr size_t kMaxGroupLabelBytes = 255;
constexpr std::string_view kAcknowledgementsMetric =
    "kafka_server_sharegroupmetrics_recordacknowledgements_total";

struct DeliveryCounter {
  int64_t DeliveryCounts::* count;
  std::string_view metric;
  std::string_view acknowledgement = {};
};

constexpr DeliveryCounter kDeliveryCounters[] = {
    {&DeliveryCounts::accepted, kAcknowledgementsMetric, "Accept"},
    {&DeliveryCounts::rejected, kAcknowledgementsMetric, "Reject"},
    {&DeliveryCounts::released, kAcknowledgementsMetric, "Release"},
    {&DeliveryCounts::renewed, kAcknowledgementsMetric, "Renew"},
    {&DeliveryCounts::lock_timeouts, "kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total"},
    {&DeliveryCounts::redelivered, "dohle_sharegroup_redeliveries_total"},
    {&DeliveryCounts::reached_limit, "dohle_sharegroup_delivery_limit_reached_total"}};
static_assert(std::size(kDeliveryCounters) == std::tuple_size_v<decltype(DeliverySeries::counters)>);

}  // namespace

void DeliverySeries::Add(const DeliveryCounts& counts) {
  for (size_t i = 0; i < counters.size(); ++i) {
    if (const int64_t count = counts.*kDeliveryCounters[i].count; count != 0) counters[i] += count;
  }
}

std::shared_ptr<DeliverySeries> ShareMetrics::SeriesOf(const std::string& group, const std::string& topic) {
  const std::lock_guard lock(mutex_);
  Table::key_type key;
  if (group.size() <= kMaxGroupLabelBytes) key = {group, topic};
  if (series_.size() >= kMaxSeries && !series_.contains(key)) {
    const auto unused =
        std::ranges::find_if(series_, [](const auto& entry) { return entry.second.use_count() == 1; });
    if (unused != series_.end()) {
      series_.erase(unused);
    } else {
      key = {};
    }
  }
  std::shared_ptr<DeliverySeries>& series = series_[key];
  if (series == nullptr) series = std::make_shared<DeliverySeries>();
  return series;
}

void ShareMetrics::Write(const metadata::MetadataImage& image, metrics::Exposition& out) {
  Table all;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(series_, [&image](const auto& entry) {
      return entry.second.use_count() == 1 && image.topics.Find(entry.first.second) == nullptr;
    });
    all = series_;
  }
  for (size_t i = 0; i < std::size(kDeliveryCounters); ++i) {
    const DeliveryCounter& counter = kDeliveryCounters[i];
    if (i == 0 || counter.metric != kDeliveryCounters[i - 1].metric) BeginFamily(out, counter.metric);
    for (const auto& [key, series] : all) {
      const int64_t value = series->counters[i];
      if (counter.acknowledgement.empty()) {
        out.Sample({{"group", key.first}, {"topic", key.second}}, value);
      } else {
        out.Sample({{"group", key.first}, {"topic", key.second}, {"acktype", counter.acknowledgement}},
                   value);
      }
    }
  }
  BeginFamily(out, "kafka_server_sharepartitionmetrics_inflightmessagecount");
  for (const auto& [key, series] : all)
    out.Sample({{"group", key.first}, {"topic", key.second}}, series->in_flight_records.load());
}

}  // namespace dohle::server
