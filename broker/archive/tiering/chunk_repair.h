// When the controller has found a chunk to be missing or damaged, a replica that still has the records
// locally uploads them again. The leader does so at once. A follower first gives the leader some time, and
// then uploads the records itself, because the leader may have dropped its local copy.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "broker/archive/tiering/problem.h"
#include "broker/archive/tiering/transfers.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

struct WorkerContext;

// Returns the first unusable chunk of `archived` that has records from `local_start` on, or null. The replica must
// keep its segments from that chunk on. The function is pure.
const Chunk* FirstUnusableChunk(const Catalog& catalog, const ArchivedLog& archived, Offset local_start);

// Returns the total size of the missing or damaged chunks of `archived`, which must not count towards
// retention.bytes. The first chunk is left out, because retention never counts the oldest chunk when it
// decides whether to remove it. The function is pure.
int64_t UnusableBytes(const Catalog& catalog, const ArchivedLog& archived);

// Plans the next upload that repairs the chunk `unusable`. The chunk can span several local segments, so the
// upload covers only its records in the last of those segments. Returns nothing if the replica cannot prove
// that it has the same records as the chunk. The function is pure.
std::optional<Transfer> PlanReplacement(const replica::ObservedLog& log, const ArchivedLog& archived,
                                        const Chunk& unusable);

// The object must be owned by a shared_ptr, and be used on the first executor.
class ChunkRepair : public std::enable_shared_from_this<ChunkRepair> {
 public:
  // `on_idle` is called whenever Advance() may have work again.
  ChunkRepair(WorkerContext& context, std::shared_ptr<replica::Partition> partition,
              std::function<void()> on_idle)
      : context_(context), partition_(std::move(partition)), on_idle_(std::move(on_idle)) {}

  // Starts the next upload, unless one is in progress. `unusable` is the result of FirstUnusableChunk().
  void Advance(const replica::ObservedLog& log, const ArchivedLog& archived, const Chunk* unusable);
  // It is set once the failures have persisted.
  const std::optional<TieringProblem>& problem() const { return problem_; }

 private:
  // Attempts `transfer_`, or only waits if `delay` is positive.
  env::Task<void> Run(absl::Duration delay, std::shared_ptr<ChunkRepair> self, env::RunningTasks::Hold);
  env::Task<Status> Replace();

  WorkerContext& context_;
  const std::shared_ptr<replica::Partition> partition_;
  const std::function<void()> on_idle_;
  const std::atomic<bool> urgent_{true};
  bool running_ = false;
  bool has_waited_ = false;  // True once this follower has waited for the leader to make the repair.
  Transfer transfer_;        // The current upload. A retry keeps it, and therefore uses the same object key.
  int failures_ = 0;
  int refusals_ = 0;
  env::MonotonicTime created_at_;  // The time at which the object of `transfer_` was first stored.
  std::optional<TieringProblem> problem_;
};

}  // namespace dohle::archive
