#include "broker/server/share_fetch/share_leaders.h"

#include <utility>

#include "broker/server/metrics/catalogue.h"

namespace dohle::server {

void ShareSubscription::Resume() {
  const std::optional<uint64_t> next = leader->Attach();
  if (!next) return;
  ticket = *next;
  leader->Detach(share::kNoMember);
}

std::shared_ptr<ShareSubscription> ShareLeaders::Subscribe(
    const std::string& group_id, share::MemberHandle member,
    const std::shared_ptr<replica::Partition>& partition, const ShareSettings& settings,
    const std::shared_ptr<ShareClient>& client) {
  share::SharePartitionKey key{group_id, partition->topic_id(), partition->name().partition};
  MutexLock lock(mutex_);
  if (const auto found = leaders_.find(key); found != leaders_.end()) {
    const std::shared_ptr<ShareLeader>& leader = found->second;
    // The replica has been removed from this broker and added again.
    if (leader->partition() != partition) leader->Retire(kafka::ErrorCode::kNone);
    if (const std::optional<uint64_t> ticket = leader->Attach())
      return std::make_shared<ShareSubscription>(leader, member, *ticket);
  }
  if (stopped_ || DeliveryBytesFor(context_, *client) >= context_.max_memory_bytes) return nullptr;
  const auto leader = std::make_shared<ShareLeader>(
      context_, key, partition, settings,
      metrics_.SeriesOf(group_id, partition->name().topic, std::to_string(client->address_hash)), client);
  auto subscription = std::make_shared<ShareSubscription>(leader, member, *leader->Attach());
  leaders_[std::move(key)] = leader;
  env::Task<void> run = RunLeader(leader, running_.Take());
  lock.Unlock();
  env::Spawn(*env::Executor::Current(), std::move(run));
  return subscription;
}

env::Task<void> ShareLeaders::RunLeader(std::shared_ptr<ShareLeader> leader, env::RunningTasks::Hold) {
  co_await leader->Run();
  const MutexLock lock(mutex_);
  if (const auto found = leaders_.find(leader->key()); found != leaders_.end() && found->second == leader)
    leaders_.erase(found);
}

env::Task<void> ShareLeaders::Stop() {
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    for (const auto& [key, leader] : leaders_) leader->Retire(kafka::ErrorCode::kNotLeaderOrFollower);
  }
  return running_.WaitUntilIdle();
}

void ShareLeaders::WriteMetrics(const metadata::MetadataImage& image, metrics::Exposition& out) {
  metrics_.Write(image, out);
  WriteMetric(out, "dohle_share_delivery_memory_bytes", context_.memory_bytes.load());
  WriteMetric(out, "dohle_share_delivery_memory_limit_bytes", context_.max_memory_bytes);
}

}  // namespace dohle::server
