// A replica that lacks records, or has set them aside, does not yet know whether the cluster has lost them. Another
// replica may have them, or they may never have been committed. A Suspicion holds the facts until the replica is in
// sync again, and Judge() then compares them with its log. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/segment/leader_epoch_cache.h"
#include "broker/storage/set_aside_content.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

struct Suspicion {
  // The values are stored.
  enum class Kind : uint8_t {
    kEmptied = 0,    // The log directory of the replica is missing, so its offsets are unknown.
    kShortened = 1,  // The log has lost its end, or `loss.set_aside` holds a part of it.
    kStrayLog = 2,   // `loss.set_aside` is a whole log that the metadata does not assign to this broker.
    kLost =
        3,  // `loss` is certain. It waits for the controller, and a directory also for the acknowledgement.
  };

  Kind kind = Kind::kLost;
  // Before the kind is kLost, `end_offset` is the high watermark that the replica once had, if its log ends below that.
  // `leader_epoch` is then the partition's epoch when the suspicion arose. `first_offset` is then the end of the shortened
  // log if that log became the leader's after a crash, so that nothing shows how far the partition once reached.
  kafka::Loss loss;
  // True if no replica was known to be complete since the suspicion arose, so that records above the high watermark may
  // be committed too. For a stray log, it means that a deletion or a reassignment does not explain the log.
  bool in_doubt = false;
  // True if, in addition, this replica was in sync when the broker started. It should then have won the election.
  bool outvoted = false;

  friend bool operator==(const Suspicion&, const Suspicion&) = default;
};

// The history of a partition, as a replica knows it that is in sync.
struct KeptHistory {
  storage::LeaderEpochCache epochs;
  Offset end_offset{0};
};

struct LossEvidence {
  // It is unset if this broker has no replica, or if the verdict needs none.
  std::optional<KeptHistory> kept;
  storage::SetAsideContent content;  // It is empty if the suspicion has no directory.
  bool unreadable = false;           // True if the directory exists, but its content is unknown.
  // An election or a recovery of the quorum may have given up committed records of this leader epoch or earlier ones.
  LeaderEpoch doubtful_epoch = kNoLeaderEpoch;
};

// Returns the loss, or nothing if the partition has all records of `suspicion` that may have been committed. The kind
// must not be kLost.
std::optional<kafka::Loss> Judge(const Suspicion& suspicion, const LossEvidence& evidence);

// Each suspicion is one line with a checksum. The parser skips damaged lines.
std::string FormatSuspicion(const Suspicion& suspicion);
std::vector<Suspicion> ParseSuspicions(std::string_view text);

}  // namespace dohle::replica
