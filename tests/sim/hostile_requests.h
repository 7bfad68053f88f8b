// Generates the requests of the simulation's hostile client (see hostile_client.h).
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/uuid.h"
#include "lib/env/clock.h"
#include "lib/env/random.h"

namespace dohle::sim {

// A share group of other clients, and a topic that it consumes.
struct ShareTarget {
  std::string group;
  std::string topic;
  TopicId topic_id;
};

// Each function returns the bytes of one request with its size prefix. Some requests are valid, some carry
// extreme values, and some are damaged after they were encoded. The class is not thread-safe.
class HostileRequests {
 public:
  // Both arguments must outlive this object.
  HostileRequests(env::Random& random, const env::Clock& clock) : random_(random), clock_(clock) {}

  // Returns a request of the kind that clients send to a broker.
  std::string ForBroker();
  // Returns a request of the kind that other nodes send to a controller.
  std::string ForController();
  // Returns up to three requests of share groups, streams groups or client metrics. They consume the target's
  // topic with another group, or acknowledge records of the target's group without having acquired them.
  std::string ForShareGroups(const ShareTarget& target);

 private:
  env::Random& random_;
  const env::Clock& clock_;
};

}  // namespace dohle::sim
