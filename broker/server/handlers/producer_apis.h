// Serves InitProducerId and DescribeProducers, which assign producer ids and describe the state of idempotent
// and transactional producers.
#pragma once

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/node/producer_id_allocator.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddProducerApis(ApiTable& table, ProducerIdAllocator& producer_ids,
                     coordinator::TransactionCoordinator& transactions, LocalPartitions partitions);

}  // namespace dohle::server
