// Serves WriteTxnMarkers and ListTransactions. Dohle coordinates no transactions, but these APIs let it end
// the transactions that Apache Kafka has begun.
#pragma once

#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/clock.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddTransactionApis(ApiTable& table, LocalPartitions partitions, const BrokerConfig& config,
                        const env::Clock& clock);

}  // namespace dohle::server
