// The series that one broker publishes for the metrics of its clients. A counter adds up the deltas of all client
// instances, and a gauge combines the latest value of each instance. The class does no I/O and is not thread-safe.
//
// A new series never replaces an existing one. To leave room for others, one client id of a user may have a tenth
// of the series, and one tenant may have half of them. A tenant is a user, or the address of a client that has not
// authenticated. The gauges together keep at most ten values for each allowed series, and half of those for one
// tenant.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "broker/server/client_metrics/samples.h"
#include "lib/base/metrics.h"
#include "lib/env/clock.h"

namespace dohle::server {

class SeriesTable {
 public:
  // `max_series` must be positive.
  explicit SeriesTable(size_t max_series);
  SeriesTable(const SeriesTable&) = delete;

  // Returns how many series one client id may have in a table of `max_series`.
  static size_t MaxSeriesPerClient(size_t max_series) { return std::max<size_t>(max_series / 10, 1); }

  // Adds the samples of one push, which stay until `expires`. It drops and counts those that exceed a limit.
  void Record(const TelemetryClient& client, const Samples& samples, env::MonotonicTime expires);
  // Removes the expired values, and the series without a value. It visits the whole table.
  void Expire(env::MonotonicTime now);
  // Writes the clients' series, their number, and the counter of dropped series.
  void Write(metrics::Exposition& out) const;

 private:
  // Counts how much of a resource each owner holds.
  class Shares {
   public:
    using Share = std::map<std::string, size_t>::iterator;

    Shares(size_t max_total, size_t max_each)
        : max_total_(max_total), max_each_(std::max<size_t>(max_each, 1)) {}
    bool HasRoom(const std::string& owner) const;
    Share Take(const std::string& owner);  // HasRoom() must be true.
    void Release(Share share);

   private:
    const size_t max_total_;
    const size_t max_each_;
    size_t total_ = 0;
    std::map<std::string, size_t> held_;
  };
  struct GaugeValue {
    double value = 0;
    env::MonotonicTime expires;
    Shares::Share tenant;
  };
  struct Series {
    Shares::Share client;
    Shares::Share tenant;  // The tenant whose push has created the series.
    // A counter uses the next two fields, and a gauge uses `instances`.
    double total = 0;
    env::MonotonicTime expires;
    std::map<Uuid, GaugeValue> instances;
  };
  struct Owner {
    Uuid instance_id;
    std::string client;
    std::string tenant;
  };

  // Returns false if a limit has been reached.
  bool Set(const SeriesKey& key, double value, const Owner& owner, env::MonotonicTime expires);
  void Unset(const SeriesKey& key, const Uuid& instance_id);

  Shares series_of_clients_;
  Shares series_of_tenants_;
  Shares values_of_tenants_;
  std::map<SeriesKey, Series> series_;
  int64_t invalid_ = 0;
  int64_t over_limit_ = 0;
};

}  // namespace dohle::server
