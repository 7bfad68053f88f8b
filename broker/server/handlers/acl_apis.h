// Serves DescribeAcls (key 29), CreateAcls (key 30) and DeleteAcls (key 31) of KIP-140. A node without an
// authorizer responds with SECURITY_DISABLED, as Apache Kafka does.
#pragma once

#include "broker/controller/controller.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/record_workers.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddAclApis(ApiTable& table, controller::Controller& controller, RecordWorkers& workers);

}  // namespace dohle::server
