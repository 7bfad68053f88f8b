#include "broker/server/quotas/sensor_pool.h"

#include <fmt/format.h>

#include <array>
#include <functional>

#include "broker/server/metrics/catalogue.h"

namespace dohle::server {
namespace {

constexpr size_t kMaxLabelBytes = 128;

struct MetricNames {
  std::string_view rate;
  std::string_view throttle_time;
};

// The names, in the order of QuotaKind.
constexpr std::array<MetricNames, kQuotaKinds> kNames = {{
    {"kafka_server_produce_byte_rate", "kafka_server_produce_throttle_time"},
    {"kafka_server_fetch_byte_rate", "kafka_server_fetch_throttle_time"},
    {"kafka_server_request_request_time", "kafka_server_request_throttle_time"},
    {"kafka_server_controllermutation_mutation_rate", "kafka_server_controllermutation_throttle_time"},
    {"kafka_server_socket_server_metrics_connection_accept_rate",
     "kafka_server_socket_server_metrics_ip_connection_accept_throttle_time"},
}};

}  // namespace

std::string SensorLabel(std::string_view name) {
  std::string label;
  for (const char c : name) {
    if (label.size() >= kMaxLabelBytes)
      return fmt::format("{}%~{:016x}", label, std::hash<std::string_view>()(name));
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~' && byte != '%') {
      label += c;
    } else {
      label += fmt::format("%{:02X}", byte);
    }
  }
  return label;
}

std::shared_ptr<QuotaSensor> SensorPool::Get(std::string_view owner, std::string_view client_id) {
  Key key(SensorLabel(owner), SensorLabel(client_id));
  const MutexLock lock(mutex_);
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    entries_.splice(entries_.end(), entries_, found->second);
  } else {
    if (entries_.size() >= kMaxSensorsPerPool) RemoveOldest();
    entries_.push_back({key, std::make_shared<QuotaSensor>(windows_), {}, {}});
    by_key_.emplace(std::move(key), std::prev(entries_.end()));
  }
  Entry& entry = entries_.back();
  entry.last_used = clock_.Now();
  if (entry.gauges.empty() && exported_ < kMaxExportedSensorsPerPool) Export(entry);
  return entry.sensor;
}

void SensorPool::Expire(absl::Duration unused_for) {
  const MutexLock lock(mutex_);
  while (!entries_.empty() && clock_.Now() - entries_.front().last_used >= unused_for) RemoveOldest();
}

void SensorPool::RemoveOldest() {
  if (!entries_.front().gauges.empty()) --exported_;
  by_key_.erase(entries_.front().key);
  entries_.pop_front();
}

void SensorPool::Export(Entry& entry) {
  metrics::Labels labels;
  if (kind_ == QuotaKind::kConnections) {
    labels.emplace_back("ip", entry.key.first);
  } else {
    labels.emplace_back("user", entry.key.first);
    labels.emplace_back("client_id", entry.key.second);
  }
  using Reading = QuotaSensor::Reading;
  const auto add = [&](std::string_view name, double Reading::* field) {
    auto read = [sensor = entry.sensor, clock = &clock_, field] { return sensor->Read(clock->Now()).*field; };
    entry.gauges.push_back(AddGauge(registry_, name, labels, std::move(read)));
  };
  const MetricNames& names = kNames[static_cast<size_t>(kind_)];
  add(names.rate, &Reading::per_second);
  add(names.throttle_time, &Reading::mean_throttle_ms);
  if (kind_ == QuotaKind::kMutations) {
    add("kafka_server_controllermutation_tokens", &Reading::tokens);
  }
  ++exported_;
}

}  // namespace dohle::server
