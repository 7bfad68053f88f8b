// Parses the byte counters of each topic from a broker's metrics page and computes rates from them. These
// classes do no I/O and are not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/kafka/lag/lag_tracker.h"
#include "operator/reconcile/scraping/metrics_parser.h"

namespace dohle::reconcile {

struct TopicBytes {
  double in = 0;   // kafka_server_brokertopicmetrics_bytesin_total{topic="..."}.
  double out = 0;  // kafka_server_brokertopicmetrics_bytesout_total{topic="..."}.
};

// Further topics on a page are ignored, which bounds the memory use.
inline constexpr size_t kMaxTopicsPerPage = 100'000;

// Maps each group that an older broker coordinates to the topics and partitions whose lag that broker
// publishes. Such a broker publishes only the partitions that it leads and that have a committed offset.
using PartialLag = StringMap<std::set<std::pair<std::string, int32_t>>>;

// The other information that the operator takes from a broker's page.
struct BrokerPageInfo {
  // The time when the process started, in milliseconds since the epoch, or 0 if unknown.
  int64_t start_time_ms = 0;
  bool has_complete_lag = false;
  PartialLag partial_lag;  // Stays empty if the broker publishes complete lag.
  // The positions of each group in the partitions for which it has not committed an offset.
  StringMap<kafka::lag::TopicOffsets> start_offsets;
};

// Maps topics and their partitions to whether every broker that claims to lead the partition has found no keys.
using KeylessPartitions = StringMap<std::map<int32_t, bool>>;

// Returns true if all `partitions` partitions of `topic` are known to have no record with a key.
bool IsKeyless(const KeylessPartitions& keyless, std::string_view topic, int32_t partitions);

// Reads a page that arrives in pieces.
class TopicBytesReader {
 public:
  // Adds the counters of the page to `topics`. Updates `info` and the topics that `keyless` already contains,
  // unless those arguments are null. All three must outlive the reader.
  explicit TopicBytesReader(StringMap<TopicBytes>* topics, BrokerPageInfo* info = nullptr,
                            KeylessPartitions* keyless = nullptr);

  void Feed(std::string_view piece) { parser_.Feed(piece); }
  // Parses the last line. Call it after the final piece.
  void Finish() { parser_.Finish(); }

 private:
  MetricsParser parser_;
};

// Returns by how much a counter has risen. A counter that has decreased was reset to zero by a restart.
inline double CounterIncrease(double before, double now) { return now >= before ? now - before : now; }

// Computes the byte rates of each topic from consecutive readings of the brokers.
class TopicByteRates {
 public:
  // Records the counters of one broker. A counter that has decreased is assumed to have restarted from zero.
  // So is the counter of a topic that was missing from the previous reading. `time_ms` may come from any
  // monotonic clock, but must not be 0.
  void Add(const std::string& broker, int64_t time_ms, StringMap<TopicBytes> totals);
  // Forgets all brokers that are not in `brokers`, so that the last rates of a broker that was removed or has
  // a new address no longer count.
  void KeepOnly(const std::vector<std::string>& brokers);
  // Returns the bytes per second of `topic`, summed over all brokers. Each broker's rate is measured between
  // its last two readings. An unknown rate counts as zero.
  TopicBytes Of(std::string_view topic) const;

 private:
  struct Broker {
    int64_t time_ms = 0;
    StringMap<TopicBytes> totals;
    StringMap<TopicBytes> rates;
  };
  StringMap<Broker> brokers_;
};

}  // namespace dohle::reconcile
