// Remembers the recent telemetry requests of each client instance, and decides whether the next one is valid
// (KIP-714). The class does no I/O and is not thread-safe.
//
// An entry belongs to one connection, because Apache Kafka forgets an instance when it disconnects. Losing an
// entry is harmless: the next request creates it again, and is not throttled.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "broker/server/client_metrics/subscriptions.h"
#include "lib/env/clock.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/push_telemetry_request.h"

namespace dohle::server {

class InstanceTable {
 public:
  static constexpr size_t kMaxInstances = 16'384;  // Apache Kafka has the same limit.

  // `max_push_bytes` limits the metrics of a push as they are sent. If the table has `max_instances` (> 0)
  // entries, a new one replaces the entry that would expire first.
  explicit InstanceTable(size_t max_push_bytes, size_t max_instances = kMaxInstances)
      : max_push_bytes_(max_push_bytes), max_instances_(max_instances) {}

  // These functions record a request, and return its error code. `subscription` is the client's current one.
  kafka::ErrorCode AdmitGet(const TelemetryClient& client, const ClientSubscription& subscription,
                            env::MonotonicTime now);
  kafka::ErrorCode AdmitPush(const TelemetryClient& client, const ClientSubscription& subscription,
                             const kafka::PushTelemetryRequest& request, env::MonotonicTime now);

  // Removes the instances that have been silent for three intervals and for at least a minute.
  void Expire(env::MonotonicTime now);
  size_t size() const { return instances_.size(); }

 private:
  using Key = std::tuple<Uuid, std::string, uint16_t>;  // The instance id, the address and the port.
  struct Instance {
    int32_t subscription_id = 0;
    env::MonotonicTime next_get;   // An earlier GetTelemetrySubscriptions request is throttled.
    env::MonotonicTime next_push;  // An earlier PushTelemetry request is throttled.
    env::MonotonicTime expires;
    bool terminated = false;
  };

  // Returns the client's entry and postpones its expiry. The entry is new if the subscription has changed.
  Instance& Touch(const TelemetryClient& client, const ClientSubscription& subscription,
                  env::MonotonicTime now);
  void RemoveFirstToExpire();

  const size_t max_push_bytes_;
  const size_t max_instances_;
  std::map<Key, Instance> instances_;
  std::set<std::pair<env::MonotonicTime, Key>> by_expiry_;
};

}  // namespace dohle::server
