#include "broker/server/broker_config_view.h"

#include <string>

#include "broker/metadata/publisher.h"
#include "broker/server/live_config.h"
#include "broker/server/services.h"

namespace dohle::server {

ConfigView BrokerView(const Services& services, const metadata::MetadataImage& image) {
  using metadata::ConfigResourceType;
  return ConfigView(services.live_config.startup_config().static_values,
                    image.configs.Find(ConfigResourceType::kBroker, std::to_string(services.node_id.value())),
                    image.configs.Find(ConfigResourceType::kBroker, ""));
}

}  // namespace dohle::server
