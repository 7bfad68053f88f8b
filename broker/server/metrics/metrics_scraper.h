// Produces the text of a metrics scrape without blocking an event loop. The scraper collects the samples in
// slices, yields between them, and formats the text on an I/O thread. It may be used on any executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/server/metrics/metrics_source.h"
#include "lib/base/metrics.h"
#include "lib/env/env.h"

namespace dohle::server {

class MetricsScraper {
 public:
  // All arguments must outlive this object, which must not be destroyed before the environment has stopped.
  MetricsScraper(env::Env& env, metrics::Registry& registry, MetricsSource& source);

  // Returns the body of the /metrics response, in the Prometheus text format. The scraper does not serialize
  // calls. The caller must prevent overlapping scrapes if the source requires that, as BrokerMetricsSource
  // does.
  env::Task<std::string> Scrape();

 private:
  env::Task<MetricsSnapshot> Collect();
  std::string Write(MetricsSnapshot& snapshot, env::MonotonicTime started);

  env::Env& env_;
  metrics::Registry& registry_;
  MetricsSource& source_;
};

}  // namespace dohle::server
