#include "broker/replica/maintenance.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/replica/log_scrubber.h"
#include "broker/replica/replica_repairer.h"
#include "broker/replica/replica_set.h"
#include "lib/base/log.h"

namespace dohle::replica {
namespace {

using Job = std::function<env::Task<void>(ReplicaSet& replicas)>;
using Interval = std::function<absl::Duration()>;
Interval Fixed(absl::Duration interval) {
  return [interval] { return interval; };
}
// A sleeping job reads its interval again after this time, so that a dynamic change reaches it.
constexpr absl::Duration kLongestNap = absl::Seconds(1);

env::Task<void> WriteCheckpoints(ReplicaSet& replicas) {
  Status written = co_await replicas.WriteCheckpoints();
  if (!written.ok()) log::Error("replica", "Cannot write the checkpoint files: {}", Message(written));
}
env::Task<void> ApplyRetention(ReplicaSet& replicas) { co_await replicas.ApplyRetention(); }
env::Task<void> ExpireProducers(ReplicaSet& replicas) { co_await replicas.ExpireProducers(); }
env::Task<void> FlushTails(ReplicaSet& replicas) { co_await replicas.FlushTails(); }
env::Task<void> CloseIdleFiles(ReplicaSet& replicas) { co_await replicas.CloseIdleFiles(); }
env::Task<void> CheckFollowers(ReplicaSet& replicas) { co_await replicas.CheckFollowers(); }
env::Task<void> CreateFiles(ReplicaSet& replicas) { co_await replicas.CreateFiles(); }
env::Task<void> CleanLogs(ReplicaSet& replicas) { co_await replicas.CleanLogs(); }
env::Task<void> MoveReplicas(ReplicaSet& replicas) { co_await replicas.MoveReplicas(); }
env::Task<void> RemoveDueFiles(ReplicaSet& replicas) { co_await replicas.RemoveDueFiles(); }

}  // namespace

struct Maintenance::State {
  State(MaintenanceOptions o, ReplicaSet& set, ReplicaRepairer& replica_repairer, LogScrubber& log_scrubber)
      : options(std::move(o)), replicas(set), repairer(replica_repairer), scrubber(log_scrubber) {}

  const MaintenanceOptions options;
  ReplicaSet& replicas;
  ReplicaRepairer& repairer;
  LogScrubber& scrubber;
  env::StopSignal stop;
  std::atomic<int> running{0};
  const std::shared_ptr<env::OneShot<bool>> ended = std::make_shared<env::OneShot<bool>>();
  bool started = false;

  // Sleeps for `interval`. Returns true if the maintenance was stopped.
  static env::Task<bool> Rest(std::shared_ptr<State> state, Interval interval) {
    absl::Duration rested;
    do {
      const absl::Duration nap = std::clamp(interval() - rested, absl::ZeroDuration(), kLongestNap);
      const bool stopped = co_await state->stop.SleepFor(nap);
      if (stopped) co_return true;
      rested += nap;
    } while (rested < interval());
    co_return false;
  }
  static env::Task<void> Repeat(std::shared_ptr<State> state, Interval first, Interval interval, Job job) {
    bool stopped = co_await Rest(state, first);
    while (!stopped) {
      co_await job(state->replicas);
      stopped = co_await Rest(state, interval);
    }
    if (--state->running == 0) state->ended->Set(true);
  }
};

Maintenance::Maintenance(MaintenanceOptions options, ReplicaSet& replicas, ReplicaRepairer& repairer,
                         LogScrubber& scrubber)
    : state_(std::make_shared<State>(std::move(options), replicas, repairer, scrubber)) {}

Maintenance::~Maintenance() = default;

void Maintenance::Start(env::Executor& executor) {
  const MaintenanceOptions& options = state_->options;
  state_->started = true;
  const auto start = [&](Job job, Interval first, Interval interval) {
    ++state_->running;
    env::Spawn(executor, State::Repeat(state_, std::move(first), std::move(interval), std::move(job)));
  };
  const auto repeat = [&](Job job, absl::Duration first, absl::Duration interval) {
    start(std::move(job), Fixed(first), Fixed(interval));
  };
  repeat(&ApplyRetention, options.initial_delay, options.retention_check_interval);
  repeat(&WriteCheckpoints, options.initial_delay, options.checkpoint_interval);
  repeat(&FlushTails, options.flush_interval, options.flush_interval);
  repeat(&RemoveDueFiles, options.removal_interval, options.removal_interval);
  repeat(&CloseIdleFiles, options.idle_file_interval, options.idle_file_interval);
  repeat(&CreateFiles, options.new_log_interval, options.new_log_interval);
  repeat(&MoveReplicas, options.move_interval, options.move_interval);
  repeat(&CheckFollowers, options.follower_check_interval, options.follower_check_interval);
  repeat(&ExpireProducers, options.producer_expiration_interval, options.producer_expiration_interval);
  repeat([&repairer = state_->repairer](ReplicaSet&) { return repairer.RepairAll(); },
         options.repair_interval, options.repair_interval);
  repeat([&scrubber = state_->scrubber](ReplicaSet&) { return scrubber.ScrubAll(); },
         options.first_scrub_delay, options.scrub_pause);
  if (options.clean_logs) start(&CleanLogs, options.cleaning_interval, options.cleaning_interval);
}

env::Task<void> Maintenance::Stop() {
  if (!std::exchange(state_->started, false)) co_return;
  state_->replicas.StopCleaning();
  state_->replicas.StopMoving();
  state_->repairer.Stop();
  state_->scrubber.Stop();
  state_->stop.Stop();
  co_await state_->ended->WaitForever();
}

}  // namespace dohle::replica
