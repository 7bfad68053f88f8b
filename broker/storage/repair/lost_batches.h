// Builds the batches that take the place of corrupt ones of which no replica has a copy.
//
// Batches without records cover the lost offsets, as they do after a compaction. The log thus has no gap, and
// every reader passes them without special treatment. A lost transaction marker is written again, because its
// transaction would otherwise stay open or share the outcome of the producer's next one.
//
// Everything in this file is pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/producers/producer_state.h"
#include "broker/storage/segment/batch_checks.h"

namespace dohle::storage {

struct OpenTransaction {
  ProducerId producer_id;
  ProducerEpoch epoch;
  Offset offset;  // The offset of one of its batches.
  int64_t timestamp_ms = -1;
};

// Follows the transactions through the batches of one segment.
class TransactionTracker {
 public:
  void Apply(const BatchHeader& header);
  // Returns the transactions that are open after the applied batches. `snapshot` is the encoded producer
  // state at the start of the segment. It is ignored if it is empty or damaged.
  std::vector<OpenTransaction> Open(std::string_view snapshot) const;

 private:
  std::map<ProducerId, std::optional<OpenTransaction>> latest_;  // A value is empty after a marker.
};

// A range of offsets that no replica can provide.
struct LostBatches {
  Offset first_offset{0};
  Offset end_offset{0};
  std::string_view bytes;             // The damaged bytes of exactly this range. They may be empty.
  int64_t timestamp_ms = -1;          // The greatest timestamp of the previous batch.
  std::vector<OpenTransaction> open;  // The transactions that are open at `first_offset`.
};

struct LostMarker {
  OpenTransaction transaction;
  bool commit = false;
};

// The CRC does not cover the start of a batch. If only that part of `bytes` is damaged, this function returns
// the intact batch, which lies between the offsets `first` and `end`.
std::optional<std::string> RestoreBatchPrefix(std::string_view bytes, Offset first, Offset end,
                                              const BatchRules& rules);

// Returns the markers that the range has or may have contained, with the certain ones first. They can be more
// than it has offsets. `aborted` and `producers` are the log's transaction index and producer state, which
// have recorded the markers while they were intact.
std::vector<LostMarker> MarkersFromIndex(const LostBatches& lost,
                                         std::span<const AbortedTransactionEntry> aborted,
                                         const ProducerStates& producers);
// Does the same if that state was rebuilt after the damage, so that only the damaged bytes are left. A
// transaction is aborted unless they show a commit.
std::vector<LostMarker> MarkersFromBytes(const LostBatches& lost);

// Returns the batches for the range, which end with `markers`. Those must not be more than it has offsets. If
// `producers` is not null and the range was a producer's last batch, the result preserves its sequence
// numbers.
std::string BuildReplacement(const LostBatches& lost, std::span<const LostMarker> markers,
                             const LeaderEpochCache& epochs, const ProducerStates* producers);

}  // namespace dohle::storage
