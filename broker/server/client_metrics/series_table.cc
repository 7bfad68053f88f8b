#include "broker/server/client_metrics/series_table.h"

#include <fmt/format.h>

#include "broker/server/metrics/catalogue.h"
#include "lib/base/check.h"
#include "lib/kafka/principal.h"

namespace dohle::server {
namespace {

constexpr size_t kValuesPerSeries = 10;

}  // namespace

bool SeriesTable::Shares::HasRoom(const std::string& owner) const {
  const auto found = held_.find(owner);
  return total_ < max_total_ && (found == held_.end() || found->second < max_each_);
}

SeriesTable::Shares::Share SeriesTable::Shares::Take(const std::string& owner) {
  const Share share = held_.try_emplace(owner, 0).first;
  ++total_;
  ++share->second;
  DOHLE_CHECK(total_ <= max_total_ && share->second <= max_each_);
  return share;
}

void SeriesTable::Shares::Release(Share share) {
  DOHLE_CHECK(total_ > 0 && share->second > 0);
  --total_;
  if (--share->second == 0) held_.erase(share);
}

SeriesTable::SeriesTable(size_t max_series)
    : series_of_clients_(max_series, MaxSeriesPerClient(max_series)),
      series_of_tenants_(max_series, max_series / 2),
      values_of_tenants_(max_series * kValuesPerSeries, max_series * kValuesPerSeries / 2) {}

void SeriesTable::Record(const TelemetryClient& client, const Samples& samples, env::MonotonicTime expires) {
  invalid_ += samples.invalid;
  over_limit_ += samples.over_limit;
  // The names in a valid sample contain no newline, so different owners have different keys.
  const bool anonymous = client.user == kafka::Principal().name;
  const Owner owner{client.instance_id, fmt::format("{}\n{}", client.user, client.client_id),
                    fmt::format("{}\n{}", client.user, anonymous ? client.address : "")};
  for (const auto& [key, value] : samples.values) {
    if (value.empty()) {
      Unset(key, client.instance_id);
    } else if (!Set(key, value.value(), owner, expires)) {
      ++over_limit_;
    }
  }
}

bool SeriesTable::Set(const SeriesKey& key, double value, const Owner& owner, env::MonotonicTime expires) {
  auto entry = series_.find(key);
  const bool is_new = entry == series_.end();
  const bool needs_value =
      !key.is_counter() && (is_new || !entry->second.instances.contains(owner.instance_id));
  if (needs_value && !values_of_tenants_.HasRoom(owner.tenant)) return false;
  if (is_new) {
    if (!series_of_clients_.HasRoom(owner.client) || !series_of_tenants_.HasRoom(owner.tenant)) return false;
    entry = series_
                .emplace(key,
                         Series{series_of_clients_.Take(owner.client), series_of_tenants_.Take(owner.tenant)})
                .first;
  }
  Series& series = entry->second;
  if (key.is_counter()) {
    series.total += value;
    series.expires = std::max(series.expires, expires);
    return true;
  }
  GaugeValue& gauge = series.instances[owner.instance_id];
  if (needs_value) gauge.tenant = values_of_tenants_.Take(owner.tenant);
  gauge.value = value;
  gauge.expires = expires;
  return true;
}

void SeriesTable::Unset(const SeriesKey& key, const Uuid& instance_id) {
  const auto entry = series_.find(key);
  if (entry == series_.end()) return;
  if (const auto gauge = entry->second.instances.extract(instance_id))
    values_of_tenants_.Release(gauge.mapped().tenant);
}

void SeriesTable::Expire(env::MonotonicTime now) {
  for (auto entry = series_.begin(); entry != series_.end();) {
    Series& series = entry->second;
    std::erase_if(series.instances, [&](const auto& instance) {
      if (instance.second.expires > now) return false;
      values_of_tenants_.Release(instance.second.tenant);
      return true;
    });
    if (entry->first.is_counter() ? series.expires > now : !series.instances.empty()) {
      ++entry;
      continue;
    }
    series_of_clients_.Release(series.client);
    series_of_tenants_.Release(series.tenant);
    entry = series_.erase(entry);
  }
}

void SeriesTable::Write(metrics::Exposition& out) const {
  BeginFamily(out, "dohle_client_metrics_dropped_series_total");
  out.Sample({{"reason", "invalid"}}, invalid_);
  out.Sample({{"reason", "limit"}}, over_limit_);
  WriteMetric(out, "dohle_client_metrics_series", series_.size());
  std::string_view family;
  for (const auto& [key, series] : series_) {
    CombinedValue value(key.family);
    if (key.is_counter()) value.Add(series.total);
    for (const auto& [id, gauge] : series.instances) value.Add(gauge.value);
    if (value.empty()) continue;
    if (family != key.family) {
      family = key.family;
      out.Family(family, "A metric that clients have pushed.",
                 key.is_counter() ? metrics::Type::kCounter : metrics::Type::kGauge);
    }
    out.Sample(key.labels, value.value());
  }
}

}  // namespace dohle::server
