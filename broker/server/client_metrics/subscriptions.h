// Decides which metrics a client pushes, and how often (KIP-714). The code does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/base/uuid.h"
#include "lib/regex/java_pattern.h"

namespace dohle::server {

// The sender of a telemetry request. The views borrow from the request and its connection.
struct TelemetryClient {
  Uuid instance_id;
  std::string_view client_id;
  std::string_view software_name;
  std::string_view software_version;
  std::string_view address;  // The IP address, without the port.
  uint16_t port = 0;
  std::string_view user;  // The name of the principal.
};

// The union of all subscriptions that match one client.
struct ClientSubscription {
  // It depends only on the instance id and on the other fields, so it is the same on all brokers.
  int32_t id = 0;
  int32_t interval_ms = 0;
  // The prefixes of the subscribed names. They are sorted, and none is a prefix of another. The empty prefix
  // stands for all metrics.
  std::vector<std::string> prefixes;

  // Returns whether the metric `name` is subscribed.
  bool Includes(std::string_view name) const;
  // Returns the field RequestedMetrics for `client`. It asks for all metrics if the client's library would crash
  // on prefixes.
  std::vector<std::string> RequestedMetrics(const TelemetryClient& client) const;
};

// The subscriptions of a cluster. An instance is immutable and may be used on any thread.
class Subscriptions {
 public:
  // The settings of each CLIENT_METRICS resource, by its name.
  using Stored = std::map<std::string, metadata::ConfigMap>;

  // If `stored` is empty, a built-in subscription asks all clients for their latencies, errors, retries and
  // throttle times every 30 seconds. A subscription that cannot be parsed is logged, and matches no client.
  explicit Subscriptions(const Stored& stored = {});

  ClientSubscription For(const TelemetryClient& client) const;

 private:
  struct Subscription {
    std::vector<std::string> prefixes;
    int32_t interval_ms = 0;
    std::map<size_t, regex::JavaPattern> selectors;  // The keys are indexes into kClientAttributes.
  };

  static StatusOr<Subscription> Parse(const metadata::ConfigMap& settings);

  std::vector<Subscription> subscriptions_;
};

}  // namespace dohle::server
