#include "broker/coordinator/classic/pending_members.h"

#include "broker/coordinator/state/group_limits.h"
#include "broker/coordinator/state/shrink_table.h"
#include "lib/base/check.h"

namespace dohle::coordinator {

size_t PendingMemberBytes(size_t group_id_size, size_t member_id_size) {
  return 512 + group_id_size + 3 * member_id_size;
}

void PendingMembers::Add(TimerQueue& timers, std::string id, env::MonotonicTime deadline) {
  if (by_id_.size() >= kMaxPendingMembers) Evict(timers, 1);
  bytes_ += PendingMemberBytes(group_id_.size(), id.size());
  const TimerId timer = timers.Schedule(deadline, {std::string(group_id_), id});
  by_timer_.emplace(timer, id);
  by_id_.emplace(std::move(id), timer);
  DOHLE_CHECK(by_id_.size() == by_timer_.size() && by_id_.size() <= kMaxPendingMembers);
}

void PendingMembers::Remove(TimerQueue& timers, std::string_view id) {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return;
  DOHLE_CHECK(bytes_ >= PendingMemberBytes(group_id_.size(), id.size()));
  bytes_ -= PendingMemberBytes(group_id_.size(), id.size());
  timers.Cancel(found->second);
  by_timer_.erase(found->second);
  by_id_.erase(found);
  ShrinkIfSparse(by_id_);
}

void PendingMembers::Evict(TimerQueue& timers, size_t bytes, std::string_view spared_id) {
  const size_t bytes_before = bytes_;
  for (auto oldest = by_timer_.begin(); oldest != by_timer_.end() && bytes_before - bytes_ < bytes;) {
    const std::string id = (oldest++)->second;
    if (id != spared_id) Remove(timers, id);
  }
}

}  // namespace dohle::coordinator
