// ShardDriver runs the state machine of one partition of a coordinator's internal topic. It owns the shard's
// lane, loads the shard from the log, appends its records and fires its timers. While one batch is being
// appended, new writes queue up for the next batch.
//
// `Shard` is the state machine. It derives from ReplayTarget, and defines the type Response and the methods
// StartLoading, OnLoaded, OnUnloaded, OnWritten, OnWriteFailed, OnWritesRefused, NextDeadline, Advance and
// Summary. GroupShard documents their contracts. A shard with transactional writes also defines
// OnTransactionalWrite, and a shard that needs the leader epoch defines SetLeadership.
//
// The methods may be called on any executor, but not from inside a lane. The driver must be owned by a
// shared_ptr, because timers and appends can outlive the call that started them.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "broker/coordinator/runtime/commit_gate.h"
#include "broker/coordinator/runtime/shard_loader.h"
#include "broker/coordinator/runtime/write_queue.h"
#include "lib/base/backoff.h"
#include "lib/env/lane.h"
#include "lib/env/limited_log.h"
#include "lib/env/one_shot.h"
#include "lib/env/sleep.h"

namespace dohle::coordinator {

using kafka::ErrorCode;

template <typename Shard>
class ShardDriver : public std::enable_shared_from_this<ShardDriver<Shard>> {
 public:
  using Response = typename Shard::Response;
  using Effects = BasicEffects<Response>;
  using Operation = absl::AnyInvocable<Effects(Shard&, RequestId, Instant)>;
  // Creates an empty shard. The shard may refer to the function's captures, which the driver keeps alive.
  using Factory = std::function<std::unique_ptr<Shard>()>;
  // The result of an operation: either a response, or the error that prevented it from running or finishing.
  struct OperationResult {
    ErrorCode error = ErrorCode::kNone;
    std::optional<Response> response;
  };

  // `executor` runs the timers and the loading, and must outlive the driver.
  ShardDriver(PartitionIndex partition, const ShardParts& parts, env::Executor& executor, Factory new_shard)
      : partition_(partition), parts_(parts), executor_(executor), new_shard_(std::move(new_shard)) {}

  // These methods report that this broker has gained or lost the leadership of the partition. They return
  // immediately. Calls with a stale epoch are ignored.
  void Elect(LeaderEpoch epoch) { env::Spawn(executor_, RunElection(this->shared_from_this(), epoch)); }
  void Resign(LeaderEpoch epoch) { env::Spawn(executor_, RunResignation(this->shared_from_this(), epoch)); }
  // Unloads the shard because the partition was deleted. The next Elect() is accepted with any epoch.
  void Delete() { env::Spawn(executor_, RunResignation(this->shared_from_this(), std::nullopt)); }
  // Stops all timers, loads and appends permanently. Call it once, at shutdown. It does not fail the requests
  // that are waiting in Execute().
  void Stop() { stopped_ = true; }
  // Fails those requests with NOT_COORDINATOR, and unloads the shard. Call it after Stop().
  env::Task<void> Abandon() { return RunResignation(this->shared_from_this(), std::nullopt); }

  // Runs `operation` in the lane, and waits outside the lane for its response. If `writes` is true, the
  // operation is likely to write, and it fails with COORDINATOR_NOT_AVAILABLE while the WriteQueue is full.
  // It fails with COORDINATOR_LOAD_IN_PROGRESS while the shard is loading, and with NOT_COORDINATOR if the
  // shard is not loaded or is unloaded during the wait.
  env::Task<OperationResult> Execute(Operation operation, bool writes = false) {
    Waiter waiter;
    DeferredActions deferred;
    OperationResult result;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      result.error = Unavailable();
      if (result.error == ErrorCode::kNone && writes && writes_.full())
        result.error = ErrorCode::kCoordinatorNotAvailable;
      if (result.error != ErrorCode::kNone) co_return result;
      const RequestId id = ++last_request_;
      Effects effects = operation(*shard_, id, Now());
      for (BasicReply<Response>& reply : effects.replies) {
        if (reply.request == id && !result.response) result.response = std::move(reply.response);
      }
      if (!result.response) {
        waiter = std::make_shared<env::OneShot<OperationResult>>();
        waiters_.emplace(id, waiter);
      }
      deferred = ProcessEffects(std::move(effects));
    }
    Perform(std::move(deferred));
    if (waiter == nullptr) co_return result;
    std::optional<OperationResult> waited = co_await waiter->WaitForever();
    co_return *std::move(waited);
  }

