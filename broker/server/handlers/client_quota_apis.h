// Serves DescribeClientQuotas (key 48) and AlterClientQuotas (key 49) of KIP-546.
//
// Quotas are validated, stored in the metadata and described as in Apache Kafka. The classes in
// broker/server/quotas enforce them.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/record_workers.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddClientQuotaApis(ApiTable& table, controller::Controller& controller,
                        const metadata::MetadataCache& metadata, RecordWorkers& workers);

}  // namespace dohle::server
