#include "operator/reconcile/observe/scraping/cluster_sample.h"

#include <algorithm>
#include <set>
#include <utility>

namespace dohle::reconcile {

bool ClusterSample::IsKeyless(std::string_view topic, int32_t partitions) const {
  // A broker that did not respond may have taken over a partition from one that did.
  if (!complete) return false;
  std::set<int32_t> seen;
  for (const auto& [host, broker] : brokers) {
    for (const auto& [index, partition] : broker.page->TopicOrEmpty(topic).partitions) {
      if (!partition.keyless) return false;
      if (index < partitions) seen.insert(index);
    }
  }
  return std::ssize(seen) == partitions;
}

std::optional<KeyOrderMeasurement> ClusterSample::KeyOrderOf(std::string_view topic) const {
  KeyOrderMeasurement all;
  int64_t shards = 0, loaded_shards = 0;
  for (const auto& [host, broker] : brokers) {
    shards = std::max(shards, broker.page->group_shards);
    loaded_shards += broker.page->loaded_group_shards;
    const auto found = broker.page->key_orders.find(topic);
    if (found == broker.page->key_orders.end()) continue;
    const KeyOrderMeasurement& one = found->second;
    all.partitions += one.partitions;
    for (size_t i = 0; i < all.matching_keys.size(); ++i)
      all.matching_keys[i] = kafka::AddMatchingKeys(all.matching_keys[i], one.matching_keys[i]);
    all.late_records += one.late_records;
    all.withheld.insert(one.withheld.begin(), one.withheld.end());
    all.groups_without_offsets.insert(one.groups_without_offsets.begin(), one.groups_without_offsets.end());
    all.producers_at_risk.insert(one.producers_at_risk.begin(), one.producers_at_risk.end());
    all.late_producers.insert(one.late_producers.begin(), one.late_producers.end());
  }
  if (!complete || loaded_shards < shards) return std::nullopt;
  return all;
}

TieredSizes ClusterSample::TieredSizesOf(std::string_view topic, size_t partitions) const {
  int64_t remote = 0, backlog = 0;
  std::set<int32_t> seen;
  for (const auto& [host, broker] : brokers) {
    const BrokerPage::Topic& led = broker.page->TopicOrEmpty(topic);
    if (led.partitions.empty()) continue;
    if (!led.tiered.remote || !led.tiered.backlog) return {};
    remote += *led.tiered.remote;
    backlog += *led.tiered.backlog;
    for (const auto& [index, partition] : led.partitions) {
      if (!seen.insert(index).second) return {};
    }
  }
  return !seen.empty() && seen.size() == partitions ? TieredSizes{remote, backlog} : TieredSizes();
}

std::optional<double> BrokerInterval::Rate(std::optional<double> BrokerPage::* total) const {
  const std::optional<double> first = (*before).*total, last = (*after).*total;
  if (!first || !last || *last < *first) return std::nullopt;
  return (*last - *first) / seconds;
}

bool SampleWindow::Advance(SampleRef sample, env::MonotonicTime now) {
  if (sample == nullptr || sample == latest_ || now > sample->expires) return false;
  const SampleRef previous = std::exchange(latest_, std::move(sample));
  brokers_.clear();
  if (previous == nullptr) return true;
  for (const auto& [host, after] : latest_->brokers) {
    const auto found = previous->brokers.find(host);
    if (found == previous->brokers.end()) continue;
    const ClusterSample::Broker& before = found->second;
    if (after.time > before.time && after.page->IsSameProcess(*before.page))
      brokers_.push_back({host, before.page, after.page, absl::ToDoubleSeconds(after.time - before.time)});
  }
  return true;
}

std::optional<double> SampleWindow::BytesInPerSecond(std::string_view topic) const {
  if (latest_ == nullptr || !latest_->complete || brokers_.size() < latest_->brokers.size())
    return std::nullopt;
  double rate = 0;
  for (const BrokerInterval& broker : brokers_) {
    const double before = broker.before->TopicOrEmpty(topic).bytes.in;
    rate += CounterIncrease(before, broker.after->TopicOrEmpty(topic).bytes.in) / broker.seconds;
  }
  return rate;
}

std::vector<double> SampleWindow::PartitionBytesInPerSecond(std::string_view topic,
                                                            int32_t partitions) const {
  std::vector<double> rates(static_cast<size_t>(partitions));
  for (const BrokerInterval& broker : brokers_) {
    const auto& before = broker.before->TopicOrEmpty(topic).partitions;
    for (const auto& [index, after] : broker.after->TopicOrEmpty(topic).partitions) {
      // Skip a partition that the broker did not lead at the start of the window. Its counter may include
      // bytes from an earlier time as leader, so the increase is unknown.
      const auto known = before.find(index);
      if (index >= partitions || known == before.end()) continue;
      rates[static_cast<size_t>(index)] +=
          CounterIncrease(known->second.bytes.in, after.bytes.in) / broker.seconds;
    }
  }
  return rates;
}

}  // namespace dohle::reconcile
