// A partition with a replica on this broker: its log, its leadership, its high watermark, who waits for it.
//
// Every method enters the partition's lane for as long as it touches state, and may be called from a
// coroutine on any executor that is in no lane. Shared: requests keep a partition alive that is being
// deleted; it then answers kFailedPrecondition.
//
// Failures: kFailedPrecondition = not the leader (any more); kUnavailable = fewer replicas are in sync than
// min.insync.replicas asks, and nothing was appended; kResourceExhausted = disk full or no
// descriptors, kPermissionDenied = read-only: what is stored is served on, later writes may succeed;
// kDataLoss = stored records are corrupt, or the log directory has failed (env::IsDeviceFailure): the
// partition is offline from then on, whatever the disk says later.
#pragma once

#include <atomic>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/replica/awaited_beginnings.h"
#include "broker/replica/commit_waiter.h"
#include "broker/replica/damage_tracker.h"
#include "broker/replica/fetch_waiter.h"
#include "broker/replica/io_throttle.h"
#include "broker/replica/leadership.h"
#include "broker/replica/refused_producers.h"
#include "broker/replica/replication_context.h"
#include "broker/replica/unreadable_appends.h"
#include "broker/storage/flush_times.h"
#include "broker/storage/future_log.h"
#include "broker/storage/log.h"
#include "broker/storage/log_cleaner.h"
#include "broker/storage/log_registry.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/lane.h"
#include "lib/env/task.h"

namespace dohle::replica {

// From where a follower goes on fetching, and under what (Fetch: FetchPartition).
struct FetchPosition {
  NodeId leader = kNoNode;  // kNoNode: there is nobody to fetch from (none, itself, or the log is gone)
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset fetch_offset{0};                           // the log's end
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;  // of the log's last batch
  Offset log_start_offset{0};
  Offset high_watermark{0};
  bool being_added = false;  // by a reassignment
};

struct Truncation {
  bool truncated = false;
  Offset log_end_offset{0};
};

struct AppendOptions {
  storage::AppendOrigin origin = storage::AppendOrigin::kClient;
  int64_t now_ms = 0;
  bool acks_all = false;  // refused unless min.insync.replicas are in sync
};

struct Appended : storage::AppendResult {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // under which it was appended
  bool committed = false;                     // by now; otherwise WaitUntilCommitted tells
};

// A follower that fetches (FetchRequest: ReplicaState and FetchPartition).
struct FetchingFollower {
  FollowerFetch fetch;  // its offset is the fetch's
  // Whether its position is news; not when the same request looks once more.
  bool note = true;
  // Its share of the copying is used up (ReplicationQuota): it gets no records unless it is in sync, nor is
  // it told of any.
  bool throttled = false;
};

struct FetchOptions {
  Offset offset{0};
  uint64_t max_bytes = 0;
  bool min_one_batch = false;
  bool read_committed = false;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;  // KIP-320; -1: the client doesn't know
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;    // KIP-595
  bool only_from_leader = true;                       // unset: a follower will do (KIP-392)
  std::optional<FetchingFollower> follower;           // reads to the log's end, not the high watermark
  // True for the debugging replica id. Such a fetch may read across a gap that is still being examined.
  bool inspects = false;
};

enum class FetchProblem : uint8_t {
  kNone,
  kNotLeader,
  kFencedLeaderEpoch,   // the client's epoch is older than ours
  kUnknownLeaderEpoch,  // … newer
  kOffsetOutOfRange,
  kStorage,  // see the status
};

struct FetchedPartition {
  FetchProblem problem = FetchProblem::kNone;
  Status storage_status;
  env::FileSlice records;
  bool followed = false;  // there is more to read behind them
  bool at_end = false;    // there is nothing to read from the offset on
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  std::vector<storage::AbortedTransaction> aborted;
  std::optional<storage::EpochEnd> diverging_epoch;
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool reassigning = false;  // its replicas are being changed
  bool catching_up = false;  // the follower that fetches isn't in sync
  bool held_back = false;    // … and throttled: there may be records for it later
  uint64_t changes = 0;      // Partition::changes() when this was so
};

// The epoch check of KIP-320 (fetches, ListOffsets and OffsetForLeaderEpoch alike) with the offsets that
// bound readers.
struct EpochCheck {
  FetchProblem problem = FetchProblem::kNone;
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  Offset log_end_offset{-1};
  bool high_watermark_lags = false;  // a new leader doesn't know yet all that was committed before it
};

// What there is of a replica in the log directory to which it is being moved (KIP-113).
struct FutureSummary {
  DirectoryId directory_id;
  uint64_t size_bytes = 0;
  int64_t offset_lag = 0;  // behind the current log's end
};

// A consistent look at a partition, for metrics and describing APIs.
struct PartitionSummary {
  TopicPartition partition;
  TopicId topic_id;
  DirectoryId directory_id;
  std::optional<FutureSummary> future;
  bool leader = false;
  bool offline = false;  // its log directory has failed; nothing below is known
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset log_start_offset{0};
  Offset log_end_offset{0};
  Offset high_watermark{0};
  Offset last_stable_offset{0};
  uint64_t size_bytes = 0;
  size_t segment_count = 0;
  size_t producer_ids = 0;  // whose state is kept
};

// What came of one step of a move to another log directory.
struct MoveStep {
  enum class Next : uint8_t {
    kCopy,     // there is more
    kReplace,  // the future log has all that there was
    kPause,    // it failed, or is over
  };
  Next next = Next::kPause;
  uint64_t bytes = 0;  // copied
  DirectoryId to;
};

// Is told of failures of what lies below a partition. Any thread, within a lane: don't wait, don't call back.
class StorageListener {
 public:
  virtual ~StorageListener() = default;
  // The directory has failed: everything in it is to go offline.
  virtual void DirectoryFailed(const DirectoryId& directory, const TopicPartition& partition,
                               const Status& failure) = 0;
  // A request was refused for another failure of the storage.
  virtual void RequestFailed(const TopicPartition& partition, std::string_view what,
                             const Status& failure) = 0;
};

// The parts of a replica that verification and repair work with. It is valid only during
// Partition::Inspect().
struct ReplicaAccess {
  storage::Log& log;
  DamageTracker& damage;
  const Leadership& leadership;
  Offset high_watermark;
  bool gaps_expected = false;  // True if the topic is or was compacted.
};

// What users of partitions keep with them, to have it without a look-up.
class Attachment {
 public:
  virtual ~Attachment() = default;
};

class Partition : public std::enable_shared_from_this<Partition> {
 public:
  // `node_id`: this broker. `loaded`: a log as the registry gives it. The high watermark starts where the
  // last run left it, within the log. The pool and `replication` (null: there is but this broker) outlive the
  // partition, the listener (may be null) its requests. To be held by shared_ptr.
  Partition(NodeId node_id, storage::LoadedLog loaded, Offset high_watermark, env::BlockingPool& pool,
            storage::FlushTimes flush_times = {}, StorageListener* listener = nullptr,
            const ReplicationContext* replication = nullptr);
  ~Partition();

