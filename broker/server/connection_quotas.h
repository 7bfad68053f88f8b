// How many may be connected: max.connections, of the server and of each listener, and max.connections.per.ip
// with its overrides; and how fast they may come: max.connection.creation.rate, likewise. As Kafka's
// ConnectionQuotas has them.
//
// Who finds max.connections reached or comes too fast waits; who holds too many from one address is refused.
// The listener that brokers use among each other is exempt from the server's limits, if there is another one:
// when it takes the server above max.connections, somebody else leaves.
//
// Of one KafkaServer. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/connection_rate.h"
#include "lib/env/clock.h"

namespace dohle::server {

// As the configuration has them now.
struct ConnectionLimits {
  int64_t all = INT32_MAX;           // max.connections
  std::vector<int64_t> of_listener;  // the same of each listener; none: unlimited
  int64_t per_address = INT32_MAX;   // max.connections.per.ip
  // max.connections.per.ip.overrides, by env::AddressBytes.
  std::map<std::string, int32_t, std::less<>> per_address_overrides;
  int64_t creation_rate = INT32_MAX;               // max.connection.creation.rate, a second
  std::vector<int64_t> creation_rate_of_listener;  // the same of each listener; none: unlimited
  RateWindows windows;
};

class ConnectionQuotas {
 public:
  // Listeners are known by their numbers. `exempt`: the brokers' own; nothing if it isn't among them.
  ConnectionQuotas(size_t listeners, std::optional<size_t> exempt)
      : of_listener_(listeners),
        rate_of_listener_(listeners),
        exempt_(listeners > 1 ? exempt : std::nullopt) {}

  // Notes that somebody has come. When it is its turn to be admitted; not later than `now` if at once.
  env::MonotonicTime TakeTurn(size_t listener, const ConnectionLimits& limits, env::MonotonicTime now);

  enum class Admission : uint8_t {
    kAdmitted,          // and counted, until it leaves
    kMustWait,          // max.connections is reached
    kTooManyOfAddress,  // max.connections.per.ip is
  };
  // `address`: numeric.
  Admission Admit(size_t listener, std::string_view address, const ConnectionLimits& limits);
  void Leave(size_t listener, std::string_view address);

  bool IsExempt(size_t listener) const { return listener == exempt_; }
  bool has_exempt_listener() const { return exempt_.has_value(); }
  // Returns the number of connections of the exempt listener if that is `listener`, and otherwise the number
  // of connections of all other listeners.
  int64_t InGroupOf(size_t listener) const;
  // More are connected than max.connections allows.
  bool Exceeded(const ConnectionLimits& limits) const;
  // Counts this connection out if so, and says whether it did: it is to be closed then.
  bool LeaveIfExceeded(size_t listener, std::string_view address, const ConnectionLimits& limits);

  int64_t all() const;

 private:
  // With the lock.
  bool HasRoom(size_t listener, const ConnectionLimits& limits) const;
  void CountOut(size_t listener, std::string_view address);

  mutable std::mutex mutex_;
  int64_t all_ = 0;
  std::vector<int64_t> of_listener_;
  std::map<std::string, int64_t, std::less<>> of_address_;
  ConnectionRate rate_;
  std::vector<ConnectionRate> rate_of_listener_;
  const std::optional<size_t> exempt_;
};

}  // namespace dohle::server
