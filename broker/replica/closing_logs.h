// Closes many logs quickly during a clean shutdown.
//
// Each fsync commits the file system's journal, so syncing thousands of logs one by one takes minutes. If
// many logs in a directory need a sync, their whole file system is synced once instead. The files are synced
// individually if only a few logs need it, or if the file system does not support this.
#pragma once

#include <memory>
#include <vector>

#include "broker/storage/log.h"
#include "broker/storage/registry/log_directory.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/task.h"

namespace dohle::replica {

struct ClosingLog {
  std::unique_ptr<storage::Log> log;
  // The log directory that contains the log. If it is null, the log's files are synced individually.
  const storage::LogDirectory* directory = nullptr;
  Status closed;  // The result of closing this log, which CloseLogs() sets.
};

// Closes and syncs `logs` on `parallel` threads of `pool`. `parallel` must be positive. Returns OK if all
// logs are durable, and otherwise the first error. A failure does not stop the other logs from being closed,
// and the caller may mark each directory whose logs were all closed as cleanly shut down.
//
// `logs` must outlive the task, and no other code may use the logs while it runs.
env::Task<Status> CloseLogs(env::BlockingPool& pool, std::vector<ClosingLog>& logs, int parallel);

}  // namespace dohle::replica
