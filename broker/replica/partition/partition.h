// Represents a partition that has a replica on this broker, and serves the requests of clients and followers.
// It consists of the following parts, each of which uses only the ones above it:
// - LocalLog owns the log, the high watermark and the lane, which is the partition's asynchronous lock.
// - ReplicaRole knows whether this replica leads. Its LeaderState tracks the followers and the ISR.
// - LogFlusher makes records durable.
// - FutureReplica moves the log to another log directory.
// - ReplicaFollower applies the responses of the leader.
//
// Every method that returns a Task enters the partition's lane while it accesses the state. It may be called
// from a coroutine on any executor, provided that the caller is not in a lane. The other methods may be
// called from any thread. Requests hold the partition by shared_ptr, so it can outlive its deletion. It then
// returns kFailedPrecondition.
//
// While the topic is being restored, the requests of clients fail with kFailedPrecondition too, and only
// restored_log.h writes to the leader's log. If the topic is a mirror of a topic in another cluster, clients
// can read it but not change it. The partition then refuses produced batches with NOT_ENOUGH_REPLICAS,
// transaction markers with UNSUPPORTED_FOR_MESSAGE_FORMAT, and DeleteRecords with POLICY_VIOLATION.
//
// errors.h describes the errors of all methods. The comments below name refusals by their Kafka error.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/replica/partition/key_gate.h"
#include "broker/replica/partition/log_reader.h"
#include "broker/replica/partition/rejected_producers.h"
#include "broker/replica/partition/replica_follower.h"
#include "broker/replica/partition/verification_guards.h"
#include "broker/storage/retention.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/base/on_demand.h"

namespace dohle::replica {

struct AppendOptions {
  storage::AppendOrigin origin = storage::AppendOrigin::kClient;
  int64_t now_ms = 0;  // The time on the wall clock.
  // If true, the append is rejected unless at least min.insync.replicas replicas are in sync.
  bool acks_all = false;
  // The result of verifying the transaction with its coordinator (KIP-890), which a transactional batch needs
  // in order to open a transaction in this partition. If it is null, the append skips that check. It must
  // outlive the append.
  const kafka::AppendVerification* verification = nullptr;
  // If this is set and is not the log end offset, the append fails with kFailedPrecondition.
  Offset expected_offset = kNoOffset;
  std::optional<bool> has_keys = std::nullopt;  // See storage::Log::Append().
  // The result of scanning the record keys of a producer's batch. If the topic keeps the order of its keys
  // when partitions are added, KeyGate uses it to decide whether to accept the batch. It must outlive the
  // append.
  const storage::ScannedKeys* keys = nullptr;
  KeyProducer producer = {};  // The sender of the batch, for KeyGate.
};

struct Appended : storage::AppendedRecords {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // The leader epoch of the append.
  // True if the records are already committed. Otherwise, the caller can use Partition::WaitUntilCommitted().
  bool committed = false;
  // True if the producer should refresh its metadata, because it seems not to know that partitions were
  // added.
  bool stale_producer = false;
  bool late = false;  // True if a key of the batch has moved to another partition.
};

// The offsets that limit the reads of a partition.
struct PartitionBounds {
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  Offset log_end_offset{-1};
  // True if this broker has just become the leader and its high watermark has not reached the start of its
  // epoch. The previous leader may have reported a higher one.
  bool high_watermark_lags = false;
};

// A consistent snapshot of a partition, for metrics and the Describe APIs.
struct PartitionSummary {
  TopicPartition partition;
  TopicId topic_id;
  DirectoryId directory_id;
  std::optional<FutureSummary> future;
  bool leader = false;
  bool offline = false;  // True if the log directory has failed. The following fields are then not set.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset log_start_offset{0};
  Offset local_start_offset{0};
  Offset log_end_offset{0};
  Offset high_watermark{0};
  Offset last_stable_offset{0};
  uint64_t size_bytes = 0;
  size_t segment_count = 0;
  size_t producer_ids = 0;  // The number of producers for which the log keeps state.
  // The timestamp of the latest batch of the oldest open transaction, if a transaction is open.
  std::optional<int64_t> oldest_transaction_timestamp_ms;
  storage::RetentionHeadroom retention;         // It is set only on the leader.
  std::optional<bool> has_keys = std::nullopt;  // See storage::Log::HasKeys().
  // It is set if the topic keeps the order of its keys, and is not being restored.
  std::optional<KeyStatistics> key_order = std::nullopt;
};

// The parts of a replica that verification and repair work with. The references are valid only during
// Partition::Inspect().
struct ReplicaAccess {
  storage::Log& log;
  DamageTracker& damage;
  const Leadership& leadership;
  Offset high_watermark;
  bool gaps_expected = false;  // True if the topic is or was compacted.
};

// The base class for data that a user of partitions, such as the topic metrics, stores in a Partition to
// avoid a lookup.
class Attachment {
 public:
  virtual ~Attachment() = default;
};

class Partition : public std::enable_shared_from_this<Partition> {
 public:
  // Creates the partition for the log `loaded`. `node_id` is this broker. `high_watermark` is the
  // checkpointed value, which is clamped to the log's offsets. The object must be owned by a shared_ptr.
  //
  // `pool` and `replication` must outlive the partition, and `listener` must outlive all calls to it.
  // `listener` may be null. `replication` may be null if the cluster has no other brokers.
  Partition(NodeId node_id, storage::LoadedLog loaded, Offset high_watermark, env::BlockingPool& pool,
            storage::FlushTimes flush_times = {}, StorageListener* listener = nullptr,
            const ReplicationContext* replication = nullptr);
  ~Partition() { delete attachment_.load(); }

