// Implements the controller's ConfigValidator with the server's tables of configuration keys. The controller
// uses it to check the names and values of a resource's settings.
//
// This class is thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "broker/controller/controller.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

class ServerConfigValidator : public controller::ConfigValidator {
 public:
  // `live` must outlive this object.
  explicit ServerConfigValidator(const LiveConfig& live) : live_(live) {}

  controller::ApiError Validate(const metadata::ConfigResource& resource, const metadata::ConfigMap& configs,
                                const metadata::ConfigMap& existing) const override;
  bool IsList(metadata::ConfigResourceType type, std::string_view name) const override;
  std::string Default(metadata::ConfigResourceType type, std::string_view name) const override;

 private:
  const LiveConfig& live_;
};

}  // namespace dohle::server
