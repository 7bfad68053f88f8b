// Converts the measurements of a cluster's brokers into the number of brokers that they require. The functions are
// pure.
//
// A *load* is a measurement divided by its target, so a broker with the load 1 is exactly on target. A *demand* is the
// sum of the loads, which is a number of brokers that has not been rounded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::reconcile::autoscaling {

// The share of the time for which a broker's processor and disk should be busy at most.
inline constexpr double kBusyTarget = 0.7;
// A load may exceed its target by this fraction before the cluster grows. After a scale-in, the load must be
// at least this fraction below its target.
inline constexpr double kLoadTolerance = 0.1;

// The targets of the spec. They apply in addition to kBusyTarget, and a value of 0 is disabled.
struct BrokerTargets {
  double bytes_per_second = 0;  // The client traffic of each broker.
  double cpu_share = 0;         // The CPU usage, where 1 means the broker's limit or request.
  double disk_share = 0.8;      // The used space, where 1 means full.
};

// The measurements of one broker. A field is nullopt if it is unknown. Rates cover the time since the last reading.
struct BrokerReading {
  std::optional<double> bytes_in_per_second, bytes_out_per_second;  // The client traffic.
  std::optional<double> cpu_share;                                  // See BrokerTargets::cpu_share.
  // The saturation that the broker reports. At 1, it can serve no more.
  std::optional<double> processor_busy, disk_busy;
  std::optional<double> disk_used_bytes, disk_bytes;
  std::string rack = {};
};

struct BrokerZone {
  std::string name;
  int32_t brokers = 0;
};

// The brokers of a cluster, and the way in which new ones are placed.
struct ClusterShape {
  int32_t brokers = 0;  // The desired number of brokers.
  // The largest replication factor that must be preserved. The load never scales the cluster below it.
  int32_t max_replication_factor = 1;
  // The zones, in the order in which they get new brokers. The load of each zone is evaluated separately,
  // because its replicas cannot move to another zone. The list is empty if the cluster is evaluated as a
  // whole. While the cluster scales, the sizes of the zones need not add up to `brokers`.
  std::vector<BrokerZone> zones = {};
  // If `zones` is empty, a scale-out rounds the number of brokers up to a multiple of this positive value.
  int32_t step = 1;
};

// A resource that can limit a broker, such as its CPU or its disk space. This is not a Kubernetes resource.
struct Resource {
  std::string_view reason;  // The reason of a decision that it causes.
  std::string_view metric;  // The value of the label "metric" in the autoscaler's metrics.
  std::string_view noun;    // Its name in a sentence.
  std::optional<double> (*read)(const BrokerReading& reading);
  double (*target)(const BrokerTargets& targets);
  std::string (*format)(double amount);  // Formats a measurement with its unit.
  bool saturates = false;                // True if a broker cannot exceed the value 1.
};

inline constexpr std::string_view kDiskBusyMetric = "disk_busy_ratio";
inline constexpr std::string_view kSpaceReason = "Disk";

// The use of one resource by all brokers.
struct Usage {
  const Resource* resource = nullptr;  // Never null.
  double target = 0;
  // The number of brokers that the load needs. It is the demand of the zone with the highest load per broker,
  // times the number of zones. If the resource can saturate, the value is at least high enough for the
  // remaining brokers to take over when a broker or a zone fails.
  double demand = 0;
  // Like `demand`, but for the zone with the largest total load, and without spare capacity for a failure. It
  // limits a scale-in, because each remaining zone must still be able to hold its own data.
  double even_demand = 0;
  // The number of brokers with which `demand` must be compared. It is the size of the busiest zone times the
  // number of zones, so it differs from the real number if the zones have different sizes.
  int32_t brokers = 0;
  // The mean measurement in the busiest zone, and the highest measurement of any broker.
  double mean = 0, busiest = 0;
  std::string zone;       // The name of the busiest zone, or "".
  int32_t reporting = 0;  // The number of brokers in the whole cluster that have a measurement.
  // True if the spare capacity for a failure, and not the target, determines `demand`.
  bool lacks_room = false;
};

// Returns the use of each resource that has a target and that some broker has measured, except for the disks' space.
// The fields of one broker may be split over several readings. A broker without a reading counts as idle.
std::vector<Usage> ActivityOf(const BrokerTargets& targets, const ClusterShape& shape,
                              const std::vector<BrokerReading>& readings);
// Returns the use of the disks' space, or nullopt if no disk has been measured.
std::optional<Usage> SpaceOf(const BrokerTargets& targets, const ClusterShape& shape,
                             const std::vector<BrokerReading>& readings);

// Returns the smallest number of brokers that meets `demand` in every zone. For a scale-out, the result is
// rounded up as ClusterShape::step describes.
int32_t BrokersFor(double demand, const ClusterShape& shape);

// Returns a sentence such as "The average CPU usage of the brokers is 80 %, and the target is 50 %."
std::string UsageText(const Usage& usage);
// Returns a sentence with a leading space that names the zones for which `brokers` are too few, or "".
std::string LackingZonesText(double demand, const ClusterShape& shape, int32_t brokers);

}  // namespace dohle::reconcile::autoscaling
