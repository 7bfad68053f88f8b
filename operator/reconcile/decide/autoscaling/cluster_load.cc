#include "operator/reconcile/decide/autoscaling/cluster_load.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "lib/base/byte_size_text.h"
#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/autoscaling/number_format.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr double kMaxDemand = 100'000;  // It keeps the conversion to an integer defined.

std::string PercentText(double share) { return fmt::format("{:.0f} %", 100 * share); }

std::optional<double> ClientBytes(const BrokerReading& reading) {
  if (!reading.bytes_in_per_second || !reading.bytes_out_per_second) return std::nullopt;
  return *reading.bytes_in_per_second + *reading.bytes_out_per_second;
}

std::optional<double> UsedSpace(const BrokerReading& reading) {
  if (!reading.disk_used_bytes || reading.disk_bytes.value_or(0) <= 0) return std::nullopt;
  return *reading.disk_used_bytes / *reading.disk_bytes;
}

constexpr Resource kActivities[] = {
    {"BytesPerSecond", "bytes_per_second", "traffic", ClientBytes,
     [](const BrokerTargets& targets) { return targets.bytes_per_second; },
     [](double rate) { return BytesText(rate) + "/s"; }},
    {"Cpu", "cpu_ratio", "CPU usage", [](const BrokerReading& reading) { return reading.cpu_share; },
     [](const BrokerTargets& targets) { return targets.cpu_share; }, PercentText},
    {"Saturation", "processor_busy_ratio", "processor saturation",
     [](const BrokerReading& reading) { return reading.processor_busy; },
     [](const BrokerTargets&) { return kBusyTarget; }, PercentText, true},
    {"Saturation", kDiskBusyMetric, "disk saturation",
     [](const BrokerReading& reading) { return reading.disk_busy; },
     [](const BrokerTargets&) { return kBusyTarget; }, PercentText, true}};
constexpr Resource kSpace = {kSpaceReason,
                             "disk_ratio",
                             "disk usage",
                             UsedSpace,
                             [](const BrokerTargets& targets) { return targets.disk_share; },
                             PercentText};

// Returns the zones as they will be with `brokers` brokers in total (see membership/zones.h).
std::vector<BrokerZone> ResizedZones(std::vector<BrokerZone> zones, int32_t brokers) {
  if (zones.empty()) return zones;
  for (const BrokerZone& zone : zones) brokers -= zone.brokers;
  for (; brokers > 0; --brokers) ++std::ranges::min_element(zones, {}, &BrokerZone::brokers)->brokers;
  for (; brokers < 0; ++brokers) --std::ranges::max_element(zones, {}, &BrokerZone::brokers)->brokers;
  return zones;
}

// Returns the zones that are evaluated separately. A single zone without a name stands for the whole cluster.
std::vector<BrokerZone> SeparateZones(const ClusterShape& shape) {
  std::vector<BrokerZone> zones = ResizedZones(shape.zones, shape.brokers);
  // While some zone has no broker, the next broker goes there and can take load from all other zones. The
  // cluster is then evaluated as a whole.
  if (zones.empty() || std::ranges::count(zones, 0, &BrokerZone::brokers) > 0) return {{"", shape.brokers}};
  return zones;
}

// Returns the number of brokers that lets the cluster carry the total saturation `busy` after the failure of
// one broker, or of one zone if there are several.
double DemandWithRoom(double busy, const ClusterShape& shape, int32_t zones) {
  if (shape.max_replication_factor < 2) return 0;  // No other broker could take over.
  const double brokers = zones > 1 ? busy * zones / (zones - 1) : busy + 1;
  // Callers allow the demand to exceed the cluster's size by the tolerance. Compensate for that.
  return brokers * (1 + kLoadTolerance);
}