  // Runs `operation` without waiting for a response. Does nothing if the shard is not loaded.
  env::Task<void> ExecuteWithoutResponse(Operation operation) {
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (stopped_ || state_ != State::kActive) co_return;
      deferred = ProcessEffects(operation(*shard_, ++last_request_, Now()));
    }
    Perform(std::move(deferred));
  }

  // Calls `read` in the lane with read-only access to the shard, and returns kNone. If the shard is not
  // loaded, returns COORDINATOR_LOAD_IN_PROGRESS or NOT_COORDINATOR instead.
  env::Task<ErrorCode> Inspect(absl::AnyInvocable<void(const Shard&)> read) {
    env::LaneGuard in_lane = co_await lane_.Enter();
    const ErrorCode error = Unavailable();
    if (error == ErrorCode::kNone) read(*shard_);
    co_return error;
  }

  PartitionIndex partition() const { return partition_; }
  env::Executor& executor() const { return executor_; }
  // Returns the number of records that all completed loads have skipped. Any thread may call it.
  uint64_t unreadable_records() const { return unreadable_records_.load(std::memory_order_relaxed); }

 private:
  enum class State : uint8_t { kInactive, kLoading, kActive, kFailed };
  using Waiter = std::shared_ptr<env::OneShot<OperationResult>>;
  // The work that Perform() does after the lane has been left.
  struct DeferredActions {
    std::vector<std::pair<Waiter, OperationResult>> results;
    std::optional<WriteQueue::Batch> batch;
    bool reload = false;
    uint64_t incarnation = 0;  // The incarnation that produced `batch` or must be reloaded.
    std::optional<env::MonotonicTime> timer;
  };

  static env::Task<void> RunElection(std::shared_ptr<ShardDriver> self, LeaderEpoch epoch) {
    uint64_t incarnation = 0;
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await self->lane_.Enter();
      if (self->stopped_ || epoch < self->epoch_) co_return;
      // One metadata update can span several elections. If an epoch was skipped, another broker may have led
      // the partition and written to it. Otherwise the state in memory still matches the log.
      const bool led_throughout = int64_t{epoch.value()} - self->epoch_.value() <= 1;
      self->epoch_ = epoch;
      if (led_throughout) self->ReportEpoch();
      if (led_throughout && (self->state_ == State::kActive || self->state_ == State::kLoading)) co_return;
      deferred = self->Unload();
      self->state_ = State::kLoading;
      incarnation = self->incarnation_;
    }
    self->Perform(std::move(deferred));
    co_await self->Load(incarnation);
  }

  // `epoch` is empty if the partition was deleted.
  static env::Task<void> RunResignation(std::shared_ptr<ShardDriver> self, std::optional<LeaderEpoch> epoch) {
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await self->lane_.Enter();
      if (epoch && *epoch < self->epoch_) co_return;
      self->epoch_ = epoch.value_or(kNoLeaderEpoch);
      deferred = self->Unload();
    }
    self->Perform(std::move(deferred));
  }

  // Reads the whole log into a new shard and activates it. After a read error it discards that shard and
  // starts again, until it succeeds or the broker no longer leads the partition.
  env::Task<void> Load(uint64_t incarnation) {
    constexpr Backoff kLoadBackoff{absl::Seconds(1), absl::Seconds(15)};
    const env::MonotonicTime start = parts_.clock.Now();
    const std::function<bool()> is_stale = [this, incarnation] {
      return stopped_ || incarnation_ != incarnation;
    };
    std::unique_ptr<Shard> shard;
    UnreadableRecords unreadable;
    Status logged_problem;
    Offset log_end;
    for (int failures = 0;; ++failures) {
      unreadable = {};
      shard = new_shard_();
      shard->StartLoading(Now());
      const Status loaded =
          co_await ReplayPartition(parts_, partition_, shard.get(), &unreadable, is_stale, &log_end);
      if (loaded.ok()) break;
      shard.reset();
      if (loaded.code() == StatusCode::kCancelled || is_stale()) co_return;
      if (loaded != logged_problem) {
        logged_problem = loaded;
        log::Error(kModule,
                   "Cannot load partition {} of {}: {}. Its clients have no coordinator until a retry "
                   "succeeds or another replica becomes the leader.",
                   partition_.value(), parts_.topic, Message(logged_problem));
      }
      if (loaded.code() == StatusCode::kDataLoss) {
        // Another replica is likely to take over, and NOT_COORDINATOR makes the clients look for it.
        env::LaneGuard in_lane = co_await lane_.Enter();
        if (incarnation_ == incarnation) state_ = State::kFailed;
      }
      co_await env::Sleep(kLoadBackoff.Delay(failures));
    }
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (is_stale()) co_return;
      DOHLE_CHECK(shard_ == nullptr && writes_.empty() && !appending_);
      unreadable.Log(parts_.topic, partition_);
      unreadable_records_ += unreadable.count;
      shard_ = std::move(shard);
      state_ = State::kActive;
      log_end_ = log_end;
      ReportEpoch();
      log::Info(kModule, "Loaded partition {} of {} with {} in {} ms.", partition_.value(), parts_.topic,
                shard_->Summary(), absl::ToInt64Milliseconds(parts_.clock.Now() - start));
      deferred = ProcessEffects(shard_->OnLoaded(Now()));
    }
    Perform(std::move(deferred));
  }

  // Loads the shard again after a failed append, unless its leadership changes in the meantime.
  static env::Task<void> RunReload(std::shared_ptr<ShardDriver> self, uint64_t incarnation) {
    // Usually the append has failed because the leadership has moved, and Resign() follows at once.
    co_await env::Sleep(absl::Seconds(1));
    {
      env::LaneGuard in_lane = co_await self->lane_.Enter();
      if (self->stopped_ || self->incarnation_ != incarnation) co_return;
      self->state_ = State::kLoading;
    }
    co_await self->Load(incarnation);
  }

  static env::Task<void> Tick(std::shared_ptr<ShardDriver> self, env::MonotonicTime deadline) {
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await self->lane_.Enter();
      // This timer has been replaced. If it scheduled a successor too, the number of timers would keep
      // growing.
      if (self->armed_ != deadline) co_return;
      self->armed_ = env::MonotonicTime::Max();
      if (self->stopped_ || self->state_ != State::kActive) co_return;
      deferred = self->ProcessEffects(self->shard_->Advance(self->Now()));
    }
    self->Perform(std::move(deferred));
  }

  // Appends `batch` and the batches that follow it, until the queue is empty.
  static env::Task<void> Flush(std::shared_ptr<ShardDriver> self, WriteQueue::Batch batch,
                               uint64_t incarnation) {
    for (std::optional<WriteQueue::Batch> next = std::move(batch); next && !self->stopped_;) {
      StatusOr<Offset> appended = kNoOffset;
      std::vector<PartitionLog::TransactionalResult> results;
      if (self->parts_.reload_on_divergence) {
        DOHLE_CHECK(next->positions.empty());
        appended = co_await self->parts_.log.AppendAt(self->partition_, next->offset, std::move(next->bytes));
      } else if (next->positions.empty()) {
        appended = co_await self->parts_.log.Append(self->partition_, std::move(next->bytes));
      } else {
        auto all =
            co_await self->parts_.log.AppendTransactional(self->partition_, std::move(next->transactional));
        if (all.ok()) results = *std::move(all);
        if (!all.ok()) appended = all.status();
      }
      DeferredActions deferred;
      for (bool paused = false;;) {
        if (paused) co_await self->parts_.gate->Wait();
        env::LaneGuard in_lane = co_await self->lane_.Enter();
        if (self->stopped_ || self->incarnation_ != incarnation) co_return;
        // The gate is checked in the lane, so no result takes effect after an Inspect() of the same pause.
        paused = self->parts_.gate != nullptr && self->parts_.gate->closed();
        if (paused) continue;
        DOHLE_CHECK(self->appending_);
        self->appending_ = false;
        if (appended.ok() && !next->positions.empty()) {
          deferred = self->ProcessTransactionalResults(next->positions, results);
        } else if (appended.ok()) {
          self->log_end_ = *appended + static_cast<int64_t>(next->record_count);
          deferred = self->ProcessEffects(self->shard_->OnWritten(next->last, *appended, self->Now()));
        } else {
          deferred = self->OnAppendFailed(appended.status());
        }
        next = std::exchange(deferred.batch, std::nullopt);
        break;
      }
      self->Perform(std::move(deferred));
    }
  }

  // This method must be called outside the lane.
  void Perform(DeferredActions deferred) {
    for (auto& [waiter, result] : deferred.results) waiter->Set(std::move(result));
    if (deferred.timer) {
      executor_.Post([self = this->shared_from_this(), deadline = *deferred.timer] {
        const absl::Duration delay = std::max(deadline - self->parts_.clock.Now(), absl::ZeroDuration());
        self->executor_.RunAfter(delay, [self, deadline] {
          if (!self->stopped_) env::Spawn(self->executor_, Tick(self, deadline));
        });
      });
    }
    if (deferred.reload) env::Spawn(executor_, RunReload(this->shared_from_this(), deferred.incarnation));
    if (deferred.batch) {
      env::Executor* here = env::Executor::Current();
      DOHLE_CHECK(here != nullptr);
      env::Spawn(*here, Flush(this->shared_from_this(), *std::move(deferred.batch), deferred.incarnation));
    }
  }

  // The following methods must be called inside the lane.
  //
  // Drops the shard and its queued writes, cancels a load, and fails all waiting requests.
  DeferredActions Unload() {
    DeferredActions deferred;
    ++incarnation_;
    state_ = State::kInactive;
    if (shard_ != nullptr) {
      log::Info(kModule, "Unloaded partition {} of {}.", partition_.value(), parts_.topic);
      Queue(shard_->OnUnloaded(), &deferred);
      armed_ = env::MonotonicTime::Max();
      shard_.reset();
    }
    writes_.Clear();
    appending_ = false;
    // The requests fail in the order of their arrival, because a simulation must not depend on a hash table.
    std::map<RequestId, Waiter> in_order(std::make_move_iterator(waiters_.begin()),
                                         std::make_move_iterator(waiters_.end()));
    for (auto& [id, waiter] : in_order) {
      deferred.results.emplace_back(std::move(waiter),
                                    OperationResult{ErrorCode::kNotCoordinator, std::nullopt});
    }
    waiters_.clear();
    return deferred;
  }

  DeferredActions OnAppendFailed(const Status& status) {
    log::LimitedWarning(kModule, "Cannot append to partition {} of {}: {}", partition_.value(), parts_.topic,
                        Message(status));
    const ErrorCode error = ToAppendError(status);
    const bool not_in_log = error == ErrorCode::kNotEnoughReplicas || error == ErrorCode::kRecordListTooLarge;
    if (parts_.reload_on_divergence && !not_in_log) {
      DeferredActions deferred = Unload();
      state_ = State::kFailed;
      deferred.reload = true;
      deferred.incarnation = incarnation_;
      return deferred;
    }
    // The queued writes depend on the state of the failed write, so they fail too.
    writes_.Clear();
    return ProcessEffects(shard_->OnWriteFailed(error, Now()));
  }

  void ReportEpoch() {
    if constexpr (requires { &Shard::SetLeadership; }) {
      if (shard_ != nullptr) shard_->SetLeadership(partition_, epoch_);
    }
  }

  ErrorCode Unavailable() const {
    DOHLE_CHECK((state_ == State::kActive) == (shard_ != nullptr));
    if (state_ == State::kActive) return ErrorCode::kNone;
    return state_ == State::kLoading ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNotCoordinator;
  }

  DeferredActions ProcessTransactionalResults(const std::vector<WritePosition>& positions,
                                              const std::vector<PartitionLog::TransactionalResult>& results) {
    DOHLE_CHECK(positions.size() == results.size());
    DeferredActions deferred;
    if constexpr (requires { &Shard::OnTransactionalWrite; }) {
      for (size_t i = 0; i < results.size(); ++i)
        Queue(shard_->OnTransactionalWrite(positions[i], results[i], Now()), &deferred);
    }
    return ProcessEffects(Effects(), std::move(deferred));
  }

  DeferredActions ProcessEffects(Effects effects, DeferredActions deferred = DeferredActions()) {
    Queue(std::move(effects), &deferred);
    if (!appending_ && !writes_.empty()) {
      appending_ = true;
      deferred.batch = writes_.TakeBatch();
      deferred.batch->offset = log_end_;
      deferred.incarnation = incarnation_;
    }
    if (const env::MonotonicTime next = shard_->NextDeadline(); next < armed_) {
      armed_ = next;
      deferred.timer = next;
    }
    return deferred;
  }

  void Queue(Effects effects, DeferredActions* deferred) {
    for (BasicReply<Response>& reply : effects.replies) {
      const auto waiter = waiters_.find(reply.request);
      if (waiter == waiters_.end()) continue;
      deferred->results.emplace_back(std::move(waiter->second),
                                     OperationResult{ErrorCode::kNone, std::move(reply.response)});
      waiters_.erase(waiter);
    }
    for (Write& write : effects.writes) {
      const WritePosition position = write.position;
      // The write is refused here because a failed append would also fail the queued writes of all other
      // groups.
      if (const ErrorCode error = writes_.Push(std::move(write)); error != ErrorCode::kNone) {
        return Queue(shard_->OnWritesRefused(position, error, Now()), deferred);
      }
    }
  }

  Instant Now() const { return {parts_.clock.WallTimeMs(), parts_.clock.Now()}; }

  static constexpr std::string_view kModule = "coordinator";

  const PartitionIndex partition_;
  const ShardParts parts_;
  env::Executor& executor_;
  const Factory new_shard_;
  std::atomic<bool> stopped_ = false;
  // Incremented on every load and unload, so that stale tasks can be detected. It is written only in the
  // lane.
  std::atomic<uint64_t> incarnation_ = 0;
  std::atomic<uint64_t> unreadable_records_ = 0;

  env::Lane lane_;  // The lane guards the following members.
  State state_ = State::kInactive;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  std::unique_ptr<Shard> shard_;  // Set exactly in the state kActive.
  WriteQueue writes_{partition_, parts_};
  bool appending_ = false;
  // The offset that follows the last record that was loaded or appended in an ordinary batch.
  Offset log_end_;
  RequestId last_request_ = 0;
  absl::flat_hash_map<RequestId, Waiter> waiters_;
  // The deadline of the current timer. Timers with other deadlines are stale.
  env::MonotonicTime armed_ = env::MonotonicTime::Max();
};

}  // namespace dohle::coordinator
