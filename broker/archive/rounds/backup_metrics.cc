#include "broker/archive/rounds/backup_metrics.h"

#include <algorithm>
#include <set>

#include "broker/server/metrics/catalogue.h"

namespace dohle::archive {

void BackupMetrics::Update(const RoundStatus& status) {
  const MutexLock lock(mutex_);
  status_.problem = status.problem;
  if (status.period) status_.period = status.period;
}

void BackupMetrics::CountPause(absl::Duration duration, bool expired) {
  const MutexLock lock(mutex_);
  ++pauses_;
  expired_pauses_ += expired;
  paused_ += duration;
}

void BackupMetrics::Write(const CatalogClient& client, metrics::Exposition& out) const {
  MutexLock lock(mutex_);
  server::WriteMetric(out, "dohle_backup_pauses_total", pauses_);
  server::WriteMetric(out, "dohle_backup_expired_pauses_total", expired_pauses_);
  server::WriteMetric(out, "dohle_backup_pause_seconds_total", absl::ToDoubleSeconds(paused_));
  const RoundStatus status = status_;
  lock.Unlock();

  if (status.period) {
    const auto write = [&](std::string_view name, const PointSummary& point) {
      server::WriteMetric(out, name, static_cast<double>(point.time_ms) / 1000);
    };
    write("dohle_backup_first_restore_point_timestamp_seconds", status.period->first_complete);
    write("dohle_backup_last_restore_point_timestamp_seconds", status.period->last_complete);
    write("dohle_backup_last_point_timestamp_seconds", status.period->last);
  }
  std::set<std::string_view> causes;
  server::BeginFamily(out, "dohle_backup_stale_partitions");
  if (const auto catalog = client.Current(); catalog != nullptr && catalog->point != nullptr) {
    for (size_t i = 0; i < std::size(kStaleCauseNames); ++i) {
      const int64_t count =
          std::ranges::count(catalog->point->stale, static_cast<StaleCause>(i), &StalePartition::cause);
      out.Sample({{"cause", kStaleCauseNames[i]}}, count);
      if (count > 0) causes.insert(kStaleCauseNames[i]);
    }
  }
  // Export only the most fundamental cause. A failed round takes precedence over the stale partitions of the
  // last restore point, and a problem of the archive takes precedence over both.
  if (!status.problem.empty()) causes = {status.problem};
  const ArchiveHealth health = client.Health();
  if (!health.accepts_uploads() && health.problem != ArchiveProblem::kUnknown)
    causes = {Name(health.problem)};
  server::BeginFamily(out, "dohle_backup_problem");
  for (const std::string_view cause : causes) out.Sample({{"cause", cause}}, int64_t{1});
}

}  // namespace dohle::archive
