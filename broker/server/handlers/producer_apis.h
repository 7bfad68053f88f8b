// Serves InitProducerId and DescribeProducers, which assign producer ids and describe the state of idempotent
// producers. A producer with a transactional id is rejected with INVALID_REQUEST.
#pragma once

#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/node/producer_id_allocator.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddProducerApis(ApiTable& table, ProducerIdAllocator& producer_ids, LocalPartitions partitions);

}  // namespace dohle::server
