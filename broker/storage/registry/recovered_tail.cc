#include "broker/storage/registry/recovered_tail.h"

#include <algorithm>
#include <utility>

namespace dohle::storage {
namespace {

constexpr size_t kFewLogs = 16;

bool IsDue(const Log& log) { return SafeEndOffset(log) < log.log_end_offset(); }

}  // namespace

std::vector<Status> FlushRecoveredTails(std::span<Log* const> logs, env::FileSystemSyncer* whole_file_system,
                                        int64_t now_ms) {
  std::vector<Status> results(logs.size());
  const auto due = std::count_if(logs.begin(), logs.end(), [](const Log* log) { return IsDue(*log); });
  if (whole_file_system == nullptr || static_cast<size_t>(due) < kFewLogs) {
    for (size_t i = 0; i < logs.size(); ++i) {
      if (IsDue(*logs[i])) results[i] = logs[i]->Flush(now_ms);
    }
    return results;
  }
  std::vector<std::pair<size_t, FlushPlan>> plans;
  for (size_t i = 0; i < logs.size(); ++i) {
    if (!IsDue(*logs[i])) continue;
    auto plan = logs[i]->PlanFlush(Log::FlushBy::kFileSystem);
    results[i] = plan.status();
    if (plan.ok()) plans.emplace_back(i, *std::move(plan));
  }
  const Status synced = FlushPlan::ClassifySyncResult(whole_file_system->Sync());
  for (const auto& [i, plan] : plans) {
    results[i] = synced;
    if (synced.ok()) logs[i]->MarkFlushed(plan, now_ms);
  }
  return results;
}

}  // namespace dohle::storage
