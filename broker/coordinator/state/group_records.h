// Encodes and decodes the offsets in __consumer_offsets like GroupCoordinatorRecordHelpers in Kafka 4.4.0.
// They use version 4 of OffsetCommitValue, or version 1 if the commit
// specified its own retention time. The functions are pure. If a field is too long to be encoded, they set
// Record::encoding_failed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/runtime/effects.h"
#include "broker/coordinator/state/offset_store.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

Record OffsetRecord(std::string_view group_id, std::string_view topic, int32_t partition,
                    const CommittedOffset& offset);
Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition);

// Returns the group of a record of any type. The result borrows from `key`.
StatusOr<std::string_view> GroupIdInKey(std::string_view key);
// Returns true if `key` belongs to a committed offset or to its tombstone.
bool IsOffsetRecord(std::string_view key);
struct DecodedOffset {
  OffsetKey key;
  std::optional<CommittedOffset> value;  // It is absent for a tombstone.
};
// Decodes such a record, which is at `offset` in its log. Returns an error if it is malformed or has an unknown version.
StatusOr<DecodedOffset> DecodeOffsetRecord(Offset offset, std::string_view key,
                                           std::optional<std::string_view> value);

// These functions build a record from the results of the encoders.
Record MakeRecord(StatusOr<std::string> key, StatusOr<std::string> value);
Record MakeTombstone(StatusOr<std::string> key);

}  // namespace dohle::coordinator
