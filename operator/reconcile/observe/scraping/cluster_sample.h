// The metrics of all brokers of a cluster at one moment, and the changes between two such moments. Only
// operator/metering fetches samples. Each component that needs rates keeps a SampleWindow, and advances it at
// its own pace. The code does no I/O and is not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "operator/reconcile/observe/scraping/broker_page.h"

namespace dohle::reconcile {

struct ClusterSample {
  struct Broker {
    env::MonotonicTime time;                 // When the page was requested.
    std::shared_ptr<const BrokerPage> page;  // Never null.
  };
  env::MonotonicTime time;     // When the first page was requested.
  env::MonotonicTime expires;  // After this time, no decision may be based on the sample.
  // The brokers that responded, by host. It is always empty for a cluster that the operator does not run.
  std::map<std::string, Broker> brokers;
  bool complete = false;  // True if there are ready brokers, and all of them responded.

  // Returns true if all `partitions` partitions of `topic` are known to have no record with a key.
  bool IsKeyless(std::string_view topic, int32_t partitions) const;
  // Combines the brokers' reports about the order of the keys of `topic` (see lib/kafka/key_order.h). Returns
  // nothing if a broker has not responded, or if a partition of __consumer_offsets has no loaded coordinator.
  // The result could then omit consumer groups that are still waiting for a partition.
  std::optional<KeyOrderMeasurement> KeyOrderOf(std::string_view topic) const;
  // Returns the sizes of `topic`. They are unset unless it is tiered, and each of its `partitions` partitions
  // has exactly one leader that has reported them.
  TieredSizes TieredSizesOf(std::string_view topic, size_t partitions) const;
};
using SampleRef = std::shared_ptr<const ClusterSample>;

// Returns the latest sample of a cluster, or null if there is none. The key of a Cluster is "NAMESPACE/NAME".
using SampleSource = std::function<SampleRef(const std::string& key)>;

// Two pages of the same broker process.
struct BrokerInterval {
  std::string host;
  std::shared_ptr<const BrokerPage> before, after;  // Never null.
  double seconds = 0;                               // The time between the pages. Always positive.

  // Returns the increase of a total per second, or nothing if a page lacks it or if it has decreased.
  std::optional<double> Rate(std::optional<double> BrokerPage::* total) const;
};

// The time between the last two samples that a component has used.
class SampleWindow {
 public:
  // Makes the window begin at its previous end, and end at `sample`. Returns false and changes nothing if
  // `sample` is null, has expired or was used before. The caller must then make no decision.
  bool Advance(SampleRef sample, env::MonotonicTime now);

  // Returns the sample at the end of the window, or null until Advance() has succeeded.
  const SampleRef& latest() const { return latest_; }
  // Returns the brokers that responded at both ends of the window and did not restart in between.
  const std::vector<BrokerInterval>& brokers() const { return brokers_; }
  // Returns the rate at which producers wrote to `topic`, or nothing unless brokers() has all ready brokers.
  std::optional<double> BytesInPerSecond(std::string_view topic) const;
  // Returns the rate at which producers wrote to each of the first `partitions` partitions of `topic`. The
  // rate is 0 for a partition that no broker in brokers() led at both ends of the window.
  std::vector<double> PartitionBytesInPerSecond(std::string_view topic, int32_t partitions) const;

 private:
  SampleRef latest_;
  std::vector<BrokerInterval> brokers_;
};

}  // namespace dohle::reconcile
