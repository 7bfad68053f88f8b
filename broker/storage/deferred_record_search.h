// Moves the expensive part of a search by timestamp out of the partition's lane.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/storage/time_index.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// The caller passes this object to Log::OffsetForTimestamp() or Log::MaxTimestamp(). If the log comes to a
// batch that is expensive to decompress, the search fails and pending() becomes true. The caller then leaves
// the lane, calls RunPending(), and repeats the search, which finds the result for that batch here.
//
// One object serves one search. It may move between threads, but is not thread-safe.
class DeferredRecordSearch {
 public:
  // Does the same as FindRecordByTimestamp(), but fails with kUnavailable if that is expensive. `batch` is
  // the content of `location`.
  StatusOr<std::optional<TimestampOffset>> Find(std::string_view batch, env::FileSlice location,
                                                int64_t timestamp_ms, Offset start_offset);

  // Does the same for FindMaxTimestamp().
  StatusOr<int64_t> FindMax(std::string_view batch, env::FileSlice location, Offset start_offset,
                            Offset end_offset);

  bool pending() const { return pending_.has_value(); }

  // Reads and searches the pending batch, which blocks the thread. The batch stays pending if the search
  // would decompress more than `max_decompressed_bytes`.
  void RunPending(size_t max_decompressed_bytes);

 private:
  // The checksum shows whether the batch was replaced while the caller was outside the lane.
  struct Query {
    Offset base_offset;
    uint32_t crc = 0;
    int64_t timestamp_ms = 0;
    Offset start_offset;
    std::optional<Offset> end_offset;  // This is set for FindMax(), which does not use `timestamp_ms`.

    friend bool operator==(const Query&, const Query&) = default;
  };
  struct Completed {
    Query query;
    StatusOr<std::optional<TimestampOffset>> result;
  };

  static StatusOr<std::optional<TimestampOffset>> Execute(const Query& query, std::string_view batch,
                                                          size_t max_decompressed_bytes);
  StatusOr<std::optional<TimestampOffset>> ExecuteOrDefer(const Query& query, std::string_view batch,
                                                          env::FileSlice location);

  std::optional<Query> pending_;
  env::FileSlice pending_location_;
  std::vector<Completed> completed_;
};

}  // namespace dohle::storage
