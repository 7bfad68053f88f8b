// Holds the partitions that one ReplicaFetcher replicates, and applies the leader's responses to them. It
// appends and truncates as the FetchPlan decides, reports the results to the plan, and charges the
// replication quota. It never uses the network.
//
// The object belongs to the executor of its fetcher. Truncate() and SyncHeld() may overlap with the other
// methods, which must not overlap with each other.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/fetcher/log_truncation.h"
#include "broker/replica/fetcher/replication_quota.h"
#include "lib/base/metrics.h"
#include "lib/env/transport.h"

namespace dohle::replica {

struct FetcherOptions : FetchPlanOptions {
  // The following callbacks must be thread-safe.
  //
  // Returns the address of `leader` in the current metadata.
  std::function<std::optional<env::Endpoint>(NodeId leader)> endpoint_of;
  // Returns the broker epoch of `leader` if it runs Dohle and is not fenced, and otherwise nothing.
  std::function<std::optional<BrokerEpoch>(NodeId leader)> dohle_epoch_of = [](NodeId) {
    return std::optional<BrokerEpoch>();
  };
  // Returns the number of registered brokers.
  std::function<int64_t()> count_brokers = [] { return int64_t{0}; };
  // Returns the epoch of this broker, or -1 if it is not registered yet. In that case, nothing is fetched
  // until ReplicaFetchers::WakeAll() is called.
  std::function<BrokerEpoch()> broker_epoch;
  // Returns the feature level of metadata.version.
  std::function<int16_t()> metadata_version;
  // Calls LogDirectories::WriteCheckpoints() for a directory.
  std::function<env::Task<Status>(DirectoryId)> write_checkpoints;
  // Calls LogMaintenance::FlushIfMany(). It may be null.
  std::function<env::Task<void>(std::vector<std::shared_ptr<Partition>>)> flush_if_many;
  // `on_leader_lost` is called whenever a connection to a leader fails or is lost, and `on_leader_response`
  // is called for every fetch response. Both may be null.
  std::function<void(NodeId leader)> on_leader_lost;
  std::function<void(NodeId leader)> on_leader_response;
};

// The counters that all fetchers of this broker share. They are thread-safe.
struct FetcherCounters {
  metrics::Counter bytes;               // The bytes of all fetched records.
  metrics::Counter reassignment_bytes;  // The part of `bytes` for replicas that a reassignment is adding.
};

// Each leader has fetchers of three kinds. One partition with much data delays all other partitions in the
// same fetch response, so such partitions get separate fetchers.
enum class FetcherKind : uint8_t {
  kRegular,
  kCopy,  // Fetches for replicas that copy a whole log, until they have caught up.
  kBulk,  // Fetches for other replicas for as long as they keep receiving large responses.
};

// The state that all fetchers of a broker share.
struct FetcherContext {
  using FetcherId = std::pair<NodeId, int>;  // The leader and the index among its fetchers.

  FetcherOptions options;
  env::Transport& transport;
  FetcherCounters counters;
  ReplicationQuota* quota = nullptr;  // The follower's replication quota. It may be null.
  // Calls ReplicaFetchers::Move(). The fetcher `from` must have no fetch in flight.
  std::function<env::Task<bool>(FetcherId from, std::shared_ptr<Partition>, FetcherKind to)> move;
  // A fetcher whose connection handshake was too slow holds this lock during its next attempt. If all
  // fetchers retried at once, they would all time out again.
  std::shared_ptr<env::Lane> slow_handshakes = std::make_shared<env::Lane>();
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

class FollowedPartitions {
 public:
  // `context` and `clock` must outlive the object.
  FollowedPartitions(FetcherContext& context, const env::Clock& clock, FetcherContext::FetcherId id,
                     FetcherKind kind)
      : context_(context),
        clock_(clock),
        leader_(id.first),
        index_(id.second),
        kind_(kind),
        plan_(context.options) {}

  FetcherKind kind() const { return kind_; }
  // Returns the plan, from which the caller takes the requests. Only this class adds or removes its
  // partitions.
  FetchPlan& plan() { return plan_; }
  // Returns the size limit that the quota imposes on a response.
  int32_t MaxResponseBytes() const;
  // Returns the state for metrics, without the number of requests.
  FetcherView View() const;

