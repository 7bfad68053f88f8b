#include "broker/server/dynamic_config/broker_config_view.h"

#include <string>

#include "broker/metadata/publisher.h"
#include "broker/server/api/services.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

ConfigView BrokerView(const Services& services, const metadata::MetadataImage& image) {
  using metadata::ConfigResourceType;
  return ConfigView(services.live_config.startup_config().static_values,
                    image.configs.Find(ConfigResourceType::kBroker, std::to_string(services.node_id.value())),
                    image.configs.Find(ConfigResourceType::kBroker, ""));
}

}  // namespace dohle::server
