// Reads the client traffic of each partition from a broker's metrics page. Pure.
//
// Current brokers count the bytes of each partition. Older brokers count bytes only for each topic. For
// those, a topic's bytes are divided among the partitions that the broker leads, in proportion to the growth
// of their logs. That estimate is accurate for bytes in. For bytes out it assumes that consumers read all
// partitions alike.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/string_map.h"
#include "operator/reconcile/kafka/topology.h"
#include "operator/reconcile/scraping/metrics_parser.h"

namespace dohle::reconcile {

// The counters of one broker at one moment. Byte counters start at zero when the broker starts.
struct TrafficPage {
  struct Partition {
    std::optional<double> bytes_in, bytes_out;  // Older brokers do not report these.
    std::optional<double> end_offset;           // Only the leader reports it.
    double start_offset = 0;
    double log_bytes = 0;
  };
  struct Topic {
    double bytes_in = 0, bytes_out = 0;
    std::map<int32_t, Partition> partitions;  // The partitions that the broker leads, by index.
  };
  StringMap<Topic> topics;
};

// Parses a page in Prometheus' text format that arrives in pieces. It ignores lines that it does not
// understand. The class is not thread-safe.
class TrafficPageReader {
 public:
  TrafficPageReader();
  TrafficPageReader(const TrafficPageReader&) = delete;

  void Feed(std::string_view piece) { parser_.Feed(piece); }
  // Returns the page. The reader must not be used afterwards.
  TrafficPage Finish();

 private:
  void Add(const MetricSample& sample);

  TrafficPage page_;
  MetricsParser parser_;  // Its callback refers to this object.
};

struct TrafficSample {
  std::string topic;
  int32_t partition = 0;
  ClientTraffic traffic;
};

// Returns the rates between two pages of the same broker that were read `seconds` apart. A partition has no
// sample if the broker did not lead it both times, or if its counters started again in between.
std::vector<TrafficSample> TrafficBetween(const TrafficPage& before, const TrafficPage& after,
                                          double seconds);

}  // namespace dohle::reconcile
