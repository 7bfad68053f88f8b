#include "broker/server/share_fetch/share_metrics.h"

#include <algorithm>
#include <string_view>
#include <vector>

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
    {&DeliveryCounts::reached_limit, "dohle_sharegroup_delivery_limit_reached_total"},
    {&DeliveryCounts::written_letters, "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count"},
    {&DeliveryCounts::dropped_letters, "dohle_sharegroup_dead_letters_dropped_total"},
    {&DeliveryCounts::letter_requests,
     "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total"},
    {&DeliveryCounts::failed_letter_requests,
     "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total"}};
static_assert(std::size(kDeliveryCounters) == std::tuple_size_v<decltype(DeliverySeries::counters)>);

}  // namespace

void DeliverySeries::Add(const DeliveryCounts& counts) {
  for (size_t i = 0; i < counters.size(); ++i) {
    if (const int64_t count = counts.*kDeliveryCounters[i].count; count != 0) counters[i] += count;
  }
}

std::shared_ptr<DeliverySeries> ShareMetrics::SeriesOf(const std::string& group, const std::string& topic,
                                                       const std::string& client) {
  const MutexLock lock(mutex_);
  if (group.size() > kMaxGroupLabelBytes) return series_[Key()].series;
  const auto [entry, created] = series_.try_emplace(Key(group, topic));
  std::shared_ptr<DeliverySeries> series = entry->second.series;
  ClientCharge& place = entry->second.place;
  if (!created || place.TrySet(places_, client, 1)) return series;
  // Below the total limit, only a series of the same client makes room.
  const bool is_full = places_.used() >= kMaxSeries;
  const auto unused = std::ranges::find_if(series_, [&](const auto& other) {
    return other.second.series.use_count() == 1 && other.second.place.amount() > 0 &&
           (is_full || other.second.place.client() == client);
  });
  if (unused != series_.end()) series_.erase(unused);
  if (place.TrySet(places_, client, 1)) return series;
  series_.erase(entry);
  return series_[Key()].series;
}

void ShareMetrics::Write(const metadata::MetadataImage& image, metrics::Exposition& out) {
  std::vector<std::pair<Key, std::shared_ptr<DeliverySeries>>> all;
  {
    const MutexLock lock(mutex_);
    std::erase_if(series_, [&image](const auto& entry) {
      return entry.second.series.use_count() == 1 && image.topics.Find(entry.first.second) == nullptr;
    });
    for (const auto& [key, entry] : series_) all.emplace_back(key, entry.series);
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
