// Enforces the limits on the number of connections (max.connections, max.connections.per.ip and
// max.connections.per.ip.overrides) and on their creation rate (max.connection.creation.rate). The rules
// follow Apache Kafka's ConnectionQuotas.
//
// A new connection waits if max.connections or the creation rate is reached. It is refused if its address has
// too many connections. The inter-broker listener is exempt from the server-wide limits, unless it is the
// only listener. If an exempt connection takes the server above max.connections, a connection of another
// listener is closed.
//
// Each KafkaServer has one ConnectionQuotas object. The class is thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/network/connection_rate.h"
#include "lib/base/mutex.h"
#include "lib/env/clock.h"

namespace dohle::server {

// The limits in the current configuration.
struct ConnectionLimits {
  int64_t all = INT32_MAX;  // The server-wide max.connections.
  // The max.connections of each listener, by listener index. A listener without an entry is unlimited.
  std::vector<int64_t> by_listener;
  int64_t per_address = INT32_MAX;  // The value of max.connections.per.ip.
  // The value of max.connections.per.ip.overrides. The keys are addresses as env::AddressBytes() returns
  // them.
  std::map<std::string, int32_t, std::less<>> per_address_overrides;
  // The server-wide max.connection.creation.rate, in connections per second.
  int64_t creation_rate = INT32_MAX;
  // The max.connection.creation.rate of each listener. A listener without an entry is unlimited.
  std::vector<int64_t> creation_rate_by_listener;
  RateWindows windows;
};

class ConnectionQuotas {
 public:
  // `listeners` is the number of listeners, which are identified by their index. `exempt` is the index of the
  // inter-broker listener, or nullopt if this server does not have that listener.
  ConnectionQuotas(size_t listeners, std::optional<size_t> exempt)
      : connections_by_listener_(listeners),
        rate_by_listener_(listeners),
        exempt_(listeners > 1 ? exempt : std::nullopt) {}

  // Adds a listener with the next index. It is never exempt, and does not make another listener exempt.
  void AddListener();

  // Counts a new connection against the creation rates, and returns the earliest time at which it may be
  // admitted. A result that is not later than `now` means that the connection is not throttled.
  env::MonotonicTime ReserveAdmissionTime(size_t listener, const ConnectionLimits& limits,
                                          env::MonotonicTime now);

  enum class Admission : uint8_t {
    kAdmitted,             // The connection is counted until Leave() is called.
    kMustWait,             // The server or the listener has reached max.connections.
    kAddressLimitReached,  // The address has reached max.connections.per.ip.
  };
  // Counts a connection from the numeric IP address `address` if the limits allow it.
  Admission Admit(size_t listener, std::string_view address, const ConnectionLimits& limits);
  // Stops counting a connection that Admit() has admitted.
  void Leave(size_t listener, std::string_view address);

  bool IsExempt(size_t listener) const { return listener == exempt_; }
  bool has_exempt_listener() const { return exempt_.has_value(); }
  // Returns the number of connections in the group to which `listener` belongs. The exempt listener forms one
  // group, and all other listeners form the other. KafkaServer limits the file descriptors of each group
  // separately, so that clients cannot use up the descriptors that replication needs. It calls this function
  // to decide whether a new connection must replace an existing one of the same group.
  int64_t ConnectionsInListenerGroup(size_t listener) const;
  // Returns whether the number of connections exceeds the server-wide max.connections.
  bool Exceeded(const ConnectionLimits& limits) const;
  // If the server-wide max.connections is exceeded, stops counting the connection and returns true. The
  // caller must then close the connection, and must not call Leave() for it.
  bool ReleaseIfExceeded(size_t listener, std::string_view address, const ConnectionLimits& limits);

  // Returns the number of admitted connections on all listeners.
  int64_t all() const;

 private:
  bool HasRoom(size_t listener, const ConnectionLimits& limits) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountOut(size_t listener, std::string_view address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable Mutex mutex_;
  int64_t all_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<int64_t> connections_by_listener_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, int64_t, std::less<>> connections_by_address_ ABSL_GUARDED_BY(mutex_);
  ConnectionRate rate_ ABSL_GUARDED_BY(mutex_);
  std::vector<ConnectionRate> rate_by_listener_ ABSL_GUARDED_BY(mutex_);
  const std::optional<size_t> exempt_;
};

}  // namespace dohle::server
