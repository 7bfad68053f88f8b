// The partitions of the damage simulation, and the requests that it needs in addition to those of the other
// workloads. Each function makes one attempt, and returns kUnavailable if a response has an error code.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/client.h"
#include "tests/sim/damage/ledger.h"

namespace dohle::sim {

inline constexpr size_t kDamageNodes = 3;
inline constexpr int64_t kEarliestTimestamp = -2;

// Returns the partitions that clients write to. The group commits offsets for the first one.
std::vector<TopicPartition> DataPartitions();
// Returns DataPartitions() and the partitions of the internal topics.
std::vector<TopicPartition> AuditedPartitions();

// Writes one record with a unique value, and returns it.
env::Task<StatusOr<StoredRecord>> WriteRecord(Client* client, TopicPartition partition, std::string key,
                                              int16_t acks = -1);
// Returns the result of ListOffsets for `timestamp_ms`.
env::Task<StatusOr<int64_t>> LookUpOffset(Client* client, TopicPartition partition, int64_t timestamp_ms);
// Sends DeleteRecords.
env::Task<Status> DeleteRecordsBelow(Client* client, TopicPartition partition, int64_t offset);
// Makes the node with the index `node` the preferred leader of `partitions`, and requests its election. Returns
// OK if it leads all of them.
env::Task<Status> MoveLeaders(Client* client, std::vector<TopicPartition> partitions, size_t node);

}  // namespace dohle::sim
