// Applies the records of __consumer_offsets to the state of a shard. Any version of Apache Kafka may have
// written these records.
#pragma once

#include "broker/coordinator/shard_core.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

// Applies the record at `offset`. A record without a value is a tombstone. `producer` is kNoProducerId unless
// the record belongs to a transaction.
//
// Returns an error for a record that is malformed or has an unknown type or version. The state remains
// consistent. After an unreadable offset record, the previous offset of that partition stays in effect. After
// an unreadable group record, the group has no members and keeps its offsets.
Status ReplayGroupRecord(ShardCore& core, Offset offset, ProducerId producer, std::string_view key,
                         std::optional<std::string_view> value);

}  // namespace dohle::coordinator
