// Holds a bounded number of sensors of one kind, and exports their metrics. Clients choose the names of the
// sensors, so a full pool forgets the sensor that has been unused for the longest time.
//
// The class is thread-safe.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/quotas/quota_sensor.h"
#include "broker/server/quotas/quota_table.h"
#include "lib/base/metrics.h"
#include "lib/base/mutex.h"

namespace dohle::server {

inline constexpr size_t kMaxSensorsPerPool = 10'000;
// Further sensors enforce their limits, but they have no metrics.
inline constexpr size_t kMaxExportedSensorsPerPool = 1000;
inline constexpr absl::Duration kSensorExpiry = absl::Hours(1);

// Returns `name` as printable ASCII of bounded length. Other bytes are percent-encoded, and the end of a long
// name is replaced by a hash.
std::string SensorLabel(std::string_view name);

class SensorPool {
 public:
  // `clock` and `registry` must outlive this object.
  SensorPool(QuotaKind kind, SamplingWindows windows, const env::Clock& clock, metrics::Registry& registry)
      : kind_(kind), windows_(windows), clock_(clock), registry_(registry) {}

  // Returns the sensor with these names, and creates it if necessary. `owner` is a user or an address. An empty
  // name means that the limit is not divided by it.
  std::shared_ptr<QuotaSensor> Get(std::string_view owner, std::string_view client_id);
  // Removes the sensors that have been unused for at least `unused_for`.
  void Expire(absl::Duration unused_for);

 private:
  using Key = std::pair<std::string, std::string>;
  struct Entry {
    Key key;
    std::shared_ptr<QuotaSensor> sensor;
    env::MonotonicTime last_used;
    // The gauges are not part of the sensor, because a request may hold a sensor after it has been replaced.
    std::vector<metrics::Gauge> gauges;
  };

  void Export(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RemoveOldest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const QuotaKind kind_;
  const SamplingWindows windows_;
  const env::Clock& clock_;
  metrics::Registry& registry_;
  Mutex mutex_;  // A gauge must not take it, because it is held while the registry is used.
  std::list<Entry> entries_ ABSL_GUARDED_BY(mutex_);  // The least recently used entry comes first.
  std::map<Key, std::list<Entry>::iterator> by_key_ ABSL_GUARDED_BY(mutex_);
  size_t exported_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace dohle::server
