// The memory that one connection holds, and the progress that the connection makes.
//
// The account charges its usage to a MemoryBudget in steps of kMemoryAllowanceBytes. Usage up to that amount
// is not charged at all. Small requests such as heartbeats therefore never wait for memory, and they touch no
// state that is shared between threads. Higher usage is charged in full.
//
// All functions must be called on the connection's executor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "broker/server/network/memory_budget.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::server {

class MemoryAccount {
 public:
  // The events for which a connection can wait while it holds memory.
  enum class Wait {
    kInput,    // The client has not yet sent the rest of a request.
    kOutput,   // The client has not yet read a response.
    kHandler,  // The oldest request has not been answered yet.
  };

  MemoryAccount(std::shared_ptr<MemoryBudget> budget, std::string address, env::Executor& executor);
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;
  ~MemoryAccount();

  // Sets the function that MemoryBudget::Member::reclaim describes. Must be called before any charge.
  void OnReclaim(std::function<void(bool urgent)> reclaim) { member_.reclaim = std::move(reclaim); }

  // Transfers the account to another budget. No request may be partly received at that time. The function
  // aborts if ChargeForRequest() is waiting.
  void MoveTo(std::shared_ptr<MemoryBudget> budget);

  // Charges memory that has already been allocated. The charge cannot fail.
  void Charge(size_t bytes);
  // Releases memory that was charged before. Aborts if `bytes` exceeds used_bytes().
  void Release(size_t bytes);
  // Charges a positive number of bytes, or releases a negative one.
  void Adjust(int64_t bytes) {
    bytes >= 0 ? Charge(static_cast<size_t>(bytes)) : Release(static_cast<size_t>(-bytes));
  }

  // Tries to charge the whole buffer of a request at once, possibly before its bytes have arrived. The
  // function never waits. It succeeds if the bytes fit into the allowance or into the current charge. It also
  // succeeds if the budget's usage stays within 3/8 of its limit, and the connections from this client
  // address together stay within 7/8 of that amount. Otherwise it charges nothing and returns false, and the
  // caller grows the buffer in steps with ChargeForRequest().
  bool TryChargeAhead(size_t bytes);

  // Charges `bytes` by which the buffer of a request is about to grow, and waits if memory is short.
  // `request_bytes` is the size of the whole request. `missing_bytes` is that size minus the current size of
  // the buffer, so it includes `bytes`. Returns false and charges nothing if EndRequest() is called during
  // the wait.
  env::Task<bool> ChargeForRequest(size_t bytes, size_t request_bytes, size_t missing_bytes);

  // Reports that the request that was being received is complete or abandoned.
  void EndRequest();

  // Starts a wait, unless it has already been started.
  void BeginWait(Wait wait);
  // Sets the start of a wait. MonotonicTime::Max() ends the wait.
  void SetWaitStart(Wait wait, env::MonotonicTime start);
  void EndWait(Wait wait) { SetWaitStart(wait, env::MonotonicTime::Max()); }
  // Reports transferred bytes. The wait starts again when they add up to a significant amount, which grows
  // with the memory that the connection holds. A trickle therefore counts as a stall.
  void AddProgress(Wait wait, size_t bytes);
  // Returns the time since the wait started, or zero if the connection is not waiting.
  absl::Duration StalledFor(Wait wait, env::MonotonicTime now) const;

  std::shared_ptr<const MemoryBudget> budget() const { return budget_; }
  size_t used_bytes() const { return used_bytes_; }
  bool waits_for_memory() const { return waits_for_memory_; }
  // Returns whether the budget is above its limit.
  bool memory_is_short() const { return budget_->used_bytes() > budget_->limit_bytes(); }
  // Returns whether the connection must be closed instead of keeping a response or a decoded request while it
  // waits. This is the case if MemoryBudget::exhausted() is true and the connection holds more than
  // kMemoryAllowanceBytes. A response that can be sent at once is still allowed.
  bool must_not_keep_memory() const { return charged_bytes_ > 0 && budget_->exhausted(); }

 private:
  struct WaitState {
    env::MonotonicTime start = env::MonotonicTime::Max();
    size_t progress_bytes = 0;
  };

  // Returns by how much the charge to the budget grows if the usage grows by `bytes`.
  int64_t ChargeIncrease(size_t bytes) const;
  void UpdateCharge();

  std::shared_ptr<MemoryBudget> budget_;
  MemoryBudget::Member member_;
  size_t used_bytes_ = 0;
  int64_t charged_bytes_ = 0;
  bool request_has_waited_ = false;
  bool waits_for_memory_ = false;
  std::array<WaitState, 3> waits_;
};

}  // namespace dohle::server
