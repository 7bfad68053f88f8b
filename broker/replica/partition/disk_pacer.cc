#include "broker/replica/partition/disk_pacer.h"

#include <algorithm>
#include <cmath>

#include "lib/env/sleep.h"

namespace dohle::replica {
namespace {

constexpr uint64_t kMaxTurnBytes = 1 << 20;
constexpr int kAppendThreads = 4;
// A writer whose backlog has just reached its limit may append PacingLimits::step_bytes in this time. By
// default, that is about 1 GB/s.
constexpr double kSecondsPerStep = 64e-6;
// The permitted append rate halves each time that the backlog exceeds its limit by another tenth.
constexpr double kHalvingsPerLimit = 10;
constexpr double kMinPauseSeconds = 0.001;  // The timers of an event loop are no finer.
// Background writers can pause for longer. A broker that catches up can receive a full fetch response from
// each of many leaders after every pause, so a shorter pause would not limit their total rate.
constexpr absl::Duration kMaxBackgroundPause = absl::Seconds(10);
constexpr int kPauseToBacklogAgeRatio = 4;
constexpr absl::Duration kLongestBurst = absl::Seconds(10);
// By default, Linux starts to block writers when 15 % of the available memory is dirty.
constexpr uint64_t kMemoryPerDirtyByte = 16;
constexpr uint64_t kTurnsPerBackgroundTurn = 4;
// If an append takes kSlowAppend, all appends in the directory run on I/O threads instead of event loops for
// the next kSlowDiskPeriod.
constexpr absl::Duration kSlowAppend = absl::Milliseconds(20);
constexpr absl::Duration kSlowDiskPeriod = absl::Seconds(1);

double RatioOf(uint64_t part, uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(whole);
}

}  // namespace

PacingLimits::PacingLimits(uint64_t dirty_bytes, uint64_t memory_bytes)
    : directory_bytes(dirty_bytes),
      writer_bytes(dirty_bytes / 8),
      window_bytes(dirty_bytes / 32),
      turn_bytes(std::min(dirty_bytes / 128, kMaxTurnBytes)),
      burst_bytes(std::max(memory_bytes / kMemoryPerDirtyByte, dirty_bytes) - dirty_bytes),
      step_bytes(turn_bytes / 16) {
  DOHLE_CHECK(step_bytes > 0);
  if (burst_bytes / 8 >= dirty_bytes) burst_bytes = 8 * dirty_bytes;
}

uint64_t PacingLimits::AbsorbedBytes(uint64_t written_bytes, absl::Duration busy_for) const {
  // With the square, the writers keep at least two thirds of the disk's speed while the backlog shrinks again.
  const double remaining = std::max(0.0, 1 - absl::FDivDuration(busy_for, kLongestBurst));
  return static_cast<uint64_t>(
      std::min(static_cast<double>(written_bytes) * remaining * remaining, static_cast<double>(burst_bytes)));
}

absl::Duration PacingLimits::Pause(uint64_t bytes, uint64_t own_bytes, uint64_t all_bytes, size_t writers,
                                   absl::Duration longest) const {
  double load = RatioOf(own_bytes, writer_bytes);
  // The directory's limit applies only to writers with a large backlog. The writers below this threshold
  // together use at most half of that limit, so they need not pause for it.
  if (own_bytes >= directory_bytes / 2 / std::max<size_t>(writers, 1))
    load = std::max(load, RatioOf(all_bytes, directory_bytes));
  if (load < 1) return absl::ZeroDuration();
  const double seconds = RatioOf(bytes, step_bytes) * kSecondsPerStep *
                         std::exp2(std::min(kHalvingsPerLimit * (load - 1), 64.0));
  return seconds < kMinPauseSeconds ? absl::ZeroDuration() : std::min(absl::Seconds(seconds), longest);
}

struct DiskPacer::Account {
  uint64_t backlog_bytes() const { return queued_bytes + in_flight_bytes; }
  uint64_t weight() const { return priority == WritePriority::kInSyncFollower ? 2 : 1; }

