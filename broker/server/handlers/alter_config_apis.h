// Serves IncrementalAlterConfigs (key 44), which changes individual settings of a resource (KIP-339), and
// AlterConfigs (key 33), which replaces its whole dynamic configuration.
//
// A broker preprocesses both requests before it forwards them to the active controller, like Apache Kafka's
// ConfigAdminManager. BROKER resources are validated against this broker's configuration. BROKER_LOGGER
// resources are applied locally and never forwarded. Resources that fail validation are not forwarded
// either.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/handlers/cordon_changes.h"

namespace dohle::server {

// Returns the reason if the listeners would reject the TLS or SASL settings in `values`. `keys` are the names of
// the changed settings. It is called on any executor.
using SecurityCheck = std::function<env::Task<Status>(EffectiveValues values, std::vector<std::string> keys)>;

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddAlterConfigApis(ApiTable& table, controller::Controller& controller, Forwarder forwarder,
                        const LiveConfig& live_config, const metadata::MetadataCache& metadata,
                        SecurityCheck check_security, CordonReporter report_cordon);

}  // namespace dohle::server
