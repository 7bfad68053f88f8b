// What a broker's metrics page says of the bytes of each topic, and how fast they flow. Pure.
//
// The page is Prometheus' text format 0.0.4. Series that the operator does not need are ignored.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/string_map.h"

namespace dohle::reconcile {

struct TopicBytes {
  double in = 0;   // kafka_server_brokertopicmetrics_bytesin_total{topic="…"}
  double out = 0;  // kafka_server_brokertopicmetrics_bytesout_total{topic="…"}
};

inline constexpr size_t kMostTopicsOfPage = 100'000;

// Maps each group that an older broker coordinates to the topics and partitions whose lag that broker
// publishes. Such a broker publishes only the partitions that it leads and that have a committed offset.
using PartialLag = StringMap<std::set<std::pair<std::string, int32_t>>>;

// The other information that the operator takes from a broker's page.
struct BrokerPageFacts {
  int64_t start_time_ms = 0;  // When the process started, in milliseconds since the epoch, or 0 if unknown.
  bool has_complete_lag = false;
  PartialLag partial_lag;  // Stays empty if the broker publishes complete lag.
};

// Adds the counters in `page` to `topics`, and updates `facts` unless it is null. Ignores malformed lines.
void ReadTopicBytes(std::string_view page, StringMap<TopicBytes>* topics, BrokerPageFacts* facts = nullptr);

// The same of a page that comes piece by piece.
class TopicBytesReader {
 public:
  // `topics` and `facts` must outlive the reader. `facts` may be null.
  explicit TopicBytesReader(StringMap<TopicBytes>* topics, BrokerPageFacts* facts = nullptr)
      : topics_(topics), facts_(facts) {}
  void Take(std::string_view piece);
  // Nothing more comes.
  void End();

 private:
  StringMap<TopicBytes>* const topics_;
  BrokerPageFacts* const facts_;
  std::string line_;  // that isn't whole yet
};

// Rates between two looks.
class TopicByteRates {
 public:
  // One broker's totals: its counters start again from nothing when it does.
  void Add(const std::string& broker, int64_t time_ms, StringMap<TopicBytes> totals);
  // Forgets brokers that aren't among these: what one brought that is gone, or has come back under another
  // name, no longer counts.
  void KeepOnly(const std::vector<std::string>& brokers);
  // Bytes a second, of all brokers together, between the last two looks at each; zero if unknown.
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
