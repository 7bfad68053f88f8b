#include "broker/server/network/memory_budget.h"

#include <algorithm>
#include <vector>

#include "broker/server/network/eviction_policy.h"
#include "broker/server/network/limits.h"
#include "lib/base/check.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kReclaimInterval = absl::Milliseconds(100);
// Choosing victims visits every connection, so it is not repeated for every charge.
constexpr absl::Duration kMinUrgentReclaimInterval = absl::Milliseconds(2);
// For this long after an urgent request, a connection is assumed to be about to free its memory.
constexpr absl::Duration kUrgentReclaimLatency = absl::Milliseconds(50);

// All levels of usage are given in eighths of the limit.
constexpr int64_t Eighths(int64_t bytes, int64_t count) { return bytes / 8 * count; }

constexpr int64_t kAnnouncedEighths = 3;
constexpr int64_t kLargeWaitEighths = 2;
constexpr int64_t kLargeOverdraftEighths = 5;
constexpr int64_t kMediumWaitEighths = 6;
constexpr int64_t kUrgentEighths = 9;
constexpr int64_t kUrgentTargetEighths = 5;
// One address may use this many eighths of each level.
constexpr int64_t kAddressEighths = 7;
// A request that is being received holds at most this much memory besides its own buffer.
constexpr auto kMaxReadAheadBytes = static_cast<int64_t>(2 * kReadChunkBytes + kMemoryAllowanceBytes);

}  // namespace

MemoryBudget::MemoryBudget(int64_t limit_bytes, int64_t max_request_bytes)
    : limit_bytes_(limit_bytes),
      // A request that overdraws the budget must not become a victim for that reason alone.
      urgent_bytes_(
          std::max(Eighths(limit_bytes, kUrgentEighths),
                   Eighths(limit_bytes, kLargeOverdraftEighths) + max_request_bytes + limit_bytes / 16)) {
  auto& [small, medium, large] = classes_;
  small.max_request_bytes = kMaxSmallRequestBytes;
  small.wait_level_bytes = limit_bytes;
  small.overdraft_level_bytes = urgent_bytes_;
  medium.max_request_bytes = kMaxMediumRequestBytes;
  medium.wait_level_bytes = Eighths(limit_bytes, kMediumWaitEighths);
  medium.overdraft_level_bytes = limit_bytes;
  large.max_request_bytes = INT64_MAX;
  large.wait_level_bytes = Eighths(limit_bytes, kLargeWaitEighths);
  large.overdraft_level_bytes = Eighths(limit_bytes, kLargeOverdraftEighths);
}

void MemoryBudget::Join(Member& member) {
  const MutexLock lock(mutex_);
  member.id_ = ++last_id_;
  members_.emplace(member.id_, &member);
  Address& address = addresses_[member.address];
  ++address.members;
  member.address_bytes_ = &address.bytes;
  member.address_waiting_bytes_ = &address.waiting_bytes;
}

void MemoryBudget::Leave(Member& member) {
  EndRequest(member);
  const MutexLock lock(mutex_);
  Count(member, -member.bytes_.load());
  const bool was_member = members_.erase(member.id_) == 1;
  DOHLE_CHECK(was_member);
  const auto address = addresses_.find(member.address);
  if (--address->second.members == 0) {
    DOHLE_CHECK(address->second.bytes == 0 && address->second.waiting_bytes == 0);
    addresses_.erase(address);
  }
  Grant();
}

MemoryBudget::SizeClass& MemoryBudget::ClassOf(int64_t request_bytes) {
  return *std::find_if(classes_.begin(), classes_.end(), [&](const SizeClass& size_class) {
    return request_bytes <= size_class.max_request_bytes;
  });
}

bool MemoryBudget::Fits(const Member& member, int64_t bytes, int64_t level_bytes) const {
  return used_bytes() + bytes <= level_bytes &&
         member.address_bytes_->load() + bytes <= Eighths(level_bytes, kAddressEighths);
}

int64_t MemoryBudget::Count(Member& member, int64_t bytes) {
  const int64_t member_bytes = member.bytes_ += bytes;
  DOHLE_CHECK(member_bytes >= 0);
  *member.address_bytes_ += bytes;
  return used_bytes_ += bytes;
}

void MemoryBudget::Add(Member& member, int64_t bytes) {
  const int64_t used = Count(member, bytes);
  if (bytes < 0 && waiting_requests() > 0) {
    const MutexLock lock(mutex_);
    Grant();
  } else if (bytes > 0 && used > limit_bytes_) {
    const MutexLock lock(mutex_);
    StartReclaimTimer(*member.executor);
    const env::MonotonicTime now = member.executor->clock().Now();
    if (used <= urgent_bytes_ || now < next_urgent_reclaim_) return;
    next_urgent_reclaim_ = now + kMinUrgentReclaimInterval;
    Reclaim(now, true);
  }
}

bool MemoryBudget::TryAdd(Member& member, int64_t bytes, int64_t request_bytes) {
  const SizeClass& size_class = ClassOf(request_bytes);
  // Two threads may pass this check at the same time. Each then exceeds the level by at most one step.
  if (size_class.overdrawing != &member && !Fits(member, bytes, size_class.wait_level_bytes)) return false;
  Count(member, bytes);
  return true;
}

bool MemoryBudget::TryAddAhead(Member& member, int64_t bytes) {
  if (!Fits(member, bytes, Eighths(limit_bytes_, kAnnouncedEighths))) return false;
  Count(member, bytes);
  return true;
}

