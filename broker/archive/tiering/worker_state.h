// Two state machines that decide when a PartitionWorker runs, retries and commits. The worker performs the
// I/O, and reports the results to these classes. Neither class performs I/O or is thread-safe. The argument
// `random_bits` selects the jitter of a backoff.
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

// Decides when a worker runs a pass, which is a series of steps that it plans and performs for its replica.
// It also decides when the worker must refresh the catalog. The worker only ever plans with a catalog that
// was refreshed after the last change of the leader epoch or the topic's settings, and after the last
// failure.
class PassState {
 public:
  enum class State : uint8_t {
    kIdle,
    // The topic is not tiered and has no chunks, so changes of the replica's log do not start a pass.
    kDormant,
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

  // Starts a pass and returns true if one is needed now. `changes` is the current value of
  // Partition::changes(). `requested` is true if the log has asked for a pass, for example because it has
  // closed a segment.
  bool BeginPass(env::MonotonicTime now, uint64_t changes, bool requested);
  // The worker calls the following methods only during a pass. Close() may have been called since that pass
  // began.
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
  // Describes the last refresh of the catalog. It holds the replica's leader epoch and settings from before
  // the refresh, and the partition's ArchivedLog::sequence in the refreshed catalog.
  struct Refreshed {
    LeaderEpoch leader_epoch;
    std::shared_ptr<const storage::LogConfig> config;
    int64_t sequence;
    // The ArchivedLog::sequence whose range of records was last reported to the replica since the refresh.
    int64_t recorded_sequence = -1;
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

// Tracks one upload or recall from its plan to its commit. A failed upload or commit is retried with the same
// object. If the controller refuses the object, this broker may no longer be the leader. It must then commit
// an empty change before it uploads again, which proves that it still leads. A deposed leader therefore does
// not keep uploading objects that are never committed.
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

  // Returns what the worker must do about `step`, which it has planned from `log`. After kStart, the worker
  // runs the transfer and passes the result to OnTransferred(). After kCommitChunk or kCommitNothing, it
  // passes the result of the commit to OnCommitted().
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
