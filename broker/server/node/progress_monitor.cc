#include "broker/server/node/progress_monitor.h"

#include <algorithm>
#include <utility>

#include "broker/storage/registry/disk_diagnosis.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::server {
namespace {

constexpr int kDiskProbePauseSeconds = 5;
constexpr int kDiskHangSeconds = 30;
// A write only needs the page cache. If even that blocks, then so do the appends on the I/O threads.
constexpr int kWriteHangSeconds = 9;

}  // namespace

struct ProgressMonitor::Probe {
  std::string directory;
  // The age of the running probe. It is negative during the pause before the next probe. It counts the ticks of
  // the monitor, so that a suspension of the whole process does not look like a hanging disk.
  std::atomic<int> seconds{-kDiskProbePauseSeconds};
  // The age at which the probe hangs. It is lower while the probe writes.
  std::atomic<int> limit_seconds{kDiskHangSeconds};
  std::atomic<bool> reported{false};  // True if the hang has been logged.

  bool hangs() const { return seconds >= limit_seconds; }
};

ProgressMonitor::ProgressMonitor(env::Env& env, const std::set<std::string>& directories) : env_(env) {
  for (const std::string& directory : directories)
    probes_.emplace_back(std::make_shared<Probe>())->directory = directory;
}

void ProgressMonitor::Start(IsOffline is_offline) {
  env::Spawn(*env_.executors.front(), Run(stop_, std::move(is_offline)));
}

env::Task<void> ProgressMonitor::Run(std::shared_ptr<env::StopSignal> stop, IsOffline is_offline) {
  for (;;) {
    (void)co_await stop->SleepFor(absl::Seconds(1));
    if (stop->stopped()) co_return;  // This object may no longer exist.
    for (const auto& probe : probes_) {
      if (is_offline(probe->directory)) {
        probe->seconds = -kDiskProbePauseSeconds;
      } else {
        Tick(probe);
      }
    }
  }
}

void ProgressMonitor::Tick(const std::shared_ptr<Probe>& probe) {
  const int seconds = ++probe->seconds;
  DOHLE_CHECK(seconds > -kDiskProbePauseSeconds);
  if (probe->hangs() && !probe->reported.exchange(true)) {
    log::Error("server",
               "A write to {} has not finished for {} seconds. This node is not ready, and leaves its "
               "partitions to other brokers until the disk responds. Check the volume.",
               probe->directory, seconds);
  }
  if (seconds != 0) return;
  // Blocked syncs can occupy all shared threads, which would postpone the start of the probe.
  env_.blocking_pool.Dedicated("probe of " + probe->directory, 1)
      .Submit([probe, file_system = &env_.file_system] {
        probe->limit_seconds = std::min(probe->seconds + kWriteHangSeconds, kDiskHangSeconds);
        const auto end_write = [&probe] { probe->limit_seconds = kDiskHangSeconds; };
        storage::WaitForDisk(*file_system, probe->directory, end_write);
        probe->seconds = -kDiskProbePauseSeconds;
        end_write();
        if (probe->reported.exchange(false))
          log::Info("server", "The disk of {} responds again.", probe->directory);
      });
}

bool ProgressMonitor::DiskHangs() const { return std::ranges::any_of(probes_, &Probe::hangs); }

Status ProgressMonitor::Check() const {
  for (const auto& probe : probes_) {
    if (probe->hangs()) return UnavailableError("the disk of {} does not respond", probe->directory);
  }
  return metadata_stale_ ? UnavailableError("it has stopped applying metadata") : OkStatus();
}

bool ProgressMonitor::ShouldWithdraw(const metadata::MetadataImage& image, NodeId own_id) const {
  if (Check().ok()) return false;
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (id != own_id && broker.active()) return true;
  }
  return false;
}

}  // namespace dohle::server
