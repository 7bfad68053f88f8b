#include "broker/coordinator/shard_driver.h"

#include <algorithm>
#include <iterator>
#include <map>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

constexpr std::string_view kModule = "coordinator";
constexpr absl::Duration kFirstLoadRetryDelay = absl::Seconds(1);
constexpr absl::Duration kMaxLoadRetryDelay = absl::Seconds(15);
// Larger writes may fill only half of the queue, so that they cannot crowd out ordinary commits.
constexpr size_t kLargeWriteBytes = 64 * 1024;
// Compression runs in the lane, so the driver does not try whether it would make a much larger write fit.
constexpr size_t kMaxCompressibleWriteBytes = size_t{8} << 20;

ErrorCode FromAppend(const Status& status) {
  switch (status.code()) {
    case StatusCode::kUnavailable:
    case StatusCode::kDeadlineExceeded:
      return ErrorCode::kNotEnoughReplicas;
    case StatusCode::kFailedPrecondition:
    case StatusCode::kAborted:
      return ErrorCode::kNotLeaderOrFollower;
    case StatusCode::kResourceExhausted:
    case StatusCode::kInvalidArgument:
      return ErrorCode::kRecordListTooLarge;
    default:
      return ErrorCode::kUnknownServerError;
  }
}

size_t SizeOf(const Write& write) {
  size_t size = 0;
  for (const Record& record : write.records) {
    std::optional<std::string_view> value;
    if (record.value) value = *record.value;
    size += kafka::MaxRecordSize(record.key, value);
  }
  return size;
}

void LogUnreadableRecords(PartitionIndex partition, const UnreadableRecords& unreadable) {
  std::string examples;
  for (const std::string& example : unreadable.examples)
    examples.append(examples.empty() ? "" : "; ").append(example);
  log::Warning(
      kModule,
      "Skipped {} unreadable records in partition {} of __consumer_offsets. The affected groups keep their "
      "last readable offsets, and their members may have to join again. A newer broker may have written "
      "these records. The first ones are: {}",
      unreadable.count, partition.value(), examples);
}

}  // namespace

void ShardDriver::Elect(LeaderEpoch epoch) {
  env::Spawn(parts_.executor, RunElection(shared_from_this(), epoch));
}

void ShardDriver::Resign(LeaderEpoch epoch) {
  env::Spawn(parts_.executor, RunResignation(shared_from_this(), epoch));
}

void ShardDriver::Delete() { env::Spawn(parts_.executor, RunResignation(shared_from_this(), std::nullopt)); }

env::Task<void> ShardDriver::RunElection(std::shared_ptr<ShardDriver> self, LeaderEpoch epoch) {
  uint64_t incarnation = 0;
  DeferredActions deferred;
  {
    env::LaneGuard in_lane = co_await self->lane_.Enter();
    if (self->stopped_ || epoch < self->epoch_) co_return;
    // One metadata update can span several elections. If an epoch was skipped, another broker may have led
    // the partition and written to it. Otherwise the state in memory still matches the log.
    const bool led_throughout = int64_t{epoch.value()} - self->epoch_.value() <= 1;
    self->epoch_ = epoch;
    if (led_throughout && (self->state_ == State::kActive || self->state_ == State::kLoading)) co_return;
    deferred = self->Unload();
    self->state_ = State::kLoading;
    incarnation = self->incarnation_;
  }
  self->Perform(std::move(deferred));
  co_await self->Load(incarnation);
}

