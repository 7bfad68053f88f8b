// The broker's settings for groups of the consumer protocol (KIP-848), and the settings of single groups that
// override them. The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"

namespace dohle::server {

struct ConfigIssue;

// The values of the keys group.consumer.*.
struct ConsumerGroupsConfig {
  // The default of a setting of groups, and the inclusive range in which a group may override it.
  struct Bounded {
    int32_t value = 0;
    int32_t min = 0;
    int32_t max = 0;

    friend bool operator==(const Bounded&, const Bounded&) = default;
  };

  bool enabled = false;  // True if group.coordinator.rebalance.protocols lists "consumer".
  Bounded session_timeout_ms;
  Bounded heartbeat_interval_ms;
  Bounded assignment_interval_ms;
  bool assignment_interval_is_set = false;  // True if the key is set, even to its default.
  std::vector<std::string> assignors;  // Distinct results of ServerAssignorName(). The first is the default.
  // Whether group.consumer.migration.policy lets a group with members change from the classic protocol to the
  // consumer protocol (upgrade), and back (downgrade).
  bool may_upgrade = false;
  bool may_downgrade = false;

  friend bool operator==(const ConsumerGroupsConfig&, const ConsumerGroupsConfig&) = default;
};

// Reads the settings. Appends to `errors` if they name an unknown assignor, or if the heartbeat interval is not
// shorter than the session timeout.
ConsumerGroupsConfig ReadConsumerGroups(const EffectiveValues& values, std::vector<ConfigIssue>& errors);

// Returns "uniform" or "range" for an entry of group.consumer.assignors, which may also be the name of Apache
// Kafka's class. Returns nullopt for any other entry. The result is static.
std::optional<std::string_view> ServerAssignorName(std::string_view entry);

// The times that apply to one group.
struct ConsumerGroupTimes {
  int32_t session_timeout_ms = 0;
  int32_t heartbeat_interval_ms = 0;
  int32_t assignment_interval_ms = 0;
  bool assignment_interval_is_set = false;  // True if the group or the broker sets the interval.
};

// Applies the stored settings of a group to the broker's defaults. The controller has validated them against
// its own limits of that time, so a value outside this broker's limits is clamped (KIP-1240), and a value that
// is not a number is ignored. If the heartbeat interval would not be shorter than the session timeout, both
// keep the broker's defaults.
ConsumerGroupTimes TimesOfGroup(const ConsumerGroupsConfig& broker, const ConfigMap& overrides);

}  // namespace dohle::server
