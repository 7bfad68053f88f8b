// The memory that a group of connections shares for requests, long polls and responses. Connections use the
// budget through their MemoryAccount. docs/robustness.md describes the policy for administrators.
//
// The budget reacts to a shortage in four steps:
//  1. A request that is being received waits before its buffer grows. Large requests wait at a lower level of
//     usage than small ones. The connections from one client address may together use 7/8 of each level,
//     which is the share of that address. The waiting request with the fewest missing bytes continues first.
//  2. One request of each size class may overdraw the budget until it is complete. Partly received requests
//     therefore cannot deadlock each other. An address that is above its share normally gets no overdraft,
//     because its complete requests and its responses will release memory. It does get the overdraft if the
//     waiting connection holds all of the address's memory, or if waiting requests hold nearly all of it.
//  3. While requests wait, the connections that hold much memory and make no progress are asked to free it.
//  4. Responses do not wait for memory, so they can exceed the limit. Well above the limit,
//     connections are asked to free memory without a grace period, and finally exhausted() becomes true.
//
// The class is thread-safe and must be owned by a shared_ptr. Charging and releasing take no lock unless
// memory is short.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/one_shot.h"

namespace dohle::server {

class MemoryBudget : public std::enable_shared_from_this<MemoryBudget> {
 public:
  // The budget's view of one connection.
  class Member {
   public:
    // These fields are set before Join() and do not change afterwards.
    std::string address;
    env::Executor* executor = nullptr;
    // Runs on `executor` to ask the connection to free its memory, possibly after Leave(). If `urgent` is
    // false, the connection is only expected to do so if it is still stalled.
    std::function<void(bool urgent)> reclaim;

    // The connection sets this to the time of its last progress, or to Max() if it is not waiting.
    std::atomic<env::MonotonicTime> stalled_since{env::MonotonicTime::Max()};

   private:
    friend class MemoryBudget;

    std::atomic<int64_t> bytes_{0};
    std::atomic<int64_t>* address_bytes_ = nullptr;
    // The budget's mutex guards the remaining fields.
    int64_t* address_waiting_bytes_ = nullptr;
    uint64_t id_ = 0;
    std::optional<env::MonotonicTime> last_reclaim_at_;
    int64_t missing_bytes_ = 0;  // A part of the member's key in `waiters` while it waits.
  };

  // `max_request_bytes` is the size of the largest request that must be able to complete.
  MemoryBudget(int64_t limit_bytes, int64_t max_request_bytes);

  // A member must stay at the same address from Join() until Leave(). Leave() releases all of its bytes. The
  // functions that take a member must be called on that member's executor.
  void Join(Member& member);
  void Leave(Member& member);

  // Charges `bytes` unconditionally, or releases them if the number is negative. Aborts if the member
  // releases more than it holds.
  void Add(Member& member, int64_t bytes);

  // Charges `bytes` of a request of `request_bytes` if they fit, and returns whether it did.
  bool TryAdd(Member& member, int64_t bytes, int64_t request_bytes);

  // Like TryAdd(), but for bytes that have only been announced. It succeeds only while memory is plentiful.
  bool TryAddAhead(Member& member, int64_t bytes);

  // Queues the member for `bytes` of a request of `request_bytes`, of which `missing_bytes` have no buffer
  // yet. The result becomes true when the bytes have been charged, and false after EndRequest(). A member
  // may have only one waiting request.
  std::shared_ptr<env::OneShot<bool>> Enqueue(Member& member, int64_t bytes, int64_t request_bytes,
                                              int64_t missing_bytes);

  // Reports that a request for which Enqueue() was called is complete or abandoned.
  void EndRequest(Member& member);

  int64_t limit_bytes() const { return limit_bytes_; }
  int64_t used_bytes() const { return used_bytes_.load(); }
  int64_t waiting_requests() const { return waiting_requests_.load(); }
  // Returns whether usage is so far above the limit that connections must not keep any more memory.
  bool exhausted() const { return used_bytes() > urgent_bytes_ + limit_bytes_ / 8; }

 private:
  struct Waiter {
    Member* member;
    int64_t bytes;
    int64_t held_bytes;  // The member already holds this much memory for the waiting request.
    std::shared_ptr<env::OneShot<bool>> granted;
  };
  struct SizeClass {
    int64_t max_request_bytes = 0;
    int64_t wait_level_bytes = 0;       // Requests wait if usage would exceed this level.
    int64_t overdraft_level_bytes = 0;  // No request may start to overdraw above this level.
    std::atomic<Member*> overdrawing{nullptr};
    std::map<std::pair<int64_t, uint64_t>, Waiter> waiters;  // The key is the missing bytes and the id.
  };
  struct Address {
    std::atomic<int64_t> bytes{0};
    int64_t waiting_bytes = 0;  // The sum of `held_bytes` of the address's waiters.
    int64_t members = 0;
  };

  SizeClass& ClassOf(int64_t request_bytes);
  bool Fits(const Member& member, int64_t bytes, int64_t level_bytes) const;
  int64_t Count(Member& member, int64_t bytes);
  void OnReclaimTimer(env::Executor& executor);

  // These functions require the mutex.
  static bool MayOverdraw(const Member& member, int64_t share_bytes);
  void Grant() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StartReclaimTimer(env::Executor& executor) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Reclaim(env::MonotonicTime now, bool urgent) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int64_t limit_bytes_;
  const int64_t urgent_bytes_;
  std::atomic<int64_t> used_bytes_{0};
  std::atomic<int64_t> waiting_requests_{0};

  Mutex mutex_;
  std::array<SizeClass, 3> classes_;  // The class of the smallest requests comes first.
  std::map<uint64_t, Member*> members_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Address> addresses_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  bool timer_running_ ABSL_GUARDED_BY(mutex_) = false;
  env::MonotonicTime next_urgent_reclaim_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
