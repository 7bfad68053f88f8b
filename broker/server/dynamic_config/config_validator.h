// Implements the controller's ConfigValidator with the server's tables of configuration keys. The controller
// uses it to check the keys and values of topic, group and client metrics settings. The keys and values of
// broker settings are not checked here, but by the broker that receives the request.
//
// This class is thread-safe.
#pragma once

#include "broker/controller/controller.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

class ServerConfigValidator : public controller::ConfigValidator {
 public:
  // `live` must outlive this object.
  explicit ServerConfigValidator(const LiveConfig& live) : live_(live) {}

  // Validates `configs`, the complete settings that `resource` would have, with ValidateOverrides().
  // `existing` holds the settings that are stored now, and unknown keys among them are accepted. For a
  // broker, the function checks only the resource name and the number and total size of the settings.
  controller::ApiError Validate(const metadata::ConfigResource& resource, const metadata::ConfigMap& configs,
                                const metadata::ConfigMap& existing) const override;

 private:
  const LiveConfig& live_;
};

}  // namespace dohle::server
