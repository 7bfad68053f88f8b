// Leads a new cluster through the phases of backup::ClusterRestore while this node is the active controller. Each
// phase is recorded in the metadata, so any controller can continue. It runs on the first executor.
#pragma once

#include <optional>
#include <utility>

#include "broker/archive/restore_control/restore_context.h"
#include "lib/env/stop_signal.h"

namespace dohle::archive {

class ClusterRestorer {
 public:
  // `context.stores.source` must not be null when Run() is called.
  explicit ClusterRestorer(RestoreContext context) : context_(std::move(context)) {}

  // Returns once the restore is complete, the cluster has turned out not to be new, or `stop` is signalled.
  env::Task<void> Run(env::StopSignal& stop);

 private:
  // These methods do the work of the current phase in `state`. When that work is finished, they set
  // `state.phase` to the next phase.
  env::Task<Status> Advance(backup::ClusterRestore& state);
  env::Task<Status> Select(backup::ClusterRestore& state);
  env::Task<Status> Create(backup::ClusterRestore& state);

  // Loads the point that an earlier process has selected.
  env::Task<Status> Reload(const backup::ClusterRestore& state);
  // Writes the state `after` to the metadata, and logs the change. It does nothing if the stored state is no
  // longer `before`, because another controller has advanced it.
  env::Task<void> Record(const backup::ClusterRestore& before, const backup::ClusterRestore& after);

  const RestoreContext context_;
  std::optional<LoadedPoint> loaded_;
};

}  // namespace dohle::archive
