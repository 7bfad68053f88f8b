// Flushes recovered logs at startup.
//
// Records above the recovery point may exist only in the page cache, because the previous process may have
// died between an append and its flush. If flush.messages requires records to be on the disk before consumers
// see them, the broker syncs them before it serves requests. Kafka leaves them to the next flush.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/storage/log.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Returns the offset below which the records of `log` are as durable as flush.messages requires. That is the
// recovery point if a flush is due, and the log end offset otherwise.
inline Offset SafeEndOffset(const Log& log) {
  const bool due = log.log_end_offset() - log.recovery_point() >= log.config().flush_messages;
  return due ? log.recovery_point() : log.log_end_offset();
}

// Flushes each of `logs` for which flush.messages requires it. Returns one status for each log, which is OK
// if no flush was needed.
//
// All logs must be on the same file system. `whole_file_system` syncs that file system as a whole, which can
// replace thousands of individual syncs. It is null if that is not supported. The function must run on an I/O
// thread, and the logs must not be used during the call.
std::vector<Status> FlushRecoveredTails(std::span<Log* const> logs, env::FileSystemSyncer* whole_file_system,
                                        int64_t now_ms);

}  // namespace dohle::storage
