// Serves the APIs for SASL, ACLs, delegation tokens and SCRAM credentials. Dohle neither authenticates nor
// authorizes clients, so it responds as Apache Kafka does on a PLAINTEXT listener without an authorizer.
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
