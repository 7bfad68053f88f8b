// Holds the epoch of this broker's current registration, for the components that send it in their requests.
// This class is thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

#include "lib/base/ids.h"

namespace dohle::server {

class OwnBrokerEpoch {
 public:
  // Returns the broker epoch, or -1 if the broker has not registered yet.
  BrokerEpoch Get() const { return BrokerEpoch(epoch_.load()); }
  void Set(BrokerEpoch epoch) { epoch_.store(epoch.value()); }

 private:
  std::atomic<int64_t> epoch_{-1};
};

}  // namespace dohle::server
