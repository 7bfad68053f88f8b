// The messages between the brokers and the active controller during a round of the backup. A broker sends a
// RoundReport about the step that it has just performed. The controller holds that request until it has the
// broker's next RoundCommand. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/archive/catalog/cut_source.h"
#include "broker/archive/catalog/retention_defaults.h"
#include "broker/archive/journal/window.h"
#include "broker/coordinator/transaction/shard_producers.h"
#include "lib/base/status.h"

namespace dohle::archive {

// The steps of a backup round, in their order. A broker's coordinators are paused during kPause and kSample.
// A command with any other step resumes them.
enum class RoundStep : int8_t {
  kIdle,     // The broker takes no part in a cut.
  kPrepare,  // The broker shows that it is responsive, so that the others do not pause for a dead one.
  kPause,    // The broker pauses its coordinators, and samples their state.
  kSample,   // The broker samples the high watermarks of its other partitions.
  kResume,   // The broker resumes its coordinators, and confirms that the pause had not expired.
  kUpload,   // The broker uploads the records up to the sampled offsets.
};

// The names of the causes in metrics and in the log, in the order of their values.
inline constexpr std::string_view kStaleCauseNames[] = {"Offline",   "LeaderChanging",      "BrokerSilent",
                                                        "Uploading", "UploadFailed",        "Damaged",
                                                        "Restoring", "TransactionsUnknown", "ObjectUnusable"};

inline std::string_view Name(StaleCause cause) { return kStaleCauseNames[static_cast<int>(cause)]; }

// The reasons why a backup round creates no restore point at all. They are label values of a metric, which
// the runbook explains.
inline constexpr std::string_view kNoController = "NoController";
inline constexpr std::string_view kControllerWithoutBackup = "ControllerWithoutBackup";
inline constexpr std::string_view kControllerSlow = "ControllerSlow";
inline constexpr std::string_view kNoBrokers = "NoBrokers";
inline constexpr std::string_view kPauseExpired = "PauseExpired";
inline constexpr std::string_view kJournalUnavailable = "JournalUnavailable";
inline constexpr std::string_view kCommitFailed = "CommitFailed";

// The controller sends this with every command, for the broker's metrics.
struct RoundStatus {
  std::string problem;  // The reason why the last round has created no restore point, or an empty string.
  std::optional<RestorablePeriod> period;  // It is absent until the controller has loaded the journal.
};

struct RoundCommand {
  RoundStep step = RoundStep::kIdle;
  uint64_t cut = 0;      // It identifies one attempt to take a cut.
  int32_t limit_ms = 0;  // The longest duration of the pause or of the upload.
  RoundStatus status;

  // The following fields belong to kUpload.
  int64_t catalog_sequence = -1;   // The broker's catalog must have reached this commit.
  uint64_t leadership_digest = 0;  // The sum of Digest() over the partitions that the broker leads.
  // True if the coordinator of at least one partition of __transaction_state has not reported in this round.
  bool transactions_unknown = false;
};

// The producers that may have had an open transaction in a partition while the brokers sampled their offsets.
struct PartitionProducers {
  PartitionId partition;
  std::vector<ProducerId> producers;
};

struct RoundReport {
  NodeId broker = kNoNode;
  uint64_t process = 0;  // A random number, which distinguishes two processes with the same node id.
  RoundStep step = RoundStep::kIdle;
  uint64_t cut = 0;
  bool failed = false;  // True if the pause has expired, a step was missed, or the catalog is unavailable.
  // The producers of each partition of __transaction_state that this broker coordinates. The report of kPause
  // lists the producers whose transaction is being committed. The report of kUpload lists all producers, but
  // only if the command had `transactions_unknown`.
  std::vector<coordinator::ShardProducers> shards;

  // The following four fields are only set in the report of kUpload.
  //
  // The partitions that the broker led when it sampled their offsets. To keep the report small, the list is
  // omitted if it matches RoundCommand::leadership_digest.
  std::optional<std::vector<LedPartition>> sampled;
  std::vector<BackupChange> changes;
  std::vector<StalePartition> stale;
  std::vector<PartitionProducers> transactions;  // It is empty without `transactions_unknown`.

  std::optional<RetentionDefaults> retention;  // Every report has the broker's current defaults.
};

// Returns a hash that is the same on all nodes.
uint64_t Digest(const LedPartition& led);

std::string Encode(const RoundCommand& command);
std::string Encode(const RoundReport& report);
// These functions return kInvalidArgument for malformed bytes or an unknown version.
StatusOr<RoundCommand> DecodeRoundCommand(std::string_view bytes);
StatusOr<RoundReport> DecodeRoundReport(std::string_view bytes);

}  // namespace dohle::archive