  // These methods return the parts that the background tasks and the fetchers work with.
  LocalLog& local_log() { return local_; }
  const LocalLog& local_log() const { return local_; }
  LogFlusher& flusher() { return flusher_; }
  FutureReplica& future_replica() { return future_replica_; }
  const FutureReplica& future_replica() const { return future_replica_; }
  ReplicaFollower& follower() { return follower_; }
  // The role must be used in the lane.
  ReplicaRole& role() { return role_; }
  const ReplicaRole& role() const { return role_; }

  const TopicPartition& name() const { return local_.name(); }
  TopicId topic_id() const { return topic_id_; }
  DirectoryId directory_id() const { return local_.directory_id(); }
  // Returns the topic's configuration, so that records can be validated before the lane is entered.
  std::shared_ptr<const storage::LogConfig> config() const { return config_.load(); }
  // Returns a counter that increases with every change that can affect the result of Fetch(). A caller does
  // not have to repeat a fetch while the value is unchanged.
  uint64_t changes() const { return local_.change_counter()->load(std::memory_order_acquire); }
  // Returns the counter behind changes(), for callers that poll thousands of partitions. It may outlive the
  // partition.
  std::shared_ptr<const std::atomic<uint64_t>> change_counter() const { return local_.change_counter(); }

  // Applies the partition's state from the metadata, and returns the effect on this replica. A new leader
  // starts its epoch in the log. An update that is older than the current state, by leader epoch and then by
  // partition epoch, is ignored.
  env::Task<StatusOr<LeadershipChange>> SetLeadership(Leadership leadership);
  // Applies a new topic configuration. If tiered storage is disabled and remote.log.delete.on.disable is set,
  // the replica gives up its remote records by raising its log start offset to its first local offset
  // (KIP-950). It does so only if `is_current` is true. The caller passes false if `config` may be outdated,
  // for example while a starting broker is still replaying old metadata.
  env::Task<void> SetConfig(std::shared_ptr<const storage::LogConfig> config, bool is_current = true);

  // Appends validated batches on the leader, and assigns their offsets in place. It returns when the records
  // are as durable on this broker as flush.messages requires. It does not wait for the followers (see
  // WaitUntilCommitted()). A batch that is out of order only because the producer's previous batch was
  // rejected fails with the same error as that batch (see RejectedProducers). Nothing was appended after
  // NOT_ENOUGH_REPLICAS, or if IsBatchRejected() is true for the result. INVALID_RECORD means that a key has
  // moved to another partition (see KeyGate).
  //
  // Any other error does not prove that the batch is absent from the log. The flush can fail after the
  // append, and the leadership can end during the flush. A new leader also returns kFailedPrecondition for a
  // batch of an unknown producer while an earlier batch of that producer may still arrive.
  env::Task<StatusOr<Appended>> Append(std::span<char> batches, AppendOptions options) {
    return AppendBatches(batches, options, nullptr);
  }
  // Appends the control batch for `marker` with acks=all, and otherwise behaves like Append(). A marker that
  // bumps the epoch is rejected with INVALID_PRODUCER_EPOCH if a transaction of its own epoch is open
  // (KIP-1228).
  env::Task<StatusOr<Appended>> AppendMarker(kafka::TransactionMarker marker, int64_t now_ms);

