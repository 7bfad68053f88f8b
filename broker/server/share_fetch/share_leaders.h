// ShareLeaders finds or starts the ShareLeader of each share partition that a session on this broker uses. The class is
// thread-safe.
#pragma once

#include <map>
#include <memory>

#include "broker/server/share_fetch/share_leader.h"
#include "lib/base/mutex.h"
#include "lib/env/running_tasks.h"

namespace dohle::server {

// The use of a leader by one member. The destructor releases the records that the member still holds, so a request
// must keep the subscription for as long as it may acquire records.
struct ShareSubscription {
  ShareSubscription(std::shared_ptr<ShareLeader> used, share::MemberHandle by, uint64_t first_ticket)
      : leader(std::move(used)), member(by), ticket(first_ticket) {}
  ShareSubscription(const ShareSubscription&) = delete;
  ~ShareSubscription() { leader->Detach(member); }

  // Takes a new ticket, because the member has not fetched the partition for a while.
  void Resume();

  const std::shared_ptr<ShareLeader> leader;
  const share::MemberHandle member;
  std::atomic<uint64_t> ticket;
};

class ShareLeaders {
 public:
  // `context` must outlive this object.
  explicit ShareLeaders(ShareLeaderContext& context) : context_(context) {}

  // Returns a new subscription, or null if `client` can get no more memory or Stop() has been called. A new leader runs
  // on the executor of the caller, which may be in a lane.
  std::shared_ptr<ShareSubscription> Subscribe(const std::string& group_id, share::MemberHandle member,
                                               const std::shared_ptr<replica::Partition>& partition,
                                               const ShareSettings& settings,
                                               const std::shared_ptr<ShareClient>& client);
  // Retires all leaders, and waits for their tasks. Stop the persister first.
  env::Task<void> Stop();

  void WriteMetrics(const metadata::MetadataImage& image, metrics::Exposition& out);

 private:
  env::Task<void> RunLeader(std::shared_ptr<ShareLeader> leader, env::RunningTasks::Hold);

  ShareLeaderContext& context_;
  ShareMetrics metrics_;
  env::RunningTasks running_;
  Mutex mutex_;
  std::map<share::SharePartitionKey, std::shared_ptr<ShareLeader>> leaders_ ABSL_GUARDED_BY(mutex_);
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace dohle::server
