// Checks that a replica of a compacted topic has the state that the committed transactions imply.
#pragma once

#include <map>
#include <string>

#include "tests/sim/client.h"
#include "tests/sim/transactions/history.h"

namespace dohle::sim {

// The last record of each key that has a value.
using KeyTable = std::map<std::string, RecordId>;

// Reads `partition` with read_committed from the only broker of `client`, whether that leads or follows. Fails
// unless the high watermark and the last stable offset of that replica are both at `end`.
env::Task<StatusOr<KeyTable>> ReadTable(Client* client, TopicPartition partition, int64_t end);

// Returns an error if `table` has a deleted or aborted value, or lacks a committed one. Each key must have only
// one writer, so that the history orders its records.
Status CheckTable(const TransactionHistory& history, const TopicPartition& partition, const KeyTable& table);

}  // namespace dohle::sim
