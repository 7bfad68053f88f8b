// The names of the topics that no Topic may describe and no link copies, because Kafka or the operator manages them.
// Other names may begin with two underscores, as those of Debezium's heartbeat topics do.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace dohle::kafka {

inline constexpr std::array<std::string_view, 6> kReservedTopics = {
    "__cluster_metadata",    "__consumer_offsets",  "__dohle_canary",
    "__remote_log_metadata", "__share_group_state", "__transaction_state"};

inline bool IsReservedTopic(std::string_view name) {
  // Kafka does not allow two names that differ only in dots and underscores, so such a name would block the
  // creation of the internal topic.
  const auto same = [](char given, char reserved) { return (given == '.' ? '_' : given) == reserved; };
  return std::ranges::any_of(
      kReservedTopics, [&](std::string_view reserved) { return std::ranges::equal(name, reserved, same); });
}

}  // namespace dohle::kafka
