// The decisions of a PartitionWorker that depend on its past. The worker performs the I/O, and reports its results
// here. Both classes are pure state machines, and are not thread-safe. The argument `random_bits` selects the jitter
// of a backoff.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/tiering/transfers.h"

namespace dohle::archive {

// The consecutive failures of an activity.
struct WorkerFailures {
  int count = 0;
  env::MonotonicTime retry_at;
  Status lasting;  // The last error, once the failures have persisted.
};

// The result of one step of a pass.
enum class StepResult : uint8_t {
  kSettled,  // Nothing more can be done until something changes.
  kChanged,  // The replica must be observed again.
};

// Decides when a pass runs, and when its view of the catalog may be trusted. A plan only ever uses a catalog that was
// refreshed after the replica's leader epoch and settings began, and after the last failure.
class PassState {
 public:
  enum class State : uint8_t {
    kIdle,
    kDormant,  // The topic is not tiered and has no chunks, so changes of its log start no pass.
    kRunning,
    kBackingOff,
    kClosed,
  };
  // Names the step that the worker must take before it may plan.
  enum class Sync : uint8_t {
    kNone,
    kForgetUploads,  // Make the replica forget that its records are archived.
    kRefresh,        // Refresh the catalog.
    kRecordRange,    // Tell the replica which of its records are archived.
  };

  explicit PassState(const TieringOptions& options) : retention_interval_(options.retention_interval) {}

  State state() const { return state_; }
  const WorkerFailures& failures() const { return failures_; }
  // The epoch in the metadata. The worker acts only while the replica has this epoch.
  LeaderEpoch leader_epoch() const { return leader_epoch_; }
  // These are fields of PlanOptions.
  bool retention_due() const { return retention_due_; }
  Offset settled_start() const { return settled_start_; }
  // Returns the time at which settled_start() was observed.
  env::MonotonicTime settled_at() const { return retention_at_ + -retention_interval_; }

  // Returns true if the epoch or the settings have changed.
  bool OnMetadata(LeaderEpoch leader_epoch, std::shared_ptr<const storage::LogConfig> config);
  // `sequence` is the partition's ArchivedLog::sequence in a new catalog.
  void OnCatalog(int64_t sequence) { requested_ |= sequence != seen_sequence_; }
  // Requests a pass. A running one then performs another step.
  void Request() { requested_ = repeat_ = true; }
  // Requests a later pass, and ends any backoff.
  void RetryNow();
  // Requests a later pass.
  void RequestLater() { requested_ = true; }
  void Close() { state_ = State::kClosed; }

  // Returns true if a pass begins. `changes` is Partition::changes(), and `requested` is a request of the log.
  bool BeginPass(env::MonotonicTime now, uint64_t changes, bool requested);
  // The following methods belong to a running pass, which may have been closed in the meantime.
  void BeginStep(uint64_t changes);
  void OnObserved(int64_t sequence, bool dormant);
  // `in_doubt` is true if the bucket may have lost its objects.
  Sync NextSync(const replica::ObservedLog& log, const ArchivedLog& archived, bool in_doubt) const;
  void OnUploadsForgotten() { refreshed_.reset(); }
  void OnRefreshed(const replica::ObservedLog& log, int64_t sequence);
  void OnRangeRecorded(int64_t sequence);
  // Records that the plan for `log` has left nothing to do.
  void OnPlanDone(const replica::ObservedLog& log, env::MonotonicTime now);
  // The state stays kRunning if the pass needs another step.
  void EndStep(const StatusOr<StepResult>& result, env::MonotonicTime now, uint64_t random_bits);

 private:
  // The state of the replica before the last refresh of the catalog, and the ArchivedLog::sequence after it.
  struct Refreshed {
    LeaderEpoch leader_epoch;
    std::shared_ptr<const storage::LogConfig> config;
    int64_t sequence;
    int64_t recorded_sequence = -1;  // The sequence that the log has been given since then.
  };

  bool in_pass() const { return state_ == State::kRunning || state_ == State::kClosed; }

  const absl::Duration retention_interval_;
  State state_ = State::kIdle;
  WorkerFailures failures_;
  std::optional<Refreshed> refreshed_;

  // A pass starts when one of these values changes.
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  std::shared_ptr<const storage::LogConfig> config_;
  int64_t seen_sequence_ = -1;
  uint64_t seen_changes_ = 0;
  bool requested_ = true;

  // These members describe the running pass.
  int steps_ = 0;
  bool repeat_ = false;
  bool dormant_ = false;
  bool retention_due_ = false;

  env::MonotonicTime retention_at_;
  Offset settled_start_{0};
};

// Follows one upload or recall from its plan to its commit. A failed upload or commit is repeated with the same object.
// If the controller refuses that object, an empty commit must prove that this broker still leads. A partition therefore
// does not keep producing orphans.
class TransferState {
 public:
  enum class State : uint8_t {
    kIdle,
    kRunning,
    kUploaded,  // The object is stored, and waits for its commit.
    kRefused,   // The controller has refused the last object.
  };
  enum class Action : uint8_t {
    kNone,
    kWait,  // Ask again later, because of a backoff.
    kStart,
    kCommitChunk,
    kCommitNothing,
  };

  State state() const { return state_; }
  const WorkerFailures& failures() const { return failures_; }
  // Only Transfers::Run() may change the result, and only in the state kRunning.
  Transfer& transfer() { return transfer_; }
  bool recalls() const { return transfer_.step.action == TieringStep::Action::kRecall; }
  env::MonotonicTime uploaded_at() const { return uploaded_at_; }

  // Returns what to do about `step`, which was planned from `log`. The result of kStart must be passed to
  // OnTransferred(), and that of a commit to OnCommitted().
  Action OnPlan(const TieringStep& step, const replica::ObservedLog& log, bool accepts_uploads,
                env::MonotonicTime now);
  void OnTransferred(const Status& result, env::MonotonicTime now, uint64_t random_bits);
  void OnCommitted(const Status& result, env::MonotonicTime now, uint64_t random_bits);
  void RetryNow() { failures_.retry_at = {}; }
  // Forgets the transfer, unless it is running.
  void Forget();

 private:
  State state_ = State::kIdle;
  Transfer transfer_;
  WorkerFailures failures_;
  int refusals_ = 0;  // The number of objects in a row that the controller has refused.
  env::MonotonicTime uploaded_at_;
};

}  // namespace dohle::archive
