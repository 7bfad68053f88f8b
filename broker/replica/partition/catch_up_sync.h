// Decides when a follower that is catching up must sync its log.
//
// The cluster often deletes one replica as soon as another one has joined the ISR, for example when a
// reassignment ends or the operator replaces the next volume. The records of the joining follower must be on
// its disk by then. A follower joins as soon as it fetches at the leader's high watermark, so it must not
// send such a fetch while the records that it has copied are only in the page cache. A follower that stays in
// sync never syncs for this reason.
//
// The class is a pure state machine that belongs to the lane of its partition. Times are monotonic
// milliseconds.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "lib/base/ids.h"

namespace dohle::replica {

class CatchUpSync {
 public:
  // More records usually arrive while a follower syncs. For this grace period after the sync, the follower
  // may join the ISR without syncing them, because the in-sync replicas have not synced them either. Further
  // syncs would delay the producers, because the high watermark already waits for a follower that is about to
  // join.
  static constexpr int64_t kGraceMs = 5000;

  // Describes the batches of one fetch response that the follower has appended.
  struct Copy {
    Offset end_offset{0};
    LeaderEpoch first_epoch = kNoLeaderEpoch;  // The leader epoch of the first batch.
    bool has_gap = false;                      // True if compaction has removed offsets before a batch.
    // True if joining the ISR may end a reassignment. The grace period does not apply then.
    bool reassigning = false;
  };

  // `loaded_end` is the log end offset at startup. The previous process may not have synced the records below
  // that offset.
  explicit CatchUpSync(Offset loaded_end) : owed_to_(loaded_end) {}

  // Records the high watermark in a response of the leader of `leader_epoch`.
  void OnResponse(LeaderEpoch leader_epoch, Offset high_watermark) {
    if (std::exchange(leader_epoch_, leader_epoch) != leader_epoch) grace_ends_ms_ = INT64_MIN;
    high_watermark_ = high_watermark;
  }

  // Records that the follower has appended the batches of the latest response while it was not in sync.
  void OnCopy(const Copy& copy, int64_t now_ms) {
    // The grace period covers only records of the current leader epoch. Records of earlier epochs can be old
    // although they are above the high watermark of a new leader.
    if (!copy.reassigning && copy.first_epoch == leader_epoch_ && now_ms < grace_ends_ms_) return;
    owed_to_ = copy.end_offset;
    owes_checkpoint_ = owes_checkpoint_ || copy.has_gap;
  }

  // Returns true if the follower must sync before it fetches at `log_end` in `leader_epoch`.
  bool MustSync(LeaderEpoch leader_epoch, Offset recovery_point, Offset log_end) const {
    // The high watermark never falls within an epoch, so a fetch below it cannot add the follower to the ISR.
    if (leader_epoch == leader_epoch_ && log_end < high_watermark_) return false;
    return owes_checkpoint_ || recovery_point < std::min(owed_to_, log_end);
  }

  // Returns true if the follower has synced since `leader_epoch` began.
  bool HasSyncedIn(LeaderEpoch leader_epoch) const { return synced_in_ == leader_epoch; }

  // Records that the log is durable up to `log_end`. Returns true if the copied records had gaps between
  // their offsets. The follower must then also checkpoint its recovery point, because log recovery can
  // mistake a gap above the checkpoint for a damaged base offset.
  bool OnSynced(LeaderEpoch leader_epoch, Offset log_end, int64_t now_ms) {
    if (leader_epoch == leader_epoch_ && log_end >= high_watermark_) grace_ends_ms_ = now_ms + kGraceMs;
    synced_in_ = leader_epoch;
    return std::exchange(owes_checkpoint_, false);
  }

  // Records that the log was truncated to `log_end`.
  void OnTruncation(Offset log_end) { owed_to_ = std::min(owed_to_, log_end); }

 private:
  Offset owed_to_;  // The records below this offset must be durable before the follower joins.
  bool owes_checkpoint_ = false;
  LeaderEpoch synced_in_ = kNoLeaderEpoch;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;  // The next two members belong to this epoch.
  Offset high_watermark_ = kNoOffset;
  int64_t grace_ends_ms_ = INT64_MIN;
};

}  // namespace dohle::replica