  struct Change {
    std::shared_ptr<Partition> partition;
    bool follow = false;  // False if this fetcher should stop fetching the partition.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    FetchOwner owner = FetchOwner::kUnchecked;  // It must be set if `follow` is true.
  };
  // Starts or stops fetching a partition.
  env::Task<void> Apply(const Change& change);
  // Appends the records in `response`. The logs that must be truncated first are added to `truncations`, and
  // they are not fetched until they have been passed to Truncate().
  env::Task<void> HandleResponse(const kafka::FetchResponse& response,
                                 std::vector<PendingTruncation>& truncations);
  // Truncates the logs, and then writes their checkpoints. `list_offsets` is the result of the requests for
  // the leader's offsets. A log that fails is fetched again after a delay.
  env::Task<void> Truncate(std::vector<PendingTruncation> truncations, Status list_offsets);
  // Returns the partitions that have caught up since the last call by copying records that were already
  // committed. Such a log knows only when it copied those records, so the caller should ask the leader for
  // their original arrival times.
  std::map<TopicPartition, std::shared_ptr<Partition>> TakeLateCopies() {
    return std::exchange(late_copies_, {});
  }
  bool has_late_copies() const { return !late_copies_.empty(); }
  // Returns the tiered logs that must ask the leader where to start (see tiered/starting_state.h).
  // HandleResponse() and Truncate() add to this list. A log is not fetched until the caller has removed it
  // from the list and passed it to Truncate().
  std::vector<PendingTruncation>& pending_starts() { return pending_starts_; }
  // Returns true if a partition is not fetched until SyncHeld() has made its log durable
  // (see FetchPosition::must_sync).
  bool has_unsynced() const { return !unsynced_.empty(); }
  // Syncs the logs that has_unsynced() reports, and resumes their fetches. Returns false if a sync has
  // failed. The caller should then wait before it calls again.
  env::Task<bool> SyncHeld();
  // Checks which new log start offsets have reached the checkpoint files since the last call, and lets the
  // next fetch report them to the leader (see FetchPosition::stored_log_start). No fetch may be in flight.
  void ConfirmStoredStarts();
  // Moves the ready partitions of this kBulk fetcher back to their regular fetchers, provided that those are
  // connected to the leader. No fetch may be in flight.
  env::Task<void> ReturnAll();
  bool has_delayed_moves() const { return !delayed_moves_.empty(); }
  // A partition that is delayed by the quota or the disk moves to another fetcher only after its delay. This
  // method performs the moves whose delays have ended. No fetch may be in flight.
  env::Task<void> MoveAfterDelays();
  // Makes HandleResponse() ignore all further partitions.
  void Stop() { stopped_ = true; }

 private:
  env::Task<void> Append(TopicIdPartition key, LeaderEpoch leader_epoch,
                         const kafka::FetchResponse::PartitionData& data);
  // Records that the partition has received `bytes`, and returns the kind of fetcher that should serve it next.
  FetcherKind ChooseFetcher(const TopicIdPartition& key, size_t bytes);
  env::Task<void> TryMove(std::shared_ptr<Partition> partition, FetcherKind to);
  // Returns false if the partition has left this fetcher since `pending` was created, even if it has returned
  // since. The result of that truncation must then not be reported to `plan_`. The plan compares only leader
  // epochs, and the partition may have returned within the same epoch.
  bool StillOwns(const PendingTruncation& pending) const;
  // Must be called after every change of a partition's fetch position. If the log must be synced before the
  // next fetch, the method holds the partition. It also remembers whether the log start offset still has to
  // be checkpointed.
  void OnNewPosition(const TopicIdPartition& key, const FetchPosition& position);
  // Syncs the log of `partition`, and stores the result.
  env::Task<void> Sync(Partition& partition, LeaderEpoch leader_epoch, Status& result);
  // Charges `bytes` to the quota. Returns the time until which the partition must wait, or 0 if it need not.
  int64_t Throttle(const TopicIdPartition& key, size_t bytes);
  // Writes the checkpoints of `directory` if a truncated log needs that (see
  // ReplicaFollower::pending_checkpoint_token()).
  env::Task<Status> WritePendingCheckpoints(DirectoryId directory);
  void ReportFailure(const Partition& partition, LeaderEpoch leader_epoch, std::string_view what,
                     const Status& cause);
  void LogLeaderError(const TopicIdPartition& key, const FetchAction& action);
  int64_t NowMs() const { return clock_.Now().nanoseconds() / 1'000'000; }

  FetcherContext& context_;
  const env::Clock& clock_;
  const NodeId leader_;
  const int index_;
  const FetcherKind kind_;
  FetchPlan plan_;
  // It has the keys of `plan_`.
  absl::flat_hash_map<TopicIdPartition, std::shared_ptr<Partition>> partitions_;
  absl::flat_hash_map<TopicIdPartition, FetchOwner> owners_;  // It has the same keys.
  std::map<TopicPartition, std::shared_ptr<Partition>> late_copies_;
  std::vector<PendingTruncation> pending_starts_;
  std::map<TopicIdPartition, LeaderEpoch> unsynced_;  // The partitions that are held for a sync.
  std::set<TopicIdPartition> unstored_starts_;  // The partitions whose log start offset awaits a checkpoint.
  // The time of the latest large response, for the partitions that have had one.
  std::map<TopicIdPartition, int64_t> large_response_ms_;
  // The partitions that should move to another kind of fetcher once their delay has ended. They do not move
  // earlier, because the new fetcher would not know about the delay.
  std::map<TopicIdPartition, FetcherKind> delayed_moves_;
  int64_t bytes_ = 0;
  // The end of the longest pause that the disk has imposed on a lagging partition of the current response.
  int64_t lagging_paused_until_ms_ = 0;
  bool stopped_ = false;
};

// Returns the key under which the fetchers know `partition`.
inline TopicIdPartition KeyOf(const Partition& partition) {
  return {partition.topic_id(), partition.name().partition};
}

}  // namespace dohle::replica
