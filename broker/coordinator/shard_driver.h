// Drives one GroupShard: its lane, its log, its timers, its loading. A batch is appended while the next one
// gathers.
//
// Any thread, on an executor, not from inside a lane. Held by shared_ptr: timers and appends may outlive what
// started them.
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
  // All outlive the driver, but `log`, which isn't touched after Stop.
  struct Parts {
    const env::Clock& clock;
    env::Random& random;
    env::BlockingPool& blocking_pool;
    PartitionLog& log;
    const TopicLookup& topics;
    env::Executor& executor;  // of its timers and its loading
    std::shared_ptr<GroupBudget> budget;
  };
  ShardDriver(PartitionIndex partition, const GroupConfig& config, Parts parts)
      : partition_(partition), config_(config), parts_(parts) {}

  // Leadership of the partition; stale epochs are ignored.
  void Elect(LeaderEpoch epoch);
  void Resign(LeaderEpoch epoch);
  // The partition is gone: whatever epoch its successor has counts.
  void Delete();
  // Nothing happens any more. Once, at the end.
  void Stop() { stopped_ = true; }

  // What became of an operation: a response, or the error that kept it from being tried or finished.
  struct Answer {
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
    std::optional<Response> response;
  };
  using Operation = absl::AnyInvocable<Effects(GroupShard&, RequestId, Instant)>;
  // Runs `operation` in the lane and waits, outside of it, for its answer.
  env::Task<Answer> Ask(Operation operation) { return Ask(std::move(operation), SIZE_MAX); }
  // Likewise one that most likely has something to write: COORDINATOR_NOT_AVAILABLE as long as
  // kMostQueuedBytes wait to be appended, which they do for as long as the partition has too few replicas in
  // sync.
  env::Task<Answer> AskToWrite(Operation operation) { return Ask(std::move(operation), kMostQueuedBytes); }
  static constexpr size_t kMostQueuedBytes = size_t{4} << 20;
  // Runs `operation`, which nobody waits for an answer of. True if the shard was there.
  env::Task<bool> Tell(Operation operation);
  // Looks into the shard: kNone, or why one can't.
  env::Task<kafka::ErrorCode> Look(absl::AnyInvocable<void(const GroupShard&)> look);

  PartitionIndex partition() const { return partition_; }
  // Returns the number of records that all completed loads have skipped. Any thread may call it.
  uint64_t unreadable_records() const { return unreadable_records_.load(std::memory_order_relaxed); }

 private:
  enum class State : uint8_t { kInactive, kLoading, kActive, kFailed };
  using Waiter = std::shared_ptr<env::OneShot<Answer>>;
  struct QueuedWrite {
    Write write;
    size_t size;  // at most, in a batch
  };
  struct Batch {
    std::string bytes;
    WritePosition last = 0;
    uint64_t incarnation = 0;
  };
  // What is to be done once the lane has been left.
  struct Afterwards {
    std::vector<std::pair<Waiter, Answer>> answers;
    std::optional<Batch> batch;
    std::optional<env::MonotonicTime> timer;
  };

  static env::Task<void> RunElection(std::shared_ptr<ShardDriver> self, LeaderEpoch epoch);
  // Nothing: the partition is deleted.
  static env::Task<void> RunResignation(std::shared_ptr<ShardDriver> self, std::optional<LeaderEpoch> epoch);
  static env::Task<void> Tick(std::shared_ptr<ShardDriver> self, env::MonotonicTime deadline);
  static env::Task<void> Flush(std::shared_ptr<ShardDriver> self, Batch batch);

  // Reads the whole log into a new shard and activates it. After a read error it discards that shard and
  // starts again, until it succeeds or the broker no longer leads the partition.
  env::Task<void> Load(uint64_t incarnation);
  env::Task<StatusOr<std::unique_ptr<GroupShard>>> ReadLog(uint64_t incarnation,
                                                           UnreadableRecords* unreadable);

  env::Task<Answer> Ask(Operation operation, size_t most_queued_bytes);

  // In the lane:
  // Drops the shard and its queued writes, cancels a load, and fails all waiting requests.
  Afterwards Unload();
  Afterwards Absorb(Effects effects);
  void Queue(Effects effects, Afterwards* afterwards);
  // Returns the error with which the write must be refused, or kNone if it can be queued.
  kafka::ErrorCode CheckWrite(const QueuedWrite& queued);
  bool FitsIntoABatch(const QueuedWrite& queued) const;
  std::string Encode(const std::vector<Record>& records) const;
  void ForgetQueued();
  std::optional<Batch> TakeBatch();
  kafka::ErrorCode Unavailable() const;
  Instant Now() const { return {parts_.clock.WallTimeMs(), parts_.clock.Now()}; }

  // Outside of it:
  void Perform(Afterwards afterwards);

  const PartitionIndex partition_;
  const GroupConfig config_;
  const Parts parts_;
  std::atomic<bool> stopped_ = false;
  std::atomic<uint64_t> incarnation_ = 0;  // changes with every load and unload; written in the lane
  std::atomic<uint64_t> unreadable_records_ = 0;

  env::Lane lane_;  // owns what follows
  State state_ = State::kInactive;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  std::unique_ptr<GroupShard> shard_;
  std::deque<QueuedWrite> writes_;  // to be appended
  size_t queued_bytes_ = 0;         // of them
  bool appending_ = false;
  RequestId last_request_ = 0;
  absl::flat_hash_map<RequestId, Waiter> waiters_;
  env::MonotonicTime armed_ = env::MonotonicTime::Max();  // deadline of the timer that counts
  env::MonotonicTime next_write_warning_;                 // Refused writes are not logged before this time.
};

// Replays whole batches from the log into a shard that is loading. Returns an error if the bytes are damaged,
// and the shard must then be discarded. An unreadable record in a batch with a correct checksum is the same
// on every replica, so it is skipped and added to `unreadable`, unless that pointer is null.
Status ReplayBatches(std::string_view batches, GroupShard* shard, UnreadableRecords* unreadable = nullptr);
// One batch of `records`, as Kafka's coordinator writes them: CreateTime, base sequence 0 without a producer
// id. Not compressed if the codec fails.
std::string EncodeBatch(const std::vector<Record>& records, int64_t timestamp_ms,
                        kafka::Codec codec = kafka::Codec::kNone);

}  // namespace dohle::coordinator
