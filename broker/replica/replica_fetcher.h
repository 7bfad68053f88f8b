// Replicates partitions from one leader over one connection. FetchPlan decides what to request and how to
// handle the responses, and this class performs the I/O.
//
// Only one fetch is in flight at a time, as a fetch session requires. The next fetch is sent as soon as the
// records of the previous one are appended. Logs that must be truncated or reset are handled by a separate
// coroutine, so that they do not delay the other partitions. If a partition is added while a fetch is waiting
// at the leader, that fetch is aborted, so that the new partition does not have to wait for it.
//
// The fetcher runs on one executor. Its public methods may be called from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/fetch_plan.h"
#include "broker/replica/log_rate_limiter.h"
#include "broker/replica/partition.h"
#include "broker/replica/replication_quota.h"
#include "lib/base/metrics.h"
#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/connection.h"

namespace dohle::replica {

struct FetcherOptions {
  FetchPlanOptions plan;
  int fetchers_per_leader = 1;                        // num.replica.fetchers
  absl::Duration socket_timeout = absl::Seconds(30);  // replica.socket.timeout.ms
  // socket.request.max.bytes, which no batch can exceed.
  uint64_t max_batch_bytes = uint64_t{100} << 20;
  // The following callbacks must be thread-safe.
  //
  // Returns the address of `leader` in the current metadata.
  std::function<std::optional<env::Endpoint>(NodeId leader)> endpoint_of;
  // Returns the epoch of this broker, or -1 if it is not registered yet. In that case, nothing is fetched
  // until ReplicaFetchers::WakeAll() is called.
  std::function<BrokerEpoch()> broker_epoch;
  // Returns the feature level of metadata.version.
  std::function<int16_t()> metadata_version;
  // Calls ReplicaSet::WriteCheckpoints() for a directory.
  std::function<env::Task<Status>(DirectoryId)> write_checkpoints;
  // `on_leader_lost` is called whenever a connection to a leader fails or is lost, and `on_leader_response` is called
  // for every fetch response. Both may be null.
  std::function<void(NodeId leader)> on_leader_lost;
  std::function<void(NodeId leader)> on_leader_response;
};

// The counters that all fetchers of this broker share. They are thread-safe.
struct FetcherCounters {
  metrics::Counter bytes;               // The bytes of all fetched records.
  metrics::Counter reassignment_bytes;  // The part of `bytes` for replicas that a reassignment is adding.
};

// The state that all fetchers of a broker share.
struct FetcherContext {
  using FetcherId = std::pair<NodeId, int>;  // The leader and the index among its fetchers.

  FetcherOptions options;
  env::Transport& transport;
  FetcherCounters counters;
  ReplicationQuota* quota = nullptr;  // The follower's replication quota. It may be null.
  // A fetcher for full copies calls this when `partition` has caught up, so that it moves to a regular
  // fetcher.
  std::function<env::Task<void>(FetcherId from, std::shared_ptr<Partition>)> end_copy;
};

// A snapshot of one fetcher, for metrics.
struct FetcherView {
  NodeId leader;
  int index = 0;
  size_t partitions = 0;
  size_t failed_partitions = 0;
  int64_t max_lag = 0;
  int64_t requests = 0;  // The number of completed fetches since the fetcher was started.
  int64_t bytes = 0;
  std::vector<std::pair<TopicPartition, int64_t>> lags;  // The lag of each partition for which it is known.
};

class ReplicaFetcher : public std::enable_shared_from_this<ReplicaFetcher> {
 public:
  // `context` and `executor` must stay valid until Stop() has completed. If `copies` is true, the fetcher
  // serves replicas that copy a whole log, and keeps each of them only until it has caught up.
  ReplicaFetcher(FetcherContext& context, env::Executor& executor, NodeId leader, int index, bool copies);

  FetcherContext::FetcherId id() const { return {leader_, index_}; }

  // Starts the fetch loop. It must be called only once.
  void Start();
  struct Change {
    std::shared_ptr<Partition> partition;
    bool follow = false;  // False if this fetcher should stop fetching the partition.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
  };
  // Adds or removes partitions asynchronously. Partition::SetLeadership() must have been called before,
  // because the fetcher reads the leader and the fetch position from the partition.
  void PostChanges(std::vector<Change> changes);
  // Stops the fetcher and waits until all its work has ended.
  env::Task<void> Stop();
  env::Task<FetcherView> View();

 private:
  // A log that must be truncated or reset because of the leader's response.
  struct PendingTruncation {
    TopicIdPartition key;
    std::shared_ptr<Partition> partition;
    FetchPosition before;
    FetchAction verdict;
    // The leader's offsets. They are requested only for FetchAction::Kind::kFindOffsets.
    Offset log_start_offset{-1};
    Offset log_end_offset{-1};
  };

