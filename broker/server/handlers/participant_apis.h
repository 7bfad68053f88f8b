// Serves WriteTxnMarkers and TxnOffsetCommit, with which partitions and groups take part in a transaction.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/participant/marker_writer.h"
#include "broker/server/participant/transaction_verifier.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddParticipantApis(ApiTable& table, const MarkerWriter& markers, TransactionVerifier& verifier,
                        coordinator::GroupCoordinator& groups, LocalPartitions partitions);

}  // namespace dohle::server
