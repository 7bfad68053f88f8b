// The rules by which an update changes the durable state of a share partition (KIP-932). They equal those of Apache
// Kafka, because both programs replay the same records. The functions are pure.
#pragma once

#include <optional>
#include <vector>

#include "broker/share/persister/share_persister.h"

namespace dohle::share {

// Returns the union of `batches`, which may overlap and have any order, as disjoint batches in ascending order. Where
// batches overlap, the higher delivery count wins, and for equal counts the higher state wins. The order of updates
// therefore does not matter. Adjacent batches that agree are joined. Negative offsets, offsets below `start_offset`
// and batches that end before they begin are dropped.
std::vector<StateBatch> MergeBatches(std::vector<StateBatch> batches, Offset start_offset);

// Merges `update` into `state`. A start offset or a leader epoch of -1 leaves that field unchanged. Any other start
// offset replaces the stored one, even if it is lower. The state epoch never changes.
void ApplyUpdate(const ShareState& update, ShareState* state);

// Returns `state` without its progress in the offsets from `end` on, or nullopt if it has no such progress. The result
// has no log epoch. `end` must not be negative.
std::optional<ShareState> CutState(const ShareState& state, Offset end);

}  // namespace dohle::share
