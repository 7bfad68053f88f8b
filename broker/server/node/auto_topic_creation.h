// Creates topics on first use. This applies to internal topics, and to all topics if
// auto.create.topics.enable is set.
#pragma once

#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

struct Services;

// Creates the topics with the broker's defaults and waits for the active controller's response.
// __consumer_offsets is created with its own settings. Returns the error code of each topic that could not be
// created. A topic that already exists does not count as a failure.
//
// One call creates a limited number of partitions, but it always attempts the first topic. The topics that
// it leaves out fail with UNKNOWN_TOPIC_OR_PARTITION, and a later call can create them.
env::Task<StringMap<kafka::ErrorCode>> CreateTopicsAutomatically(Services& services,
                                                                 std::vector<std::string> names);

}  // namespace dohle::server
