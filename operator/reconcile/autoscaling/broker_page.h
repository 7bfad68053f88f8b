// Parses the total load of a broker from its Prometheus metrics page and computes rates from it. These
// classes do no I/O and are not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/scraping/metrics_parser.h"

namespace dohle::reconcile::autoscaling {

// The counters of one broker since its start. A field is nullopt if the page does not contain it.
struct BrokerTotals {
  std::optional<double> cpu_seconds;  // process_cpu_seconds_total.
  std::optional<double> bytes_in;     // kafka_server_brokertopicmetrics_bytesin_total, for all topics.
  std::optional<double> bytes_out;    // kafka_server_brokertopicmetrics_bytesout_total, for all topics.
};

// Reads the counters from a page that arrives in pieces.
class BrokerPageReader {
 public:
  BrokerPageReader();
  BrokerPageReader(const BrokerPageReader&) = delete;

  void Feed(std::string_view piece) { parser_.Feed(piece); }
  // Finishes the page and returns its counters.
  BrokerTotals Finish();

 private:
  BrokerTotals totals_;
  MetricsParser parser_;
};

struct BrokerRates {
  std::optional<double> cpu;               // The CPU time in seconds per second.
  std::optional<double> bytes_per_second;  // The sum of bytes in and bytes out.
};

// Computes rates from consecutive readings of several brokers, which are identified by name.
class BrokerRateMeter {
 public:
  // Records a reading and returns the rates since the previous one. A rate is nullopt for the first reading
  // and after its counter was reset.
  BrokerRates Add(const std::string& broker, int64_t time_ms, const BrokerTotals& totals);
  // Forgets all brokers that are not in `brokers`.
  void KeepOnly(const std::vector<std::string>& brokers);

 private:
  struct Reading {
    int64_t time_ms;
    BrokerTotals totals;
  };
  std::map<std::string, Reading> readings_;
};

}  // namespace dohle::reconcile::autoscaling