env::Task<void> ShardDriver::Load(uint64_t incarnation) {
  const env::MonotonicTime start = parts_.clock.Now();
  std::unique_ptr<GroupShard> shard;
  UnreadableRecords unreadable;
  Status logged_problem;
  for (absl::Duration delay = kFirstLoadRetryDelay;; delay = std::min(2 * delay, kMaxLoadRetryDelay)) {
    StatusOr<std::unique_ptr<GroupShard>> loaded = co_await ReadLog(incarnation, &unreadable);
    if (loaded.ok()) {
      shard = *std::move(loaded);
      break;
    }
    if (loaded.status().code() == StatusCode::kCancelled) co_return;
    if (loaded.status() != logged_problem) {
      logged_problem = loaded.status();
      log::Error(
          kModule,
          "Cannot load partition {} of __consumer_offsets: {}. Its groups have no coordinator until a retry "
          "succeeds or another replica becomes the leader.",
          partition_.value(), Message(logged_problem));
    }
    if (loaded.status().code() == StatusCode::kDataLoss) {
      // Another replica is likely to take over, and NOT_COORDINATOR makes the clients look for it.
      env::LaneGuard in_lane = co_await lane_.Enter();
      if (incarnation_ == incarnation) state_ = State::kFailed;
    }
    co_await env::Sleep(delay);
  }
  DeferredActions deferred;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (stopped_ || incarnation_ != incarnation) co_return;
    if (unreadable.count > 0) LogUnreadableRecords(partition_, unreadable);
    unreadable_records_ += unreadable.count;
    shard_ = std::move(shard);
    state_ = State::kActive;
    log::Info(kModule, "Loaded partition {} of __consumer_offsets with {} groups and {} offsets in {} ms.",
              partition_.value(), shard_->group_count(), shard_->offset_count(),
              absl::ToInt64Milliseconds(parts_.clock.Now() - start));
    deferred = ProcessEffects(shard_->OnLoaded(Now()));
  }
  Perform(std::move(deferred));
}

env::Task<StatusOr<std::unique_ptr<GroupShard>>> ShardDriver::ReadLog(uint64_t incarnation,
                                                                      UnreadableRecords* unreadable) {
  *unreadable = {};
  auto shard = std::make_unique<GroupShard>(config_, parts_.random, &parts_.topics, parts_.budget);
  shard->StartLoading(Now());
  Offset next(0);
  for (bool at_end = false; !at_end;) {
    if (stopped_ || incarnation_ != incarnation) co_return absl::CancelledError("resigned");
    const auto size = static_cast<size_t>(config_.offsets_load_buffer_size);
    StatusOr<PartitionLog::Chunk> chunk = co_await parts_.log.Read(partition_, next, size);
    if (!chunk.ok()) {
      // Other errors do not indicate damaged data, so they are reported as temporary.
      if (chunk.status().code() == StatusCode::kDataLoss) co_return chunk.status();
      co_return MakeStatus(StatusCode::kUnavailable, "{}", Message(chunk.status()));
    }
    absl::AnyInvocable<Status()> replay = [&chunk, &shard, unreadable] {
      return ReplayBatches(chunk->batches, shard.get(), unreadable);
    };
    const Status replayed = co_await env::RunBlocking<Status>(parts_.blocking_pool, std::move(replay));
    if (!replayed.ok()) co_return MakeStatus(StatusCode::kDataLoss, "{}", Message(replayed));
    if (chunk->next_offset <= next && !chunk->at_end) {
      co_return MakeStatus(StatusCode::kDataLoss, "the read at offset {} returned no records", next.value());
    }
    next = chunk->next_offset;
    at_end = chunk->at_end;
  }
  co_return shard;
}

env::Task<void> ShardDriver::RunResignation(std::shared_ptr<ShardDriver> self,
                                            std::optional<LeaderEpoch> epoch) {
  DeferredActions deferred;
  {
    env::LaneGuard in_lane = co_await self->lane_.Enter();
    if (epoch && *epoch < self->epoch_) co_return;
    self->epoch_ = epoch.value_or(kNoLeaderEpoch);
    deferred = self->Unload();
  }
  self->Perform(std::move(deferred));
}

ShardDriver::DeferredActions ShardDriver::Unload() {
  DeferredActions deferred;
  ++incarnation_;
  state_ = State::kInactive;
  if (shard_ != nullptr) {
    log::Info(kModule, "Unloaded partition {} of __consumer_offsets.", partition_.value());
    Queue(shard_->OnUnloaded(), &deferred);
    armed_ = env::MonotonicTime::Max();
    shard_.reset();
  }
  ForgetQueued();
  appending_ = false;
  // The requests fail in the order of their arrival, because a simulation must not depend on a hash table.
  std::map<RequestId, Waiter> in_order(std::make_move_iterator(waiters_.begin()),
                                       std::make_move_iterator(waiters_.end()));
  for (auto& [id, waiter] : in_order) {
    deferred.answers.emplace_back(std::move(waiter),
                                  OperationResult{ErrorCode::kNotCoordinator, std::nullopt});
  }
  waiters_.clear();
  return deferred;
}

ErrorCode ShardDriver::Unavailable() const {
  if (state_ == State::kActive) return ErrorCode::kNone;
  return state_ == State::kLoading ? ErrorCode::kCoordinatorLoadInProgress : ErrorCode::kNotCoordinator;
}

