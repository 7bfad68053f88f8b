// Decides whether a stored batch is intact.
//
// The CRC of a batch does not cover its base offset, length and leader epoch. These fields are checked
// against the neighbouring batches and against the leader epoch checkpoint instead.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/storage/files/damage.h"
#include "broker/storage/segment/batch_header.h"
#include "broker/storage/segment/leader_epoch_cache.h"
#include "broker/storage/segment/whole_batch_reader.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// The conditions that all batches of one segment must meet.
struct BatchRules {
  Offset local_start_offset{0};  // Offsets below this one may be missing.
  Offset end_offset{0};          // The exclusive end of the segment.
  bool gaps_allowed = false;     // True if compaction may have removed batches.
  LeaderEpochCache epochs;       // A batch before the first entry may have any epoch up to that entry's.
};

// Returns the damage of the complete batch `batch`, or nothing if it is intact. `expected` is the offset
// after the previous batch. `successor` is the base offset of the following batch, if that is known. The
// function is pure.
std::optional<Damage> CheckBatch(std::string_view batch, Offset expected, std::optional<Offset> successor,
                                 const BatchRules& rules);

// Returns the header at `position`, or nothing if no plausible batch fits between there and `limit`. Blocks.
StatusOr<std::optional<BatchHeader>> ReadBatchHeader(const env::File& file, uint64_t position,
                                                     uint64_t limit);

// Searches [position, limit) byte by byte for a batch with a valid CRC whose base offset lies in
// [min_offset, max_offset], and returns its position. It lets a reader continue behind damage. Blocks.
//
// The result is only a candidate. A record's value can contain the bytes of a complete batch, which the
// search cannot distinguish from a batch of the log. A narrow range of offsets makes such a match unlikely.
StatusOr<std::optional<uint64_t>> FindIntactBatch(const env::File& file, uint64_t position, uint64_t limit,
                                                  Offset min_offset, Offset max_offset);

// Reads the batches of a segment file in order and stops at the first damaged one. It is not thread-safe.
class CheckedBatchReader {
 public:
  // Reads [position, limit) of `file`, where the batch for the offset `expected` should start. `file` and
  // `rules` must outlive the reader.
  CheckedBatchReader(const env::File& file, uint64_t position, uint64_t limit, Offset expected,
                     const BatchRules& rules, size_t read_bytes = WholeBatchReader::kReadBytes);

  // Returns the next intact batch, which is valid until the next call. An empty result means that the limit
  // was reached or that damage() is set. Errors are those of the file. Blocks.
  StatusOr<std::string_view> Next();

  // These describe the place after the last intact batch.
  uint64_t position() const { return position_; }
  Offset next_offset() const { return next_offset_; }

  const std::optional<Damage>& damage() const { return damage_; }

 private:
  const env::File& file_;
  const uint64_t limit_;
  const BatchRules& rules_;
  WholeBatchReader reader_;
  uint64_t position_;
  Offset next_offset_;
  std::optional<Damage> damage_;
};

}  // namespace dohle::storage
