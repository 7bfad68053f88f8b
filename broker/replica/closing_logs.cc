#include "broker/replica/closing_logs.h"

#include <atomic>
#include <map>
#include <optional>

#include "broker/replica/partition/io_thread.h"

namespace dohle::replica {
namespace {

using storage::FlushPlan;
using storage::LogDirectory;

constexpr size_t kFewLogs = 16;

// Returns the directories that have enough logs to justify a sync of their whole file system.
std::map<const LogDirectory*, std::shared_ptr<env::FileSystemSyncer>> SyncedTogether(
    const std::vector<ClosingLog>& logs) {
  std::map<const LogDirectory*, size_t> unflushed;
  for (const ClosingLog& closing : logs) {
    // Closing a log with records writes its producer snapshot and its indexes, which must be synced too.
    if (closing.directory != nullptr && (closing.log->needs_flush() || closing.log->size_bytes() > 0))
      ++unflushed[closing.directory];
  }
  std::map<const LogDirectory*, std::shared_ptr<env::FileSystemSyncer>> together;
  for (const auto& [directory, count] : unflushed) {
    if (count >= kFewLogs && directory->whole_file_system() != nullptr)
      together[directory] = directory->whole_file_system();
  }
  return together;
}

struct Work {
  std::vector<ClosingLog>& logs;
  std::map<const LogDirectory*, std::shared_ptr<env::FileSystemSyncer>> together;
  // The plans of the logs that wait for the sync of their file system.
  std::vector<std::optional<FlushPlan>> plans;
  std::atomic<size_t> next{0};

  void CloseOne(size_t i) {
    if (!together.contains(logs[i].directory)) {
      logs[i].closed = logs[i].log->Close();
      return;
    }
    auto plan = logs[i].log->PlanClose(storage::Log::FlushBy::kFileSystem);
    logs[i].closed = plan.status();
    if (plan.ok()) plans[i] = *std::move(plan);
  }
  // Syncs the file systems. If a sync fails, its logs are reported as not closed, so the next start recovers
  // them.
  void SyncTogether() {
    for (const auto& [directory, whole] : together) {
      const Status synced = FlushPlan::ClassifySyncResult(whole->Sync());
      for (size_t i = 0; i < logs.size(); ++i) {
        if (logs[i].directory != directory || !plans[i]) continue;
        logs[i].closed = synced;
        if (synced.ok()) logs[i].log->MarkFlushed(*plans[i], 0);
      }
    }
  }
};

}  // namespace

env::Task<Status> CloseLogs(env::BlockingPool& pool, std::vector<ClosingLog>& logs, int parallel) {
  Work work{logs, SyncedTogether(logs), {}};
  work.plans.resize(logs.size());
  std::vector<std::shared_ptr<env::OneShot<bool>>> workers;
  for (int i = 0; i < parallel; ++i) {
    auto done = std::make_shared<env::OneShot<bool>>();
    workers.push_back(done);
    pool.Submit([done, &work] {
      for (size_t at = work.next++; at < work.logs.size(); at = work.next++) work.CloseOne(at);
      done->Set(true);
    });
  }
  for (const auto& worker : workers) co_await worker->WaitForever();
  // The workers must have visited every log. A skipped log would keep its OK status and be marked as cleanly
  // shut down.
  DOHLE_CHECK(work.next >= logs.size());
  co_await OnIoThread(pool, [&work] { work.SyncTogether(); });
  for (const ClosingLog& closing : logs) DOHLE_CO_RETURN_IF_ERROR(closing.closed);
  co_return OkStatus();
}

}  // namespace dohle::replica
