// Decides whether a follower can append its leader's batches without missing a tombstone or a transaction marker
// (see storage/files/compaction_state.h).
//
// Compaction on the leader eventually removes tombstones and markers. A follower that has an old record and
// never receives its tombstone would keep a deleted key. Appending is therefore safe in only two cases:
// - The follower's log reaches the offset below which the leader has removed tombstones and markers.
// - The follower has copied its whole log from the current version of the leader's log, as a new replica
//   does.
//
// In any other case, the follower must first rebuild its log (see repair/replica_rebuilder.h).
//
// The class is a pure state machine. Its state is kept only in memory, so a follower that restarts during a
// copy has to rebuild its log.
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
    // True if the topic is compacted or the response starts with a gap. The field is used only if `leader` is
    // absent. A Dohle leader reports compaction explicitly, and its gaps can also come from lost records.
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
  // The version of the leader's log from which all local batches were copied, if there is such a version.
  std::optional<Version> version_;
};

}  // namespace dohle::replica
