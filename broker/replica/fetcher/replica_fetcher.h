// Replicates partitions from one leader over one connection. This class runs the fetch loop and manages the
// connection. FetchPlan decides what to request, and FollowedPartitions applies the responses.
//
// Only one fetch is in flight at a time, as a fetch session requires. The next fetch is sent as soon as the
// records of the previous one are appended. Logs that must be truncated, reset or synced are handled by
// separate coroutines, so that they do not delay the other partitions. If a partition is added while a fetch
// is waiting at the leader, that fetch is interrupted, so that the new partition does not have to wait for
// it.
//
// The fetcher runs on one executor. Its public methods may be called from any thread.
#pragma once

#include "broker/replica/fetcher/followed_partitions.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/client/node_client.h"

namespace dohle::replica {

class ReplicaFetcher : public std::enable_shared_from_this<ReplicaFetcher> {
 public:
  using Change = FollowedPartitions::Change;

  // `context` and `executor` must stay valid until Stop() has completed.
  ReplicaFetcher(FetcherContext& context, env::Executor& executor, FetcherContext::FetcherId id,
                 FetcherKind kind)
      : context_(context), executor_(executor), id_(id), partitions_(context, executor.clock(), id, kind) {}

  FetcherContext::FetcherId id() const { return id_; }
  FetcherKind kind() const { return partitions_.kind(); }

  // Starts the fetch loop. It must be called only once.
  void Start();
  // Adds or removes partitions asynchronously. Partition::SetLeadership() must have been called before,
  // because the fetcher reads the leader and the fetch position from the partition.
  void PostChanges(std::vector<Change> changes);
  // Announces that a partition is about to move to this fetcher from another one, and returns true if this
  // fetcher is already connected to the leader. A fetcher without partitions normally opens no connection.
  // For two seconds after this call it does, so that the caller can postpone the move until the connection is
  // ready.
  env::Task<bool> ExpectPartition();
  // Stops the fetcher and waits until all its work has ended.
  env::Task<void> Stop();
  // Returns a snapshot of the fetcher's counters and of the lag of its partitions, for the metrics.
  env::Task<FetcherView> View();

 private:
  // These coroutines run independently of each other. `self` keeps this object alive while they run.
  env::Task<void> RunFetches(std::shared_ptr<ReplicaFetcher> self);
  env::Task<void> RunTruncations(std::shared_ptr<ReplicaFetcher> self);
  env::Task<void> RunStarts(std::shared_ptr<ReplicaFetcher> self);
  env::Task<void> RunSyncs(std::shared_ptr<ReplicaFetcher> self);
  env::Task<void> CopyArrivalTimes(std::shared_ptr<ReplicaFetcher> self);
  env::Task<void> OpenConnection(std::shared_ptr<ReplicaFetcher> self);
  // Ends the fetch that is waiting at the leader, if there is one.
  env::Task<void> InterruptFetch(std::shared_ptr<ReplicaFetcher> self);

  // Spawns RunStarts() if a replica of a tiered partition must ask the leader where its local log starts (see
  // tiered/starting_state.h). Does nothing if RunStarts() is already running.
  void MaybeRunStarts();
  // Spawns RunSyncs() if a log must be synced before its next fetch. Does nothing if RunSyncs() is already
  // running.
  void MaybeRunSyncs();
  // Makes the fetch loop return from WaitForChange().
  void Wake();
  // Waits until Wake() is called, or until the monotonic time `until_ms` if that is set.
  env::Task<void> WaitForChange(std::optional<int64_t> until_ms);
  // Waits for a change while the fetcher has no partitions. It normally closes the connection first. A
  // fetcher of the kind kCopy keeps its connection to a Dohle leader for about a minute, so that the next
  // batch of a reassignment needs no new handshake. After ExpectPartition(), it opens a connection instead.
  env::Task<void> WaitForPartitions();
  // Connects to the leader's current address.
  env::Task<Status> Connect();
  // Calls Connect() while it holds the lock FetcherContext::slow_handshakes. It is used after a handshake has
  // been too slow. The fetchers then retry one at a time, because they would all time out again if they
  // retried at once.
  env::Task<Status> ConnectInTurn();
  // Starts a short timer for the fetch that is in flight. If that fetch is still unanswered when the timer
  // fires, the connection is closed to abort it. If the leader runs Dohle, a late response more likely means
  // that it is overloaded, so the timer is restarted until the response is several seconds overdue.
  void WatchFetch();
  // Returns true if the fetcher is connected, the leader runs Dohle rather than Apache Kafka, and the
  // leader's broker epoch has not changed since the connection was opened.
  bool IsConnectedToDohle() const;
  kafka::client::NodeClientOptions ClientOptions() const;
  void OnConnectionLost(std::string_view what, const Status& cause);
  void ReportLeaderLost();
  env::Task<void> FetchOnce(kafka::FetchRequest request);
  env::Task<Status> ListOffsets(std::vector<PendingTruncation>& truncations, LogBound bound);
  int64_t NowMs() const { return executor_.clock().Now().nanoseconds() / 1'000'000; }

  FetcherContext& context_;
  const FetcherOptions& options_ = context_.options;
  env::Executor& executor_;
  const FetcherContext::FetcherId id_;

  FollowedPartitions partitions_;
  std::vector<Change> changes_;                         // The changes that have not been applied yet.
  std::vector<PendingTruncation> pending_truncations_;  // The truncations that have not been started yet.
  kafka::client::NodeClient leader_{context_.transport, executor_, ClientOptions()};
  // A second connection to the leader, which exists only while RunStarts() runs. The leader reads files to
  // answer the requests of RunStarts(), which would delay the fetches if they shared a connection.
  std::optional<kafka::client::NodeClient> start_client_;
  // The result of `dohle_epoch_of` when the connection was opened.
  std::optional<BrokerEpoch> connected_epoch_;
  int64_t response_due_ms_ = 0;     // The time at which max_wait_ms of the latest fetch elapses.
  int64_t expecting_until_ms_ = 0;  // See ExpectPartition().
  int64_t sent_fetches_ = 0;
  bool was_unused_ = false;  // True if the connection has been idle without partitions since the last fetch.
  int connect_failures_ = 0;
  int64_t connect_at_ms_ = 0;
  bool waiting_at_leader_ = false;
  bool fetch_interrupted_ = false;  // True if the leader was asked to end the current fetch.
  bool fetch_aborted_ = false;      // True if the connection was closed to end the current fetch.
  bool connecting_ = false;
  bool handshake_was_slow_ = false;  // True if the latest attempt has ended with ErrorCause::kSlowHandshake.
  bool truncating_ = false;
  bool syncing_ = false;
  bool copying_times_ = false;
  bool stopped_ = false;
  env::RunningTasks running_;  // It counts the coroutines that use the partitions.
  int64_t requests_ = 0;
  uint64_t quota_version_ = 0;  // The ReplicationQuota::version() for which the delays in the plan are valid.
  std::shared_ptr<env::OneShot<bool>> change_;  // It is set while the loop waits in WaitForChange().
};

// These functions return the versions of Fetch and ListOffsets that replicas use at a level of
// metadata.version. They are the same as in Kafka, so every broker of the cluster supports them.
int16_t ReplicaFetchVersion(int16_t metadata_version);
int16_t ReplicaListOffsetsVersion(int16_t metadata_version);

}  // namespace dohle::replica
