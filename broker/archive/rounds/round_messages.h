// The messages of the rounds. Each request of a broker reports the step that it has just performed, and waits
// at the active controller for the next command. The functions are pure.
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

// The steps of a cut, in their order. All steps except kPause and kSample end a pause.
enum class RoundStep : int8_t {
  kIdle,     // The broker takes no part in a cut.
  kPrepare,  // It shows that it is responsive, so that no pause waits for a dead broker.
  kPause,    // It pauses its coordinators, and samples their state.
  kSample,   // It samples its other partitions.
  kResume,   // It confirms that its pause has lasted until now.
  kUpload,   // It uploads the records up to the cut.
};

// The names of the causes in metrics and in the log, in the order of their values.
inline constexpr std::string_view kStaleCauseNames[] = {"Offline",   "LeaderChanging",      "BrokerSilent",
                                                        "Uploading", "UploadFailed",        "Damaged",
                                                        "Restoring", "TransactionsUnknown", "ObjectUnusable"};

inline std::string_view Name(StaleCause cause) { return kStaleCauseNames[static_cast<int>(cause)]; }

// The reasons why a round makes no point at all. They are labels of a metric, which the runbook explains.
inline constexpr std::string_view kNoController = "NoController";
inline constexpr std::string_view kControllerWithoutBackup = "ControllerWithoutBackup";
inline constexpr std::string_view kControllerSlow = "ControllerSlow";
inline constexpr std::string_view kNoBrokers = "NoBrokers";
inline constexpr std::string_view kPauseExpired = "PauseExpired";
inline constexpr std::string_view kJournalUnavailable = "JournalUnavailable";
inline constexpr std::string_view kCommitFailed = "CommitFailed";

// The controller sends this with every command, for the broker's metrics.
struct RoundStatus {
  std::string problem;  // The reason why the last round has made no point at all, if there is one.
  std::optional<RestorablePeriod> period;  // It is absent until the controller has loaded the journal.
};

struct RoundCommand {
  RoundStep step = RoundStep::kIdle;
  uint64_t cut = 0;      // It identifies one attempt to take a cut.
  int32_t limit_ms = 0;  // The longest duration of the pause or of the upload.
  RoundStatus status;

  // The following fields belong to kUpload.
  int64_t catalog_sequence = -1;      // The broker's catalog must have reached this commit.
  uint64_t leadership_digest = 0;     // The sum of Digest() over the partitions that the broker leads.
  bool transactions_unknown = false;  // True if the cut lacks a shard of the transaction coordinator.
};

// The producers whose transaction may have been open in a partition while the cut was taken.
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
  // After kPause, these are the committing producers. After kUpload, they are all producers if the command
  // had `transactions_unknown`.
  std::vector<coordinator::ShardProducers> shards;

  // The following fields belong to kUpload.
  std::optional<std::vector<LedPartition>> sampled;  // It is absent if it matches the command's digest.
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
