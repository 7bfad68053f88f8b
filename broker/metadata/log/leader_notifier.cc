#include "broker/metadata/log/leader_notifier.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::metadata {

void LeaderNotifier::Notify(QuorumLeader leader) {
  const std::shared_ptr<const QuorumLeader> previous = Current();
  DOHLE_CHECK(leader.epoch >= previous->epoch);
  if (leader == *previous) return;
  current_.Set(std::make_shared<const QuorumLeader>(leader));
  pending_.push_back(std::move(leader));
  if (!std::exchange(notifying_, true)) env::Spawn(*executor_, NotifyLoop(tasks_.Take()));
}

env::Task<void> LeaderNotifier::NotifyLoop(env::RunningTasks::Hold) {
  for (;;) {
    QuorumLeader leader;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      DOHLE_CHECK(notifying_);
      if (pending_.empty()) {
        notifying_ = false;
        if (notified_ != nullptr) notified_->Set(true);
        co_return;
      }
      leader = std::move(pending_.front());
      pending_.pop_front();
    }
    for (QuorumListener* listener : listeners_) co_await listener->OnLeaderChange(leader);
  }
}

env::Task<void> LeaderNotifier::WaitUntilNotified() {
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CHECK(notifying_ || pending_.empty());
    if (!notifying_) co_return;
    notified_ = std::make_shared<env::OneShot<bool>>();
  }
  (void)co_await notified_->WaitForever();
}

}  // namespace dohle::metadata