std::shared_ptr<env::OneShot<bool>> MemoryBudget::Enqueue(Member& member, int64_t bytes,
                                                          int64_t request_bytes, int64_t missing_bytes) {
  auto granted = std::make_shared<env::OneShot<bool>>();
  const MutexLock lock(mutex_);
  member.missing_bytes_ = missing_bytes;
  const int64_t held_bytes =
      std::min(member.bytes_.load(), request_bytes - missing_bytes + kMaxReadAheadBytes);
  *member.address_waiting_bytes_ += held_bytes;
  ClassOf(request_bytes)
      .waiters.emplace(std::pair(missing_bytes, member.id_), Waiter{&member, bytes, held_bytes, granted});
  ++waiting_requests_;
  Grant();
  if (waiting_requests() > 0) StartReclaimTimer(*member.executor);
  return granted;
}

void MemoryBudget::EndRequest(Member& member) {
  const MutexLock lock(mutex_);
  for (SizeClass& size_class : classes_) {
    if (size_class.overdrawing == &member) size_class.overdrawing = nullptr;
    const auto waiter = size_class.waiters.find(std::pair(member.missing_bytes_, member.id_));
    if (waiter == size_class.waiters.end()) continue;
    *member.address_waiting_bytes_ -= waiter->second.held_bytes;
    waiter->second.granted->Set(false);
    size_class.waiters.erase(waiter);
    --waiting_requests_;
  }
  Grant();
}

bool MemoryBudget::MayOverdraw(const Member& member, int64_t share_bytes) {
  const int64_t address_bytes = member.address_bytes_->load();
  if (address_bytes <= share_bytes || address_bytes == member.bytes_.load()) return true;
  // Complete requests and responses release their memory sooner or later, but waiting requests do not. If
  // those hold nearly all of the address's memory, one of them must continue to avoid a deadlock.
  return address_bytes - *member.address_waiting_bytes_ <= Eighths(share_bytes, 1);
}

void MemoryBudget::Grant() {
  for (SizeClass& size_class : classes_) {
    const int64_t share_bytes = Eighths(size_class.wait_level_bytes, kAddressEighths);
    for (auto next = size_class.waiters.begin(); next != size_class.waiters.end();) {
      const Waiter& waiter = next->second;
      Member& member = *waiter.member;
      if (!Fits(member, waiter.bytes, size_class.wait_level_bytes)) {
        const bool overdraft_is_free =
            size_class.overdrawing == nullptr && used_bytes() <= size_class.overdraft_level_bytes;
        if (!overdraft_is_free && used_bytes() + waiter.bytes > size_class.wait_level_bytes) break;
        if (!overdraft_is_free || !MayOverdraw(member, share_bytes)) {
          // This request waits because of its address, which must not delay the requests of other addresses.
          ++next;
          continue;
        }
        size_class.overdrawing = &member;
      }
      Count(member, waiter.bytes);
      *member.address_waiting_bytes_ -= waiter.held_bytes;
      waiter.granted->Set(true);
      next = size_class.waiters.erase(next);
      --waiting_requests_;
    }
  }
}

void MemoryBudget::StartReclaimTimer(env::Executor& executor) {
  if (std::exchange(timer_running_, true)) return;
  executor.RunAfter(kReclaimInterval, [weak = weak_from_this(), &executor] {
    if (const auto self = weak.lock()) self->OnReclaimTimer(executor);
  });
}

void MemoryBudget::OnReclaimTimer(env::Executor& executor) {
  const MutexLock lock(mutex_);
  timer_running_ = false;
  if (waiting_requests() == 0 && used_bytes() <= limit_bytes_) return;
  Reclaim(executor.clock().Now(), used_bytes() > urgent_bytes_);
  StartReclaimTimer(executor);
}

void MemoryBudget::Reclaim(env::MonotonicTime now, bool urgent) {
  const auto& [small, medium, large] = classes_;
  const bool only_large_requests_wait =
      small.waiters.empty() && medium.waiters.empty() && used_bytes() <= limit_bytes_;
  absl::Duration grace = only_large_requests_wait ? kLargeRequestStallGrace : kStallGrace;
  int64_t needed_bytes = limit_bytes_ / 2;
  if (urgent) {
    grace = absl::ZeroDuration();
    needed_bytes = used_bytes() - Eighths(limit_bytes_, kUrgentTargetEighths);
  }

  std::vector<Member*> candidates;
  std::vector<MemoryHolder> holders;
  for (const auto& [id, member] : members_) {
    MemoryHolder holder;
    holder.bytes = member->bytes_.load();
    if (holder.bytes == 0) continue;
    const env::MonotonicTime stalled_since = member->stalled_since.load(std::memory_order_relaxed);
    if (stalled_since < now) holder.stalled_for = now - stalled_since;
    // A connection that cannot free its memory must not be chosen again and again instead of others.
    if (member->last_reclaim_at_ &&
        now - *member->last_reclaim_at_ < (urgent ? kUrgentReclaimLatency : kStallGrace)) {
      holder.stalled_for = -absl::InfiniteDuration();
      if (urgent) needed_bytes -= holder.bytes;
    }
    for (const SizeClass& size_class : classes_) {
      if (!urgent && size_class.overdrawing == member) holder.blocks_others = !size_class.waiters.empty();
    }
    candidates.push_back(member);
    holders.push_back(holder);
  }
  for (const size_t index : ChooseMemoryVictims(holders, needed_bytes, grace)) {
    Member& victim = *candidates[index];
    victim.last_reclaim_at_ = now;
    victim.executor->Post([reclaim = victim.reclaim, urgent] { reclaim(urgent); });
  }
}

}  // namespace dohle::server
