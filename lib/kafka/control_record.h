// Control records are the records that Kafka itself writes to a log. Their batches have the control bit set.
//
// The key is an int16 version (0) followed by an int16 type. The value of a transaction marker (abort or
// commit) is an int16 version followed by an EndTxnMarker. The value of a quorum record (KIP-595, KIP-630,
// KIP-853) is just the message, which contains its own version field.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::kafka {

enum class ControlRecordType : int16_t {
  kAbort = 0,
  kCommit = 1,
  kLeaderChange = 2,
  kSnapshotHeader = 3,
  kSnapshotFooter = 4,
  kKraftVersion = 5,
  kKraftVoters = 6,
};

std::string ControlRecordKey(ControlRecordType type);
// Returns the type in a control record's key. Returns kInvalidArgument if the key is malformed, and
// kUnimplemented for an unknown type. The caller should skip records of unknown types.
absl::StatusOr<ControlRecordType> ParseControlRecordKey(std::string_view key);

// Returns a batch with the marker that commits or aborts a producer's transaction in one partition. `options`
// supplies the producer id, the producer epoch and the base offset.
std::string EndTransactionBatch(BatchOptions options, bool commit, int32_t coordinator_epoch,
                                int64_t timestamp_ms);
// Returns the coordinator epoch from the value of a transaction marker.
absl::StatusOr<int32_t> ParseEndTransactionValue(std::string_view value);

}  // namespace dohle::kafka