  // Returns how many record keys of each batch the produce validation should hash with every known
  // partitioner, to find out which partitioner the producers use. The number drops to 1 once KeyGate has
  // enough samples.
  int32_t key_samples() const { return has_key_samples_.load(std::memory_order_relaxed) ? 1 : 32; }
  // Returns the leader's report to the controller while partitions are added to a topic that keeps the order
  // of its keys (see KeyGate::Advance()). The report is empty for any other topic, and if this replica does
  // not currently accept appends.
  env::Task<KeyProgress> AdvanceKeyGrowth();

  struct VerificationStart {
    // The guard to pass to Append() after the coordinator has confirmed the partition. It is null if the
    // transaction is already open in this partition, so that the coordinator need not be asked.
    std::shared_ptr<const kafka::VerificationGuard> guard;
    int32_t coordinator_epoch = -1;  // The coordinator epoch of the producer's last marker.
    bool in_transaction = false;     // True if the producer has an open transaction, in any epoch.
  };
  // Prepares the verification of a transactional batch (KIP-890). It must be called before the coordinator is
  // asked. Returns INVALID_PRODUCER_EPOCH if the log has seen a higher epoch of the producer.
  env::Task<StatusOr<VerificationStart>> BeginVerification(ProducerSequence batch);
  // Records that `batch` was refused because its coordinator is unavailable. The producer's later batches
  // then get a retriable error too, instead of OUT_OF_ORDER_SEQUENCE_NUMBER (see RejectedProducers).
  env::Task<void> OnVerificationPostponed(ProducerSequence batch);

  // Waits until the high watermark reaches `end`, which is the exclusive end of an append in the leader epoch
  // `appended_under`. It can fail with the following codes:
  // - kDeadlineExceeded means that `timeout` has elapsed. The records may still be committed later.
  // - NOT_ENOUGH_REPLICAS_AFTER_APPEND means that the records are committed, but too few replicas are in
  //   sync.
  // - kFailedPrecondition means that this broker has lost the leadership since the append.
  env::Task<Status> WaitUntilCommitted(Offset end, LeaderEpoch appended_under, absl::Duration timeout);

  // Proposes to remove lagging followers from the ISR, and completes the requests that were waiting only for
  // fenced brokers. It returns immediately unless this broker leads the partition and has followers.
  //
  // It should be called every replica.lag.time.max.ms / 2, and whenever a broker is fenced. A reassignment
  // that only removes replicas waits until the remaining replicas have synced their logs to disk, so it
  // should also be called after that sync (see Replication::ProposeCompletion()).
  env::Task<void> CheckFollowers();
  // Proposes to add `broker` to the ISR if it has caught up. It should be called when that broker is
  // unfenced, so that the replica can join before its next fetch.
  env::Task<void> OnBrokerUnfenced(NodeId broker);
  // Tells the leader that the log directory of the follower on `broker` has failed. The high watermark
  // normally also waits for a follower outside the ISR that has caught up and is about to join it. After this
  // call, it no longer waits for this follower. The call has no effect on a follower that is in the ISR.
  env::Task<void> OnFollowerOffline(NodeId broker);
  bool has_followers() const { return role_.has_followers(); }
  // Returns the replicas to which a consumer may be redirected in order to read `offset` (KIP-392).
  // - A leader with followers returns itself, followed by the in-sync followers that have that offset. It
  //   returns only itself if its metadata may be outdated, or if an in-sync follower may be rebuilding its
  //   log.
  // - A follower that may be out of sync returns only the leader, so that the consumer goes back there.
  // - In all other cases, the result is empty.
  env::Task<std::vector<ReadReplica>> ReadReplicas(Offset offset);