  const TopicPartition& name() const { return name_; }
  TopicId topic_id() const { return topic_id_; }
  // Where the log lies. Any thread.
  DirectoryId directory_id() const { return *directory_id_.load(std::memory_order_acquire); }
  // Where the controller is to know it: there, or where it will lie next. Any thread.
  DirectoryId announced_directory_id() const { return *announced_id_.load(std::memory_order_acquire); }
  // For judging records before the lane is entered. Any thread.
  std::shared_ptr<const storage::LogConfig> config() const { return config_.load(); }
  // Grows with whatever makes a Fetch tell something else: who knows what it told needn't ask again while
  // this is the same. Any thread.
  uint64_t changes() const { return changes_->load(std::memory_order_acquire); }
  // The same, for who looks at thousands of partitions often. It outlives the partition.
  std::shared_ptr<const std::atomic<uint64_t>> change_counter() const { return changes_; }

  // Takes over what the metadata says, and says what it came to. Becoming leader begins the epoch in the log.
  // What is older than what is known (by leader epoch, then partition epoch) changes nothing.
  env::Task<StatusOr<LeadershipChange>> SetLeadership(Leadership leadership);
  env::Task<void> SetConfig(std::shared_ptr<const storage::LogConfig> config);

  // Appends validated batches (offsets are assigned in place) and answers when the records are on this broker
  // as safely as the topic's flush.messages asks. Replication is waited for apart, with WaitUntilCommitted.
  // Batches that are out of order only because the one before was refused fail as that one did.
  env::Task<StatusOr<Appended>> Append(std::span<char> batches, AppendOptions options);
  // Answers when the high watermark has reached `end` (exclusive) of what was appended under
  // `appended_under`. kDeadlineExceeded: not in time, it may be yet; kAborted: it is, but fewer replicas have
  // it than min.insync.replicas asks; kFailedPrecondition: the leadership under which it was appended is
  // over.
  env::Task<Status> WaitUntilCommitted(Offset end, LeaderEpoch appended_under, absl::Duration timeout);

