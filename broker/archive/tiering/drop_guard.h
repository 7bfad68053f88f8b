// Lets a replica drop an uploaded segment only right after it has verified the chunks that replace it. A chunk can be
// lost or damaged at any time after its upload, and the local segment is then the only means to repair it.
//
// The chunks must also have the same records as the segment (see chunk_comparison.h).
//
// Each replica verifies the chunks for itself, because no replica knows whether it has the last local copy.
// The verification is required even if the disk is full.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

#include "broker/archive/catalog/catalog.h"
#include "broker/archive/tiering/problem.h"
#include "broker/replica/tiered/tiered_log.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

struct WorkerContext;

// The state that a DropGuard shares with the log, which reads it on any thread.
struct DropPermit {
  // Implements storage::UploadListener::ConfirmDrop(). Returns the offset, at most `end`, below which the log
  // may drop segments now. If that is less than `end`, it raises `wanted`, so that the guard verifies the
  // rest. The calls must not overlap.
  Offset Confirm(Offset end);

  std::atomic<int64_t> wanted{0};  // The replica wants to drop the segments below this offset.
  // The offset below which the chunks have just been verified. It is zero except while the guard is dropping
  // segments.
  std::atomic<int64_t> verified{0};
};

// The object must be owned by a shared_ptr, and be used on the first executor.
class DropGuard : public std::enable_shared_from_this<DropGuard> {
 public:
  // `on_idle` is called whenever Advance() may have work again.
  DropGuard(WorkerContext& context, std::shared_ptr<replica::Partition> partition,
            std::shared_ptr<DropPermit> permit, std::function<void()> on_idle)
      : context_(context),
        partition_(std::move(partition)),
        permit_(std::move(permit)),
        on_idle_(std::move(on_idle)) {}

  // Starts to verify the chunks of the segments that the replica wants to drop, and then drops those segments. It
  // does nothing while an earlier attempt is in progress. `log.agreed_end` must stem from `archived`.
  void Advance(const replica::ObservedLog& log, std::shared_ptr<const ArchivedLog> archived);
  // If a verification has found that the archive holds other records than this replica, despite equal leader
  // epochs, this returns the offset from which they differ. Advance() updates the result. The guard then
  // drops no segments until the differing chunk is replaced or the leader epoch changes.
  std::optional<Offset> reused_from() const { return reused_from_; }
  // Returns the problem to report if the verification keeps failing, or if a follower's records differ from
  // the archive.
  const std::optional<TieringProblem>& problem() const { return problem_; }

 private:
  struct Difference {
    Offset offset{0};
    uint64_t chunk_nonce = 0;
  };

  env::Task<void> Run(std::shared_ptr<const ArchivedLog> archived, Offset from, Offset wanted,
                      std::shared_ptr<DropGuard> self, env::RunningTasks::Hold);
  env::Task<Status> VerifyAndDrop(const Chunk& chunk, Offset wanted);
  // Clears the replica's request to drop the segments below `wanted`, unless the replica has asked for a
  // higher offset meanwhile. It also resets the count of failures.
  void Settle(Offset wanted);

  WorkerContext& context_;
  const std::shared_ptr<replica::Partition> partition_;
  const std::shared_ptr<DropPermit> permit_;
  const std::function<void()> on_idle_;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;  // The epoch in which the last attempt began.
  std::optional<Difference> difference_;       // The finding of that attempt.
  std::optional<Offset> reused_from_;
  bool running_ = false;
  int failures_ = 0;
  std::optional<TieringProblem> problem_;
};

}  // namespace dohle::archive
