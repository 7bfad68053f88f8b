// Serves the APIs with which nodes talk to the active controller, and the administrative APIs that only need
// a decision of the controller. The APIs for topics, configurations, quotas and credentials have files of
// their own.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/handlers/private_services.h"
#include "broker/server/node/failure_detector.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddControllerApis(ApiTable& table, controller::Controller& controller, FailureDetector& failures,
                       const metadata::MetadataCache& metadata, const PrivateServices& services);

}  // namespace dohle::server
