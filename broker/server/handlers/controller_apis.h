// Serves the APIs with which nodes talk to the active controller, and the administrative APIs that only need
// a decision of the controller. The APIs for topics, configurations, quotas and credentials have files of
// their own.
#pragma once

#include <functional>
#include <string>

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/node/failure_detector.h"

namespace dohle::server {

// Returns the response to a request for the catalog of the archive. It is null on a node without object storage.
using CatalogService = std::function<env::Task<std::string>(std::string)>;

// Returns the response to a request of lib/backup. `may_alter` is true if the client may alter the cluster.
using BackupHandler = std::function<env::Task<std::string>(std::string, bool may_alter)>;

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddControllerApis(ApiTable& table, controller::Controller& controller, FailureDetector& failures,
                       const metadata::MetadataCache& metadata, CatalogService catalog, BackupHandler backup);

}  // namespace dohle::server