  // The leader's look at its followers: who lags leaves the ISR, and what waited only for who is gone is
  // over. To be called every half of replica.lag.time.max.ms, and when a broker is fenced; free for a
  // partition without followers.
  env::Task<void> CheckFollowers();
  // The metadata says that this broker is back: if it has caught up, it joins the ISR now.
  env::Task<void> AdmitReturned(NodeId broker);
  bool has_followers() const { return has_followers_.load(std::memory_order_relaxed); }
  // Replicas in sync that consumers may read `offset` from, the leader first; none if this isn't it.
  env::Task<std::vector<ReadReplica>> ReadReplicas(Offset offset);

  // The follower's side: what a fetcher does with the leader's answers. Each takes the leader epoch under
  // which it fetched, and fails with kFailedPrecondition, changing nothing, if the replica isn't a follower
  // in that epoch (any more).
  env::Task<FetchPosition> FollowPosition();
  // Appends batches as the leader stored them (none: an answer without records) and takes over its high
  // watermark, as far as the log reaches, and its log start offset. Answers when they are as safe here as the
  // topic's flush.messages asks. kInvalidArgument: they don't follow the log's end; kDataLoss: corrupt, or
  // the directory failed (the partition is offline then). After any other failure the same batches may be
  // given again, though they are in the log by now and only weren't flushed.
  env::Task<Status> AppendFetched(LeaderEpoch leader_epoch, std::span<const char> batches,
                                  Offset leader_high_watermark, Offset leader_log_start_offset,
                                  int64_t now_ms);
  // The leader answered with a diverging epoch (KIP-595), or to OffsetForLeaderEpoch: cuts off what it
  // doesn't have. If it doesn't know the epoch here either, what is cut off is only a part: fetch on, it will
  // answer with the next older one.
  env::Task<StatusOr<Truncation>> TruncateToDiverging(LeaderEpoch leader_epoch,
                                                      storage::EpochEnd leaders_answer);
  // OFFSET_OUT_OF_RANGE: drops everything and goes on at `offset`, the leader's log start offset (or at its
  // end: then TruncateToDiverging is the way).
  env::Task<StatusOr<Truncation>> RestartAt(LeaderEpoch leader_epoch, Offset offset);
  // Not 0: a truncation moved the recovery point or the log's begin back, and no checkpoint says so yet. Who
  // appends here what the leader sent has it written before (ReplicaSet::WriteCheckpoints), or a crash would
  // take that for flushed, or deleted; then he settles what was owed when the writing began. Any thread.
  uint64_t owed_checkpoint() const { return owed_checkpoint_.load(std::memory_order_acquire); }
  void SettleCheckpoint(uint64_t owed) { owed_checkpoint_.compare_exchange_strong(owed, 0); }

  // Reads. If `listener` is given it is told of everything that becomes readable after this look.
  env::Task<FetchedPartition> Fetch(FetchOptions options, std::shared_ptr<FetchListener> listener);
  // A session that fetches from here no more.
  env::Task<void> StopTelling(std::shared_ptr<FetchListener> listener);

  env::Task<EpochCheck> CheckEpochAndBounds(LeaderEpoch current_leader_epoch, bool only_from_leader = true);

  // Runs `look` inside the lane, for what needs more of the log than the calls here. It must not keep
  // references, nor read files.
  using Look = absl::FunctionRef<Status(storage::Log& log, Offset high_watermark)>;
  env::Task<Status> WithLog(Look look);
  // The same for one that reads files: on an I/O thread.
  env::Task<Status> SearchLog(Look look);
  env::Task<PartitionSummary> Summarize();