env::Task<ShardDriver::OperationResult> ShardDriver::Execute(Operation operation, size_t max_queued_bytes) {
  Waiter waiter;
  DeferredActions deferred;
  OperationResult answer;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    answer.error = Unavailable();
    if (answer.error == ErrorCode::kNone && queued_bytes_ >= max_queued_bytes)
      answer.error = ErrorCode::kCoordinatorNotAvailable;
    if (answer.error != ErrorCode::kNone) co_return answer;
    const RequestId id = ++last_request_;
    Effects effects = operation(*shard_, id, Now());
    for (Reply& reply : effects.replies) {
      if (reply.request == id && !answer.response) answer.response = std::move(reply.response);
    }
    if (!answer.response) {
      waiter = std::make_shared<env::OneShot<OperationResult>>();
      waiters_.emplace(id, waiter);
    }
    deferred = ProcessEffects(std::move(effects));
  }
  Perform(std::move(deferred));
  if (waiter == nullptr) co_return answer;
  std::optional<OperationResult> waited = co_await waiter->WaitForever();
  co_return *std::move(waited);
}

env::Task<bool> ShardDriver::ExecuteWithoutResponse(Operation operation) {
  DeferredActions deferred;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (stopped_ || state_ != State::kActive) co_return false;
    deferred = ProcessEffects(operation(*shard_, ++last_request_, Now()));
  }
  Perform(std::move(deferred));
  co_return true;
}

env::Task<ErrorCode> ShardDriver::Inspect(absl::AnyInvocable<void(const GroupShard&)> look) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  const ErrorCode error = Unavailable();
  if (error == ErrorCode::kNone) look(*shard_);
  co_return error;
}

ShardDriver::DeferredActions ShardDriver::ProcessEffects(Effects effects) {
  DeferredActions deferred;
  Queue(std::move(effects), &deferred);
  if (!appending_) deferred.batch = TakeBatch();
  if (const env::MonotonicTime next = shard_->NextDeadline(); next < armed_) {
    armed_ = next;
    deferred.timer = next;
  }
  return deferred;
}

void ShardDriver::Queue(Effects effects, DeferredActions* deferred) {
  for (Reply& reply : effects.replies) {
    const auto waiter = waiters_.find(reply.request);
    if (waiter == waiters_.end()) continue;
    deferred->answers.emplace_back(std::move(waiter->second),
                                   OperationResult{ErrorCode::kNone, std::move(reply.response)});
    waiters_.erase(waiter);
  }
  for (Write& write : effects.writes) {
    const WritePosition position = write.position;
    QueuedWrite queued{std::move(write), 0};
    queued.size = SizeOf(queued.write);
    // The write is refused here because a failed append would also fail the queued writes of all other
    // groups.
    if (const ErrorCode error = CheckWrite(queued); error != ErrorCode::kNone) {
      return Queue(shard_->OnWritesRefused(position, error, Now()), deferred);
    }
    queued_bytes_ += queued.size;
    writes_.push_back(std::move(queued));
  }
}

ErrorCode ShardDriver::CheckWrite(const QueuedWrite& queued) {
  const bool encoded = std::ranges::none_of(queued.write.records, &Record::encoding_failed);
  if (encoded && FitsIntoABatch(queued)) {
    const bool must_wait = queued.size > kLargeWriteBytes && queued_bytes_ >= kMaxQueuedBytes / 2;
    return must_wait ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kNone;
  }
  if (const env::MonotonicTime now = parts_.clock.Now(); now >= next_write_warning_) {
    next_write_warning_ = now + absl::Minutes(1);
    log::Warning(
        kModule,
        "Refused to write {} bytes to partition {} of __consumer_offsets, because {}. Only the group that "
        "made the request is affected. Further refusals are not logged for a minute.",
        queued.size, partition_.value(),
        encoded ? "they exceed max.message.bytes or segment.bytes of that topic"
                : "a value is too long for its field");
  }
  return ErrorCode::kRecordListTooLarge;
}

bool ShardDriver::FitsIntoABatch(const QueuedWrite& queued) const {
  const size_t max_batch_bytes = parts_.log.MaxBatchBytes(partition_);
  // A limit of 0 means that the partition was just removed. The append will report that.
  if (max_batch_bytes == 0 || kafka::kBatchHeaderSize + queued.size <= max_batch_bytes) return true;
  if (queued.size > std::max(2 * max_batch_bytes, kMaxCompressibleWriteBytes)) return false;
  return Encode(queued.write.records).size() <= max_batch_bytes;
}