  // Reads records for a consumer or a follower. If `listener` is not null and the fetch succeeds, the
  // listener is notified of everything that becomes readable afterwards. Below the local start offset, a
  // consumer gets only a plan for ReadRemote(), and a follower gets OFFSET_MOVED_TO_TIERED_STORAGE.
  env::Task<FetchedPartition> Fetch(FetchOptions options, std::shared_ptr<FetchListener> listener);
  // Asks compaction to keep tombstones and transaction markers for the next replica.lag.time.max.ms. A caller
  // that reads the whole log calls this before each read, because it would have to start again if compaction
  // removed some of them in the meantime.
  void HoldTombstones() {
    local_.HoldTombstones(role_.context().NowMs() + std::min<int64_t>(role_.context().max_lag_ms, INT32_MAX));
  }
  // Unregisters `listener`, because its fetch session no longer contains this partition.
  env::Task<void> RemoveListener(std::shared_ptr<FetchListener> listener);

  // Compares `current_leader_epoch` with the epoch of this replica, and returns the offsets of the log. The
  // comparison is skipped for kNoLeaderEpoch. The call fails on a follower unless `only_from_leader` is
  // false. It fails while the log is being restored unless `for_broker` is true.
  env::Task<StatusOr<PartitionBounds>> CheckEpochAndBounds(LeaderEpoch current_leader_epoch,
                                                           bool only_from_leader = true,
                                                           bool for_broker = false);

  // Runs `query` in the lane with access to the log and the high watermark, and returns its result. It fails
  // on a follower, unless `only_from_leader` is false. `query` must not keep references or read files.
  using LogQuery = absl::FunctionRef<Status(storage::Log& log, Offset high_watermark)>;
  env::Task<Status> WithLog(LogQuery query, bool only_from_leader = true);
  // Does the same as WithLog(), but runs `query` on an I/O thread, so that it may read files.
  env::Task<Status> SearchLog(LogQuery query, bool only_from_leader = true);
  env::Task<PartitionSummary> Summarize();
  // Returns the checkpoint entries of the current log, followed by those of the future log during a move. The
  // result is empty if the log was removed or is offline.
  env::Task<std::vector<storage::PartitionCheckpoint>> Checkpoints();

  // Runs `inspect` in the lane on an I/O thread, whether this replica leads or not, and returns its result. A
  // device failure in the result takes the log directory offline.
  env::Task<Status> Inspect(absl::FunctionRef<Status(const ReplicaAccess&)> inspect);
  // Makes one attempt to hand the leadership to another replica, because this replica is damaged. It does not
  // wait for the handover.
  //
  // After a call has returned true, the partition rejects appends with kFailedPrecondition, so that the
  // followers can catch up. Once every in-sync follower has reached `required_end` or the log end, whichever
  // is lower, a call proposes an ISR without this broker. The controller then elects a new leader.
  //
  // Returns true while the handover is in progress, and the caller should then call again after a short
  // delay. Returns false if there is nothing left to wait for. Either this broker no longer leads in
  // `leader_epoch`, which is the normal end of a handover, or a handover is impossible (see
  // Replication::CanHandOver()). The caller must call EndHandover() when it stops polling, whatever the
  // result was.
  env::Task<bool> TryHandOver(LeaderEpoch leader_epoch, Offset required_end);
  // Makes the partition accept appends again after TryHandOver(). A new leader epoch has the same effect.
  env::Task<void> EndHandover();
  // A restore or a mirror calls this after its write through RestoredLog has failed with `failure`. If the
  // error shows that the disk is full or read-only, and this broker still leads in `leader_epoch`, it tries
  // to hand the leadership to another replica, as it does when a producer's append fails. It does not wait
  // for the handover.
  env::Task<void> HandOverAfterFailedCopy(LeaderEpoch leader_epoch, Status failure);

  // Returns the attachment, or null before the first Attach(). It lives as long as the partition.
  const Attachment* attachment() const { return attachment_.load(std::memory_order_acquire); }
  // Stores `attachment` unless the partition already has one, and returns the stored attachment.
  const Attachment& Attach(std::unique_ptr<const Attachment> attachment);

  // Implements DeleteRecords. It raises the log start offset to `offset`, or to the high watermark if
  // `offset` is -1. It then waits until the low watermark has reached that offset, and returns the low
  // watermark. The low watermark is the lowest log start offset of all replicas that are alive or could be
  // elected leader. Returns kOutOfRange if `offset` is above the high watermark, and kDeadlineExceeded after
  // `timeout`.
  //
  // After a successful call, those followers have stored their new log start offset on disk, but this replica
  // may not have yet (see LocalLog::stored_log_start()).
  env::Task<StatusOr<Offset>> DeleteRecordsBefore(Offset offset, absl::Duration timeout);

