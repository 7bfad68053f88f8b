// Turns the payload of a push into samples that are safe to publish on the broker's metrics page. The functions
// are pure and may be called on any thread.
//
// The name of a series is the client's name with underscores. It always starts with org_apache_kafka_, which no
// metric of the broker does. It ends with _total exactly if the series is a counter, so clients cannot disagree
// about the type of a family. The names of the labels come from a fixed list.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "broker/server/client_metrics/subscriptions.h"
#include "lib/base/metrics.h"
#include "lib/base/status.h"
#include "lib/kafka/compression.h"

namespace dohle::server {

inline constexpr size_t kMaxClientMetricNameBytes = 160;
// The limit for the name and the escaped label values of one series together.
inline constexpr size_t kMaxClientSeriesBytes = 768;

struct SeriesKey {
  std::string family;
  metrics::Labels labels;

  bool is_counter() const { return family.ends_with("_total"); }
  friend auto operator<=>(const SeriesKey&, const SeriesKey&) = default;
};

// Combines several values of one series. The end of the family's name selects their maximum, their minimum, their
// sum (for counters, rates and amounts) or otherwise their mean.
class CombinedValue {
 public:
  explicit CombinedValue(std::string_view family);

  // Ignores a value that is not finite. The Java client reports NaN for a latency that it has not measured lately.
  void Add(double value);
  bool empty() const { return count_ == 0; }
  // Must not be called if empty() is true.
  double value() const;

 private:
  enum class Rule : uint8_t { kMean, kSum, kMax, kMin };

  Rule rule_ = Rule::kMean;
  int64_t count_ = 0;
  double value_ = 0;
};

struct Samples {
  // Data points that differ only in attributes that are not published share an entry.
  std::map<SeriesKey, CombinedValue> values;
  int64_t invalid = 0;     // The number of points whose name, labels or value cannot be published.
  int64_t over_limit = 0;  // The number of points that exceeded SampleLimits::max_series.

  // Returns an upper bound of the memory that `values` uses.
  size_t memory_bytes() const { return values.size() * (kMaxClientSeriesBytes + 1024); }
};

struct SampleLimits {
  size_t max_decompressed_bytes = 0;
  size_t max_series = 0;
  // The number of subscribed data points. It limits the time, because a point can be as small as two bytes.
  size_t max_points = 20'000;
};

// Returns the samples in `payload` that `subscription` includes. Returns kResourceExhausted if the payload
// exceeds the limit on bytes or on points, and kInvalidArgument if it is malformed.
StatusOr<Samples> ReadSamples(kafka::Codec codec, std::string_view payload, const TelemetryClient& client,
                              const ClientSubscription& subscription, SampleLimits limits);

}  // namespace dohle::server
