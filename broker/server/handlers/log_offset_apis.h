// Serves the APIs that look up or move the offsets of a partition log: ListOffsets, OffsetForLeaderEpoch and
// DeleteRecords.
#pragma once

#include <functional>

#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/dynamic_config/live_config.h"
#include "lib/env/clock.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::server {

// Serves ListOffsets (key 2), which finds the offset for a timestamp. Special timestamps select the earliest
// offset, the latest offset, or the record with the highest timestamp. On request, the response also contains the
// history of each partition (see lib/kafka/partition_history.h). A search includes the remote records.
env::Task<kafka::ListOffsetsResponse> HandleListOffsets(RequestContext& context,
                                                        const kafka::ListOffsetsRequest& request,
                                                        LocalPartitions partitions, RecordWorkers& workers,
                                                        const env::Clock& clock, const LiveConfig& config);

// Performs such a search for the broker itself, on a partition that it leads. Returns kNoOffset if no record is that
// new. The references must outlive the task.
env::Task<StatusOr<Offset>> FindOffsetOfTime(LocalPartitions partitions, RecordWorkers& workers,
                                             const env::Clock& clock, TopicPartition partition,
                                             int64_t timestamp_ms);

// Calls replica::LogDirectories::WriteCheckpoints() for one log directory.
using CheckpointWriter = std::function<env::Task<Status>(DirectoryId)>;

// Serves DeleteRecords (key 21), which advances the log start offset of partitions. A partition succeeds only after
// its live replicas have stored that offset, so that no crash can restore the records.
env::Task<kafka::DeleteRecordsResponse> HandleDeleteRecords(RequestContext& context,
                                                            const kafka::DeleteRecordsRequest& request,
                                                            LocalPartitions partitions,
                                                            const env::Clock& clock,
                                                            CheckpointWriter write_checkpoints);

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddLogOffsetApis(ApiTable& table, LocalPartitions partitions, RecordWorkers& workers,
                      const env::Clock& clock, const LiveConfig& config, CheckpointWriter write_checkpoints);

}  // namespace dohle::server
