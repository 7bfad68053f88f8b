// Searches the records of a stored batch by timestamp.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/storage/time_index.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::storage {

// Returns the first record at or past `start_offset` whose timestamp is at least `timestamp_ms`. Fails with
// kResourceExhausted if it would decompress more than `max_decompressed_bytes`, and with kDataLoss if the
// batch is malformed. It does not hold decompressed records in memory.
StatusOr<std::optional<TimestampOffset>> FindRecordByTimestamp(std::string_view batch, int64_t timestamp_ms,
                                                               Offset start_offset,
                                                               size_t max_decompressed_bytes = INT32_MAX);

// Returns the greatest timestamp of the records in [start_offset, end_offset), or -1 if there are none. It
// fails like FindRecordByTimestamp().
StatusOr<int64_t> FindMaxTimestamp(std::string_view batch, Offset start_offset, Offset end_offset,
                                   size_t max_decompressed_bytes = INT32_MAX);

}  // namespace dohle::storage
