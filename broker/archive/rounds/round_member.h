// RoundMember performs a broker's part in the periodic rounds of the backup. It polls the active controller
// for commands, performs them, and reports the results. The methods must run on the first executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/rounds/backup_metrics.h"
#include "broker/archive/rounds/round_messages.h"
#include "broker/coordinator/runtime/commit_gate.h"
#include "broker/replica/partition/partition_registry.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

class RoundMember {
 public:
  // The referenced objects must outlive the member.
  struct Parts {
    // Sends a request to the active controller, and returns kUnimplemented if that node makes no backup.
    std::function<env::Task<StatusOr<std::string>>(std::string)> send;
    // See TransactionCoordinator::Producers().
    std::function<env::Task<std::vector<coordinator::ShardProducers>>(coordinator::ProducerSelection)>
        producers;
    coordinator::CommitGate& gate;
    CutSource& source;
    CatalogClient& catalog;
    const replica::PartitionRegistry& partitions;
    BackupMetrics& metrics;
    std::function<RetentionDefaults()> retention = nullptr;  // It may be null.
    // A hook that runs before the changes of backups are reported to the controller. If it returns an error,
    // the upload step is reported as failed. It may be null.
    std::function<env::Task<Status>(const std::vector<BackupChange>&)> before_changes = nullptr;
  };

  RoundMember(NodeId broker, Parts parts, env::Env& env)
      : broker_(broker), parts_(std::move(parts)), env_(env) {}

  void Start();
  // Ends the pause, and performs no further command.
  void Stop();
  // Waits for the current command. Call it after this object and its parts have been stopped.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  struct Pause {
    env::MonotonicTime began;
    absl::Duration limit;
  };

  env::Task<void> Loop(env::RunningTasks::Hold);
  env::Task<void> Perform(const RoundCommand& command, RoundReport* report);
  env::Task<void> Upload(const RoundCommand& command, RoundReport* report);
  // Fills `report->transactions` for the partitions in `sampled`.
  env::Task<void> ListTransactions(const std::vector<LedPartition>& sampled, RoundReport* report);
  // Resumes the coordinators. Returns true if they were paused, and the pause had not yet reached its time
  // limit.
  bool EndPause();

  const NodeId broker_;
  const Parts parts_;
  env::Env& env_;
  std::optional<Pause> pause_;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