  // Takes the partition offline because `directory` has failed. All waiting requests are woken, and later
  // requests fail with `cause`, or with an earlier device failure. Returns the log, so that the caller can
  // destroy it outside the lane. Does nothing and returns null if the log is no longer in `directory`.
  env::Task<std::unique_ptr<storage::Log>> GoOffline(DirectoryId directory, Status cause);
  // Removes the log from the partition and returns it, for a deletion or a shutdown. All waiting requests are
  // woken, and later requests fail with kFailedPrecondition. Returns null if the log was already released or
  // taken offline.
  env::Task<std::unique_ptr<storage::Log>> Release();

 private:
  // Implements Append() and AppendMarker(). `marker` is null unless `batches` is its control batch.
  env::Task<StatusOr<Appended>> AppendBatches(std::span<char> batches, AppendOptions options,
                                              const kafka::TransactionMarker* marker);
  // Applies the rules of transactions, and appends to the log if they allow it. It runs in the lane.
  StatusOr<storage::AppendResult> AppendToLog(std::span<char> batches, const AppendOptions& options,
                                              const kafka::TransactionMarker* marker, bool only_duplicates,
                                              bool may_block);
  // These methods keep `key_gate_` up to date, and consult it. They run in the lane.
  void ConfigureKeyGate(const std::shared_ptr<const storage::LogConfig>& config);
  KeyGate::Verdict JudgeKeys(const AppendOptions& options);
  // Returns an error if an earlier batch of the same idempotent producer may still arrive, so that the
  // producer retries this one. That applies to a producer that the log does not know, whose batch the log
  // itself would accept out of order. Shortly after an election, it also applies to a known producer whose
  // batch leaves a gap in the sequence numbers. It runs in the lane.
  Status CheckOrder(std::span<const char> batches);
  // Returns the error for `batches`, which the log has rejected with `result`. If the cause is a gap in the
  // sequence numbers that a recorded data loss explains, the error is retriable, and the log will accept the
  // retry (see AllowGapAfterLoss()). It runs in the lane.
  Status Reject(std::span<const char> batches, const storage::AppendResult& result);
  // Updates the other parts after the log has returned `result` for an append. It runs in the lane.
  void OnAppend(Appended& result, int64_t now_ms, Notifications& notifications);
  // Returns the proposal that hands over the leadership after an append has failed, if another replica may be
  // able to write. It runs in the lane.
  LeaderState::Proposal HandOverAfter(const Status& failure);
  // Starts sending `proposal` to the controller, unless it is empty. It must be called outside the lane.
  void Send(LeaderState::Proposal proposal);
  // Sends `proposal` until the controller has decided it or the metadata has superseded it.
  static env::Task<void> Propose(std::shared_ptr<Partition> partition, LeaderState::Proposal proposal);
  // Applies the controller's response. Returns the proposal after a delay if it must be sent again.
  env::Task<LeaderState::Proposal> HandleIsrUpdateResult(uint64_t id, const IsrUpdateResult& result);

  const TopicId topic_id_;
  AtomicSharedPtr<const storage::LogConfig> config_;
  std::atomic<const Attachment*> attachment_{nullptr};  // The partition owns it.
  LocalLog local_;
  ReplicaRole role_;
  LogFlusher flusher_;
  FutureReplica future_replica_;
  ReplicaFollower follower_;
  RejectedProducers rejected_producers_;
  OnDemand<VerificationGuards> guards_;
  std::unique_ptr<KeyGate> key_gate_;  // It is null unless the topic keeps the order of its keys.
  std::atomic<bool> has_key_samples_{false};
  // Describes the last handover that HandOverAfter() has proposed. If the leadership returns and the log has
  // not grown, HandOverAfter() delays the next handover, so that replicas that all cannot write do not keep
  // passing the leadership around.
  struct Handover {
    LeaderEpoch epoch = kNoLeaderEpoch;
    // The number of earlier leader epochs in which a handover was proposed at the same log end offset.
    uint8_t repeats = 0;
    // True if the previous leader was still in the ISR when this broker last became the leader. The
    // leadership then came back through an election, such as that of the preferred replica, and not through a
    // handover.
    bool undone = false;
    Offset log_end = kNoOffset;
    int64_t time_ms = 0;
  } last_handover_;
};

}  // namespace dohle::replica
