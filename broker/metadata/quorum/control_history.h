// ControlHistory tracks the voter set and the kraft.version that apply at each offset of the metadata log. A
// control record takes effect as soon as it is appended, even if it is not committed (KIP-853). It must
// therefore be undone when the log is truncated.
//
// This class is not thread-safe. It must be used inside the lane of the metadata log.
#pragma once

#include <vector>

#include "broker/metadata/control_records.h"

namespace dohle::metadata {

class ControlHistory {
 public:
  // Clears the history. `state` applies to all offsets before the first record that is added afterwards.
  void Reset(ControlState state);
  // Records that `state` applies from the control record at `offset` onwards. Offsets must be added in
  // ascending order.
  void Add(Offset offset, ControlState state);
  // Removes the states of all records at or after `offset`. Returns whether any state was removed.
  bool TruncateTo(Offset offset);
  // Discards the states that were superseded before `offset`. The state that applies at `offset` is kept.
  void DiscardBefore(Offset offset);

  const ControlState& Latest() const { return states_.back().state; }
  // Returns the offset of the record that set the latest state, or kNoOffset if that state comes from a
  // snapshot or from the configuration.
  Offset latest_offset() const { return states_.back().offset; }
  // Returns the state that results from all records before the offset `end`.
  const ControlState& At(Offset end) const;

 private:
  struct Entry {
    Offset offset;
    ControlState state;
  };
  std::vector<Entry> states_{{kNoOffset, {}}};
};

}  // namespace dohle::metadata
