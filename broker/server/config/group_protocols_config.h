// The broker's settings for consumer groups (KIP-848), share groups (KIP-932) and streams groups (KIP-1071), and
// the settings of single groups that override them. The functions are pure and may be called on any thread.
//
// The controller has validated the stored settings of a group against its own limits of that time. A value
// outside this broker's limits is therefore clamped (KIP-1240), and a value that cannot be parsed is ignored.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/effective_values.h"

namespace dohle::server {

struct ConfigIssue;

// The default of a setting of groups, and the inclusive range in which a group may override it.
struct BoundedSetting {
  int32_t value = 0;
  int32_t min = 0;
  int32_t max = 0;

  friend bool operator==(const BoundedSetting&, const BoundedSetting&) = default;
};

// The values of the keys group.PROTOCOL.* that all three protocols have.
struct ProtocolConfig {
  std::string_view name;  // It is "consumer", "share" or "streams", and refers to static text.
  // True if group.coordinator.rebalance.protocols lists the protocol. The share protocol is always enabled. Each
  // protocol also needs its feature level.
  bool enabled = false;
  BoundedSetting session_timeout_ms;
  BoundedSetting heartbeat_interval_ms;
  BoundedSetting assignment_interval_ms;
  bool assignment_interval_is_set = false;  // True if the key is set, even to its default.

  friend bool operator==(const ProtocolConfig&, const ProtocolConfig&) = default;
};

// The values of the keys group.consumer.*, group.share.* and group.streams.* that are not plain fields.
struct GroupProtocolsConfig {
  ProtocolConfig consumer;
  ProtocolConfig share;
  ProtocolConfig streams;

  // The assignors of consumer groups, which are distinct results of ServerAssignorName(). The first is the default.
  std::vector<std::string> assignors;
  // Whether group.consumer.migration.policy lets a group with members change from the classic protocol to the
  // consumer protocol (upgrade), and back (downgrade).
  bool may_upgrade = false;
  bool may_downgrade = false;

  BoundedSetting share_record_lock_duration_ms;
  BoundedSetting share_delivery_count_limit;
  BoundedSetting share_partition_max_record_locks;

  BoundedSetting streams_num_standby_replicas;
  BoundedSetting streams_initial_rebalance_delay_ms;
  BoundedSetting streams_task_offset_interval_ms;
  int64_t streams_acceptable_recovery_lag = 0;
  std::vector<std::string> streams_rack_aware_tags;

  friend bool operator==(const GroupProtocolsConfig&, const GroupProtocolsConfig&) = default;
};

// Reads the settings. Appends to `errors` if they name an unknown assignor, or if a heartbeat interval is not
// shorter than its session timeout.
GroupProtocolsConfig ReadGroupProtocols(const EffectiveValues& values, std::vector<ConfigIssue>& errors);

// Returns "uniform" or "range" for an entry of group.consumer.assignors, which may also be the name of Apache
// Kafka's class. Returns nullopt for any other entry. The result is static.
std::optional<std::string_view> ServerAssignorName(std::string_view entry);

// Returns the value that applies to a group. `overrides` are the stored settings of that group, and `key` is the
// name of the setting among them, such as "share.delivery.count.limit".
int32_t ValueOfGroup(const BoundedSetting& broker, const ConfigMap& overrides, std::string_view key);

// The times that apply to one group.
struct GroupTimes {
  int32_t session_timeout_ms = 0;
  int32_t heartbeat_interval_ms = 0;
  int32_t assignment_interval_ms = 0;
  bool assignment_interval_is_set = false;  // True if the group or the broker sets the interval.
};

// Applies the stored settings of a group to the broker's defaults for its protocol. If the heartbeat interval
// would not be shorter than the session timeout, both keep the broker's defaults.
GroupTimes TimesOfGroup(const ProtocolConfig& broker, const ConfigMap& overrides);

}  // namespace dohle::server
