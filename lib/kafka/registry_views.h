// Names the read-only views that Dohle's brokers serve as further resources with the type of the user registry (see
// user_registry.h). A view of a topic needs DescribeConfigs on that topic instead of on the cluster.
#pragma once

#include <string_view>

namespace dohle::kafka {

// The name of a topic follows. The request's keys are indexes of partitions, and the response has those whose
// leader must copy records from the bucket before it serves clients.
inline constexpr std::string_view kRefillsViewPrefix = "refills/";

}  // namespace dohle::kafka