std::optional<Usage> UsageOf(const Resource& resource, const BrokerTargets& targets,
                             const ClusterShape& shape, const std::vector<BrokerReading>& readings) {
  Usage usage{.resource = &resource, .target = resource.target(targets)};
  if (usage.target <= 0) return std::nullopt;
  const std::vector<BrokerZone> zones = SeparateZones(shape);
  const auto count = static_cast<int32_t>(zones.size());
  double total = 0, highest = -1;
  for (const BrokerZone& zone : zones) {
    double sum = 0;
    int32_t reporting = 0;
    for (const BrokerReading& reading : readings) {
      if (!zone.name.empty() && reading.rack != zone.name) continue;
      std::optional<double> value = resource.read(reading);
      if (!value || !std::isfinite(*value) || *value < 0) continue;
      if (resource.saturates) value = std::min(*value, 1.0);  // The time of a scrape is not exact.
      sum += *value;
      ++reporting;
      usage.busiest = std::max(usage.busiest, *value);
    }
    total += sum;
    usage.even_demand = std::max(usage.even_demand, count * sum / usage.target);
    usage.reporting += reporting;
    if (reporting == 0 || sum / std::max(zone.brokers, 1) <= highest) continue;
    highest = sum / std::max(zone.brokers, 1);
    usage.demand = count * sum / usage.target;
    usage.brokers = count * zone.brokers;
    usage.mean = sum / reporting;
    usage.zone = zone.name;
  }
  if (usage.reporting == 0) return std::nullopt;
  // The spare capacity for a failure is computed for the whole cluster. Scale it, so that it can be compared
  // with usage.brokers.
  const double with_room = DemandWithRoom(total, shape, count) * usage.brokers / std::max(shape.brokers, 1);
  usage.lacks_room = resource.saturates && with_room > usage.demand;
  if (usage.lacks_room) usage.demand = with_room;
  return usage;
}

}  // namespace

std::vector<Usage> ActivityOf(const BrokerTargets& targets, const ClusterShape& shape,
                              const std::vector<BrokerReading>& readings) {
  std::vector<Usage> usages;
  for (const Resource& resource : kActivities) {
    if (std::optional<Usage> usage = UsageOf(resource, targets, shape, readings))
      usages.push_back(*std::move(usage));
  }
  return usages;
}

std::optional<Usage> SpaceOf(const BrokerTargets& targets, const ClusterShape& shape,
                             const std::vector<BrokerReading>& readings) {
  return UsageOf(kSpace, targets, shape, readings);
}

int32_t BrokersFor(double demand, const ClusterShape& shape) {
  DOHLE_CHECK(shape.step > 0);
  const std::vector<BrokerZone> zones = SeparateZones(shape);
  const auto count = static_cast<int32_t>(zones.size());
  const int32_t per_zone = RoundedUp(demand / count, kMaxDemand);
  int32_t missing = 0;
  for (const BrokerZone& zone : zones) missing += std::max(per_zone - zone.brokers, 0);
  if (missing == 0) return count * per_zone;
  const int32_t step = shape.zones.empty() ? shape.step : 1;
  return (shape.brokers + missing + step - 1) / step * step;
}

std::string UsageText(const Usage& usage) {
  const Resource& resource = *usage.resource;
  const std::string measured =
      fmt::format("The average {} of the brokers{} is {}", resource.noun,
                  usage.zone.empty() ? "" : " in zone " + usage.zone, resource.format(usage.mean));
  if (usage.lacks_room && usage.demand > usage.brokers && usage.mean <= usage.target * (1 + kLoadTolerance)) {
    return fmt::format("{}, and the others must be able to take over if a {} fails.", measured,
                       usage.zone.empty() ? "broker" : "zone");
  }
  return fmt::format("{}, and the target is {}.", measured, resource.format(usage.target));
}

std::string LackingZonesText(double demand, const ClusterShape& shape, int32_t brokers) {
  const std::vector<BrokerZone> zones = ResizedZones(shape.zones, brokers);
  std::vector<std::string> names;
  for (const BrokerZone& zone : zones) {
    if (zone.brokers < demand / static_cast<double>(zones.size())) names.push_back(zone.name);
  }
  if (names.empty()) return "";
  return fmt::format(" That leaves too few brokers in zone{} {}.", names.size() == 1 ? "" : "s",
                     JoinWithAnd(names));
}

}  // namespace dohle::reconcile::autoscaling
