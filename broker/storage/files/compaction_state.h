// Describes what compaction has removed from one log. The log stores the description in the file
// `dohle-compaction-state` before it removes anything, and a leader sends it with its batches. Apache Kafka
// ignores both.
//
// Compaction removes a tombstone only after the values that it deletes, and a transaction marker only after
// the records of its transaction. Each version of a log is therefore consistent. A mixture of two versions is
// not, because it can have a record from the older one and lack the tombstone or marker for that record.
//
// The functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::storage {

inline constexpr std::string_view kCompactionStateFile = "dohle-compaction-state";

// The default value describes a log that was never compacted.
struct CompactionState {
  // True if the log may have gaps from compaction. It stays true when the cleanup policy changes.
  bool compacted = false;
  // Tombstones and transaction markers below this offset may be missing. All later ones are present, unless a
  // later record has replaced them.
  Offset removed_end{0};
  // It increases whenever the log loses a tombstone or a marker. Batches that were read from one log in the
  // same generation are consistent with each other.
  int64_t generation = 0;
  // True if the records below `removed_end` may be a mixture. They must then be replaced with the leader's.
  bool needs_rebuild = false;
  // True if the log may have regained records that it had removed. The next compaction must then treat the whole
  // log as dirty, or it would remove their tombstones and keep the records.
  bool needs_recompaction = false;

  // Returns true if a read at `offset` could find deleted or aborted records, so that it must wait for the rebuild.
  bool Withholds(Offset offset) const { return needs_rebuild && offset < removed_end; }

  friend bool operator==(const CompactionState&, const CompactionState&) = default;
};

// Returns the state that a log needs before a repair changes its segment at `base_offset` with batches from other
// replicas. `peers_removed_end` is the highest `removed_end` of those replicas.
CompactionState StateForRepair(CompactionState own, Offset peers_removed_end, Offset base_offset);

std::string EncodeCompactionState(const CompactionState& state);
// Accepts untrusted input. Returns kDataLoss if it is damaged, and kUnimplemented if it has a newer format.
StatusOr<CompactionState> ParseCompactionState(std::string_view bytes);

}  // namespace dohle::storage
