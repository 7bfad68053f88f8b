// SimLog is an in-memory replicated log for tests. It also tracks which records have been flushed.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/raft/log_view.h"
#include "broker/raft/types.h"

namespace dohle::raft {

struct SimRecord {
  LeaderEpoch epoch{0};
  uint64_t value = 0;
  std::optional<VoterSet> voters;  // Set for a KRaftVoters record.

  friend bool operator==(const SimRecord&, const SimRecord&) = default;
};

struct SimSnapshot {
  OffsetAndEpoch id;
  VoterSet voters;
};

class SimLog : public LogView {
 public:
  explicit SimLog(VoterSet formatted_with) { snapshot_.voters = std::move(formatted_with); }

  OffsetAndEpoch End() const override;
  Offset StartOffset() const override { return snapshot_.id.offset; }
  std::optional<OffsetAndEpoch> LatestSnapshot() const override { return snapshot_.id; }
  std::optional<OffsetAndEpoch> EarliestSnapshot() const override { return snapshot_.id; }
  OffsetAndEpoch EndOffsetForEpoch(LeaderEpoch epoch) const override;

  // Returns the record at `offset`, which must be at least StartOffset() and below the log end offset.
  const SimRecord& At(Offset offset) const;
  LeaderEpoch EpochBefore(Offset offset) const;
  void Append(SimRecord record) { records_.push_back(std::move(record)); }
  void TruncateTo(Offset offset);
  // Replaces the records below `offset`, which must be committed, with a snapshot.
  void TakeSnapshot(Offset offset);
  void Install(const SimSnapshot& snapshot);
  const SimSnapshot& snapshot() const { return snapshot_; }

  // Returns the latest voter set below `offset` and the offset of its record. The returned offset is
  // kNoOffset if the voter set comes from the snapshot.
  std::pair<VoterSet, Offset> VotersBefore(Offset offset) const;

  Offset flushed() const { return flushed_; }
  void Flush(Offset offset) { flushed_ = std::max(flushed_, std::min(offset, End().offset)); }

 private:
  SimSnapshot snapshot_;  // The log starts at the end of this snapshot.
  std::vector<SimRecord> records_;
  Offset flushed_{0};
};

}  // namespace dohle::raft
