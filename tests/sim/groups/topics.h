// The topics of the group workload, and the administrator that changes them.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/client.h"

namespace dohle::sim::groups {

inline constexpr char kGrowingTopic[] = "growing";
inline constexpr char kFixedTopic[] = "fixed";
inline constexpr char kLateTopic[] = "late";  // It is created during the run.
// It is deleted during the run. The members do not read it, and the history does not track it.
inline constexpr char kDoomedTopic[] = "doomed";

// The topics as all members see them, which replaces their metadata caches. It lags behind the cluster.
struct KnownTopics {
  std::map<std::string, Uuid> ids;
  std::map<std::string, int32_t> partitions;  // A deleted topic has none.
};

// Creates, grows or deletes the topic `name`, so that it has `partitions` partitions, and then updates
// `topics`. It retries until a broker reports the new size.
env::Task<void> ResizeTopic(Client* client, KnownTopics* topics, std::string name, int32_t partitions);

}  // namespace dohle::sim::groups