  // Runs `inspect` in the lane on an I/O thread, whether this replica leads or not, and returns its result. A
  // device failure in the result takes the log directory offline.
  env::Task<Status> Inspect(absl::FunctionRef<Status(const ReplicaAccess&)> inspect);
  // These three summarize the DamageTracker, and any thread may call them.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }
  bool needs_repair() const { return needs_repair_.load(std::memory_order_relaxed); }
  uint32_t repair_count() const { return repair_count_.load(std::memory_order_relaxed); }
  // Refuses appends until StopResigning(), and asks the controller for another leader once all in-sync
  // followers have reached `required_end` or the log end. The caller repeats the call while it returns true.
  // Returns false if this broker no longer leads in `leader_epoch`, or if the ISR would become too small.
  env::Task<bool> Resign(LeaderEpoch leader_epoch, Offset required_end);
  env::Task<void> StopResigning();

  // Null until Attach. Any thread; lives as long as the partition.
  const Attachment* attachment() const { return attachment_.load(std::memory_order_acquire); }
  // The first one stays, and is returned. Any thread.
  const Attachment& Attach(std::unique_ptr<const Attachment> attachment);

  // DeleteRecords: -1 means the high watermark. kOutOfRange past it. Answers the low watermark, the least log
  // start offset of all live replicas, once it has come to `offset`; kDeadlineExceeded if it hasn't in time.
  env::Task<StatusOr<Offset>> DeleteRecordsBefore(Offset offset, absl::Duration timeout);

  // The periodic work: rolls, flushes, retention. Returns files to be removed after file.delete.delay.ms.
  env::Task<StatusOr<std::vector<std::string>>> Maintain(int64_t now_ms);
  // Forgets the producers that have been idle for producer.id.expiration.ms.
  env::Task<void> ExpireProducers(int64_t now_ms);
  // Makes everything appended so far durable; concurrent calls share their fsyncs.
  env::Task<Status> Flush(int64_t now_ms);
  // The same in two steps, for many partitions with one sync of their file system in between. Nothing if a
  // flush is under way, or impossible, or the log lies in another directory. Each that was begun must be
  // ended.
  env::Task<std::optional<storage::FlushPlan>> BeginFlush(DirectoryId directory);
  env::Task<void> EndFlush(storage::FlushPlan plan, Status synced, int64_t now_ms);

  // Compaction: what there is to do, and one round of it. The lane is free while records are read and
  // written. `stop` ends the round early, and `throttle` limits its disk traffic. Failures as
  // storage::LogCleaner's.
  env::Task<StatusOr<storage::Cleanliness>> JudgeCleanliness(int64_t now_ms);
  env::Task<StatusOr<storage::CleaningResult>> Clean(storage::CleaningLimits limits,
                                                     storage::HashKey hash_key, int64_t now_ms,
                                                     const std::atomic<bool>& stop, IoThrottle& throttle);

  // Moves to other log directories (KIP-113), while everything else goes on but compaction.
  // `future` is to take the log's place. It comes back if it can't: another one does, or the log isn't here
  // any more.
  env::Task<std::unique_ptr<storage::FutureLog>> BeginMove(std::unique_ptr<storage::FutureLog> future);
  // Copies the next piece. One caller; he replaces the log, too.
  env::Task<MoveStep> CopyToFuture(int64_t now_ms);
  // It has everything: the controller is to know the replica there before it lies there.
  env::Task<void> AnnounceMove();
  // The future log takes the place of the current one, which comes back, its directory renamed to -delete;
  // null: not yet, or not any more. `unique`: for that name.
  env::Task<std::unique_ptr<storage::Log>> ReplaceLog(Uuid unique, int64_t now_ms);
  // Ends the move, or only one to `to`, and gives back what was copied; null if there is none. Once the log
  // has left, too.
  env::Task<std::unique_ptr<storage::FutureLog>> EndMove(std::optional<DirectoryId> to = std::nullopt);
  bool moving() const { return moving_.load(std::memory_order_relaxed); }  // any thread

  // What the checkpoints of its directory, and of the one that it is being moved to, are to say of it;
  // nothing once the log has left. The current log's comes first.
  env::Task<std::vector<storage::PartitionCheckpoint>> Checkpoints();
  // Bytes and age of what a crash would lose from the page cache; any thread, no lane, a moment old.
  uint64_t unflushed_bytes() const { return unflushed_bytes_.load(std::memory_order_relaxed); }
  int64_t unflushed_since_ms() const { return unflushed_since_ms_.load(std::memory_order_relaxed); }
  // Closes files that were not used since the last call. It first syncs written files that no flush would
  // reach.
  env::Task<void> CloseIdleFiles(int64_t now_ms);
  // Of a new log, as its first record would. OK if they are there, or the log has left.
  env::Task<Status> CreateFiles();

