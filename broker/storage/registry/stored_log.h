// Finds and opens the logs of a log directory at startup. LogRegistry::Load() drives these steps, which all
// block.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/storage/log.h"
#include "broker/storage/registry/log_directory.h"

namespace dohle::storage {

// Returns true if the log with the topic id `stored` is assigned to this broker. `stored` is zero if unknown.
// It is called on several threads at once.
using IsAssigned = std::function<bool(const TopicPartition&, const TopicId& stored)>;

// A log that was found on the disk, and the result of opening it.
struct StoredLog {
  LogDirectory* directory = nullptr;
  StoredPartition stored;
  std::optional<Offset> cleaned_to;  // The entry in the cleaner checkpoint, if there is one.
  bool was_copied = false;           // True if this is a future log that was promoted during this start.

  // OpenStoredLog() sets these fields. `log` is null if it could not be opened.
  TopicId topic_id;
  std::unique_ptr<Log> log;
  Status status;

  // Returns true if a clean shutdown has closed and synced this log. As in Kafka, the recovery point
  // checkpoint of a clean shutdown lists exactly the logs that were closed. It lists neither a future log nor
  // a log that the previous process failed to load.
  bool closed() const {
    return directory->clean_shutdown() && !was_copied &&
           directory->recovery_points().contains(stored.partition);
  }
};

// Adds the current and the future logs of `directory` to `logs`, and the paths of its "-delete" directories
// to `to_be_removed`. It adds nothing if it fails.
Status ListStoredLogs(LogDirectory& directory, std::vector<StoredLog>& logs,
                      std::vector<std::string>& to_be_removed);

// Durably gives a complete future log the regular name of its partition. On success, `future` describes a
// current log at the new path.
Status PromoteFutureLog(env::FileSystem& file_system, StoredLog& future);

// Opens and recovers the log with the checkpoints of its directory. Different logs may be opened in parallel.
// The result or the error is stored in `log`, which must be a current log that is not open yet.
// A missing or wrong partition.metadata is rewritten if the manifest proves the topic id.
void OpenStoredLog(env::FileSystem& file_system, std::shared_ptr<const LogConfig> config,
                   const IsAssigned& belongs, int64_t now_ms, StoredLog& log);

// Flushes the opened logs of `directory` if any of them was recovered (see recovered_tail.h). A device
// failure is stored in the status of the affected logs. The logs of other directories in `logs` are ignored.
void FlushRecoveredLogs(const LogDirectory& directory, std::span<StoredLog> logs, int64_t now_ms);

// Returns true and logs an error unless every log of the last clean shutdown is present, has lost no segment,
// and ends where it ended.
bool DetectLostRecords(std::span<const std::unique_ptr<LogDirectory>> directories,
                       std::span<const StoredLog> logs, const IsAssigned& belongs);

}  // namespace dohle::storage