std::string ShardDriver::Encode(const std::vector<Record>& records) const {
  const kafka::Codec codec = config_.offsets_topic_compression_codec;
  std::string batch = EncodeBatch(records, parts_.clock.WallTimeMs(), codec);
  if (codec == kafka::Codec::kNone || batch.size() <= parts_.log.MaxBatchBytes(partition_)) return batch;
  // A codec makes incompressible data larger, so the records may still fit without it.
  return EncodeBatch(records, parts_.clock.WallTimeMs());
}

void ShardDriver::ForgetQueued() {
  writes_.clear();
  queued_bytes_ = 0;
}

std::optional<ShardDriver::Batch> ShardDriver::TakeBatch() {
  appending_ = !writes_.empty();
  if (!appending_) return std::nullopt;
  Batch batch;
  batch.incarnation = incarnation_;
  std::vector<Record> records;
  size_t size = kafka::kBatchHeaderSize;
  const size_t max_batch_bytes = parts_.log.MaxBatchBytes(partition_);
  while (!writes_.empty()) {
    Write& write = writes_.front().write;
    size += writes_.front().size;
    if (!records.empty() && size > max_batch_bytes) break;
    queued_bytes_ -= writes_.front().size;
    records.insert(records.end(), std::make_move_iterator(write.records.begin()),
                   std::make_move_iterator(write.records.end()));
    batch.last = write.position;
    writes_.pop_front();
  }
  batch.bytes = Encode(records);
  return batch;
}

void ShardDriver::Perform(DeferredActions deferred) {
  for (auto& [waiter, answer] : deferred.answers) waiter->Set(std::move(answer));
  if (deferred.timer) {
    parts_.executor.Post([self = shared_from_this(), deadline = *deferred.timer] {
      const absl::Duration delay = std::max(deadline - self->parts_.clock.Now(), absl::ZeroDuration());
      self->parts_.executor.RunAfter(delay, [self, deadline] {
        if (!self->stopped_) env::Spawn(self->parts_.executor, Tick(self, deadline));
      });
    });
  }
  if (deferred.batch) {
    env::Executor* here = env::Executor::Current();
    DOHLE_CHECK(here != nullptr);
    env::Spawn(*here, Flush(shared_from_this(), *std::move(deferred.batch)));
  }
}

env::Task<void> ShardDriver::Tick(std::shared_ptr<ShardDriver> self, env::MonotonicTime deadline) {
  DeferredActions deferred;
  {
    env::LaneGuard in_lane = co_await self->lane_.Enter();
    // This timer has been replaced. If it scheduled a successor too, the number of timers would keep growing.
    if (self->armed_ != deadline) co_return;
    self->armed_ = env::MonotonicTime::Max();
    if (self->stopped_ || self->state_ != State::kActive) co_return;
    deferred = self->ProcessEffects(self->shard_->Advance(self->Now()));
  }
  self->Perform(std::move(deferred));
}

env::Task<void> ShardDriver::Flush(std::shared_ptr<ShardDriver> self, Batch batch) {
  for (std::optional<Batch> next = std::move(batch); next && !self->stopped_;) {
    const StatusOr<Offset> appended =
        co_await self->parts_.log.Append(self->partition_, std::move(next->bytes));
    DeferredActions deferred;
    {
      env::LaneGuard in_lane = co_await self->lane_.Enter();
      if (self->stopped_ || self->incarnation_ != next->incarnation) co_return;
      self->appending_ = false;
      if (appended.ok()) {
        deferred = self->ProcessEffects(self->shard_->OnWritten(next->last, *appended, self->Now()));
      } else {
        log::LimitedWarning(kModule, "Cannot append to partition {} of __consumer_offsets: {}",
                            self->partition_.value(), Message(appended.status()));
        // The queued writes depend on the state of the failed write, so they fail too.
        self->ForgetQueued();
        deferred =
            self->ProcessEffects(self->shard_->OnWriteFailed(FromAppend(appended.status()), self->Now()));
      }
      next = std::move(deferred.batch);
      deferred.batch.reset();
    }
    self->Perform(std::move(deferred));
  }
}

}  // namespace dohle::coordinator
