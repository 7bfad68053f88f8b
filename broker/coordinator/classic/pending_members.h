// PendingMembers holds the member IDs that a group has handed out with MEMBER_ID_REQUIRED, until their
// clients join with them (KIP-394). Each ID has a timer. The class is not thread-safe.
#pragma once

#include <map>
#include "broker/coordinator/state/timer_queue.h"
#include "lib/base/string_map.h"

namespace dohle::coordinator {

// Estimates the memory of a pending member from the lengths of the IDs.
size_t PendingMemberBytes(size_t group_id_size, size_t member_id_size);

class PendingMembers {
 public:
  // `group_id` must outlive this object.
  explicit PendingMembers(std::string_view group_id) : group_id_(group_id) {}

  bool contains(std::string_view id) const { return by_id_.contains(id); }
  size_t bytes() const { return bytes_; }
  // Returns the IDs by their timers, which orders them from the oldest to the newest.
  const std::map<TimerId, std::string>& by_timer() const { return by_timer_; }

  // Adds the new `id`, and evicts the oldest one if there are kMaxPendingMembers already.
  void Add(TimerQueue& timers, std::string id, env::MonotonicTime deadline);
  // Removes `id` and cancels its timer. Does nothing if `id` is not pending.
  void Remove(TimerQueue& timers, std::string_view id);
  // Removes the oldest IDs other than `spared_id` until at least `bytes` are freed. A client whose ID is
  // removed receives UNKNOWN_MEMBER_ID and joins again.
  void Evict(TimerQueue& timers, size_t bytes, std::string_view spared_id = "");

 private:
  const std::string_view group_id_;
  StringMap<TimerId> by_id_;
  std::map<TimerId, std::string> by_timer_;
  size_t bytes_ = 0;
};

}  // namespace dohle::coordinator
