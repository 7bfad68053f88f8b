// Decides whether a follower can append its leader's batches without missing a tombstone or a transaction marker
// (see storage/files/compaction_state.h).
//
// That is safe if the follower's log reaches the offset below which the leader has removed such records. It is
// also safe if the whole log was copied from the leader's current version, as a new replica does. In any other
// case, the follower must first rebuild its log (see repair/replica_rebuilder.h).
//
// The class is a pure state machine. It is not stored, so a restart during a copy leads to a rebuild.
#pragma once

#include <optional>
#include <utility>

#include "broker/storage/files/compaction_state.h"

namespace dohle::replica {

class CopySource {
 public:
  // Identifies a version of the leader's log by the leader epoch and CompactionState::generation.
  using Version = std::pair<LeaderEpoch, int64_t>;

  struct Fetch {
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    std::optional<storage::CompactionState> leader;  // Apache Kafka sends none.
    Offset log_end{0};
    bool log_is_empty = false;
    // True if the topic is compacted or the response starts with a gap. It counts only if `leader` is absent,
    // because Dohle also serves the gaps of lost records.
    bool suggests_compaction = false;
  };
  struct Decision {
    bool may_append = true;
    storage::CompactionState state;  // The follower must store this state first.
  };
  // Must be called for every response with records. `own` is the current state of the follower's log.
  Decision OnFetch(const Fetch& fetch, const storage::CompactionState& own);

  // Records that all batches of the log were replaced with those of `version`.
  void OnRebuilt(Version version) { version_ = version; }

 private:
  std::optional<Version> version_;  // It is set if all batches of the log come from this version.
};

}  // namespace dohle::replica