  // The log directory has failed: requests fail with kDataLoss from here on, waiters wake up. The log comes
  // back to be let go of outside of the lane; nothing more is written to it. Null, and nothing happens, if it
  // doesn't lie there any more.
  env::Task<std::unique_ptr<storage::Log>> GoOffline(DirectoryId directory, Status why);
  // The log leaves: every later call fails with kFailedPrecondition, waiters wake up.
  env::Task<std::unique_ptr<storage::Log>> Release();

 private:
  bool gone() const { return log_ == nullptr || !offline_.ok(); }
  bool leads() const { return !gone() && leadership_.leader == node_id_; }
  bool follows(LeaderEpoch leader_epoch) const {
    return !gone() && !leads() && leadership_.leader != kNoNode && leadership_.leader_epoch == leader_epoch;
  }
  // Whether it has led without a break since `epoch`.
  bool led_since(LeaderEpoch epoch) const { return leads() && leading_since_ <= epoch; }
  Status Refusal() const;  // why nothing is served here
  Status Gone() const;
  // What the storage answered to `what`: takes the partition offline if the device failed.
  void NoteFailure(std::string_view what, const Status& failure);
  // In the lane. Why nothing may be appended now; OK: it may.
  Status CheckAppend(const AppendOptions& options) const;
  // What the answer to a failed or rejected append is, and what it means for the producer's next ones.
  // `appended` may be rejected.
  StatusOr<storage::AppendResult> Judge(std::span<const char> batches,
                                        StatusOr<storage::AppendResult> appended);
  // In the lane. Why a batch that this log would take may not be before another one of its producer; OK: it
  // may.
  Status CheckOrder(std::span<const char> batches);
  bool MayFollowAnother(const ProducerSequence& batch);
  // Leads by the metadata that it has, not by what the controller has told it.
  bool deposed() const { return replicating_ != nullptr && replicating_->machine.deposed(); }
  // Another replica may have led before, and have had what this one hasn't.
  bool took_over() const { return replicating_ != nullptr && leadership_.leader_epoch > LeaderEpoch(0); }
  FetchProblem CheckEpoch(LeaderEpoch current, bool only_from_leader = true) const;
  // False: it would have to wait for the disk and may not.
  bool ReadInto(const FetchOptions& options, bool may_block, FetchedPartition* fetched);
  // Reads the log as far as known damage allows, and reports new damage. Returns kAborted if the reader
  // should retry after a repair.
  StatusOr<storage::ReadResult> ReadUndamaged(storage::ReadOptions read, bool inspects);
  bool GapsExpected() const {
    return log_->config().cleanup_compact || cleaned_to_ || damage_.gaps_confirmed();
  }
  // Requests a verification of the whole log if `failure` indicates damage.
  void SuspectAfter(const Status& failure);
  // Updates the atomic summary after a change of `damage_`.
  void PublishDamage();
  Offset LastStableOffset() const;
  // Moves the high watermark to `offset`; who must be told, and of how many bytes, is returned.
  struct News {
    std::vector<std::shared_ptr<FetchListener>> consumers;
    int64_t bytes = 0;
    std::vector<std::shared_ptr<FetchListener>> followers;  // that wait for what was appended
    int64_t appended_bytes = 0;
    std::vector<std::shared_ptr<FetchListener>> disturbed;
    std::vector<CommitWaiter> committed;
    CommitOutcome outcome = CommitOutcome::kCommitted;  // theirs
    std::vector<CommitWaiter> lost;
    std::vector<CommitWaiter> deleted;  // on all replicas
    std::optional<Replication::Proposal> proposal;
  };
  void AdvanceHighWatermark(Offset offset, News& news);
  // The log's records below `end` are safe on this broker.
  void NoteOwnEnd(Offset end, News& news);
  void NoteOwnAppend(const AppendOptions& options, Appended& result, News& news);
  void NoteAppended(const storage::AppendResult& result, News& news);
  // A leader whose disk takes nothing any more asks to be followed by one whose does.
  std::optional<Replication::Proposal> HandOverFor(const Status& refused);
  void LeaveWaiters(News& news);
  void NoteChange() { changes_->fetch_add(1); }
  // Outside of the lane.
  void Tell(News news);

