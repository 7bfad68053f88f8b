// Serves the APIs of the transaction coordinator: AddPartitionsToTxn, AddOffsetsToTxn, EndTxn,
// DescribeTransactions and ListTransactions. The handlers authorize the requests and call the coordinator.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"

namespace dohle::server {

// Adds the APIs to `table`. The other arguments must outlive its dispatchers.
void AddTransactionApis(ApiTable& table, coordinator::TransactionCoordinator& transactions,
                        const coordinator::GroupCoordinator& groups, const BrokerConfig& config,
                        const metadata::MetadataCache& metadata);

}  // namespace dohle::server
