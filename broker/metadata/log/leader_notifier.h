// LeaderNotifier delivers the changes of the quorum's leader to the QuorumListeners, once each and in order.
// The listeners run in a background task outside the lane, so they cannot delay the quorum.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "broker/metadata/metadata_log.h"
#include "lib/env/lane.h"
#include "lib/env/running_tasks.h"

namespace dohle::metadata {

class LeaderNotifier {
 public:
  // `lane` guards the state of this object. The background task runs on `executor` and is counted in `tasks`.
  // All arguments must outlive this object.
  LeaderNotifier(env::Lane& lane, env::Executor* executor, env::RunningTasks& tasks)
      : lane_(lane), executor_(executor), tasks_(tasks) {}

  // Must be called before the first change. `listener` must outlive this object.
  void AddListener(QuorumListener* listener) { listeners_.push_back(listener); }
  // Makes `leader` the current leader and notifies the listeners, unless nothing has changed. Its epoch must
  // not be older than the previous one. It must be called inside the lane.
  void Notify(QuorumLeader leader);
  // Waits until the listeners have processed all changes. Only one caller may wait, outside the lane.
  env::Task<void> WaitUntilNotified();
  // Returns the current leader. It may be called from any thread.
  std::shared_ptr<const QuorumLeader> Current() const { return current_.Current(); }

 private:
  env::Task<void> NotifyLoop(env::RunningTasks::Hold);

  env::Lane& lane_;
  env::Executor* executor_;
  env::RunningTasks& tasks_;
  std::vector<QuorumListener*> listeners_;
  Published<QuorumLeader> current_;
  std::deque<QuorumLeader> pending_;
  bool notifying_ = false;
  std::shared_ptr<env::OneShot<bool>> notified_;
};

}  // namespace dohle::metadata
