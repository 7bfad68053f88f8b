// Names the read-only views that Dohle's brokers serve as further resources with the type of the user registry (see
// user_registry.h). A view of a topic needs DescribeConfigs on that topic instead of on the cluster.
#pragma once

#include <string_view>

namespace dohle::kafka {

// The name of a topic follows. The request's keys are indexes of partitions, and the response has those whose
// leader must copy records from the bucket before it serves clients.
inline constexpr std::string_view kRefillsViewPrefix = "refills/";

// Each of these views has the attachment with the same name as its only entry, if that exists (see manager_mark.h).
// While it does not exist, Describe suffices instead of DescribeConfigs.
inline constexpr std::string_view kMarkViewPrefix = "managed/";
inline constexpr std::string_view kClusterMarkView = "managed/cluster";
inline constexpr std::string_view kTopicMarkViewPrefix = "managed/topics/";
// The name without "User:" follows.
inline constexpr std::string_view kUserMarkViewPrefix = "managed/users/";

}  // namespace dohle::kafka