  // What a leader with followers keeps; a partition without has none of it.
  struct Replicating {
    Replicating(NodeId self, int64_t max_lag_ms, int64_t now_ms)
        : machine(self, max_lag_ms), began_ms(now_ms) {}
    Replication machine;
    const int64_t began_ms;
    AwaitedBeginnings beginnings;
    CommitWaiters commits;
    CommitWaiters deletions;  // until the low watermark
    FetchListeners followers;
  };
  LeaderView View() const;
  BrokerState StateOf(NodeId broker) const;
  // Whether this replica is to get all that there is, or was and isn't in sync yet. In the lane.
  bool IsCopying(const Leadership& leadership) const;
  void TakeLeadership(Leadership leadership, bool new_epoch, News& news);
  void CountIsrChange(Replication::Outcome outcome, const IsrVerdict* verdict) const;
  FetchProblem CheckFollower(const FetchOptions& options) const;
  FetchProblem NoteFollower(const FetchOptions& options, bool gets_records, News& news);
  void SettleDeletions(News& news);
  static env::Task<void> Propose(std::shared_ptr<Partition> partition, Replication::Proposal proposal);
  env::Task<std::optional<Replication::Proposal>> TakeVerdict(uint64_t id, const IsrVerdict& verdict);
  // Runs the blocking `cut` of the log in the lane, and brings what depends on the log's end in line.
  env::Task<StatusOr<Truncation>> Truncate(LeaderEpoch leader_epoch, absl::FunctionRef<Status()> cut);
  // Inside the lane: the files of a new log, on an I/O thread.
  env::Task<Status> CreateFilesOf(storage::Log& log);
  env::Task<Status> FlushTo(Offset offset, int64_t now_ms);
  void NoteUnflushed(int64_t now_ms, bool flushed);
  // In the lane: why it isn't compacted now; OK: it may be.
  Status CheckCleaning() const;
  void NoteFutureFailure(const Status& failure);
  env::Task<std::unique_ptr<storage::Log>> ReplaceNow(Uuid unique, int64_t now_ms, News& news);
  // The log has another end, or was found again: brings in line with it what is kept beside it.
  void FitToLog();

  const NodeId node_id_;
  const TopicId topic_id_;
  const TopicPartition name_;
  env::BlockingPool& pool_;
  const storage::FlushTimes flush_times_;
  StorageListener* const listener_;
  const ReplicationContext* const replication_;
  std::atomic<std::shared_ptr<const storage::LogConfig>> config_;
  std::atomic<uint64_t> unflushed_bytes_{0};
  std::atomic<const Attachment*> attachment_{nullptr};  // owned
  std::atomic<int64_t> unflushed_since_ms_{0};
  std::atomic<uint64_t> owed_checkpoint_{0};
  std::atomic<bool> has_followers_{false};  // True if replicating_ is set.
  std::atomic<bool> moving_{false};         // True if future_ is set.
  std::atomic<bool> damaged_{false};
  std::atomic<bool> needs_repair_{false};
  std::atomic<uint32_t> repair_count_{0};
  std::atomic<const DirectoryId*> directory_id_;  // of directories_, as the next one
  std::atomic<const DirectoryId*> announced_id_;
  const std::shared_ptr<std::atomic<uint64_t>> changes_ = std::make_shared<std::atomic<uint64_t>>(0);

  env::Lane lane_;  // guards all below
  std::unique_ptr<storage::Log> log_;
  Status offline_;  // why, if it is
  Leadership leadership_;
  LeaderEpoch leading_since_ = kNoLeaderEpoch;  // while it leads
  Offset epoch_start_{0};                       // the log's end when its leadership began
  Offset high_watermark_{0};
  std::unique_ptr<Replicating> replicating_;
  std::unique_ptr<RefusedProducers> refused_;  // null: there are none
  std::optional<Offset> cleaned_to_;           // all below is compacted
  UnreadableAppends unreadable_;
  FetchListeners consumers_;
  bool copying_ = false;  // of the last leader epoch
  bool flushing_ = false;
  bool resigning_ = false;
  DamageTracker damage_;
  std::vector<std::shared_ptr<env::OneShot<bool>>> flush_waiters_;
  std::forward_list<DirectoryId> directories_;  // all that it was known in: somebody may still read an older
  struct Future {
    std::unique_ptr<storage::FutureLog> log;
    bool copying = false;
    std::vector<std::shared_ptr<env::OneShot<bool>>> waiters;  // until it isn't
  };
  std::unique_ptr<Future> future_;  // null: it isn't being moved
};

}  // namespace dohle::replica
