// The static configuration of a controller, and the interface through which it validates dynamic ones.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/controller/api_error.h"
#include "broker/controller/rules.h"
#include "broker/metadata/image.h"

namespace dohle::controller {

// Provides the names, types and valid ranges of the configuration properties. The server implements this
// interface. The methods must be pure and thread-safe.
class ConfigValidator {
 public:
  virtual ~ConfigValidator() = default;
  // Returns no error if `configs` is valid, or else the error for the client. `configs` holds
  // all overrides that the resource will have after the change, and `existing` holds the current ones.
  virtual ApiError Validate(const metadata::ConfigResource& resource, const metadata::ConfigMap& configs,
                            const metadata::ConfigMap& existing) const = 0;
  // Returns whether the property `name` is a list, which the operations APPEND and SUBTRACT require.
  virtual bool IsList(metadata::ConfigResourceType type, std::string_view name) const = 0;
  // Returns the default value that APPEND and SUBTRACT modify if the property has no override. Returns an
  // empty string if there is no default.
  virtual std::string Default(metadata::ConfigResourceType type, std::string_view name) const = 0;
};

// The settings of delegation tokens (KIP-48).
struct DelegationTokenConfig {
  std::string secret_key;                        // delegation.token.secret.key. Empty disables tokens.
  int64_t expiry_time_ms = 86'400'000;           // delegation.token.expiry.time.ms
  int64_t max_lifetime_ms = 604'800'000;         // delegation.token.max.lifetime.ms
  int64_t expiry_check_interval_ms = 3'600'000;  // delegation.token.expiry.check.interval.ms
};

// The static configuration of a controller. The comments name the corresponding Kafka properties.
struct ControllerConfig {
  NodeId node_id = kNoNode;
  std::string cluster_id;
  std::string log_dir;                                    // The directory that contains bootstrap.checkpoint.
  int32_t default_num_partitions = 1;                     // num.partitions
  int16_t default_replication_factor = 1;                 // default.replication.factor
  int32_t default_min_insync_replicas = 1;                // min.insync.replicas
  int64_t session_timeout_ms = 9000;                      // broker.session.timeout.ms
  int64_t quorum_fetch_timeout_ms = 2000;                 // controller.quorum.fetch.timeout.ms
  bool unclean_leader_election = false;                   // unclean.leader.election.enable
  int64_t unclean_leader_election_interval_ms = 300'000;  // unclean.leader.election.interval.ms
  bool auto_leader_rebalance = true;                      // auto.leader.rebalance.enable
  int64_t leader_imbalance_check_interval_ms = 300'000;   // leader.imbalance.check.interval.seconds
  // The incarnation ID and the endpoints with which this controller registers itself.
  Uuid incarnation_id;
  std::vector<metadata::ListenerEndpoint> endpoints;
  ControllerRules rules;
  DelegationTokenConfig tokens;
};

}  // namespace dohle::controller
