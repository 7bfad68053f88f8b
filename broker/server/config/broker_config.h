// The typed configuration of a broker. It is built from the defaults and the static settings, and rebuilt
// when dynamic settings change. A configuration is not modified after it has been built, so it may be read on
// any thread.
//
// Example:
//
//   auto properties = ParseProperties(text);      // An empty map is valid too.
//   auto loaded = LoadBrokerConfig(*properties);  // An error has a message for the user.
//   for (const std::string& warning : loaded->warnings) log::Warning("config", "{}", warning);
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/config/effective_values.h"
#include "broker/server/config/group_protocols_config.h"
#include "broker/server/config/listener_config.h"
#include "broker/server/config/topic_config.h"
#include "lib/base/ids.h"
#include "lib/env/transport.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::server {

struct QuorumVoter {
  NodeId id;
  env::Endpoint endpoint;
};

struct QuorumConfig {
  // The voters of a static quorum. The list is empty for a dynamic quorum and for a standalone node.
  std::vector<QuorumVoter> voters;
  std::vector<env::Endpoint> bootstrap_servers;
  // True if this node forms a quorum on its own, because it has the controller role and neither voters nor
  // bootstrap servers are configured.
  bool standalone = false;
};

// Adds the values that are computed from several settings, or that need further parsing. Three inherited fields
// also depend on a second key. `log_dirs` falls back to log.dir, `metadata_log_dir` falls back to the first log
// directory, and internal.metadata.log.segment.bytes overrides `metadata_log_segment_bytes`.
struct BrokerConfig : kafka::BrokerSettings {
  NodeId node_id;
  // The roles in process.roles. At least one of them is true.
  bool broker_role = true;
  bool controller_role = true;
  std::optional<std::string> rack;
  int16_t max_format_level = kafka::kMaxFormatLevel;  // Only tests change it, to act as another release.
  ListenersConfig listeners;
  QuorumConfig quorum;
  GroupProtocolsConfig group_protocols;
  // The keys are addresses as env::AddressBytes() returns them. Entries with a host name are omitted, because
  // Dohle does not resolve them.
  std::map<std::string, int32_t, std::less<>> max_connections_per_ip_overrides;
  bool rack_aware_replica_selector = false;  // True if replica.selector.class selects it.
  // Whether this node sends and watches pings, which detect a silent failure before the timeouts do. It is false
  // if broker.session.timeout.ms or controller.quorum.fetch.timeout.ms is set, even to its default.
  bool pings_enabled = false;
  // The memory that the broker may use, including the page cache. It is the container's limit or else the machine's
  // memory, and no setting changes it.
  int64_t usable_memory_bytes = INT64_MAX;

  // No coordinator, nor the delivery to share groups, may have a larger memory budget.
  int64_t max_state_budget_bytes() const { return usable_memory_bytes / 2; }
};

// Returns whether cordoned.log.dirs covers `directory`, which then accepts no new replicas (KIP-1066). The path
// must be exactly as it appears in log.dirs.
bool IsCordoned(const BrokerConfig& config, const std::string& directory);

class ConfigProviders;

struct LoadedConfig {
  // The explicit static settings, plus Dohle's own defaults such as node.id, broker.id and those of a
  // standalone node.
  ConfigMap static_values;
  // Messages about ignored settings, such as unknown keys, for the caller to log.
  std::vector<std::string> warnings;
  EffectiveValues values;
  BrokerConfig config;
  // The providers of the static configuration. Only LoadConfigSources() sets this pointer.
  std::shared_ptr<const ConfigProviders> providers = nullptr;
};

// Validates and converts static settings. Unknown keys cause warnings. Returns kInvalidArgument with one line
// for each invalid value and for each key that Dohle can neither honour nor ignore. The program itself calls
// LoadConfigSources(), which adds the place of each mistake and reports the settings that have no effect.
StatusOr<LoadedConfig> LoadBrokerConfig(ConfigMap properties);

// Converts parsed values to a BrokerConfig, and checks the constraints between them. Returns kInvalidArgument
// with the first violation.
StatusOr<BrokerConfig> MakeBrokerConfig(const EffectiveValues& values);

}  // namespace dohle::server
