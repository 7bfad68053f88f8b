#include "broker/server/node/suspected_brokers.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/delta.h"
#include "lib/base/check.h"

namespace dohle::server {

void SuspectedBrokers::OnConnectionLost(NodeId broker) {
  const MutexLock lock(mutex_);
  DOHLE_CHECK(count_ == suspicions_.size());
  suspicions_.try_emplace(broker, Suspicion{clock_.Now(), {}});
  count_ = suspicions_.size();
}

void SuspectedBrokers::OnResponse(NodeId broker) {
  if (count_ != 0) Clear(broker);
}

void SuspectedBrokers::Clear(NodeId broker) {
  std::vector<std::shared_ptr<env::OneShot<bool>>> waiting;
  {
    const MutexLock lock(mutex_);
    const auto it = suspicions_.find(broker);
    if (it == suspicions_.end()) return;
    waiting = std::move(it->second.waiting);
    suspicions_.erase(it);
    count_ = suspicions_.size();
  }
  for (const auto& waiter : waiting) waiter->Set(true);
}

absl::Duration SuspectedBrokers::RemainingTime(NodeId broker) const {
  const auto it = suspicions_.find(broker);
  if (it == suspicions_.end()) return absl::ZeroDuration();
  return std::max(absl::ZeroDuration(), timeout_ - (clock_.Now() - it->second.since));
}

bool SuspectedBrokers::Suspects(NodeId broker) const {
  if (count_ == 0) [[likely]]
    return false;
  const MutexLock lock(mutex_);
  return RemainingTime(broker) > absl::ZeroDuration();
}

env::Task<void> SuspectedBrokers::WaitWhileSuspected(NodeId broker) {
  const auto cleared = std::make_shared<env::OneShot<bool>>();
  absl::Duration left;
  {
    const MutexLock lock(mutex_);
    left = RemainingTime(broker);
    DOHLE_CHECK(left <= absl::ZeroDuration() || suspicions_.contains(broker));
    if (left > absl::ZeroDuration()) suspicions_.find(broker)->second.waiting.push_back(cleared);
  }
  if (left > absl::ZeroDuration()) co_await cleared->WaitFor(left);
}

void SuspectedBrokers::RecordChanges(const metadata::MetadataUpdate& update) {
  if (count_ == 0) return;
  std::vector<NodeId> decided;
  {
    const MutexLock lock(mutex_);
    for (const auto& [broker, suspicion] : suspicions_) {
      const metadata::BrokerRegistration* registration = update.after->cluster.Broker(broker);
      if (registration == nullptr || registration->fenced) decided.push_back(broker);
    }
  }
  for (const NodeId broker : decided) Clear(broker);
}

}  // namespace dohle::server