  static env::Task<void> Run(std::shared_ptr<ReplicaFetcher> self);
  static env::Task<void> RunTruncations(std::shared_ptr<ReplicaFetcher> self);
  void Ended();
  void Accept(std::vector<Change> changes);
  void AbortFetch();
  env::Task<void> ApplyChanges();
  env::Task<void> WaitForChange(std::optional<int64_t> until_ms);
  void Connect();
  static env::Task<void> Open(std::shared_ptr<ReplicaFetcher> self, env::Endpoint endpoint,
                              kafka::client::ConnectionOptions options);
  void OnConnectionLost(std::string_view what, const Status& cause);
  void ReportLeaderLost();
  env::Task<void> FetchOnce(kafka::FetchRequest request);
  env::Task<void> HandleFetchResponse(const kafka::FetchResponse& response);
  env::Task<void> Append(TopicIdPartition key, FetchAction verdict,
                         const kafka::FetchResponse::PartitionData& data);
  env::Task<Status> AppendTo(Partition& partition, LeaderEpoch leader_epoch,
                             const kafka::FetchResponse::PartitionData& data);
  // Restarts the log at the base offset of the first fetched batch. This is needed if the leader's log start
  // offset is in the middle of that batch and this log has no records in common with the leader's. Returns
  // kInvalidArgument in any other situation.
  env::Task<Status> RestartAtFirstBatch(Partition& partition, LeaderEpoch leader_epoch,
                                        const kafka::FetchResponse::PartitionData& data);
  void ReportFailure(const TopicIdPartition& key, const Partition& partition, LeaderEpoch leader_epoch,
                     std::string_view what, const Status& cause);
  void LogLeaderError(const TopicIdPartition& key, const FetchAction& verdict);
  void Throttle(const TopicIdPartition& key, size_t bytes);
  // Returns the size limit that the quota imposes on a response.
  int32_t MaxResponseBytes() const;
  env::Task<void> TruncateLogs(std::vector<PendingTruncation> truncations);
  // Writes the checkpoints of `directory` if a truncated log needs that (see Partition::pending_checkpoint_token()).
  env::Task<Status> WritePendingCheckpoints(DirectoryId directory);
  env::Task<Status> FindOffsets(std::vector<PendingTruncation>& truncations);
  env::Task<Status> ListOffsets(std::vector<PendingTruncation>& truncations, int64_t timestamp);
  env::Task<StatusOr<Truncation>> TruncateLog(const PendingTruncation& pending);
  // Returns the monotonic time.
  int64_t NowMs() const;
  int64_t WallTimeMs() const;

  FetcherContext& context_;
  const FetcherOptions& options_;
  env::Executor& executor_;
  const NodeId leader_;
  const int index_;
  const bool copies_;

  FetchPlan plan_;
  absl::flat_hash_map<TopicIdPartition, std::shared_ptr<Partition>> partitions_;
  std::vector<Change> changes_;                         // The changes that have not been applied yet.
  std::vector<PendingTruncation> pending_truncations_;  // The truncations that have not been started yet.
  std::unique_ptr<kafka::client::BrokerConnection> connection_;
  int connect_failures_ = 0;
  int64_t connect_at_ms_ = 0;
  int64_t broke_off_ms_ = INT64_MIN / 2;
  bool waiting_at_leader_ = false;
  bool fetch_aborted_ = false;
  bool abort_scheduled_ = false;
  bool connecting_ = false;
  bool truncating_ = false;
  bool started_ = false;
  bool stopped_ = false;
  int running_ = 0;
  int64_t requests_ = 0;
  int64_t bytes_ = 0;
  uint64_t quota_version_ = 0;  // The ReplicationQuota::version() for which the delays in `plan_` are valid.
  std::shared_ptr<env::OneShot<bool>> change_;  // It is set while the loop waits in WaitForChange().
  const std::shared_ptr<env::OneShot<bool>> ended_ = std::make_shared<env::OneShot<bool>>();
  LogRateLimiter refusals_{absl::Seconds(10)};
  LogRateLimiter failures_{absl::Seconds(10)};
};

// These functions return the versions of Fetch and ListOffsets that replicas use at a level of
// metadata.version. They are the same as in Kafka, so every broker of the cluster supports them.
int16_t ReplicaFetchVersion(int16_t metadata_version);
int16_t ReplicaListOffsetsVersion(int16_t metadata_version);

}  // namespace dohle::replica
