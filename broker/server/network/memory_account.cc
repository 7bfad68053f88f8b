#include "broker/server/network/memory_account.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/server/network/limits.h"
#include "lib/base/check.h"

namespace dohle::server {

MemoryAccount::MemoryAccount(std::shared_ptr<MemoryBudget> budget, std::string address,
                             env::Executor& executor)
    : budget_(std::move(budget)) {
  member_.address = std::move(address);
  member_.executor = &executor;
  budget_->Join(member_);
}

MemoryAccount::~MemoryAccount() { budget_->Leave(member_); }

void MemoryAccount::MoveTo(std::shared_ptr<MemoryBudget> budget) {
  DOHLE_CHECK(!waits_for_memory_);
  budget_->Leave(member_);
  budget_ = std::move(budget);
  budget_->Join(member_);
  charged_bytes_ = 0;
  UpdateCharge();
}

int64_t MemoryAccount::ChargeIncrease(size_t bytes) const {
  const size_t steps = (used_bytes_ + bytes + kMemoryAllowanceBytes - 1) / kMemoryAllowanceBytes;
  return static_cast<int64_t>(steps <= 1 ? 0 : steps * kMemoryAllowanceBytes) - charged_bytes_;
}

void MemoryAccount::UpdateCharge() {
  const int64_t increase = ChargeIncrease(0);
  if (increase == 0) return;
  charged_bytes_ += increase;
  budget_->Add(member_, increase);
}

void MemoryAccount::Charge(size_t bytes) {
  used_bytes_ += bytes;
  UpdateCharge();
}

void MemoryAccount::Release(size_t bytes) {
  DOHLE_CHECK(bytes <= used_bytes_);
  used_bytes_ -= bytes;
  UpdateCharge();
}

bool MemoryAccount::TryChargeAhead(size_t bytes) {
  const int64_t increase = ChargeIncrease(bytes);
  if (increase > 0 && !budget_->TryAddAhead(member_, increase)) return false;
  used_bytes_ += bytes;
  charged_bytes_ += increase;
  return true;
}

env::Task<bool> MemoryAccount::ChargeForRequest(size_t bytes, size_t request_bytes, size_t missing_bytes) {
  DOHLE_CHECK(bytes <= missing_bytes && missing_bytes <= request_bytes);
  const int64_t increase = ChargeIncrease(bytes);
  if (increase > 0 && !budget_->TryAdd(member_, increase, static_cast<int64_t>(request_bytes))) {
    // The time that the request waits for memory must not count as a stall of the client.
    EndWait(Wait::kInput);
    request_has_waited_ = waits_for_memory_ = true;
    const auto signal = budget_->Enqueue(member_, increase, static_cast<int64_t>(request_bytes),
                                         static_cast<int64_t>(missing_bytes));
    const std::optional<bool> granted = co_await signal->WaitForever();
    waits_for_memory_ = false;
    if (!granted.value_or(false)) co_return false;
  }
  charged_bytes_ += increase;
  // Earlier requests may have changed the usage during the wait, so the charge is computed again.
  Charge(bytes);
  co_return true;
}

void MemoryAccount::EndRequest() {
  EndWait(Wait::kInput);
  if (std::exchange(request_has_waited_, false)) budget_->EndRequest(member_);
}

void MemoryAccount::BeginWait(Wait wait) {
  if (waits_[static_cast<size_t>(wait)].start != env::MonotonicTime::Max()) return;
  SetWaitStart(wait, member_.executor->clock().Now());
}

void MemoryAccount::SetWaitStart(Wait wait, env::MonotonicTime start) {
  WaitState& state = waits_[static_cast<size_t>(wait)];
  state.progress_bytes = 0;
  if (std::exchange(state.start, start) == start) return;
  member_.stalled_since.store(std::min({waits_[0].start, waits_[1].start, waits_[2].start}),
                              std::memory_order_relaxed);
}

void MemoryAccount::AddProgress(Wait wait, size_t bytes) {
  WaitState& state = waits_[static_cast<size_t>(wait)];
  if (state.start == env::MonotonicTime::Max()) return;
  state.progress_bytes += bytes;
  if (state.progress_bytes < std::max(kMinProgressBytes, used_bytes_ / kProgressStepsPerBuffer)) return;
  SetWaitStart(wait, member_.executor->clock().Now());
}

absl::Duration MemoryAccount::StalledFor(Wait wait, env::MonotonicTime now) const {
  const env::MonotonicTime start = waits_[static_cast<size_t>(wait)].start;
  return start < now ? now - start : absl::ZeroDuration();
}

}  // namespace dohle::server
