// Serves the APIs for SCRAM credentials, and the SASL APIs outside of an authentication.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/record_workers.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddSecurityApis(ApiTable& table, controller::Controller& controller,
                     const metadata::MetadataCache& metadata, RecordWorkers& workers);

}  // namespace dohle::server
