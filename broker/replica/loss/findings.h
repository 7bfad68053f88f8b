// Holds the evidence of lost records that a broker has found, until the broker has reported the loss or ruled
// it out. The broker could not find this evidence again after a restart, so every log directory stores a copy
// in the file kFindingsFile. The functions are pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/fetcher/fetch_plan.h"
#include "lib/base/ids.h"
#include "lib/kafka/loss.h"

namespace dohle::replica {

// The broker creates this file at its first start. A log directory without the file is therefore new, or its
// disk has been formatted again.
inline constexpr std::string_view kFindingsFile = "dohle-suspected-losses";

// Describes a local log that has lost all its records or its last ones. This does not count as a data loss
// yet, because another replica or the object store may have the records.
struct IncompleteLog {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The epoch of the partition when the damage was found.
  Offset high_watermark{0};  // The checkpointed high watermark. The records below it were committed.
  // True if committed records above `high_watermark` may be missing too. It is false if the checkpoint was
  // written by a clean shutdown.
  bool may_lack_more = false;
  // True if this was the partition's only replica. The controller then had no other logs to compare it with,
  // and cannot notice the loss itself.
  bool was_alone = false;

  friend bool operator==(const IncompleteLog&, const IncompleteLog&) = default;
};

struct Findings {
  // The kernel's boot id, which changes when a reboot discards the page cache. It is empty if the system does
  // not provide one.
  std::string boot_id;
  // True if the machine has rebooted after an unclean shutdown. The replicas may then lack committed records
  // although their files show no damage.
  bool lost_power = false;
  // The number of recoveries of the metadata quorum that this broker has seen.
  int64_t quorum_generation = 0;
  std::map<TopicIdPartition, IncompleteLog> incomplete_logs;  // An entry stays until its replica is in sync.
  // The replicas that were in sync or eligible when the broker started, with the last offset of the metadata that showed
  // it. The broker's registration removes these replicas from the ISR, so the metadata no longer shows it after a second
  // crash. An entry stays until its replica is in sync again.
  std::map<TopicIdPartition, Offset> in_sync_at;
  std::map<std::string, kafka::Loss> losses;  // The losses that the metadata lacks. The keys are their ids.

  friend bool operator==(const Findings&, const Findings&) = default;
};

std::string FormatFindings(const Findings& findings);
// Adds the findings in `text`, the content of kFindingsFile, to `findings`. Damaged lines are skipped.
// `crashed` is true if the previous process did not shut down cleanly. If `text` also has another boot id
// than `findings`, the machine has rebooted since, and Findings::lost_power is set.
void AddStoredFindings(std::string_view text, bool crashed, Findings& findings);

// Returns the data losses to report once the incomplete replica `log` is in sync again or has been removed.
// `kept_end` is the offset up to which the partition now has records of `log.leader_epoch` and earlier
// epochs. It is kNoOffset if this broker no longer has the replica. The caller must fill in the topic and
// partition of each result.
std::vector<kafka::Loss> LossesOfIncompleteLog(const IncompleteLog& log, Offset kept_end);

}  // namespace dohle::replica
