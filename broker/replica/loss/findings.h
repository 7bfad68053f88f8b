// Holds what a broker has found out about lost records, until the cluster no longer needs it from that broker. Every log
// directory stores a copy in the file kFindingsFile, because a later start could not find the evidence again. The
// functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

// The file exists from the first start on, so its absence also reveals a disk that was formatted again.
inline constexpr std::string_view kFindingsFile = "dohle-suspected-losses";

// A log that has lost all its records or its last ones. That is no loss yet, because another replica or the bucket may
// have them.
struct IncompleteLog {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The epoch of the partition when the damage was found.
  Offset high_watermark{0};    // The checkpoint shows that the records below it were committed.
  bool may_lack_more = false;  // False if a clean shutdown has written that checkpoint.
  // True if the partition has had no other replica, so that the controller had no logs to compare.
  bool was_alone = false;

  friend bool operator==(const IncompleteLog&, const IncompleteLog&) = default;
};

struct Findings {
  std::string boot_id;  // It lasts as long as the page cache, and is empty if the system does not reveal it.
  bool lost_power = false;  // If it is true, the replicas may lack committed records without any evidence.
  int64_t quorum_generation =
      0;  // The number of recoveries of the metadata quorum that this broker has seen.
  std::map<TopicIdPartition, IncompleteLog> incomplete_logs;  // An entry stays until its replica is in sync.
  std::map<std::string, kafka::Loss> losses;  // The losses that the metadata lacks. The keys are their ids.

  friend bool operator==(const Findings&, const Findings&) = default;
};

std::string FormatFindings(const Findings& findings);
// Adds the findings in `text`, and skips its damaged lines. `crashed` is true if the previous process has not shut down
// cleanly. It has then lost its power if `text` has another boot id than `findings`.
void AddStoredFindings(std::string_view text, bool crashed, Findings& findings);

// Returns the losses that remain when the replica of `log` is in sync again. `kept_end` is the end of the records that the
// partition then has from `log.leader_epoch` and earlier epochs, or kNoOffset if the broker no longer has a replica. The
// results do not name their partition yet.
std::vector<kafka::Loss> LossesOfIncompleteLog(const IncompleteLog& log, Offset kept_end);

}  // namespace dohle::replica
