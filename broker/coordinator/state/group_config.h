// The configuration of the group coordinator.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/settings/settings.h"

namespace dohle::coordinator {

// The settings that the configuration of a consumer, share or streams group can override. KIND in the keys stands
// for the type of the group.
struct GroupSettings {
  int32_t session_timeout_ms = 45'000;    // group.KIND.session.timeout.ms
  int32_t heartbeat_interval_ms = 5'000;  // group.KIND.heartbeat.interval.ms
  // group.KIND.assignment.interval.ms, the least time between two target assignments. It is nullopt unless
  // the user has set it. The coordinator then chooses between 0 and 1,000 ms, depending on the size of the group.
  std::optional<int32_t> assignment_interval_ms;
  int32_t num_standby_replicas = 0;            // group.streams.num.standby.replicas
  int32_t initial_rebalance_delay_ms = 3'000;  // group.streams.initial.rebalance.delay.ms
  int32_t task_offset_interval_ms = 60'000;    // group.streams.task.offset.interval.ms
  int64_t acceptable_recovery_lag = 10'000;    // group.streams.acceptable.recovery.lag
  std::string rack_aware_tags;  // group.streams.rack.aware.assignment.tags, separated by commas
};

// The directions in which a group that has members may be converted. An upgrade leads to the consumer protocol.
enum class MigrationPolicy : uint8_t { kBidirectional, kUpgrade, kDowngrade, kDisabled };

// The inherited `offsets_topic_num_partitions` applies only until the topic exists.
struct GroupConfig : kafka::BrokerSettings {
  // offsets.load.buffer.size, the number of bytes per read while a partition is loaded. The broker accepts
  // this property but does not apply it, so only tests change the value.
  int32_t offsets_load_buffer_size = 5 * 1024 * 1024;

  // group.consumer.assignors. The list must not be empty, and its first entry is the default.
  std::vector<std::string> consumer_assignors = {"uniform", "range"};
  // group.consumer.migration.policy
  MigrationPolicy consumer_migration_policy = MigrationPolicy::kBidirectional;

  // The following limits on memory have no counterpart in Kafka and no configuration key. They apply to new
  // state only. State that is loaded from the log is always accepted.
  size_t max_bytes = size_t{1} << 30;                    // For all groups of the broker.
  size_t max_bytes_per_address = size_t{512} << 20;      // For the state that one client address has added.
  size_t max_member_bytes_per_group = size_t{64} << 20;  // For members, subscriptions and assignments.
  size_t max_offset_bytes_per_group = size_t{64} << 20;  // For committed offsets and their metadata.
};

}  // namespace dohle::coordinator
