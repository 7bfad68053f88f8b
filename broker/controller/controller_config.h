// The static configuration of a controller, and the interface through which it validates dynamic ones.
#pragma once

#include <string>
#include <vector>

#include "broker/controller/api_error.h"
#include "broker/metadata/image.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::controller {

// Validates the settings of a resource against the configuration of this node. The server implements this
// interface. The method must be pure and thread-safe.
class ConfigValidator {
 public:
  virtual ~ConfigValidator() = default;
  // Returns no error if `configs` is valid, or else the error for the client. `configs` holds
  // all overrides that the resource will have after the change, and `existing` holds the current ones.
  virtual ApiError Validate(const metadata::ConfigResource& resource, const metadata::ConfigMap& configs,
                            const metadata::ConfigMap& existing) const = 0;
};

// The static configuration of a controller. An empty `delegation_token_secret_key` disables delegation tokens.
struct ControllerConfig : kafka::BrokerSettings {
  NodeId node_id = kNoNode;
  std::string cluster_id;
  std::string log_dir;  // The directory that contains bootstrap.checkpoint.
  // The incarnation ID and the endpoints with which this controller registers itself.
  Uuid incarnation_id;
  std::vector<metadata::ListenerEndpoint> endpoints;
  int16_t max_format_level = kafka::kMaxFormatLevel;
  bool patient_sessions = false;  // See BrokerSessions.
};

}  // namespace dohle::controller
