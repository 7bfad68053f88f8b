// ShardDriver runs one GroupShard. It owns the shard's lane, loads the shard from the log, appends its
// records and fires its timers. While one batch is being appended, new writes queue up for the next batch.
//
// The methods may be called on any executor, but not from inside a lane. The driver must be owned by a
// shared_ptr, because timers and appends can outlive the call that started them.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "broker/coordinator/group_config.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/partition_log.h"
#include "lib/base/ids.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/lane.h"
#include "lib/env/one_shot.h"
#include "lib/env/random.h"
#include "lib/env/task.h"

namespace dohle::coordinator {

// The records that were skipped while a shard was loaded.
struct UnreadableRecords {
  uint64_t count = 0;
  std::vector<std::string> examples;  // The offset and the problem of the first few records.

  void Add(Offset offset, const Status& problem);
};

class ShardDriver : public std::enable_shared_from_this<ShardDriver> {
 public:
  // All referenced objects must outlive the driver, except for `log`, which is not used after Stop().
  struct Parts {
    const env::Clock& clock;
    env::Random& random;
    env::BlockingPool& blocking_pool;
    PartitionLog& log;
    const TopicLookup& topics;
    env::Executor& executor;  // The executor that runs the timers and the loading.
    std::shared_ptr<GroupBudget> budget;
  };
  ShardDriver(PartitionIndex partition, const GroupConfig& config, Parts parts)
      : partition_(partition), config_(config), parts_(parts) {}

  // These methods report that this broker has gained or lost the leadership of the partition. They return
  // immediately. Calls with a stale epoch are ignored.
  void Elect(LeaderEpoch epoch);
  void Resign(LeaderEpoch epoch);
  // Unloads the shard because the partition was deleted. The next Elect() is accepted with any epoch.
  void Delete();
  // Stops all timers, loads and appends permanently. Call it once, at shutdown.
  void Stop() { stopped_ = true; }

  // The result of an operation: either a response, or the error that prevented it from running or finishing.
  struct OperationResult {
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
    std::optional<Response> response;
  };
  using Operation = absl::AnyInvocable<Effects(GroupShard&, RequestId, Instant)>;
  // Runs `operation` in the lane, and waits outside the lane for its response.
  env::Task<OperationResult> Execute(Operation operation) { return Execute(std::move(operation), SIZE_MAX); }
  // Does the same for an operation that is likely to write. It fails with COORDINATOR_NOT_AVAILABLE while
  // kMaxQueuedBytes or more are queued, which happens when the partition has too few in-sync replicas.
  env::Task<OperationResult> ExecuteWrite(Operation operation) {
    return Execute(std::move(operation), kMaxQueuedBytes);
  }
  static constexpr size_t kMaxQueuedBytes = size_t{4} << 20;
  // Runs `operation` without waiting for a response. Returns false if the shard is not loaded.
  env::Task<bool> ExecuteWithoutResponse(Operation operation);
  // Calls `look` in the lane with read-only access to the shard, and returns kNone. If the shard is not
  // loaded, returns COORDINATOR_LOAD_IN_PROGRESS or NOT_COORDINATOR instead.
  env::Task<kafka::ErrorCode> Inspect(absl::AnyInvocable<void(const GroupShard&)> look);

  PartitionIndex partition() const { return partition_; }
  // Returns the number of records that all completed loads have skipped. Any thread may call it.
  uint64_t unreadable_records() const { return unreadable_records_.load(std::memory_order_relaxed); }

 private:
  enum class State : uint8_t { kInactive, kLoading, kActive, kFailed };
  using Waiter = std::shared_ptr<env::OneShot<OperationResult>>;
  struct QueuedWrite {
    Write write;
    size_t size;  // An upper bound on the size of the records in a batch.
  };
  struct Batch {
    std::string bytes;
    WritePosition last = 0;
    uint64_t incarnation = 0;
  };
  // The work that Perform() does after the lane has been left.
  struct DeferredActions {
    std::vector<std::pair<Waiter, OperationResult>> answers;
    std::optional<Batch> batch;
    std::optional<env::MonotonicTime> timer;
  };

  static env::Task<void> RunElection(std::shared_ptr<ShardDriver> self, LeaderEpoch epoch);
  // `epoch` is empty if the partition was deleted.
  static env::Task<void> RunResignation(std::shared_ptr<ShardDriver> self, std::optional<LeaderEpoch> epoch);
  static env::Task<void> Tick(std::shared_ptr<ShardDriver> self, env::MonotonicTime deadline);
  static env::Task<void> Flush(std::shared_ptr<ShardDriver> self, Batch batch);

  // Reads the whole log into a new shard and activates it. After a read error it discards that shard and
  // starts again, until it succeeds or the broker no longer leads the partition.
  env::Task<void> Load(uint64_t incarnation);
  env::Task<StatusOr<std::unique_ptr<GroupShard>>> ReadLog(uint64_t incarnation,
                                                           UnreadableRecords* unreadable);

  env::Task<OperationResult> Execute(Operation operation, size_t max_queued_bytes);

  // The following methods must be called inside the lane.
  //
  // Drops the shard and its queued writes, cancels a load, and fails all waiting requests.
  DeferredActions Unload();
  DeferredActions ProcessEffects(Effects effects);
  void Queue(Effects effects, DeferredActions* deferred);
  // Returns the error with which the write must be refused, or kNone if it can be queued.
  kafka::ErrorCode CheckWrite(const QueuedWrite& queued);
  bool FitsIntoABatch(const QueuedWrite& queued) const;
  std::string Encode(const std::vector<Record>& records) const;
  void ForgetQueued();
  std::optional<Batch> TakeBatch();
  kafka::ErrorCode Unavailable() const;
  Instant Now() const { return {parts_.clock.WallTimeMs(), parts_.clock.Now()}; }

  // This method must be called outside the lane.
  void Perform(DeferredActions deferred);

  const PartitionIndex partition_;
  const GroupConfig config_;
  const Parts parts_;
  std::atomic<bool> stopped_ = false;
  // Incremented on every load and unload, so that stale tasks can be detected. It is written only in the
  // lane.
  std::atomic<uint64_t> incarnation_ = 0;
  std::atomic<uint64_t> unreadable_records_ = 0;

  env::Lane lane_;  // The lane guards the following members.
  State state_ = State::kInactive;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  std::unique_ptr<GroupShard> shard_;
  std::deque<QueuedWrite> writes_;  // The writes that wait for the next batch.
  size_t queued_bytes_ = 0;         // The total size of `writes_`.
  bool appending_ = false;
  RequestId last_request_ = 0;
  absl::flat_hash_map<RequestId, Waiter> waiters_;
  // The deadline of the current timer. Timers with other deadlines are stale.
  env::MonotonicTime armed_ = env::MonotonicTime::Max();
  env::MonotonicTime next_write_warning_;  // Refused writes are not logged before this time.
};

// Replays whole batches from the log into a shard that is loading. Returns an error if the bytes are damaged,
// and the shard must then be discarded. An unreadable record in a batch with a correct checksum is the same
// on every replica, so it is skipped and added to `unreadable`, unless that pointer is null.
Status ReplayBatches(std::string_view batches, GroupShard* shard, UnreadableRecords* unreadable = nullptr);
// Encodes `records` as one batch like Kafka's coordinator does: with the timestamp type CreateTime, the base
// sequence 0 and no producer ID. If the codec fails, the batch is not compressed.
std::string EncodeBatch(const std::vector<Record>& records, int64_t timestamp_ms,
                        kafka::Codec codec = kafka::Codec::kNone);

}  // namespace dohle::coordinator