  std::vector<Range> queued;
  uint64_t queued_bytes = 0;
  uint64_t in_flight_bytes = 0;
  WritePriority priority = WritePriority::kBackground;
  bool has_turn = false;  // True while the account is among the turns of its queue.
  // True if the writer has flushed or ended while it was waiting for a turn. The rest of its backlog is then
  // written back even if it is small, because nothing else may remove it.
  bool drains = false;
  // True while its records are queued for write-back or being written. An append to the file may then block.
  std::atomic<bool> active{false};
  env::MonotonicTime active_since;
};

DiskPacer::DiskPacer(const std::string& path, PacingLimits limits, env::BlockingPool& pool,
                     const env::Clock& clock, OnFailure on_failure)
    : limits_(limits),
      clock_(clock),
      light_pool_(pool.Dedicated("light appends to " + path, kAppendThreads)),
      heavy_pool_(pool.Dedicated("heavy appends to " + path, kAppendThreads)),
      pump_pool_(pool.Dedicated("write-back of " + path, 1)),
      on_failure_(std::move(on_failure)) {}

void DiskPacer::Stop() {
  const MutexLock lock(mutex_);
  stopped_ = true;
}

uint64_t DiskPacer::backlog_bytes() const {
  const MutexLock lock(mutex_);
  return foreground_.backlog_bytes + background_.backlog_bytes;
}

absl::Duration DiskPacer::busy_time() const {
  const MutexLock lock(mutex_);
  return busy_time_;
}

DiskPacer::Queue& DiskPacer::QueueOf(const Account& account) {
  return account.priority == WritePriority::kBackground ? background_ : foreground_;
}

// Returns true if the account has queued enough bytes for a turn. Small writes are expensive for a disk, so a
// smaller backlog is left to the next flush, unless the whole queue has reached three quarters of its limit.
bool DiskPacer::IsDue(const Account& account) {
  return account.queued_bytes >= limits_.turn_bytes ||
         (account.queued_bytes > 0 && QueueOf(account).backlog_bytes >= limits_.directory_bytes / 4 * 3);
}

void DiskPacer::SetPriority(const std::shared_ptr<Account>& account, WritePriority priority) {
  Queue& from = QueueOf(*account);
  account->priority = priority;
  Queue& to = QueueOf(*account);
  if (&from == &to) return;
  DOHLE_CHECK(from.backlog_bytes >= account->backlog_bytes());
  from.backlog_bytes -= account->backlog_bytes();
  to.backlog_bytes += account->backlog_bytes();
  if (!account->has_turn) return;
  std::erase(from.turns, account);
  to.turns.push_back(account);
}

absl::Duration DiskPacer::Add(const std::shared_ptr<Account>& account, Range range, uint64_t bytes,
                              WritePriority priority) {
  DOHLE_CHECK(range.length > 0);
  MutexLock lock(mutex_);
  if (stopped_) return absl::ZeroDuration();
  SetPriority(account, priority);
  Queue& queue = QueueOf(*account);
  account->drains = false;
  account->queued_bytes += range.length;
  queue.backlog_bytes += range.length;
  Range* last = account->queued.empty() ? nullptr : &account->queued.back();
  if (last != nullptr && last->position + last->length == range.position &&
      !last->file.owner_before(range.file) && !range.file.owner_before(last->file)) {
    last->length += range.length;
  } else {
    account->queued.push_back(std::move(range));
  }
  if (!IsDue(*account)) return absl::ZeroDuration();
  if (!std::exchange(account->has_turn, true)) queue.turns.push_back(account);
  if (!account->active.exchange(true)) account->active_since = clock_.Now();
  if (account->backlog_bytes() > limits_.window_bytes || queue.backlog_bytes > limits_.directory_bytes)
    saturated_ = true;
  absl::Duration longest = &queue == &background_ ? kMaxBackgroundPause : kMaxForegroundPause;
  // A few large appends exceed the writer's limit even on an idle disk. If a follower took the longest pause
  // after each large response, it would never catch up. The pause after a large append is therefore limited
  // to a multiple of the time for which the writer's backlog has existed.
  if (bytes > limits_.window_bytes &&
      queue.backlog_bytes - account->backlog_bytes() < limits_.directory_bytes)
    longest = std::min(longest, kPauseToBacklogAgeRatio * (clock_.Now() - account->active_since));
  const bool starts = !std::exchange(pumping_, true);
  if (starts) {
    pumping_since_ = clock_.Now();
    pumped_bytes_ = 0;
  }
  // Each writer's backlog belongs to the burst in the same proportion.
  const uint64_t absorbed =
      &queue == &foreground_ ? limits_.AbsorbedBytes(pumped_bytes_, clock_.Now() - pumping_since_) : 0;
  const double share = std::max(0.0, 1 - RatioOf(absorbed, queue.backlog_bytes));
  const auto counted = [&](uint64_t backlog) {
    return static_cast<uint64_t>(static_cast<double>(backlog) * share) / account->weight();
  };
  const absl::Duration pause = limits_.Pause(bytes, counted(account->backlog_bytes()),
                                             counted(queue.backlog_bytes), queue.turns.size(), longest);
  if (pause > absl::ZeroDuration() && &queue == &foreground_)
    paused_until_ = std::max(paused_until_, clock_.Now() + pause);
  lock.Unlock();
  if (starts) pump_pool_.Submit([self = shared_from_this()] { self->Pump(); });
  return pause;
}

void DiskPacer::Forget(Account& account) {
  const MutexLock lock(mutex_);
  account.drains = account.has_turn;
  if (account.has_turn) return;
  DOHLE_CHECK(QueueOf(account).backlog_bytes >= account.queued_bytes);
  QueueOf(account).backlog_bytes -= std::exchange(account.queued_bytes, 0);
  account.queued.clear();
}

std::optional<DiskPacer::InFlight> DiskPacer::TakeTurn() {
  const MutexLock lock(mutex_);
  if (in_flight_bytes_ >= limits_.window_bytes) return std::nullopt;
  const bool background_is_next = taken_turns_ % kTurnsPerBackgroundTurn == 0 && !background_.turns.empty();
  auto& turns = background_is_next || foreground_.turns.empty() ? background_.turns : foreground_.turns;
  if (turns.empty()) return std::nullopt;
  ++taken_turns_;
  const std::shared_ptr<Account> account = std::move(turns.front());
  turns.pop_front();
  DOHLE_CHECK(account->has_turn && !account->queued.empty());
  Range& first = account->queued.front();
  Range taken{first.file, first.position, std::min(first.length, limits_.turn_bytes * account->weight())};
  first.position += taken.length;
  first.length -= taken.length;
  if (first.length == 0) account->queued.erase(account->queued.begin());
  account->queued_bytes -= taken.length;
  account->in_flight_bytes += taken.length;
  in_flight_bytes_ += taken.length;
  account->has_turn = IsDue(*account) || (account->drains && account->queued_bytes > 0);
  if (account->has_turn) turns.push_back(account);
  return InFlight{account, std::move(taken)};
}

void DiskPacer::WriteBack(const Range& range, bool wait) {
  const std::shared_ptr<env::File> file = range.file.lock();
  const Status written = file == nullptr ? OkStatus() : file->WriteBack(range.position, range.length, wait);
  if (written.ok()) return;
  // A failed write-back counts as a device failure, because the kernel may have dropped the dirty pages, as
  // it does after a failed sync.
  const MutexLock lock(mutex_);
  if (!stopped_) on_failure_(env::MarkDeviceFailure(DataLossError("{}", Message(written))));
}

void DiskPacer::Pump() {
  const env::MonotonicTime began = std::min(step_began_, clock_.Now());
  while (std::optional<InFlight> next = TakeTurn()) {
    WriteBack(next->range, /*wait=*/false);
    window_.push_back(*std::move(next));
  }
  DOHLE_CHECK(!window_.empty());
  const InFlight oldest = std::move(window_.front());
  window_.pop_front();
  WriteBack(oldest.range, /*wait=*/true);
  step_began_ = clock_.Now();

  MutexLock lock(mutex_);
  Account& account = *oldest.account;
  DOHLE_CHECK(pumping_ && account.in_flight_bytes >= oldest.range.length);
  if (&QueueOf(account) == &foreground_ || began < paused_until_) busy_time_ += step_began_ - began;
  account.in_flight_bytes -= oldest.range.length;
  in_flight_bytes_ -= oldest.range.length;
  pumped_bytes_ += oldest.range.length;
  QueueOf(account).backlog_bytes -= oldest.range.length;
  account.active = account.has_turn || account.in_flight_bytes > 0;
  pumping_ = !stopped_ && (in_flight_bytes_ > 0 || !foreground_.turns.empty() || !background_.turns.empty());
  if (!pumping_) {
    saturated_ = false;
    step_began_ = env::MonotonicTime::Max();
    return;
  }
  lock.Unlock();
  // Each range is a job of its own, so that the pool can stop, and so that a simulated disk takes time for it.
  pump_pool_.Submit([self = shared_from_this()] { self->Pump(); });
}

env::BlockingPool& PacedWriter::append_pool() const {
  DOHLE_CHECK(pacer_ != nullptr);
  const bool heavy = account_ != nullptr && account_->active.load(std::memory_order_relaxed);
  return heavy ? pacer_->heavy_pool_ : pacer_->light_pool_;
}

void PacedWriter::MoveTo(std::shared_ptr<DiskPacer> pacer) {
  if (account_ != nullptr) pacer_->Forget(*std::exchange(account_, nullptr));
  pacer_ = std::move(pacer);
}

absl::Duration PacedWriter::OnAppend(storage::Segment* segment, WritePriority priority) {
  if (segment == nullptr || pacer_ == nullptr) return absl::ZeroDuration();
  const uint64_t bytes = segment->TakeAppendedBytes();
  // Only whole multiples of `step_bytes` are written back. The tail of the segment stays dirty, because the
  // next append could have to wait if its page were being written back.
  const uint64_t step = pacer_->limits_.step_bytes;
  const uint64_t end = segment->size() / step * step;
  if (segment->size() - bytes >= end || !segment->is_open()) return absl::ZeroDuration();
  const uint64_t position = (segment->size() - bytes) / step * step;
  // The write-back uses the same file descriptor as the next flush, so that a write error also fails that
  // flush.
  const StatusOr<std::shared_ptr<env::File>> file = segment->FileToRead();
  DOHLE_CHECK(file.ok());
  if (account_ == nullptr) account_ = std::make_shared<DiskPacer::Account>();
  return pacer_->Add(account_, {*file, position, end - position}, bytes, priority);
}

env::Task<void> PacedWriter::Pace(storage::Segment* segment) {
  const absl::Duration pause = OnAppend(segment, WritePriority::kBackground);
  if (pause > absl::ZeroDuration()) co_await env::Sleep(pause);
}

void PacedWriter::OnFlush() {
  if (account_ != nullptr) pacer_->Forget(*account_);
}

bool PacedWriter::IsDiskBusy(env::MonotonicTime now) const {
  if (pacer_ == nullptr) return false;
  return pacer_->saturated_.load(std::memory_order_relaxed) ||
         now < pacer_->slow_until_.load(std::memory_order_relaxed) ||
         (account_ != nullptr && account_->active.load(std::memory_order_relaxed));
}

void PacedWriter::EndAppend(env::MonotonicTime began) const {
  if (pacer_ == nullptr) return;
  const env::MonotonicTime now = pacer_->clock_.Now();
  if (now - began >= kSlowAppend) pacer_->slow_until_ = now + kSlowDiskPeriod;
}

}  // namespace dohle::replica
